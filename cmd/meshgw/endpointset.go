package main

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func endpointSetCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "endpoint-set",
		Short: "Manage endpoint sets, for service discovery through the API",
		Long: `An upstream with the endpoint set+http://NAME sends its requests to the current addresses
of the set NAME. Changing a set does not create a new version of the route table.

Endpoint sets are kept per region. When you send a set to a node, you replace only the
addresses of that node's region.`,
		Example: "  meshgw endpoint-set put cart.shop 10.0.0.7:8080 10.0.0.8:8080\n  meshgw endpoint-set list\n  meshgw endpoint-set remove cart.shop",
	}, endpointSetPutCommand(), endpointSetListCommand(), endpointSetRemoveCommand())
}

func endpointSetPutCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "put NAME [HOST:PORT...]",
		Short: "Replace the addresses of a set",
		Long: `All nodes send requests to the new addresses within a second. Removed addresses get no new
requests, but their requests in progress continue. If you give no addresses, the service
has no endpoints.`,
		Example: "  meshgw endpoint-set put cart.shop 10.0.0.7:8080 10.0.0.8:8080",
		Args:    cobra.MinimumNArgs(1),
	}
	lifetime := cmd.Flags().String("lifetime", "",
		"empty the set unless it is written or renewed within `DURATION` (default: the addresses never expire)")
	return withClient(cmd, func(client *api.Client, args []string) error {
		request := api.EndpointSetRequest{Name: args[0], Addresses: args[1:], Lifetime: *lifetime}
		set, err := client.PutEndpointSet(cmd.Context(), request)
		if err != nil {
			return asUsageError(err)
		}
		printWarnings(cmd.ErrOrStderr(), set.Warning)
		printf(cmd.OutOrStdout(), "%s has %s in region %s\n",
			set.Name, prose.Count(len(set.Addresses), "endpoint"), orDash(set.Region))
		return nil
	})
}

func endpointSetListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List all endpoint sets",
		Example: "  meshgw endpoint-set list\n  meshgw endpoint-set list -o json",
		Args:    cli.NoArgs,
	}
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
		addresses := strings.Join(s.Addresses, " ")
		printf(t, "%s\t%s\t%s\t%s\n", s.Name, orDash(s.Region), orDash(s.Source), orDash(addresses))
	}
	return t.Flush()
}

func endpointSetRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a set from one region",
		Example: "  meshgw endpoint-set remove cart.shop\n  meshgw endpoint-set remove cart.shop --region us",
		Args:    cobra.ExactArgs(1),
	}
	region := cmd.Flags().String("region", "",
		"remove the set from `REGION`, even if that region has no nodes left (default: the node's region)")
	return withClient(cmd, func(client *api.Client, args []string) error {
		set, err := client.RemoveEndpointSetIn(cmd.Context(), args[0], *region)
		if err != nil {
			return asUsageError(err)
		}
		printf(cmd.OutOrStdout(), "%s is removed from region %s\n", set.Name, orDash(set.Region))
		return nil
	})
}
