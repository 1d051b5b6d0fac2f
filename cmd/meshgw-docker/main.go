// Command meshgw-docker turns the labels of Docker containers into routes. It runs beside the node on each host, and
// writes to that node's admin API. Requests do not pass through it.
package main

import (
	"context"
	"io"

	"github.com/rs/zerolog"
	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func main() {
	zerolog.MessageFieldName = "msg" // the log of nodes uses the same name
	cli.Main(run)
}

// run runs the program until ctx ends, and returns the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := rootCommand()
	err := cli.Execute(ctx, root, args, stdout, stderr)
	return cli.Report(stderr, root.Name(), err)
}

func rootCommand() *cobra.Command {
	var s settings
	root := &cobra.Command{
		Use:   "meshgw-docker",
		Short: "Turn the labels of Docker containers into routes",
		Long: `meshgw-docker serves the containers that have the label meshgw.hosts through a meshgw mesh.
It runs beside the node on each host. It finds Docker through DOCKER_HOST, or else at
/var/run/docker.sock. MESHGW_TOKEN must be an admin token with the role source, and each
host needs a token with its own name.

` + cli.ExitCodesHelp,
		Example: "  meshgw-docker --hosts '*.example.com'\n  meshgw-docker check --traefik",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.complete(); err != nil {
				return cli.Usage(err)
			}
			return s.run(cmd.Context(), zerolog.New(zerolog.SyncWriter(cmd.ErrOrStderr())).With().Timestamp().Logger())
		},
	}
	s.addFlags(root)
	root.AddCommand(checkCommand(&s))
	return cli.Program(root)
}
