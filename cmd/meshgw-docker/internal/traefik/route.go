package traefik

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// addRoutes adds a route for each alternative of the rule, each listener and each branch of the paths.
func (t *translator) addRoutes(r *router, all []*router) {
	name := r.name
	if r.isProxied {
		name += "@proxied"
	}
	count := 0
	for _, alternative := range r.terms {
		for _, scope := range scopesOf(r, &alternative, all) {
			routes, err := t.routes(r, &alternative, scope)
			if err != nil {
				t.reportClosed(r, err)
				routes = []routetable.Route{standIn(r, &alternative, scope, all)}
			}
			for _, route := range withoutDeepNames(routes, alternative.host) {
				count++
				route.Name = t.plan.Name(r.owner.service, name+"-"+strconv.Itoa(count))
				t.plan.AddRoute(r.owner.service, r.label, route)
			}
		}
	}
}

// scopesOf returns routes that have only the hosts, the listener and the precedence for an alternative.
func scopesOf(r *router, alternative *term, all []*router) (scopes []routetable.Route) {
	tls := ""
	switch {
	case r.isProxied:
		tls = "off"
	case r.hasResolver && alternative.host != "":
		tls = "auto"
	}
	for hosts := range slices.Chunk(hostsOf(r, alternative, all), check.MaxList) {
		for _, listener := range r.listeners {
			scopes = append(scopes, routetable.Route{Name: "router", Hosts: hosts, Listeners: []string{listener}, Precedence: new(r.precedence), TLS: tls})
		}
	}
	return scopes
}

func (t *translator) reportClosed(r *router, err error) {
	switch {
	case errors.Is(err, errClosed):
	case r.isProxied:
		t.plan.Remark(r.owner.Container, r.label, "%v; behind a load balancer that ends TLS, the router responds with 503", err)
	default:
		t.plan.Fault(r.owner.Container, r.label, "%v; the router responds with 503", err)
	}
}

// standIn returns the route that responds to the requests of an alternative with 503.
func standIn(r *router, alternative *term, scope routetable.Route, all []*router) routetable.Route {
	scope.Match = alternative.match()
	if alternative.unsupported != "" && slices.Equal(scope.Hosts, []string{"*"}) && len(fallbacks(r, alternative, all)) == 0 {
		scope.Precedence = new(lowestPrecedence) // it matches far too much, so it yields to other routes without hosts
	}
	route := plan.StandIn(&scope)
	if plan.Explain(routetable.ValidateObject(&route)) != nil {
		route.TLS = "" // the host can't get a certificate, but parseTerms has checked the rest
	}
	return route
}

// withoutDeepNames adds routes that respond with 404 to names such as a.b.example.com. Traefik's wildcard *.example.com
// matches only one label, but a route's wildcard matches several. The added routes win by their extra condition.
func withoutDeepNames(routes []routetable.Route, host string) []routetable.Route {
	if !isWildcard(host) {
		return routes
	}
	isDeep := routetable.NameValue{Name: "host", ValueRegex: `(?i).*\..*` + regexp.QuoteMeta(host[1:]) + `\.?(?::.*)?`}
	for _, route := range slices.Clone(routes) {
		refusal := plan.StandIn(&route)
		refusal.Respond.Status = http.StatusNotFound
		refusal.Match = slices.Clone(route.Match)
		refusal.Match[0].Headers = append(slices.Clone(route.Match[0].Headers), isDeep)
		routes = append(routes, refusal)
	}
	return routes
}

// routes returns the valid routes for an alternative on one listener.
func (t *translator) routes(r *router, alternative *term, scope routetable.Route) ([]routetable.Route, error) {
	switch {
	case r.owner.isClosed:
		return nil, errClosed
	case r.err != nil:
		return nil, r.err
	case r.closedOn[scope.Listeners[0]] != nil:
		return nil, r.closedOn[scope.Listeners[0]]
	case alternative.unsupported != "":
		return nil, fmt.Errorf("the rule has %s, which is not supported", alternative.unsupported)
	}
	c := newChain(t, r, alternative, scope)
	if err := c.applyAll(); err != nil {
		return nil, err
	}
	branches, err := c.path.branches(alternative.path)
	switch to := c.route.Redirect; {
	case err != nil:
	case to == nil:
		c.route.Upstream, err = t.upstream(r)
	case c.path.isSet():
		err = errors.New("a redirect after a change of the path is not supported")
	case c.scheme() == "http" && to.Scheme == "https" && (to.Host == "" || to.Host == alternative.host):
		r.upgradesScheme = true
	}
	if err != nil {
		return nil, err
	}
	routes := c.detours
	for _, b := range branches {
		routes = append(routes, c.finish(b))
	}
	for i := range routes {
		if err := plan.Explain(routetable.ValidateObject(&routes[i])); err != nil {
			return nil, err
		}
	}
	return routes, nil
}
