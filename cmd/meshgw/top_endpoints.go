package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// endpointView says which endpoints to print.
type endpointView struct {
	order string // a value of --sort; empty keeps the order by upstream and URL
	rows  int
}

func (v endpointView) sortValue(e api.EndpointRates) float64 {
	switch v.order {
	case "":
		return 0
	case "rps":
		return e.RPS
	case "errors":
		return e.Errors
	}
	return e.Latency
}

func showEndpointTraffic(ctx context.Context, w io.Writer, client *api.Client, format string, view endpointView) error {
	traffic, err := client.EndpointTraffic(ctx, true)
	if err != nil {
		return err
	}
	return show(w, format, traffic, view.print)
}

// printEndpointTraffic prints every endpoint, ordered by upstream and URL.
func printEndpointTraffic(w io.Writer, traffic api.EndpointTraffic) error {
	return endpointView{rows: len(traffic.Endpoints)}.print(w, traffic)
}

// print prints what all nodes have sent to each endpoint, and the endpoint's share of its upstream's requests.
func (v endpointView) print(w io.Writer, traffic api.EndpointTraffic) error {
	if len(traffic.Endpoints) == 0 {
		printf(w, "no requests from %s to these endpoints yet\n", prose.Count(traffic.Nodes, "node"))
		printUnanswered(w, traffic.Unanswered)
		return nil
	}
	upstreamRPS := map[string]float64{}
	for _, e := range traffic.Endpoints {
		upstreamRPS[e.Upstream] += e.RPS
	}
	printf(w, "requests from %s, with the rates of the last %.0f s\n",
		prose.Count(traffic.Nodes, "node"), traffic.Seconds)
	t := newTable(w)
	printf(t, "ENDPOINT\tUPSTREAM\tREGION\tREQUESTS/S\tSHARE\tERRORS/S\tMEAN LATENCY\tREQUESTS\tERRORS\n")
	slices.SortStableFunc(traffic.Endpoints, func(a, b api.EndpointRates) int {
		return cmp.Compare(v.sortValue(b), v.sortValue(a))
	})
	for _, e := range traffic.Endpoints[:min(len(traffic.Endpoints), v.rows)] {
		share := "-"
		if all := upstreamRPS[e.Upstream]; all > 0 {
			share = fmt.Sprintf("%.0f %%", 100*e.RPS/all)
		}
		latency := "-"
		if e.Latency > 0 {
			latency = millis(&e.Latency)
		}
		printf(t, "%s\t%s\t%s\t%.1f\t%s\t%.1f\t%s\t%d\t%d\n",
			e.URL, e.Upstream, orDash(e.Region), e.RPS, share, e.Errors, latency, e.TotalRequests, e.TotalErrors)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if more := len(traffic.Endpoints) - v.rows; more > 0 {
		printf(w, "and %s\n", prose.Count(more, "more endpoint"))
	}
	if traffic.Incomplete {
		printf(w, "the nodes have reported only their busiest endpoints, so these figures can be too low\n")
	}
	printUnanswered(w, traffic.Unanswered)
	return nil
}
