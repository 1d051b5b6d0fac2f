package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
)

// This test does not run in parallel, because its three nodes keep two processors busy.
func TestAChangeOfOneAmongManySetsReachesAllNodes(t *testing.T) {
	m := startManySets(t)
	for range sized(5, 100) {
		m.change()
	}
	for _, n := range m.nodes {
		status, err := n.Admin.Status(t.Context())
		if err != nil || status.Routes.Version != 1 {
			t.Errorf("the table has version %d, %v, want 1", status.Routes.Version, err)
		}
	}
}

func BenchmarkAChangeOfOneAmongManySets(b *testing.B) {
	m := startManySets(b)
	var took []time.Duration
	for b.Loop() {
		began := time.Now()
		m.change()
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.ReportMetric(float64(quantile(took, .95)), "p95-ns")
}

// manySets is a mesh of three nodes with a thousand services. Each service has a set of five endpoints.
type manySets struct {
	tb      testing.TB
	nodes   []*nodetest.Node
	service string // the address of the only endpoint that responds
	changes int
}

func startManySets(tb testing.TB) *manySets {
	tb.Helper()
	const services = 1000
	const writers = 8
	table := "routes: [{name: all, upstream: service-0}]\nupstreams:\n"
	for i := range services {
		table += fmt.Sprintf("  - {name: service-%d, endpoints: [{url: 'set+http://service-%d'}]}\n", i, i)
	}
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	tb.Cleanup(service.Close)
	m := &manySets{tb: tb, service: service.Listener.Addr().String()}

	programs.DependOn(tb, programs.Meshgw)
	program := filepath.Join(bin, "meshgw")
	first := nodetest.Start(tb, nodetest.Config{Program: program, Routes: table})
	m.nodes = append(m.nodes, first)
	for _, name := range []string{"b", "c"} {
		cfg := nodetest.Config{Program: program, Name: name, Args: []string{"--join", first.Listen.Gossip}}
		m.nodes = append(m.nodes, nodetest.Start(tb, cfg))
	}

	var writing sync.WaitGroup
	for writer := range writers {
		writing.Go(func() {
			for i := writer; i < services; i += writers {
				m.fill(m.nodes[writer%len(m.nodes)], i)
			}
		})
	}
	writing.Wait()
	return m
}

// fill gives a service five addresses at which nothing listens.
func (m *manySets) fill(at *nodetest.Node, service int) {
	set := api.EndpointSetRequest{Name: fmt.Sprintf("service-%d", service)}
	for i := range 5 {
		set.Addresses = append(set.Addresses, fmt.Sprintf("127.200.%d.%d:%d", service/250, service%250, 1000+i))
	}
	if _, err := at.Admin.PutEndpointSet(m.tb.Context(), set); err != nil {
		m.tb.Errorf("put %s: %v", set.Name, err)
	}
}

// change gives the first set the endpoint that responds, or empties the set again. It returns when the responses of
// all nodes show the change.
func (m *manySets) change() {
	m.tb.Helper()
	set := api.EndpointSetRequest{Name: "service-0"}
	want := http.StatusServiceUnavailable
	if m.changes%2 == 0 {
		set.Addresses = []string{m.service}
		want = http.StatusOK
	}
	at := m.nodes[m.changes%len(m.nodes)]
	m.changes++
	if _, err := at.Admin.PutEndpointSet(m.tb.Context(), set); err != nil {
		m.tb.Fatal(err)
	}
	for _, n := range m.nodes {
		poll.NoError(m.tb, n.Name+" uses the change", func() error { return wantStatus(want, n.Listen.HTTP, "/") })
	}
}
