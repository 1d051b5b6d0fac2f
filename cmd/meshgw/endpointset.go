package main

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/cli"
)

func endpointSetCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use: "endpoint-set", Short: "Tell the mesh where the endpoints of a service are",
		Long: `An upstream with the endpoint set+http://NAME sends its requests to the addresses that
the set NAME has at the moment. A change of a set is no change of the route table.
Each region has its own part of a set: that of the node that was asked.`,
		Example: "  meshgw endpoint-set put cart.shop 10.0.0.7:8080 10.0.0.8:8080\n  meshgw endpoint-set list\n  meshgw endpoint-set remove cart.shop",
	}, endpointSetPutCommand(), endpointSetListCommand(), endpointSetRemoveCommand())
}

func endpointSetPutCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "put NAME [HOST:PORT...]",
		Short: "Replace the addresses of a set",
		Long: `All nodes send requests to the new addresses within a second. Addresses that are gone get
no new ones; requests in progress go on. Without addresses the service has no endpoints.`,
		Example: "  meshgw endpoint-set put cart.shop 10.0.0.7:8080 10.0.0.8:8080",
		Args:    cobra.MinimumNArgs(1),
	}
	return withClient(cmd, func(client *api.Client, args []string) error {
		set, err := client.PutEndpointSet(cmd.Context(), api.EndpointSetRequest{Name: args[0], Addresses: args[1:]})
		if err != nil {
			return asUsageError(err)
		}
		printWarnings(cmd.ErrOrStderr(), set.Warning)
		printf(cmd.OutOrStdout(), "%s has %s in region %s\n", set.Name, count(len(set.Addresses), "endpoint"), orDash(set.Region))
		return nil
	})
}

func endpointSetListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List all sets", Example: "  meshgw endpoint-set list\n  meshgw endpoint-set list -o json", Args: cli.NoArgs}
	return withResult(cmd, (*api.Client).EndpointSets, printEndpointSets)
}

func printEndpointSets(w io.Writer, sets []api.EndpointSet) error {
	if len(sets) == 0 {
		printf(w, "there are no endpoint sets\n")
		return nil
	}
	t := newTable(w)
	printf(t, "NAME\tREGION\tWRITTEN BY\tADDRESSES\n")
	for _, s := range sets {
		printf(t, "%s\t%s\t%s\t%s\n", s.Name, orDash(s.Region), orDash(s.Source), orDash(strings.Join(s.Addresses, " ")))
	}
	return t.Flush()
}

func endpointSetRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Remove a set from one region",
		Example: "  meshgw endpoint-set remove cart.shop\n  meshgw endpoint-set remove cart.shop --region us", Args: cobra.ExactArgs(1),
	}
	region := cmd.Flags().String("region", "", "remove the set from `REGION`, which may have no nodes any more (default the node's region)")
	return withClient(cmd, func(client *api.Client, args []string) error {
		set, err := client.RemoveEndpointSetIn(cmd.Context(), args[0], *region)
		if err != nil {
			return asUsageError(err)
		}
		printf(cmd.OutOrStdout(), "%s is removed from region %s\n", set.Name, orDash(set.Region))
		return nil
	})
}
