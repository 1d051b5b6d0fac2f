package feed

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/envoyproxy/go-control-plane/pkg/cache/types"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/rs/zerolog"
	"google.golang.org/protobuf/proto"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

const (
	// maxNames is how many names a region's clients may subscribe to at once. Further names wait until there is room.
	maxNames = 10_000
	// maxRegions is how many regions clients may name. Clients of further regions without endpoints share the resources
	// of the node's region.
	maxRegions = 256
	maxName    = 300 // in bytes; longer than any host with a port

	// keepName is how long a name is kept while no client watches it. A client has no watch between a response and its next
	// request.
	keepName = time.Minute
)

// served returns the supported resource types, in the order in which additions are sent. In this order, no resource refers
// to a resource that clients do not have yet. Removals are sent in reverse order.
func served() []string {
	return []string{resource.ClusterType, resource.EndpointType, resource.ListenerType}
}

// region holds the resources for the clients of one region. It is guarded by Feed.mu.
type region struct {
	prefix  string    // the prefix of its versions
	asked   time.Time // when a client last sent a request
	log     zerolog.Logger
	metrics *metrics
	caches  map[string]*cache.LinearCache // by type
	content map[string]resources          // the content of these caches, by type
	names   map[string]*askedName         // the names that clients have requested
}

type askedName struct {
	wanted   time.Time // when a client last subscribed to the name
	problems string    // the problems that were last logged
}

type resources = map[string]types.Resource

func newRegion(prefix string, log zerolog.Logger, metrics *metrics) *region {
	r := &region{
		prefix:  prefix,
		log:     log,
		metrics: metrics,
		caches:  map[string]*cache.LinearCache{},
		content: map[string]resources{},
		names:   map[string]*askedName{},
	}
	for _, typ := range served() {
		r.caches[typ] = cache.NewLinearCache(typ, cache.WithVersionPrefix(prefix))
		r.content[typ] = resources{}
	}
	return r
}

// isUnused reports whether no client of the region is connected any more.
func (r *region) isUnused() bool {
	for _, c := range r.caches {
		if c.NumCacheWatches() > 0 {
			r.asked = time.Now()
		}
	}
	return time.Since(r.asked) >= keepName
}

// update rebuilds the resources from m, for clients in the region home. Unchanged resources are not sent again.
func (r *region) update(m *translate.Mesh, home string) {
	r.forgetNames(keepName)
	now := map[string]resources{resource.ClusterType: {}, resource.EndpointType: {}, resource.ListenerType: {}}
	add := func(typ, name string, res types.Resource) { now[typ][name] = res }
	cluster, none := translate.Nowhere()
	add(resource.ClusterType, cluster.GetName(), cluster)
	add(resource.EndpointType, cluster.GetName(), none)
	for name, u := range m.Upstreams {
		add(resource.ClusterType, name, u.Cluster())
		add(resource.EndpointType, name, u.Assignment(home))
	}
	for name := range r.names {
		add(resource.ListenerType, name, r.listener(m, name, ""))
	}
	for _, typ := range served() {
		changed := resources{}
		for name, res := range now[typ] {
			if before := r.content[typ][name]; before == nil || !proto.Equal(before, res) {
				changed[name] = res
			}
		}
		r.put(typ, changed, nil)
	}
	for _, typ := range slices.Backward(served()) {
		var gone []string
		for name := range r.content[typ] {
			if now[typ][name] == nil {
				gone = append(gone, name)
			}
		}
		r.put(typ, nil, gone)
	}
}

// put changes resources of one type.
func (r *region) put(typ string, changed resources, gone []string) {
	if len(changed)+len(gone) == 0 {
		return
	}
	maps.Copy(r.content[typ], changed)
	for _, name := range gone {
		delete(r.content[typ], name)
	}
	if err := r.caches[typ].UpdateResources(changed, gone); err != nil {
		// A resource could not be encoded.
		r.log.Error().Err(err).Str("type", typ).Msg("could not send an update to clients")
	}
}

// want creates listeners for the names that a client requests.
func (r *region) want(m *translate.Mesh, names []string, client string) {
	if len(r.names)+len(names) > maxNames {
		r.forgetNames(0)
	}
	changed := resources{}
	now := time.Now()
	for _, name := range names {
		if asked := r.names[name]; asked != nil {
			asked.wanted = now
		} else if name != "" && len(name) <= maxName && len(r.names) < maxNames {
			r.names[name] = &askedName{wanted: now}
			changed[name] = r.listener(m, name, client)
		}
	}
	r.put(resource.ListenerType, changed, nil)
}

// forgetNames removes the names that no client has requested within the given duration. A client that needs such a name
// later requests it again.
func (r *region) forgetNames(unwanted time.Duration) {
	var gone []string
	now := time.Now()
	for name, asked := range r.names {
		if r.caches[resource.ListenerType].NumWatches(name) > 0 {
			asked.wanted = now
		} else if now.Sub(asked.wanted) >= unwanted {
			delete(r.names, name)
			gone = append(gone, name)
		}
	}
	r.put(resource.ListenerType, nil, gone)
}

// listener resolves a name to a listener, and logs the name's problems when they change. client identifies the requesting
// client, and is empty if the mesh has changed instead.
func (r *region) listener(m *translate.Mesh, name, client string) types.Resource {
	target := m.Target(name)
	problems := target.Unknown + fmt.Sprint(target.Refusals, target.Differences)
	if problems == r.names[name].problems {
		return target.Listener
	}
	r.names[name].problems = problems
	if target.Unknown != "" {
		r.metrics.unknown.Inc()
		r.log.Warn().
			Str("name", name).
			Str("client", client).
			Str("reason", target.Unknown).
			Msg("a client requested an unknown name")
	}
	for _, refusal := range target.Refusals {
		r.log.Warn().
			Str("name", name).
			Str("route", refusal.Route).
			Stringer("grpc_status", refusal.Code).
			Str("reason", refusal.Reason).
			Msg("gRPC clients cannot follow a route, so its calls fail")
	}
	for _, d := range target.Differences {
		r.log.Warn().
			Str("name", name).
			Str("object", d.Object).
			Str("setting", d.Setting).
			Str("effect", d.Effect).
			Msg(translate.DifferenceMessage)
	}
	return target.Listener
}
