package main

import (
	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/cli"
)

func retryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "retry",
		Short: "Serve changes again that a node set aside after a crash",
		Long: `If a change of the routes crashes a node, the node restarts with the table that it served
before, and sets the change aside. So do nodes that get the change later. meshgw status shows
the reason. retry makes a node serve the newest table. If it crashes, it sets the change aside
again.`,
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
