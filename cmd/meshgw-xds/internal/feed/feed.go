// Package feed sends xDS resources to clients. A client gets the resources that it has requested, as
// they apply in its region, and gets them again only when they change.
//
// feed.go holds the resources of the whole mesh, and region.go holds the resources for one region.
// callbacks.go handles the clients' subscriptions and rejections.
package feed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

// Feed has the resources for all clients. It is safe for concurrent use.
type Feed struct {
	prefix  string // the prefix of versions, which sets them apart from the versions of other replicas
	log     zerolog.Logger
	metrics *metrics

	mu      sync.Mutex // guards the following fields, and the content of the regions
	mesh    *translate.Mesh
	regions map[string]*region // by the region name that clients send
	created int                // the number of regions created so far; a recreated region must not repeat versions
}

// New returns a feed for a mesh. prefix distinguishes its resource versions from the versions of other replicas.
func New(prefix string, m *translate.Mesh, log zerolog.Logger, registry prometheus.Registerer) *Feed {
	return &Feed{prefix: prefix, log: log, metrics: newMetrics(registry), mesh: m, regions: map[string]*region{}}
}

var _ cache.Cache = (*Feed)(nil)

// Set replaces the view of the mesh from which the resources are built.
func (f *Feed) Set(m *translate.Mesh) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mesh = m
	f.forgetUnused()
	for name, r := range f.regions {
		r.update(m, f.home(name))
	}
}

func (f *Feed) forgetUnused() {
	maps.DeleteFunc(f.regions, func(_ string, r *region) bool { return r.isUnused() })
}

// home returns the region whose endpoints are local for the clients that name a region. A region without
// endpoints gets what the node's region gets.
func (f *Feed) home(named string) string {
	for _, u := range f.mesh.Upstreams {
		isThere := func(e translate.Endpoint) bool { return e.Region == named }
		if named != "" && slices.ContainsFunc(u.Endpoints, isThere) {
			return named
		}
	}
	return f.mesh.Region
}

// of returns the resources for the region that a client names. A region has its own resources even while it has no
// endpoints, so that its clients get the first endpoint that appears there.
func (f *Feed) of(client *core.Node) *region {
	name := client.GetLocality().GetRegion()
	if f.regions[name] == nil && (len(f.regions) >= maxRegions || len(name) > maxName) {
		f.forgetUnused()
		if len(f.regions) >= maxRegions || len(name) > maxName {
			name = f.home(name)
		}
	}
	r := f.regions[name]
	if r == nil {
		f.created++
		r = newRegion(fmt.Sprintf("%s/%d/", f.prefix, f.created), f.log, f.metrics)
		f.regions[name] = r
		r.update(f.mesh, f.home(name))
	}
	r.asked = time.Now()
	return r
}

// CreateWatch implements cache.Cache. Requests for unsupported types get no response, because an error would end the stream
// for all other types too.
func (f *Feed) CreateWatch(r *cache.Request, sub cache.Subscription, to chan cache.Response) (func(), error) {
	f.mu.Lock() // held until the watch exists, because a listener that is missing from a response counts as removed
	defer f.mu.Unlock()
	c := f.cacheFor(r.GetNode(), r.GetTypeUrl(), r.GetResourceNames())
	if c == nil || wantsNothing(r) {
		return func() {}, nil
	}
	if r.GetErrorDetail() != nil || len(sub.ReturnedResources()) > 0 {
		// A client that has rejected a response still sends the version that it accepted before. If that version is
		// empty or from another server, the cache would take the client for new, and send the same response again.
		r.VersionInfo = f.of(r.GetNode()).prefix
	}
	return c.CreateWatch(r, sub, to)
}

// wantsNothing reports whether r is a request without names from a gRPC library. At the start of a stream, such a
// request means all resources, but gRPC libraries never use wildcards. The library would discard the response, and the
// cache would not send those resources again when the library asks for them by name.
func wantsNothing(r *cache.Request) bool {
	return len(r.GetResourceNames()) == 0 && strings.HasPrefix(r.GetNode().GetUserAgentName(), "gRPC")
}

// CreateDeltaWatch implements cache.Cache.
func (f *Feed) CreateDeltaWatch(
	r *cache.DeltaRequest,
	sub cache.Subscription,
	to chan cache.DeltaResponse,
) (func(), error) {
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

// cacheFor returns a client's resources of one type, including the resources for the requested names. It returns nil if the
// type is not supported. The caller holds f.mu.
func (f *Feed) cacheFor(client *core.Node, typ string, names []string) *cache.LinearCache {
	r := f.of(client)
	if typ == resource.ListenerType {
		r.want(f.mesh, names, client.GetId())
	}
	return r.caches[typ]
}
