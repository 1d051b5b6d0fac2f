package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func regionCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "region",
		Short:   "Take the endpoints of a region out of use, and put them back",
		Example: "  meshgw region drain eu\n  meshgw region list\n  meshgw region undrain eu",
	}, regionDrainCommand(), regionUndrainCommand(), regionListCommand())
}

func regionDrainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drain REGION",
		Short: "Send the requests for a region's endpoints to other regions",
		Long: `All nodes send their requests to other regions, until you run 'meshgw region undrain'.
The nodes of REGION keep accepting clients. The region remains the last resort, so an
upstream that no other region can serve keeps working. The command names such upstreams.

The command exits with 1 if a node or an Envoy has not confirmed the change within a few
seconds. The change stays in effect on the other nodes.`,
		Example: `  meshgw region drain eu -m "database migration"
  meshgw region drain eu --upstream shop`,
		Args: cobra.ExactArgs(1),
	}
	var ask api.RegionDrainRequest
	cmd.Flags().StringVar(&ask.Upstream, "upstream", "", "drain the region only for the upstream with this `NAME`")
	cmd.Flags().StringVarP(&ask.Reason, "message", "m", "", "reason, shown by region list")
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		ask.Region = args[0]
		if err := checkUpstreamFlag(cmd, ask.Upstream); err != nil {
			return err
		}
		c, err := client.DrainRegion(cmd.Context(), ask)
		if err != nil {
			return asUsageError(err)
		}
		return reportRegionDrain(cmd, output.value, c, "drained")
	})
}

func regionUndrainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "undrain REGION",
		Short: "End the drain of a region",
		Long: `The region gets its requests back gradually, as after an outage. The command exits with 1
if there is no such drain, or if a node or an Envoy has not confirmed the change within a
few seconds.`,
		Example: "  meshgw region undrain eu\n  meshgw region undrain eu --upstream shop",
		Args:    cobra.ExactArgs(1),
	}
	upstream := cmd.Flags().String("upstream", "", "end the drain that was made for the upstream with this `NAME`")
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if err := checkUpstreamFlag(cmd, *upstream); err != nil {
			return err
		}
		c, err := client.UndrainRegion(cmd.Context(), api.RegionScope{Region: args[0], Upstream: *upstream})
		if err != nil {
			return asUsageError(err)
		}
		return reportRegionDrain(cmd, output.value, c, "undrained")
	})
}

// checkUpstreamFlag keeps a script's empty variable from selecting all upstreams.
func checkUpstreamFlag(cmd *cobra.Command, upstream string) error {
	if cmd.Flags().Changed("upstream") && upstream == "" {
		return fmt.Errorf("%w: --upstream is empty; leave it out to select all upstreams", errUsage)
	}
	return nil
}

// reportRegionDrain prints the result of a change, and fails if a node has not confirmed the change.
func reportRegionDrain(cmd *cobra.Command, format string, c api.RegionDrainChange, verb string) error {
	if len(c.Stranded) > 0 {
		const warning = "warning: these upstreams keep using %s, because no other region can take their requests: %s\n"
		printf(cmd.ErrOrStderr(), warning, c.Region, strings.Join(c.Stranded, ", "))
	}
	for _, scope := range c.Remaining {
		printf(cmd.ErrOrStderr(), "warning: the drain of %s still applies\n", scope.Text())
	}
	err := show(cmd.OutOrStdout(), format, c, func(w io.Writer, _ api.RegionDrainChange) error {
		printf(w, "%s %s on %s\n", verb, c.Text(), prose.Count(c.Confirmed, "node"))
		return nil
	})
	if err == nil && len(c.Unconfirmed) > 0 {
		return unreachedError(c.Unconfirmed)
	}
	return err
}

func regionListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the drained regions",
		Example: "  meshgw region list\n  meshgw region list -o json",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).RegionDrains, printRegionDrains)
}

func printRegionDrains(w io.Writer, all []api.RegionDrain) error {
	if len(all) == 0 {
		printf(w, "no region is drained\n")
		return nil
	}
	t := newTable(w)
	printf(t, "REGION\tUPSTREAM\tSINCE\tBY\tREASON\n")
	for _, d := range all {
		upstream := d.Upstream
		if upstream == "" {
			upstream = "(all)"
		}
		since := d.Since.Local().Format(time.DateTime)
		printf(t, "%s\t%s\t%s\t%s\t%s\n", d.Region, upstream, since, orDash(d.By), orDash(d.Reason))
	}
	return t.Flush()
}

func regionDrainsLine() featureLine {
	return featureLine{name: "region-drains", print: func(w io.Writer, s api.Status) {
		for _, scope := range s.DrainedRegions() {
			printf(w, "drained\t%s\n", scope.Text())
		}
	}}
}
