// Package feed gives clients xDS resources: those of their region that they ask for, and only what has changed.
//
// feed.go has the resources of the whole mesh, region.go those for the clients of one region, callbacks.go what clients say of them.
package feed

import (
	"context"
	"errors"
	"sync"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

// Feed has the resources for all clients. It is safe for concurrent use.
type Feed struct {
	prefix  string // of versions: those of another copy of this program mean nothing here
	log     zerolog.Logger
	metrics *metrics

	mu      sync.Mutex // guards the rest, and what is in the regions
	mesh    *translate.Mesh
	regions map[string]*region // by name, those that clients are in
}

// New returns a feed for a mesh. prefix tells the versions of its resources from those of other copies of this program.
func New(prefix string, m *translate.Mesh, log zerolog.Logger, registry prometheus.Registerer) *Feed {
	return &Feed{prefix: prefix, log: log, metrics: newMetrics(registry), mesh: m, regions: map[string]*region{}}
}

var _ cache.Cache = (*Feed)(nil)

// Set replaces what the resources are made from.
func (f *Feed) Set(m *translate.Mesh) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mesh = m
	for _, r := range f.regions {
		r.update(m)
	}
}

// known returns the regions that have resources of their own.
func (f *Feed) known() map[string]bool {
	all := map[string]bool{f.mesh.Region: true}
	for _, u := range f.mesh.Upstreams {
		for _, e := range u.Endpoints {
			all[e.Region] = true
		}
	}
	delete(all, "")
	return all
}

// of returns the region of a client. One that names none, or one without endpoints, gets what the node's region gets.
func (f *Feed) of(client *core.Node) *region {
	name := client.GetLocality().GetRegion()
	if f.regions[name] == nil && !f.known()[name] {
		name = f.mesh.Region
	}
	r := f.regions[name]
	if r == nil {
		r = newRegion(name, f.prefix, f.log, f.metrics)
		f.regions[name] = r
		r.update(f.mesh)
	}
	return r
}

// CreateWatch implements cache.Cache. Types that there is nothing of are never answered: an error would end the stream, and with it
// all other types.
func (f *Feed) CreateWatch(r *cache.Request, sub cache.Subscription, to chan cache.Response) (func(), error) {
	f.mu.Lock() // until the watch is there: a listener that is missing in a response counts as removed
	defer f.mu.Unlock()
	if c := f.cacheFor(r.GetNode(), r.GetTypeUrl(), r.GetResourceNames()); c != nil {
		return c.CreateWatch(r, sub, to)
	}
	return func() {}, nil
}

// CreateDeltaWatch implements cache.Cache.
func (f *Feed) CreateDeltaWatch(r *cache.DeltaRequest, sub cache.Subscription, to chan cache.DeltaResponse) (func(), error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.cacheFor(r.GetNode(), r.GetTypeUrl(), r.GetResourceNamesSubscribe()); c != nil {
		return c.CreateDeltaWatch(r, sub, to)
	}
	return func() {}, nil
}

// Fetch implements cache.Cache.
func (f *Feed) Fetch(context.Context, *cache.Request) (cache.Response, error) {
	return nil, errors.New("xDS by REST is not served")
}

// cacheFor returns the resources of a type for a client, among them those for the names that it asks for; nil if there are none.
// The caller holds f.mu.
func (f *Feed) cacheFor(client *core.Node, typ string, names []string) *cache.LinearCache {
	r := f.of(client)
	if typ == resource.ListenerType {
		r.want(f.mesh, names, client.GetId())
	}
	return r.caches[typ]
}
