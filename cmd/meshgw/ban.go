package main

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func banCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "ban",
		Short:   "Temporarily ban clients on all nodes",
		Example: "  meshgw ban add 192.0.2.7 --for 10m -m scraping\n  meshgw ban list\n  meshgw ban remove 192.0.2.7",
	}, banAddCommand(), banListCommand(), banRemoveCommand())
}

func banAddCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add ADDRESS|CIDR",
		Short: "Temporarily reject all requests from an address or network",
		Long: `Within a second, all nodes reject requests from the address or network with status
403 until the ban ends. Nodes that start later apply it, too. To block clients
permanently, use access.deny in the route file.`,
		Example: "  meshgw ban add 192.0.2.7 --for 10m -m scraping\n  meshgw ban add 2001:db8::/32 --for 24h",
		Args:    cobra.ExactArgs(1),
	}
	ask := api.BanRequest{}
	lasts := cmd.Flags().Duration("for", time.Hour, "duration of the ban, up to 720h")
	cmd.Flags().StringVarP(&ask.Reason, "message", "m", "", "reason for the ban, which 'ban list' shows")
	return withWaitingClient(cmd, func(client *api.Client, args []string) (*api.Confirmations, error) {
		ask.CIDR = args[0]
		ask.For = lasts.String()
		b, err := client.Ban(cmd.Context(), ask)
		if err != nil {
			return nil, asUsageError(err)
		}
		printf(cmd.OutOrStdout(), "%s is banned for %s\n", b.CIDR, lasts)
		return b.Wait, nil
	})
}

func banListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the bans with their remaining time and reason",
		Example: "  meshgw ban list\n  meshgw ban list -o json",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).Bans, printBans)
}

func printBans(w io.Writer, bans []api.Ban) error {
	if len(bans) == 0 {
		printf(w, "there are no bans\n")
		return nil
	}
	t := newTable(w)
	printf(t, "NETWORK\tLEFT\tBY\tAT NODE\tWHY\n")
	for _, b := range bans {
		left := time.Duration(b.LeftMillis) * time.Millisecond
		printf(t, "%s\t%s\t%s\t%s\t%s\n",
			b.CIDR, left.Round(time.Second), orDash(b.By), orDash(b.Node), orDash(b.Reason))
	}
	return t.Flush()
}

func banRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove ADDRESS|CIDR",
		Short:   "Lift a ban before it ends",
		Example: "  meshgw ban remove 192.0.2.7",
		Args:    cobra.ExactArgs(1),
	}
	return withWaitingClient(cmd, func(client *api.Client, args []string) (*api.Confirmations, error) {
		b, err := client.Unban(cmd.Context(), args[0])
		if err != nil {
			return nil, asUsageError(err)
		}
		printf(cmd.OutOrStdout(), "%s is no longer banned\n", b.CIDR)
		return b.Wait, nil
	})
}
