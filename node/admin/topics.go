package admin

import (
	"context"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
)

// topic is a kind of event in a stream.
type topic struct {
	name     string
	interval time.Duration
	perNode  time.Duration   // added to interval for each node of the mesh
	nodes    func() int      // nil if perNode is 0
	early    <-chan struct{} // signals that a refresh is due before the end of the pause; nil = never
	load     func(context.Context) any
}

// bytesPerSecond bounds the data that a topic collects, which bounds the CPU time for it, too:
// in a large mesh the pauses grow.
const bytesPerSecond = 50 << 10

// pause returns how long to wait after a refresh with so many bytes of JSON.
func (t topic) pause(size int) time.Duration {
	pause := t.interval
	if t.nodes != nil {
		pause += time.Duration(t.nodes()) * t.perNode
	}
	return max(pause, time.Duration(size)*time.Second/bytesPerSecond)
}

// allTopics returns the topics of GET /v1/live. Their data are the responses of GET /v1/NAME.
func allTopics(node Node) []topic {
	nodes := func() int { return len(node.Mesh().Members) }
	return []topic{
		{name: "status", interval: time.Second, load: func(context.Context) any { return node.Status() }},
		{name: "mesh", interval: time.Second, load: func(context.Context) any { return node.Mesh() }},
		{
			name:     "limits",
			interval: 2 * time.Second,
			perNode:  30 * time.Millisecond,
			nodes:    nodes,
			load:     func(ctx context.Context) any { return node.Limits(ctx, "", true) },
		},
		{
			name:     "traffic",
			interval: 2 * time.Second,
			perNode:  30 * time.Millisecond,
			nodes:    nodes,
			load:     func(ctx context.Context) any { return withoutNodeRoutes(node.Traffic(ctx, true)) },
		},
		{
			name:     "events",
			interval: 2 * time.Second,
			perNode:  30 * time.Millisecond,
			nodes:    nodes,
			load:     func(ctx context.Context) any { return node.Events(ctx, true) },
		},
		{
			name:     "doctor",
			interval: 10 * time.Second,
			perNode:  150 * time.Millisecond,
			nodes:    nodes,
			load:     func(ctx context.Context) any { return node.Doctor(ctx) },
		},
	}
}

// pageTopics returns the topics of the status page. They leave out what it does not show, and
// are refreshed less often in a large mesh, so that an open page takes less than 1 % of a CPU.
func pageTopics(node Node) []topic {
	nodes := func() int { return len(node.Mesh().Members) }
	health := healthWatch{changed: make(chan struct{}, 1)}
	return []topic{
		{
			name:     "mesh",
			interval: time.Second,
			load: func(context.Context) any {
				m := node.Mesh()
				health.observeMembers(m)
				return m
			},
		},
		{
			name:     "status",
			interval: time.Second,
			load: func(context.Context) any {
				s := withoutGoodReports(node.Status())
				health.observeTable(s)
				return s
			},
		},
		{
			name:     "doctor",
			interval: 5 * time.Second,
			perNode:  1400 * time.Millisecond,
			nodes:    nodes,
			early:    health.changed,
			load:     func(ctx context.Context) any { return node.Doctor(ctx) },
		},
		{
			name:     "traffic",
			interval: 2 * time.Second,
			perNode:  80 * time.Millisecond,
			nodes:    nodes,
			load: func(ctx context.Context) any {
				t := node.BusiestTraffic(ctx)
				health.observeTraffic(t)
				return t
			},
		},
		{
			name:     "limits",
			interval: 4 * time.Second,
			perNode:  100 * time.Millisecond,
			nodes:    nodes,
			load:     func(ctx context.Context) any { return node.Limits(ctx, "", true) },
		},
		{name: "bans", interval: 5 * time.Second, load: func(context.Context) any { return node.Bans() }},
		{
			name:     "events",
			interval: 3 * time.Second,
			perNode:  200 * time.Millisecond,
			nodes:    nodes,
			load:     func(ctx context.Context) any { return node.Events(ctx, true) },
		},
		{
			name:     "certificates",
			interval: 15 * time.Second,
			load:     func(context.Context) any { return node.ServedCertificates() },
		},
		{
			name:     "history",
			interval: 15 * time.Second,
			perNode:  450 * time.Millisecond,
			nodes:    nodes,
			load: func(ctx context.Context) any {
				history, err := node.TrafficHistory(ctx, api.TrafficHistoryOptions{Mesh: true})
				if err != nil {
					return api.TrafficHistory{}
				}
				return history
			},
		},
	}
}

// withoutNodeRoutes leaves out the routes of single nodes, which are most of the data.
func withoutNodeRoutes(t api.Traffic) api.Traffic {
	for i := range t.Nodes {
		t.Nodes[i].Routes = []api.RouteTraffic{}
	}
	return t
}

// withoutGoodReports leaves out the reports of nodes that see no problem with an endpoint:
// thousands in a large mesh. The members come with the topic mesh.
func withoutGoodReports(s api.Status) api.Status {
	s.Members = []api.Member{}
	isGood := func(v api.Verdict) bool { return v.Check != "down" && v.Breaker == "closed" }
	for _, u := range s.Upstreams {
		for i, e := range u.Endpoints {
			u.Endpoints[i].Verdicts = slices.DeleteFunc(slices.Clone(e.Verdicts), isGood)
		}
	}
	return s
}
