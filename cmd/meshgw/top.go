package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func topCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show live requests/s, errors and latency by route and node",
		Long: `top shows the requests of the last seconds on all nodes. The percentiles are computed
from all requests together, not averaged over nodes.

With --endpoints, it shows how the requests are balanced between the endpoints of each
upstream. Each retry counts as a request there. Endpoints have only a mean latency, so
--sort latency, p50 and p99 all sort by that. For routes, latency means p99.

On a terminal it refreshes until you press Ctrl-C. Otherwise, or with --once, it prints
once.`,
		Example: "  meshgw top\n  meshgw top --sort p99 --rows 40\n  meshgw top --endpoints --sort errors\n  meshgw top --once -o json",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	once := cmd.Flags().Bool("once", false, "print once and exit")
	interval := cmd.Flags().Duration("interval", 2*time.Second, "refresh interval")
	rows := cmd.Flags().Int("rows", 20,
		"maximum number of routes to show; with --endpoints, the default is all endpoints")
	order := &enumFlag{value: "rps", options: []string{"rps", "errors", "4xx", "p50", "p99", "latency"}}
	cmd.Flags().Var(order, "sort", "column to sort the routes or endpoints by")
	endpoints := cmd.Flags().Bool("endpoints", false, "show endpoints instead of nodes and routes")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		if *endpoints && order.value == "4xx" {
			return fmt.Errorf("%w: --sort 4xx applies to routes, so it cannot be combined with --endpoints", errUsage)
		}
		view := endpointView{rows: math.MaxInt}
		if cmd.Flags().Changed("sort") {
			view.order = order.value
		}
		if cmd.Flags().Changed("rows") {
			view.rows = max(*rows, 0)
		}
		show := func(w io.Writer) error {
			if *endpoints {
				return showEndpointTraffic(cmd.Context(), w, client, output.value, view)
			}
			return showTraffic(cmd.Context(), w, client, output.value, order.value, *rows)
		}
		if *once || output.value == "json" || !isTerminal(cmd.OutOrStdout()) {
			return show(cmd.OutOrStdout())
		}
		return redraw(cmd.Context(), cmd.OutOrStdout(), max(*interval, 100*time.Millisecond), show)
	})
}

func showTraffic(ctx context.Context, w io.Writer, client *api.Client, format, order string, rows int) error {
	traffic, err := client.Traffic(ctx, true)
	if err != nil {
		return err
	}
	return show(w, format, traffic, func(w io.Writer, traffic api.Traffic) error {
		return printTraffic(w, traffic, order, rows)
	})
}

func printTraffic(w io.Writer, traffic api.Traffic, order string, rows int) error {
	if traffic.Seconds > 0 {
		printf(w, "%s, last %.0f s\n\n", prose.Count(len(traffic.Nodes), "node"), traffic.Seconds)
	} else {
		printf(w, "%s, no requests in the last seconds\n\n", prose.Count(len(traffic.Nodes), "node"))
	}
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', tabwriter.AlignRight)
	line := func(name string, r api.TrafficRates) {
		printf(t, "%s\t%.1f\t%.1f\t%.2f\t%.2f\t%.2f\t%.1f\t\n",
			name, r.RPS, r.Errors, r.P50, r.P90, r.P99, r.Status.ClientError)
	}
	printf(t, "NODE\tREQUESTS/S\tERRORS/S\tP50 MS\tP90 MS\tP99 MS\t4XX/S\t\n")
	for _, n := range traffic.Nodes {
		line(n.Node+" ("+n.Region+")", n.TrafficRates)
	}
	line("all", traffic.Total)
	if len(traffic.Routes) > 0 {
		printf(t, "\t\t\t\t\t\t\t\nROUTE\tREQUESTS/S\tERRORS/S\tP50 MS\tP90 MS\tP99 MS\t4XX/S\t\n")
	}
	routes := traffic.Routes
	slices.SortStableFunc(routes, func(a, b api.RouteTraffic) int {
		return cmp.Compare(sortValue(b, order), sortValue(a, order))
	})
	for _, r := range routes[:min(len(routes), max(rows, 0))] {
		line(cmp.Or(r.Route, "(no route)"), r.TrafficRates)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if more := len(routes) - max(rows, 0); more > 0 {
		printf(w, "and %s\n", prose.Count(more, "more route"))
	}
	printUnanswered(w, traffic.Unanswered)
	return nil
}

func sortValue(r api.RouteTraffic, order string) float64 {
	switch order {
	case "errors":
		return r.Errors
	case "4xx":
		return r.Status.ClientError
	case "p50":
		return r.P50
	case "p99", "latency":
		return r.P99
	}
	return r.RPS
}
