package demo

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
)

// printStates prints a table of all nodes at intervals, until ctx ends.
func (d *demo) printStates(ctx context.Context) {
	loop.Every(ctx, d.Every, func(time.Time) {
		nodes := d.clients.all()
		traffic, err := nodes[0].admin.Traffic(ctx, true)
		if err != nil {
			return
		}
		var states []api.Status
		for _, n := range nodes {
			status, err := n.admin.Status(ctx)
			if err != nil {
				status = api.Status{Node: api.Node{Name: n.name, Region: n.region, State: "unreachable"}}
			}
			states = append(states, status)
		}
		if ctx.Err() == nil {
			d.screen.printf("%s\n", stateTable(states, traffic))
		}
	})
}

// stateTable shows the state of each node, and the traffic that clients send to it.
func stateTable(states []api.Status, traffic api.Traffic) string {
	rates := map[string]api.TrafficRates{}
	for _, n := range traffic.Nodes {
		rates[n.Node] = n.TrafficRates
	}
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "NODE\tREGION\tSTATE\tSEES\tROUTES\tREQUESTS/S\tERRORS/S\tP50")
	for _, s := range states {
		r := rates[s.Node.Name]
		_, _ = fmt.Fprintf(t, "%s\t%s\t%s\t%d\t%d\t%.0f\t%.0f\t%.1f ms\n",
			s.Node.Name, s.Node.Region, s.Node.State, s.Held("all", 0).Held, s.Routes.Version, r.RPS, r.Errors, r.P50)
	}
	_ = t.Flush() // a strings.Builder does not fail
	return b.String()
}
