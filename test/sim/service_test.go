package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// The times of docs/guarantees.md.
const (
	gatewayDetection  = 5 * time.Second  // until a node avoids a gateway that it cannot reach
	endpointDetection = 10 * time.Second // until nodes avoid an endpoint that fails the default health check
	recovery          = 30 * time.Second // until nodes can use a gateway or an endpoint that has come back
)

// A service is what the model knows about an upstream. All servers are its endpoints.
type service struct {
	name       string
	checked    bool  // it has a health check
	direct     bool  // nodes connect to the endpoints of other regions themselves
	noFailover bool  // requests stay in their region
	regions    []int // the regions to which requests may fail over; nil allows all regions
}

func drawService(r *rand.Rand, name string, s *shape) *service {
	v := &service{name: name, checked: r.IntN(2) == 0, direct: r.IntN(5) == 0}
	switch r.IntN(8) {
	case 0:
		v.noFailover = true
		v.direct = false
	case 1, 2:
		v.regions = r.Perm(len(s.regions))[:1+r.IntN(len(s.regions))]
	case 3, 4:
		v.regions = r.Perm(len(s.regions))
	}
	return v
}

// addService adds the service's upstream and route to the objects, and returns the upstream.
func (tr *traffic) addService(objects *routetable.Spec, v *service) *routetable.Upstream {
	tr.log.logf("upstream %+v", *v)
	u := routetable.Upstream{Name: v.name, Failover: &routetable.Failover{}}
	for _, s := range tr.servers {
		u.Endpoints = append(u.Endpoints, s.endpoint())
	}
	for _, region := range v.regions {
		u.Failover.Regions = append(u.Failover.Regions, tr.shape.regions[region])
	}
	if v.noFailover {
		u.Failover.Enabled = new(false)
	}
	if v.direct {
		u.Failover.Via = "direct"
	}
	if v.checked {
		u.HealthCheck = &routetable.HealthCheck{Path: "/healthz"}
	}
	objects.Routes = append(objects.Routes, routetable.Route{Name: v.name, Upstream: v.name, Match: []routetable.Match{{Path: "/" + v.name}}})
	objects.Upstreams = append(objects.Upstreams, u)
	return &objects.Upstreams[len(objects.Upstreams)-1]
}

// request returns a request for the service. On Linux, a node learns from the kernel that a reused connection to an
// endpoint is dead. The simulated network has no kernel, so connections to other regions' endpoints are not reused.
func (v *service) request(node int, headers ...string) request {
	if v.direct {
		headers = append(headers, "X-Close: 1")
	}
	return request{node: node, path: "/" + v.name, headers: headers, timeout: 70 * time.Second}
}

// A way leads from a node to a server. Its gateway is the node that connects to the server, which is either the
// first node itself or a node of the server's region.
type way struct{ node, gateway, server int }

// ways returns the ways from a node to the servers that the service's settings allow.
func (v *service) ways(s *shape, node int) (all []way) {
	for server, p := range s.servers {
		isLocal := p.region == s.nodes[node].region
		switch {
		case !isLocal && (v.noFailover || (v.regions != nil && !slices.Contains(v.regions, p.region))):
		case isLocal || v.direct:
			all = append(all, way{node: node, gateway: node, server: server})
		default:
			for gateway, n := range s.nodes {
				if n.region == p.region {
					all = append(all, way{node: node, gateway: gateway, server: server})
				}
			}
		}
	}
	return all
}

// hasGateway reports whether the way's gateway serves, and the node reaches it. A paused node reaches no other node (see
// pauseNode). A node that starts during a fault may become ready before it has found the other nodes.
func (w way) hasGateway(t *truth) bool {
	if w.gateway == w.node {
		return true
	}
	isAway := t.nodes[w.node] == nodePaused || (t.nodes[w.node] == nodeStarting && !t.isHealthy())
	return !isAway && t.nodes[w.gateway] == nodeServing && t.nodesConnected(w.node, w.gateway)
}

// hasServer reports whether the way's server is healthy, and the gateway reaches it.
func (w way) hasServer(t *truth) bool {
	isRunning := t.nodes[w.gateway] != nodePaused // see pauseNode
	return isRunning && t.servers[w.server] == serverHealthy && t.regionsConnected(t.shape.nodes[w.gateway].region, t.shape.servers[w.server].region)
}

func (w way) works(t *truth) bool { return w.hasGateway(t) && w.hasServer(t) }

// workingWay returns a way that has worked from the given time before a request until its response.
func (m *model) workingWay(x *exchange, ways []way, since time.Duration) (way, bool) {
	for _, w := range ways {
		if m.always(x.began.Add(-since), x.ended, w.works) {
			return w, true
		}
	}
	return way{}, false
}

// isDetecting reports whether one of the ways broke during a request, or less than the detection time before it.
func (m *model) isDetecting(x *exchange, ways []way) bool {
	return slices.ContainsFunc(ways, func(w way) bool {
		states := m.between(x.began.Add(-endpointDetection), x.ended)
		last := states[len(states)-1].servers[w.server]
		hasNewFault := last != serverHealthy && slices.ContainsFunc(states, func(t *truth) bool { return t.servers[w.server] != last })
		return hasNewFault || m.ended(x.began.Add(-gatewayDetection), x.ended, w.hasGateway) ||
			m.ended(x.began.Add(-endpointDetection), x.ended, w.hasServer)
	})
}
