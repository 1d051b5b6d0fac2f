package tcpproxy

import (
	"errors"
	"net/netip"
	"sync"

	"github.com/meshgw/meshgw/dataplane/endpoint"
	"github.com/meshgw/meshgw/dataplane/live"
)

// ErrUnhealthy ends the relays to an endpoint that fails a strict health check.
var ErrUnhealthy = errors.New("the endpoint has failed its strict health check")

// Registry has the open relays by upstream and endpoint. It is safe for concurrent use, and the zero value is ready for use.
type Registry struct {
	mu   sync.Mutex
	open map[string]map[place]map[*Relay]struct{} // by upstream
}

// place identifies an endpoint. Unlike a pointer, it stays the same when the settings of the upstream change.
type place struct {
	url, region string
	ip          netip.Addr
}

func placeOf(e *endpoint.Endpoint) place { return place{e.Address.URL, e.Address.Region, e.IP} }

// Add registers a relay to an endpoint of an upstream, until Remove is called with the same arguments.
func (g *Registry) Add(upstream string, e *endpoint.Endpoint, r *Relay) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open == nil {
		g.open = map[string]map[place]map[*Relay]struct{}{}
	}
	if g.open[upstream] == nil {
		g.open[upstream] = map[place]map[*Relay]struct{}{}
	}
	at := placeOf(e)
	if g.open[upstream][at] == nil {
		g.open[upstream][at] = map[*Relay]struct{}{}
	}
	g.open[upstream][at][r] = struct{}{}
}

// Remove undoes Add.
func (g *Registry) Remove(upstream string, e *endpoint.Endpoint, r *Relay) {
	g.mu.Lock()
	defer g.mu.Unlock()
	places, at := g.open[upstream], placeOf(e)
	if delete(places[at], r); len(places[at]) == 0 {
		delete(places, at)
	}
	if len(places) == 0 {
		delete(g.open, upstream)
	}
}

// Counts returns the number of open relays by upstream.
func (g *Registry) Counts() map[string]int {
	g.mu.Lock()
	defer g.mu.Unlock()
	counts := make(map[string]int, len(g.open))
	for upstream, places := range g.open {
		for _, relays := range places {
			counts[upstream] += len(relays)
		}
	}
	return counts
}

// StopUnhealthy stops the relays to the endpoints of table that fail a strict health check.
func (g *Registry) StopUnhealthy(table *live.Table) {
	for _, r := range g.unhealthy(table) {
		r.Stop(ErrUnhealthy)
	}
}

func (g *Registry) unhealthy(table *live.Table) (all []*Relay) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, places := range g.open {
		u := table.UpstreamByName[name]
		if u == nil || !u.IsStrict() {
			continue
		}
		for _, e := range u.Endpoints {
			if !e.State.FailsChecks() {
				continue
			}
			for r := range places[placeOf(e)] {
				all = append(all, r)
			}
		}
	}
	return all
}
