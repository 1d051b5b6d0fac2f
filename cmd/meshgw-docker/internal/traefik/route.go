package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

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
				t.reportClosed(r, err, t.alsoClosed(r, &alternative, all))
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
			scopes = append(scopes, routetable.Route{
				Name:       "router",
				Hosts:      hosts,
				Listeners:  []string{listener},
				Precedence: new(r.precedence),
				TLS:        tls,
			})
		}
	}
	return scopes
}

// reportClosed reports why a router responds with 503. others are the further containers whose requests it closes.
func (t *translator) reportClosed(r *router, err error, others []string) {
	switch {
	case len(others) > 0 && !r.isProxied:
		if errors.Is(err, errClosed) {
			err = errors.New("the rule is not supported")
		}
		t.plan.Fault(
			r.owner.Container,
			r.label,
			"%v; the router responds with 503, also to requests for these containers: %s",
			err,
			strings.Join(others, ", "),
		)
	case errors.Is(err, errClosed):
	case r.isProxied:
		t.plan.Remark(
			r.owner.Container,
			r.label,
			"%v; behind a load balancer that ends TLS, the router responds with 503",
			err,
		)
	default:
		t.plan.Fault(r.owner.Container, r.label, "%v; the router responds with 503", err)
	}
}

// alsoClosed returns the sorted names of the other containers that lose requests because an alternative is not supported.
// The stand-in ignores the unsupported condition, so it matches more than the rule.
func (t *translator) alsoClosed(r *router, alternative *term, all []*router) (names []string) {
	if alternative.unsupported == "" {
		return nil
	}
	hosts := hostsOf(r, alternative, all)
	if yields(r, alternative, hosts, all) {
		return nil
	}
	isOwnListener := func(listener string) bool { return slices.Contains(r.listeners, listener) }
	for _, other := range all {
		isOutranked := other.owner != r.owner && other.owner.IsReady && other.precedence <= r.precedence
		if isOutranked && slices.ContainsFunc(other.listeners, isOwnListener) && other.mayMatch(alternative) {
			names = append(names, other.owner.Name)
		}
	}
	isOwnHost := func(host string) bool { return slices.Contains(hosts, host) }
	for _, route := range t.ownRoutes {
		isOutranked := *cmp.Or(route.Precedence, new(0)) <= r.precedence
		sharesListener := len(route.Listeners) == 0 || slices.ContainsFunc(route.Listeners, isOwnListener)
		if isOutranked && sharesListener && slices.ContainsFunc(route.Hosts, isOwnHost) {
			names = append(names, t.plan.Origins[route.ID().String()].Container)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// yields reports whether the stand-in for an alternative matches far too much, and therefore yields to other routes
// without hosts.
func yields(r *router, alternative *term, hosts []string, all []*router) bool {
	return alternative.unsupported != "" &&
		slices.Equal(hosts, []string{"*"}) &&
		len(fallbacks(r, alternative, all)) == 0
}

// standIn returns the route that responds to the requests of an alternative with 503.
func standIn(r *router, alternative *term, scope routetable.Route, all []*router) routetable.Route {
	scope.Match = alternative.match()
	if yields(r, alternative, scope.Hosts, all) {
		scope.Precedence = new(lowestPrecedence)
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
	case c.scheme() == "http" && to.Scheme == "https":
		if to.Host == "" || to.Host == alternative.host {
			r.upgradesScheme = true
		}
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
