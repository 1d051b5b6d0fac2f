package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// A thousand services of five endpoints each: a change of one is in use at all nodes within 300 ms in 95 of
// 100 tries. Without MESHGW_FULL a few tries have ten times as long.
//
// This test does not run in parallel, because it would measure how long its nodes wait for those of other tests.
func TestAChangedSetHoldsEverywhereSoon(t *testing.T) {
	w := newWorld(t)
	const services, endpoints = 1000, 5
	tries, within := 5, 3*time.Second
	if full() {
		tries, within = 100, 300*time.Millisecond
	}
	table := "routes: [{name: all, upstream: service-0}]\nupstreams:\n"
	for i := range services {
		table += fmt.Sprintf("  - {name: service-%d, endpoints: [{url: 'set+http://service-%d'}]}\n", i, i)
	}
	a := w.start("a", "--routes", w.save("routes.yaml", []byte(table)))
	nodes := []*process{a, w.start("b", "--join", a.listen.Gossip), w.start("c", "--join", a.listen.Gossip)}
	allSee(t, nodes...)
	clients := make([]*api.Client, len(nodes))
	for i, p := range nodes {
		var err error
		if clients[i], err = api.New(p.listen.Admin, "", nil); err != nil {
			t.Fatal(err)
		}
	}
	put := func(c *api.Client, service, generation int) {
		set := api.EndpointSetRequest{Name: fmt.Sprintf("service-%d", service)}
		for i := range endpoints {
			set.Addresses = append(set.Addresses, fmt.Sprintf("127.%d.%d.%d:%d", 200+generation%50, service/250, service%250, 1000+i))
		}
		if _, err := c.PutEndpointSet(t.Context(), set); err != nil {
			t.Errorf("put: %v", err)
		}
	}
	var writing sync.WaitGroup
	for worker := range 8 {
		writing.Go(func() {
			for service := worker; service < services; service += 8 {
				put(clients[worker%len(clients)], service, 0)
			}
		})
	}
	writing.Wait()
	// Of these sets one names a real endpoint, so that a response tells that the change is in use.
	real := startEndpoint(t, 0)
	answers := func(p *process, status int) bool {
		got, err := p.get("/")
		return err == nil && got.status == status
	}
	var took []time.Duration
	for try := range tries {
		target, status := api.EndpointSetRequest{Name: "service-0"}, http.StatusServiceUnavailable
		if try%2 == 0 {
			target.Addresses, status = []string{real.addr}, http.StatusOK
		}
		began := time.Now()
		if _, err := clients[try%len(clients)].PutEndpointSet(t.Context(), target); err != nil {
			t.Fatal(err)
		}
		eventually(t, "all nodes use the change", func() error {
			for _, p := range nodes {
				if !answers(p, status) {
					return fmt.Errorf("%s does not respond with %d", p.name, status)
				}
			}
			return nil
		})
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	t.Logf("%d tries: half within %v, 95%% within %v", tries, took[tries/2], took[tries*95/100])
	if took[tries*95/100] > within && !raced {
		t.Errorf("95%% took up to %v, want %v", took[tries*95/100], within)
	}
	for _, c := range clients {
		if s, err := c.Status(t.Context()); err != nil || s.Routes.Version != 1 {
			t.Errorf("the table has version %d, %v, want 1", s.Routes.Version, err)
		}
	}
}
