package ads

import (
	"errors"
	"maps"
	"slices"
	"strconv"

	endpoint "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
)

// unknownVersion is the version of a resource that Envoy may have applied in part. It equals no hash.
const unknownVersion = "unknown"

var errNoRoutes = errors.New("this meshgw-xds serves no routes: start it with --envoy")

// session is what the server knows about one Envoy, and decides what to send next. It does no I/O.
type session struct {
	isSameMachine bool

	clusters, endpoints, routes subscription

	// warming has the endpoints of the clusters that were just sent. Envoy waits for them even if they have not changed,
	// and even if the next snapshot lacks the cluster.
	warming Resources

	routing    *Routing // that of the last snapshot
	isRejected bool     // Envoy has rejected an update since routing last changed
}

// subscription is the state of one type of resources. At most one response of a type is unanswered.
type subscription struct {
	typeURL  string
	isOpen   bool
	names    map[string]bool   // what Envoy has asked for
	versions map[string]string // what Envoy has, or will have when it has read the last response

	responses  int                               // the number of responses so far
	unanswered *discovery.DeltaDiscoveryResponse // nil if Envoy has answered the last response
	rejected   []string                          // the names in rejected responses
}

func newSession(isSameMachine bool) *session {
	subscribe := func(typeURL string) subscription {
		return subscription{typeURL: typeURL, names: map[string]bool{}, versions: map[string]string{}}
	}
	return &session{
		isSameMachine: isSameMachine,
		clusters:      subscribe(resource.ClusterType),
		endpoints:     subscribe(resource.EndpointType),
		routes:        subscribe(resource.RouteType),
		warming:       Resources{},
	}
}

func (s *session) subscriptions() []*subscription {
	return []*subscription{&s.clusters, &s.endpoints, &s.routes}
}

// receive records a request of Envoy.
func (s *session) receive(r *discovery.DeltaDiscoveryRequest) {
	for _, sub := range s.subscriptions() {
		if sub.typeURL == r.GetTypeUrl() {
			sub.receive(r)
			s.isRejected = s.isRejected || r.GetErrorDetail() != nil
		}
	}
}

// next returns the responses that are due, in the order in which they must be sent.
func (s *session) next(snapshot *Snapshot) (all []*discovery.DeltaDiscoveryResponse, err error) {
	if snapshot.Routing == nil && s.routes.isOpen {
		return nil, errNoRoutes
	}
	s.follow(snapshot.Routing)
	endpoints := snapshot.Endpoints
	if s.isSameMachine {
		endpoints = snapshot.SameMachineEndpoints
	}
	for _, response := range []*discovery.DeltaDiscoveryResponse{
		s.addClusters(endpoints),
		s.updateEndpoints(endpoints),
		s.updateRoutes(),
		s.removeClusters(),
	} {
		if response != nil {
			all = append(all, response)
		}
	}
	return all, nil
}

// follow tries the rejected resources again if the clusters or routes have changed.
func (s *session) follow(routing *Routing) {
	if routing == s.routing {
		return
	}
	s.routing = routing
	s.isRejected = false
	for _, sub := range s.subscriptions() {
		for _, name := range sub.rejected {
			sub.versions[name] = unknownVersion
		}
		sub.rejected = nil
	}
}

func (s *session) addClusters(endpoints Resources) *discovery.DeltaDiscoveryResponse {
	if !s.clusters.isIdle() {
		return nil
	}
	var changed []*discovery.Resource
	if s.routing != nil {
		for name, r := range s.routing.Clusters {
			if s.clusters.versions[name] != r.Version {
				changed = append(changed, r)
				s.warming[name] = endpoints[name]
			}
		}
	}
	if len(changed) == 0 && s.clusters.responses > 0 { // Envoy does not start without a first response
		return nil
	}
	return s.clusters.respond(changed, nil)
}

func (s *session) updateEndpoints(endpoints Resources) *discovery.DeltaDiscoveryResponse {
	if !s.endpoints.isIdle() {
		return nil
	}
	var changed []*discovery.Resource
	for name := range s.endpoints.names {
		awaited := s.warming[name]
		delete(s.warming, name)
		r := endpoints[name]
		switch {
		case r != nil:
		case awaited != nil:
			r = awaited
		case s.clusters.versions[name] != "":
			continue // the cluster is about to be removed, but routes may still use it
		default:
			r = newResource(name, &endpoint.ClusterLoadAssignment{ClusterName: name}) // or Envoy would wait
		}
		if awaited != nil || s.endpoints.versions[name] != r.Version {
			changed = append(changed, r)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return s.endpoints.respond(changed, nil)
}

// isSettled reports whether an Envoy with routes has answered all responses. Envoy acknowledges clusters only when they
// have their endpoints. Until then, a route to such a cluster would answer 503.
func (s *session) isSettled() bool {
	return s.clusters.isIdle() && s.routes.isIdle() && s.endpoints.unanswered == nil
}

// isAnswered reports whether Envoy has answered all responses, and needs no more for the snapshot that next was last
// called with. An Envoy that reconnects subscribes to all types before it answers the first response.
func (s *session) isAnswered() bool {
	isWaiting := func(sub *subscription) bool { return sub.unanswered != nil }
	hasBegun := s.clusters.responses > 0 || (s.endpoints.responses > 0 && !s.routes.isOpen)
	return hasBegun && !slices.ContainsFunc(s.subscriptions(), isWaiting)
}

// lacksUpdate reports whether Envoy has rejected an update that no later update has made up for.
func (s *session) lacksUpdate() bool {
	return (s.isRejected && s.clusters.isOpen) || len(s.endpoints.rejected) > 0
}

func (s *session) updateRoutes() *discovery.DeltaDiscoveryResponse {
	if !s.isSettled() {
		return nil
	}
	routes := s.routing.Routes
	if s.isRejected {
		routes = s.routing.SafeRoutes
	}
	var changed []*discovery.Resource
	for name, r := range routes {
		if s.routes.names[name] && s.routes.versions[name] != r.Version {
			changed = append(changed, r)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return s.routes.respond(changed, nil)
}

func (s *session) removeClusters() *discovery.DeltaDiscoveryResponse {
	if !s.isSettled() {
		return nil
	}
	isUsed := func(name string) bool { return s.routing.Clusters[name] != nil }
	unused := slices.DeleteFunc(slices.Collect(maps.Keys(s.clusters.versions)), isUsed)
	if len(unused) == 0 {
		return nil
	}
	for _, name := range unused {
		delete(s.warming, name)
	}
	return s.clusters.respond(nil, unused)
}

func (s *subscription) isIdle() bool { return s.isOpen && s.unanswered == nil }

func (s *subscription) receive(r *discovery.DeltaDiscoveryRequest) {
	for _, name := range r.GetResourceNamesSubscribe() {
		s.names[name] = true
		delete(s.versions, name)
	}
	for _, name := range r.GetResourceNamesUnsubscribe() {
		delete(s.names, name)
		delete(s.versions, name)
	}
	// Endpoints are always sent again, because a cluster from the previous stream may be waiting for them.
	if !s.isOpen && s.typeURL != resource.EndpointType {
		maps.Copy(s.versions, r.GetInitialResourceVersions())
	}
	s.isOpen = true
	if s.unanswered == nil || r.GetResponseNonce() != s.unanswered.Nonce {
		return
	}
	if r.GetErrorDetail() != nil {
		for _, sent := range s.unanswered.Resources {
			s.rejected = append(s.rejected, sent.Name)
		}
		slices.Sort(s.rejected)
		s.rejected = slices.Compact(s.rejected)
	} else if s.typeURL == resource.EndpointType { // accepted routes may be only the safe ones
		s.rejected = slices.DeleteFunc(s.rejected, func(name string) bool {
			isNamed := func(sent *discovery.Resource) bool { return sent.Name == name }
			return slices.ContainsFunc(s.unanswered.Resources, isNamed)
		})
	}
	s.unanswered = nil
}

func (s *subscription) respond(changed []*discovery.Resource, removed []string) *discovery.DeltaDiscoveryResponse {
	for _, r := range changed {
		s.versions[r.Name] = r.Version
	}
	for _, name := range removed {
		delete(s.versions, name)
	}
	s.responses++
	s.unanswered = &discovery.DeltaDiscoveryResponse{
		TypeUrl:          s.typeURL,
		Nonce:            strconv.Itoa(s.responses),
		Resources:        changed,
		RemovedResources: removed,
	}
	return s.unanswered
}
