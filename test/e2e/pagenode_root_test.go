//go:build root

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/admin"
	"github.com/meshgw/meshgw/node/status"
	nodetraffic "github.com/meshgw/meshgw/node/traffic"
	"github.com/meshgw/meshgw/routetable"
)

// pageNode is a node that tells what a test wants it to. What the page does not
// ask for is not there.
type pageNode struct {
	admin.Node
	admin.Routes
	name   string // part of every name
	nodes  int
	routes int
	round  atomic.Int64 // of the first route's rate
}

func (n *pageNode) Status() api.Status {
	s := api.Status{
		Node:   api.Node{Name: n.name, Region: n.name, State: api.StateServing, Version: n.name},
		Routes: api.RoutesStatus{Version: 7, Digest: "0123456789abcdef", Pending: []api.Pending{{Kind: "route", Name: n.name, Reason: n.name}}},
		Drift:  api.Drift{MaxVersionsBehind: 1, Nodes: []api.DriftNode{{Name: "node-001" + n.name, RoutesVersion: 6, RoutesDigest: "ff", VersionsBehind: 1, Reason: n.name}}},
	}
	for i := range n.routes {
		u := api.Upstream{Name: fmt.Sprintf("upstream-%04d%s", i, n.name), Alone: n.name, Regions: []api.RegionShare{{Region: n.name, Share: 1}}}
		for e := range 3 {
			endpoint := api.Endpoint{URL: fmt.Sprintf("http://10.0.%d.%d:8080%s", i%256, e, n.name), Region: n.name, Weight: 100, State: "closed", Healthy: true}
			if i%100 == 0 && e == 0 {
				endpoint.State, endpoint.Healthy, endpoint.Reason = "open", false, n.name
				endpoint.Failure = n.name
				endpoint.Verdicts = []api.Verdict{{Node: n.name, Check: "down", Breaker: "open", Reason: n.name}}
			}
			u.Endpoints = append(u.Endpoints, endpoint)
		}
		status.MarkTrouble(&u)
		s.Upstreams = append(s.Upstreams, u)
	}
	return s
}

func (n *pageNode) Mesh() api.Mesh {
	m := api.Mesh{Node: n.name}
	for i := range n.nodes {
		m.Members = append(m.Members, api.MeshNode{
			Node:    api.Node{Name: fmt.Sprintf("node-%03d%s", i, n.name), Region: fmt.Sprintf("region-%d%s", i%5, n.name), State: api.StateServing, Weight: 100, Version: n.name},
			Address: fmt.Sprintf("10.1.%d.1:7946", i), Status: api.MemberAlive, RTTMillis: new(float64(i) / 3), Routes: api.RoutesVersion{Version: 7, Digest: "0123456789abcdef"},
			Load: api.Load{CPU: float64(i%10) / 10, Inflight: i, RPS: float64(10 * i)},
		})
	}
	m.Members[n.nodes-1].Node.StartedAt = time.Now().Add(-10 * time.Minute).Truncate(time.Minute)
	return m
}

func (*pageNode) ShowDescriptors([]api.LimitUse) {}

func (n *pageNode) Limits(context.Context, string, bool) []api.LimitUse {
	return []api.LimitUse{{
		Limit: api.Limit{Name: n.name, Rate: n.name, Burst: 5, Scope: n.name}, Tracked: 2,
		Rejected: []api.RejectedClient{{Tenant: "hooli" + n.name, Requests: 120, RPS: 2}},
		Keys: []api.LimitKey{
			{Of: n.name, Kind: "rate", Home: n.name, Mode: n.name, Why: n.name, Users: []api.LimitUser{{Node: n.name, Demand: 5}}},
			{Key: n.name, Of: "second" + n.name, Kind: "concurrency", Home: n.name, Mode: "normal"},
		},
	}, {
		Limit: api.Limit{Name: "by-tenant", Rate: "5/s"}, Keys: []api.LimitKey{{Key: "ff", Kind: "rate", Mode: "normal"}},
	}}
}

func (n *pageNode) Traffic(context.Context, bool) api.Traffic {
	t := api.Traffic{Regions: []api.RegionTraffic{{Region: "region-0" + n.name, To: []api.RegionFlow{{Region: "region-1" + n.name, RPS: 5}}}}, Seconds: 10, Unanswered: []api.Unanswered{}, Total: api.TrafficRates{RPS: 1000, Errors: 3, P50: 1.5, P90: 20, P99: 1500}}
	for i := range n.routes {
		t.Routes = append(t.Routes, api.RouteTraffic{Route: fmt.Sprintf("route-%04d%s", i, n.name), TrafficRates: api.TrafficRates{RPS: float64(2*n.routes - i), P50: 1, P90: 2, P99: 3}})
	}
	t.Routes[0].Errors = 1 + float64(n.round.Load())
	for i := range n.nodes {
		t.Nodes = append(t.Nodes, api.NodeTraffic{Node: fmt.Sprintf("node-%03d%s", i, n.name), TrafficRates: api.TrafficRates{RPS: 10, P99: 3}})
	}
	return t
}

func (n *pageNode) BusiestTraffic(ctx context.Context) api.Traffic { return n.Traffic(ctx, true) }

func (n *pageNode) TrafficHistory(context.Context, api.TrafficHistoryOptions) (api.TrafficHistory, error) {
	h := api.TrafficHistory{Start: time.Now().Add(-time.Hour), StepSeconds: 30, Unanswered: []api.Unanswered{{Node: n.name, Reason: n.name}}}
	for i := range 120 {
		h.Points = append(h.Points, api.TrafficPoint{Seconds: 30, Requests: 30_000, Errors: uint64(i), P99: 12, Status: api.StatusCounts{Success: 30_000 - float64(i), ServerError: float64(i)}})
	}
	return h, nil
}

func (n *pageNode) Document(string, bool) (doc []byte, of api.RoutesVersion, err error) {
	table := routetable.Spec{Limits: []routetable.Limit{{Name: "by-tenant", Key: []string{"tenant"}}}}
	for i := range n.routes {
		table.Routes = append(table.Routes, routetable.Route{Name: fmt.Sprintf("route-%04d%s", i, n.name), Hosts: []string{n.name}, Upstream: n.name})
	}
	doc, err = json.Marshal(table)
	return doc, api.RoutesVersion{Version: 7, Digest: "0123456789abcdef"}, err
}

func (n *pageNode) History() []api.Changeset {
	change := api.Change{Op: api.OpUpdate, Kind: n.name, Name: n.name, Diff: "+" + n.name}
	return []api.Changeset{{ID: "7@" + n.name, Version: 7, Node: n.name, At: time.Now(), By: n.name, Message: n.name, Changes: []api.Change{change}}}
}

func (n *pageNode) Events(context.Context, bool) api.Events {
	name, _ := json.Marshal(n.name)
	return api.Events{Events: []api.Event{{Node: n.name, Region: n.name, Level: "warn", Message: n.name, Fields: map[string]json.RawMessage{n.name: name}}}}
}

func (n *pageNode) Doctor(context.Context) api.Diagnosis {
	d := api.Diagnosis{Node: n.name, Nodes: []string{n.name}, Unanswered: []api.Unanswered{}}
	for _, name := range []string{api.CheckRoutes, api.CheckUpstreams, api.CheckMembers, api.CheckLoad, api.CheckErrors, api.CheckCertificates, api.CheckTraffic} {
		c := api.Check{Name: name, OK: name != api.CheckErrors, Summary: n.name, Findings: []api.Finding{}, Notes: []api.Finding{}}
		if !c.OK {
			c.Findings = []api.Finding{{What: "3 requests: " + n.name, Nodes: []string{n.name}, RequestID: n.name, Requests: api.RequestFilter{Route: n.name}.Query().Encode(), Upstream: "upstream-0100" + n.name, Next: "meshgw status --upstream upstream-0100" + n.name}}
			d.Incidents = []api.Incident{{Finding: c.Findings[0], State: api.IncidentHarming, Parts: c.Findings}}
		}
		d.Checks = append(d.Checks, c)
	}
	return d
}

func (n *pageNode) Request(_ context.Context, id string, _ bool) (api.RequestTrace, error) {
	return api.RequestTrace{
		RequestID: id,
		Seen: []api.RequestRecord{{
			Node: n.name, Region: n.name, ClientIP: n.name, Protocol: n.name, Listener: n.name, Method: n.name, Host: n.name, Path: n.name, Route: n.name,
			Tenant: n.name, Priority: n.name, Limit: n.name, Upstream: n.name, Status: 503, Error: n.name, Detail: n.name, DurationMS: 10,
			Attempts: []api.RequestAttempt{{Endpoint: n.name, Region: n.name, Outcome: n.name, DurationMS: 5, AfterMS: 2}},
		}},
		Unanswered: []api.Unanswered{{Node: n.name, Reason: n.name}},
	}, nil
}

// Requests returns one request, whose tenant names the route or upstream that was asked for.
func (n *pageNode) Requests(ctx context.Context, f api.RequestFilter, _ bool) (api.RequestList, error) {
	trace, err := n.Request(ctx, "", true)
	listed := api.ListedRequest{RequestID: "listed" + n.name, RequestRecord: trace.Seen[0]}
	listed.Tenant = "asked for " + f.Route + f.Upstream
	return api.RequestList{
		Requests: []api.ListedRequest{listed}, Nodes: []api.RequestHorizon{{Node: n.name, AllSeconds: 12}}, Unanswered: trace.Unanswered,
	}, err
}

// EndpointTraffic makes the last upstream the slowest, and the first upstream the busiest.
func (n *pageNode) EndpointTraffic(context.Context, bool, []string) (api.EndpointTraffic, error) {
	t := api.EndpointTraffic{Seconds: 10, Nodes: 1, Unanswered: []api.Unanswered{}}
	for i := range n.routes {
		t.Endpoints = append(t.Endpoints, api.EndpointRates{
			Upstream: fmt.Sprintf("upstream-%04d%s", i, n.name), RPS: float64(n.routes - i), Latency: float64(1 + i),
		})
	}
	return t, nil
}

// servePage serves the admin port of a node that is not there, and returns its
// port.
func servePage(t *testing.T, n *pageNode, tokens string) (port string) {
	t.Helper()
	all, err := admin.ParseTokens("tokens", []byte(tokens), os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	s := admin.New(n, n, all, false, prometheus.NewRegistry(), zerolog.Nop())
	if len(all) > 0 {
		s.WithLocal(admin.Local{Token: localToken, TokenFile: "/data/admin.token"})
	}
	go func() { ended <- s.Serve(ctx, ln) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil && !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
	})
	_, port, _ = net.SplitHostPort(ln.Addr().String())
	return port
}

func (n *pageNode) Bans() []api.Ban {
	return []api.Ban{{CIDR: "192.0.2.0/24", LeftMillis: 600_000, By: n.name, Reason: "scraping " + n.name}}
}

func (n *pageNode) ServedCertificates() []api.ServedCertificate {
	return []api.ServedCertificate{{Names: []string{"shop" + n.name}, Until: time.Now().Add(time.Hour)}}
}

func (n *pageNode) DocumentForReaders(version string, asJSON bool) ([]byte, api.RoutesVersion, error) {
	return n.Document(version, asJSON)
}
func (n *pageNode) AwaitDataState(context.Context, datastate.State) error { return nil }

// AdminCalls returns the rows of the part traffic, with handlers that answer from n.
func (n *pageNode) AdminCalls() []admincalls.Call {
	handlers := map[string]admincalls.Handler{
		"getEndpointTraffic": func(r *admincalls.Request) (any, error) { return n.EndpointTraffic(r.Context(), true, nil) },
		"getRequest":         func(r *admincalls.Request) (any, error) { return n.Request(r.Context(), r.PathValue("id"), true) },
		"listRequests": func(r *admincalls.Request) (any, error) {
			return n.Requests(r.Context(), api.RequestFilter{Route: r.Query.Text("route"), Upstream: r.Query.Text("upstream")}, true)
		},
	}
	rows := append(nodetraffic.RequestLister{}.Calls(), new(nodetraffic.EndpointReports).Calls()...)
	for i := range rows {
		rows[i].Handle = handlers[rows[i].ID]
	}
	return rows
}
