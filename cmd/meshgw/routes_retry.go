package main

import (
	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func retryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "retry",
		Short: "Retry route changes that a node set aside after a crash",
		Long: `If a route change crashes a node, the node restarts with its previous route table and sets the
change aside. Nodes that receive the change later also set it aside. 'meshgw status' shows the
reason.

retry makes a node serve the newest route table. If the node crashes again, it sets the
change aside again.`,
		Example: "  meshgw routes retry\n  meshgw routes retry --admin http://10.0.0.2:9901",
		Args:    cli.NoArgs,
	}
	return withClient(cmd, func(client *api.Client, _ []string) error {
		if err := client.RetryRoutes(cmd.Context()); err != nil {
			return err
		}
		status, err := client.Status(cmd.Context())
		if err != nil {
			return err
		}
		printf(cmd.OutOrStdout(), "%s serves version %d\n", status.Node.Name, status.Routes.Version)
		return nil
	})
}
