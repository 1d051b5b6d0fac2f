package ingress

import (
	"net/http"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// addRoutes adds the routes of a host.
func (b *builder) addRoutes(s *server) {
	s.noteIsolation()
	for !b.translateLocations(s) {
		if !s.isShared() {
			b.closeHost(s)
			break
		}
		s.dropYoungestGuest()
	}
	if s.host == anyHost {
		b.addHealthCheck(s)
	}
	for _, r := range s.routes {
		b.plan.AddRoute(r.share.namespace, r.Route)
	}
	b.addBlocks(s)
	b.addPassthrough(s)
	takesAll := slices.ContainsFunc(s.locations, (*location).takesAll)
	if !takesAll && (b.DefaultBackend != "" || slices.ContainsFunc(s.hosts(), b.hasWiderServer)) {
		b.addNotFound(s)
	}
	if s.www != "" {
		r := b.hostRoute(s, "www")
		r.Hosts = []string{s.www}
		r.Redirect = &routetable.Redirect{Host: s.host, Status: b.redirectCode()}
		b.plan.AddRoute(s.owner().namespace, r)
	}
}

// translateLocations sets the routes of a host. It returns false if the table cannot try them in the right order.
func (b *builder) translateLocations(s *server) bool {
	s.routes = nil
	s.added = map[string]bool{}
	s.needsRanks = s.isShared() && slices.ContainsFunc(s.shares, func(sh *share) bool { return sh.hasPatterns })
	hosts := s.hosts()
	ranks := s.ranks()
	created := s.createdAt()
	for _, l := range s.locations {
		t := &translation{builder: b, location: l, rank: ranks[l]}
		t.route = routetable.Route{
			Hosts:     hosts,
			Match:     s.matches(l),
			Created:   created[l],
			TLS:       "off",
			Listeners: b.listeners(),
		}
		if t.checkPath() {
			t.translate()
			// The table compares headers before creation times, so a header must not decide between patterns of equal length.
			if !s.needsRanks && (t.canary != nil || l.of.isOn("enable-cors", false)) {
				s.needsRanks = len(s.equalPatterns(l)) > 0
			}
		}
	}
	fits := !s.needsRanks || orderByRank(s.routes)
	b.addSlashRedirects(s)
	return fits
}

// closeHost has all paths of a host respond with 503.
func (b *builder) closeHost(s *server) {
	for _, o := range s.owner().objects {
		o.report(Closed, "host "+s.host, "the host has too many or too long paths to try them in the order of nginx")
	}
	r := b.hostRoute(s, "closed")
	r.Created = beforeIngresses(0)
	r.Respond = closedResponse()
	s.routes = []rankedRoute{{Route: r, share: s.owner()}}
}

// addNotFound adds the route for requests that match no path of a host.
func (b *builder) addNotFound(s *server) {
	r := b.hostRoute(s, "none")
	if upstream := b.defaultBackend(); upstream != "" {
		r = b.withoutIngress(s).toDefaultBackend(r, upstream)
	} else {
		r.Respond = &routetable.Respond{Status: http.StatusNotFound}
	}
	b.plan.AddRoute(s.owner().namespace, r)
}

// withoutIngress returns a translation for the requests of a host that belong to no Ingress. Its notes are dropped, because
// the Ingresses report the same problems of the ConfigMap.
func (b *builder) withoutIngress(s *server) *translation {
	standIn := &object{Ingress: new(networkingv1.Ingress), config: b.config}
	return &translation{builder: b, location: &location{server: s, share: s.owner(), of: standIn}}
}

// toDefaultBackend makes r forward its requests to the default backend, with the same headers as for any other Service.
func (t *translation) toDefaultBackend(r routetable.Route, upstream string) routetable.Route {
	r.Upstream = upstream
	r.LeadingSlashes = leadingSlashes
	t.route = r
	t.route.ResponseHeaders = nil
	t.changeHeaders()
	t.bufferBodies()
	full := t.overHTTP(t.route) // one route serves both listeners
	full.Listeners = r.Listeners
	if firstError(&full) != "" {
		return r
	}
	return full
}

// addHealthCheck answers /healthz for the hosts that no Ingress names, as ingress-nginx does for the health checks of load
// balancers. In nginx, a pattern takes precedence over that path.
func (b *builder) addHealthCheck(s *server) {
	const path = "/healthz"
	if slices.ContainsFunc(s.locations, func(l *location) bool {
		return l.takes(path) && (l.share.hasPatterns || strings.HasPrefix(l.path, path))
	}) {
		return
	}
	r := b.hostRoute(s, "healthz")
	r.Match = []routetable.Match{{Path: path}}
	r.Respond = &routetable.Respond{Status: http.StatusOK}
	b.plan.AddRoute("", r)
}

// hostRoute returns a route for all requests to a host. Its name has an underscore where the routes of an Ingress have
// the namespace, so that no Ingress can produce the same name.
func (b *builder) hostRoute(s *server, kind string) routetable.Route {
	r := routetable.Route{
		Name:           b.name("_"+kind, strings.Replace(s.host, "*", "_", 1)),
		Hosts:          s.hosts(),
		Listeners:      b.listeners(),
		TLS:            "off",
		EncodedSlashes: encodedSlashes,
	}
	added := b.withoutIngress(s).addedHeaders()
	probe := &routetable.Route{Name: "headers", Respond: closedResponse(), ResponseHeaders: added}
	if added != nil && firstError(probe) == "" {
		r.ResponseHeaders = added
	}
	return r
}

// encodedSlashes passes paths with %2F on, unless decoding them would lead to another route with other access rules.
const encodedSlashes = "same_route"

// leadingSlashes serves a path such as //api/users, which some servers would read as /users, as /api/users.
const leadingSlashes = "merge"

// name returns the name of an object of the table.
func (b *builder) name(parts ...string) string {
	kind := "ingress"
	if b.Balancer.Separate != "" {
		kind += "_" + b.Balancer.Separate // no namespace has an underscore
	}
	return derive.TableName(append([]string{b.Region, kind}, parts...)...)
}

func (b *builder) listeners() []string { return []string{b.listener(httpPort), b.listener(httpsPort)} }
