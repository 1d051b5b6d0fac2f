package traefik

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// addProxiedRoutes serves the requests whose TLS a load balancer has ended. If such a request matches a redirect to
// HTTPS, the node matches it again on the listener https. A container that has only plain routers gets copies
// of them there.
//
// A route cannot tell these requests from those of a client that forges X-Forwarded-Proto. The copies therefore never take
// a request that another router or route is meant for.
func (t *translator) addProxiedRoutes(all []*router) {
	own := map[*container][]*router{}
	for _, r := range all {
		own[r.owner] = append(own[r.owner], r)
	}
	// All routers of a container are copied, because one router can guard a part of another router's requests.
	var copies []*router
	isCopied := map[*container]bool{}
	for _, r := range all {
		if r == own[r.owner][0] {
			isCopied[r.owner] = t.needsCopies(own[r.owner], all)
		}
		if isCopied[r.owner] {
			copies = append(copies, r.proxied())
		}
	}
	served := slices.Clone(copies)
	for _, r := range all {
		isGuard := r.restricts && slices.Contains(r.listeners, "http") && !isCopied[r.owner]
		if isGuard && slices.ContainsFunc(served, func(other *router) bool { return other.competesWith(r) }) {
			closed := r.proxied()
			closed.err = errClosed
			copies = append(copies, closed)
		}
	}
	for _, r := range copies {
		t.addRoutes(r, copies)
	}
}

// needsCopies reports whether a container's routers redirect to HTTPS, and nothing else is meant to get these requests.
// The routers of stopped containers count too, because a login proxy may have the router for HTTPS. Either result gets a note.
func (t *translator) needsCopies(own, all []*router) bool {
	c := own[0].owner
	isNeeded := slices.ContainsFunc(own, func(r *router) bool { return r.upgradesScheme })
	isPlain := !slices.ContainsFunc(own, func(r *router) bool { return !slices.Equal(r.listeners, []string{"http"}) })
	hasOtherRouters := c.hasTCPRouters || len(own) < len(c.routers)
	if !isNeeded || !isPlain || hasOtherRouters {
		return false
	}
	const cause = "the container redirects to HTTPS and has no router for it"
	for _, other := range all {
		if slices.Contains(other.listeners, "https") && slices.ContainsFunc(own, other.competesWith) {
			t.plan.Remark(c.Container, own[0].label, cause+", but the container %s has one: "+
				"to serve this container behind a load balancer that ends TLS, add websecure to its entrypoints", other.owner.Name)
			return false
		}
	}
	t.plan.Remark(c.Container, own[0].label, cause+", so it is served as if behind a load balancer that ends TLS: "+
		"any client can reach it on https with X-Forwarded-Proto: https")
	return true
}

// proxied returns a copy of a plain router for the listener https. The copies keep their order, but their precedence is
// negative, so that the user's own routes win.
func (r *router) proxied() *router {
	// The node accepts both https and wss.
	isSecure := routetable.NameValue{Name: "x-forwarded-proto", ValueRegex: "(?i).*(?:https|wss).*"}
	proxied := *r
	proxied.isProxied = true
	proxied.listeners = []string{"https"}
	proxied.precedence = (lowestPrecedence + r.precedence) / 2 // the precedence of a plain router is even
	proxied.closedOn = nil
	proxied.terms = slices.Clone(r.terms)
	for i := range proxied.terms {
		rest := &proxied.terms[i].rest
		rest.Headers = append(slices.Clone(rest.Headers), isSecure)
	}
	return &proxied
}
