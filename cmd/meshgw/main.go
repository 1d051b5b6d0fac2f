package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"syscall"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/node/settings"
)

func main() { cli.Main(run) }

// run runs the command in args until it ends or ctx ends, and returns the exit code.
// Tests use it instead of main.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	out, flush := colored(stdout)
	defer flush()
	sockets := passedSockets() // a starting node clears the variables
	err := cli.Execute(ctx, rootCommand(), args, out, stderr)
	if err == nil {
		return exitOK
	}
	releaseSockets(sockets)
	if !errors.Is(err, errPrinted) {
		printError(stderr, err)
	}
	refused, _ := errors.AsType[*api.Problem](err)
	if errors.Is(err, errUsage) ||
		errors.Is(err, settings.ErrSettings) ||
		errors.Is(err, api.ErrUnreachable) ||
		refused.IsBadRequest() {
		return exitUsage
	}
	return exitFailed
}

const (
	exitOK     = cli.ExitOK
	exitFailed = cli.ExitFailed
	exitUsage  = cli.ExitUsage
)

var (
	errUsage   = cli.ErrUsage                   // marks wrong arguments that only the command itself can detect
	errPrinted = errors.New("has been printed") // the output has the reason already; only the exit code is needed
)

// failIf returns err, or errPrinted if there is none and the output shows something that is bad.
func failIf(bad bool, err error) error {
	if err == nil && bad {
		return errPrinted
	}
	return err
}

// asUsageError marks an error of the node about the value of an argument as wrong usage.
func asUsageError(err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusUnprocessableEntity {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return err
}

// printError prints an error. Errors in files start a line of their own, so that editors
// can link to the place.
func printError(stderr io.Writer, err error) {
	text := truncateLines(strings.TrimSuffix(err.Error(), "\n"))
	// A problem may contain text of other users. Indent it, so that it cannot look like a line of this program.
	if _, ok := errors.AsType[*api.Problem](err); ok {
		text = multiline(regexp.MustCompile(`\n(\S)`).ReplaceAllString(string(text), "\n  $1"))
	}
	switch {
	case errors.Is(err, settings.ErrSettings):
		printf(stderr, "meshgw: invalid settings:\n%s\n", text)
	case errors.Is(err, settings.ErrRefused):
		printf(stderr, "meshgw: refused to start:\n%s\n", text)
	default:
		printf(stderr, "meshgw: %s\n", text)
	}
	cli.PrintUsageHint(stderr, err)
	if hint := permissionHint(err); hint != "" {
		printf(stderr, "%s\n", hint)
	}
	switch {
	case errors.Is(err, api.ErrUnreachable) && errors.Is(err, syscall.ECONNREFUSED):
		printf(
			stderr,
			"Is a node running there? Start one with 'meshgw agent', or give another address with --admin or MESHGW_ADMIN.\n",
		)
	case errors.Is(err, syscall.EADDRINUSE):
		printf(
			stderr,
			"Another process uses this port, maybe another node. Choose a different port with --http, --https, --mesh, --bind,\n--dns, --rpc or --admin; port 0 selects a free port.\n",
		)
	}
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "meshgw",
		Short: "An API gateway and load balancer without a control plane",
		Long: `meshgw is an API gateway without a central control plane. 'meshgw agent' runs a node;
the other commands show and change running nodes. Nodes find each other by gossip and
share one route table, which you can change on any node.

Exit codes: 0 success; 1 the check or change failed; 2 wrong usage, invalid settings,
or the node could not be reached.`,
		Example: `  meshgw demo --for 30s
  meshgw agent --routes routes.yaml
  meshgw status --watch`,
	}
	cli.Group(root)
	addSection(root, "Run a gateway", agentCommand(), demoCommand())
	addSection(root, "Configure routes and traffic",
		routesCommand(), teamCommand(), tenantCommand(), endpointCommand(), endpointSetCommand(), regionCommand(),
		banCommand(), logoutCommand(), maintenanceCommand(), cacheCommand(), importCommand())
	addSection(root, "Monitor and troubleshoot",
		statusCommand(), readyCommand(), doctorCommand(), topCommand(),
		requestsCommand(), traceCommand(), limitsCommand(), auditCommand())
	addSection(root, "Manage nodes",
		initCommand(), inviteCommand(), joinCommand(), membersCommand(),
		drainCommand(), undrainCommand(), weightCommand(), reloadCommand(), removeCommand(), backupCommand(),
		acceptLossCommand())
	addSection(root, "Manage keys, certificates and secrets",
		keygenCommand(), keysCommand(), certCommand(), secretCommand(), tokenCommand())
	addTeamFlags(root)
	addNameCompletion(root)
	addGuesses(root)
	if man := manCommand(); man != nil {
		root.AddCommand(man)
	}
	cli.Program(root,
		cli.Protocol{Name: "serf", Version: int(serf.ProtocolVersionMax)},
		cli.Protocol{Name: "memberlist", Version: int(memberlist.ProtocolVersionMax)},
		cli.Protocol{Name: "admin", Prefix: "v", Version: 1})
	cli.GroupFlags(root, connectionFlagsApart)
	return root
}

// addSection adds commands to root, and lists them under a heading in its help.
func addSection(root *cobra.Command, heading string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: heading, Title: heading + ":"})
	for _, cmd := range commands {
		cmd.GroupID = heading
	}
	root.AddCommand(commands...)
}
