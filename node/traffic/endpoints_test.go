package traffic_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/traffic"
)

// mesh is a set of nodes in virtual time, whose endpoints all belong to the upstream orders.
type mesh struct {
	t       *testing.T
	nodes   []*traffic.EndpointReports
	members int
	others  []calls.Result // what further nodes respond
}

func (m *mesh) start(endpoints ...*failover.Endpoint) {
	r := traffic.NewEndpointReports(traffic.EndpointConfig{
		Endpoints: func(visit func(upstream, region string, e *failover.Endpoint)) {
			for _, e := range endpoints {
				visit("orders", "", e)
			}
		},
		Members: func() int { return m.members },
		CallAll: m.callAll,
	})
	m.nodes = append(m.nodes, r)
	var running sync.WaitGroup
	running.Go(func() { r.Run(m.t.Context()) })
	m.t.Cleanup(running.Wait)
}

func (m *mesh) callAll(_ context.Context, _ string, request []byte) []calls.Result {
	results := slices.Clone(m.others)
	for _, n := range m.nodes {
		data, err := n.Serve(request)
		results = append(results, calls.Result{Data: data, Err: err})
	}
	return results
}

// afterAWindow lets a window pass, and returns the traffic of the mesh.
func (m *mesh) afterAWindow(upstreams ...string) api.EndpointTraffic {
	m.t.Helper()
	time.Sleep(telemetry.Window)
	synctest.Wait()
	traffic, err := m.nodes[0].EndpointTraffic(m.t.Context(), true, upstreams)
	if err != nil {
		m.t.Fatal(err)
	}
	return traffic
}

func send(e *failover.Endpoint, n int, o failover.Outcome) {
	for range n {
		e.Begin(time.Now())
		e.End(time.Now(), o)
	}
}

func TestNodesAndAddressesAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const url = "http://orders:80"
		first := failover.NewEndpointAt(time.Now(), url, "10.0.0.1", "eu")
		second := failover.NewEndpointAt(time.Now(), url, "10.0.0.2", "eu")
		elsewhere := failover.NewEndpointAt(time.Now(), url, "10.0.0.1", "us")
		m := &mesh{t: t}
		m.start(first, second)
		m.start(elsewhere)
		send(first, 30, failover.Outcome{Latency: 10 * time.Millisecond})
		send(elsewhere, 10, failover.Outcome{Latency: 50 * time.Millisecond})
		send(second, 10, failover.Outcome{Kind: failover.Canceled})
		for _, o := range []failover.Outcome{
			{ServerError: true}, {Kind: failover.ConnectFailed}, {Kind: failover.Unavailable, Busy: true}, {Kind: failover.Abandoned},
		} {
			send(second, 2, o)
		}
		for range 2 { // responses that are cut off
			second.Begin(time.Now())
			second.Answer(time.Now(), failover.Outcome{})
			second.End(time.Now(), failover.Outcome{Kind: failover.Reset, Answered: true})
		}

		want := api.EndpointRates{Upstream: "orders", URL: url, RPS: 5, Errors: 1, Latency: 20, TotalRequests: 50, TotalErrors: 10}
		if got := m.afterAWindow("orders"); got.Nodes != 2 || !slices.Equal(got.Endpoints, []api.EndpointRates{want}) {
			t.Errorf("got %+v, want %+v from 2 nodes", got, want)
		}
		want = api.EndpointRates{Upstream: "orders", URL: url, TotalRequests: 50, TotalErrors: 10}
		if got := m.afterAWindow(); !slices.Equal(got.Endpoints, []api.EndpointRates{want}) {
			t.Errorf("a window later got %+v, want only the totals", got)
		}
		if got := m.afterAWindow("other"); len(got.Endpoints) > 0 {
			t.Errorf("got %+v for another upstream", got)
		}
	})
}

func TestANodeOfALargeMeshSendsOnlyItsBusiestEndpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var endpoints []*failover.Endpoint
		for i := range 50 {
			e := failover.NewEndpoint(time.Now(), fmt.Sprintf("http://10.0.0.%d", i), "eu")
			send(e, i+1, failover.Outcome{})
			endpoints = append(endpoints, e)
		}
		m := &mesh{t: t, members: 1000}
		m.start(endpoints...)
		got := m.afterAWindow()
		isQuiet := func(e api.EndpointRates) bool { return e.TotalRequests <= 30 }
		if !got.Incomplete || len(got.Endpoints) != 20 || slices.ContainsFunc(got.Endpoints, isQuiet) {
			t.Errorf("got %+v, want the 20 busiest endpoints, marked as incomplete", got)
		}
	})
}
