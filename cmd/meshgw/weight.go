package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func weightCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "weight N",
		Short: "Set the relative capacity of a node",
		Long: `Other regions forward requests to the nodes of a region in proportion to the nodes' weights.
A weight is a number from 1 to 65535. The change lasts until the node restarts, when its
--weight setting applies again. To send a node no requests, drain it.`,
		Example: "  meshgw weight 50\n  meshgw weight 200 --admin http://127.0.0.1:9902",
		Args:    cobra.ExactArgs(1),
	}
	return withClient(cmd, func(client *api.Client, args []string) error {
		weight, err := strconv.Atoi(args[0])
		if err != nil {
			return fmt.Errorf("%w: the weight must be a number from 1 to 65535, not %q", errUsage, args[0])
		}
		if err := client.SetWeight(cmd.Context(), weight); err != nil {
			return asUsageError(err)
		}
		status, err := client.Status(cmd.Context())
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s has weight %d\n", status.Node.Name, status.Node.Weight)
		return err
	})
}
