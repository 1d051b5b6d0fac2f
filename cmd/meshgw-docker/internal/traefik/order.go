package traefik

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

const (
	// maxPriority is the highest priority that keeps its value. A route's precedence is twice as large, and its range
	// must leave room for the priorities beyond, and for stopped containers.
	maxPriority = 400_000

	lowestPrecedence = -1_000_000
)

// order settles how the routers of a host compete, and closes those whose guard another router could bypass.
func (t *translator) order(all []*router) {
	setPrecedences(all)
	for _, r := range all {
		if r.isEverywhere {
			t.spread(r, all)
		}
	}
	for _, r := range all {
		for _, other := range all {
			areReady := r.owner.IsReady && other.owner.IsReady
			isRival := other.name == r.name && areReady && !other.owner.isMisspelt
			if isRival && !maps.Equal(other.options, r.options) {
				r.err = fmt.Errorf("the container %s defines the router differently", other.owner.Name)
			}
		}
		if !r.usesTLS && r.closedOn["https"] == nil {
			r.closedOn["https"] = t.checkTLSOptions("")
		}
		for i := range r.terms {
			closeRepeatable(r, &r.terms[i], all)
		}
	}
}

// setPrecedences keeps the order of all priorities, however large they are. Traefik ignores a container that is not
// ready, so the routers of such a container come after all others.
func setPrecedences(all []*router) {
	var beyond []int64
	for _, r := range all {
		if r.priority > maxPriority || r.priority < -maxPriority {
			beyond = append(beyond, r.priority)
		}
	}
	slices.Sort(beyond)
	beyond = slices.Compact(beyond)
	waiting := map[*container][]int{}
	for _, r := range all {
		rank, _ := slices.BinarySearch(beyond, r.priority)
		switch {
		case r.priority > maxPriority:
			r.precedence = 2 * (maxPriority + 1 + rank)
		case r.priority < -maxPriority:
			r.precedence = 2 * (-maxPriority - len(beyond) + rank)
		default:
			r.precedence = 2 * int(r.priority)
		}
		if r.usesTLS { // on an entry point with TLS, this router wins over an equal router without TLS
			r.precedence++
		}
		if !r.owner.IsReady {
			waiting[r.owner] = append(waiting[r.owner], r.precedence)
		}
	}
	for _, r := range all {
		// The routers of a waiting container keep their order, because another host may have a ready replica.
		if own := waiting[r.owner]; own != nil {
			slices.Sort(own)
			r.precedence = lowestPrecedence + 2*(1+slices.Index(own, r.precedence))
		}
	}
}

// spread adds listeners to a router without entry points. If the router restricts requests, it must also be served
// wherever another router could take these requests.
func (t *translator) spread(r *router, all []*router) {
	for _, other := range all {
		if !r.restricts || !r.competesWith(other) {
			continue
		}
		for _, listener := range other.listeners {
			if !slices.Contains(r.listeners, listener) && (listener != "http" || !r.usesTLS) {
				r.listeners = append(r.listeners, listener)
			}
		}
		outranksSibling := other.owner == r.owner && other.precedence < r.precedence
		outranksTLS := !r.usesTLS && other.usesTLS && outranksSibling
		if outranksTLS && lacksAny(r.guards, other.guards) {
			r.closedOn["https"] = fmt.Errorf(
				"whether this router or the router %s guards HTTPS requests depends on Traefik's entry points: name the router's entrypoints",
				other.name,
			)
		}
	}
	t.plan.Remark(
		r.owner.Container,
		r.label,
		"the router has no entrypoints, and Traefik's entry points are not read, so it is served on %s, unless you set --traefik-default-entrypoints",
		strings.Join(r.listeners, " and "),
	)
}

// competesWith reports whether a request may match the rules of both routers.
func (r *router) competesWith(other *router) bool {
	return slices.ContainsFunc(r.terms, func(alternative term) bool { return other.mayMatch(&alternative) })
}

// mayMatch reports whether a request may match both the router's rule and an alternative of another rule.
func (r *router) mayMatch(alternative *term) bool {
	return slices.ContainsFunc(r.terms, func(own term) bool {
		_, canMatch := intersect(own, *alternative)
		return canMatch
	})
}

// fallbacks returns the routers that would serve the same container if a route missed a request of the alternative.
func fallbacks(r *router, alternative *term, all []*router) (found []*router) {
	for _, other := range all {
		isSameContainer := other.owner == r.owner || other.owner.services[r.service] != nil
		if other == r || !isSameContainer || other.precedence >= r.precedence {
			continue
		}
		sharesListener := slices.ContainsFunc(other.listeners, func(listener string) bool {
			return slices.Contains(r.listeners, listener)
		})
		if sharesListener && other.mayMatch(alternative) {
			found = append(found, other)
		}
	}
	return found
}

// closeRepeatable closes a guard that depends on a header or a query parameter, if another router would serve the
// requests that it misses. Traefik compares all values of a repeated name, but a route compares only the first value.
func closeRepeatable(r *router, alternative *term, all []*router) {
	if !r.restricts || len(alternative.rest.Headers)+len(alternative.rest.Query) == 0 {
		return
	}
	others := fallbacks(r, alternative, all)
	i := slices.IndexFunc(others, func(other *router) bool {
		return len(r.guards) == 0 || lacksAny(other.guards, r.guards)
	})
	if i < 0 {
		return
	}
	alternative.unsupported = "a header or query parameter that a client could repeat to reach the router " + others[i].name
	alternative.rest.Headers = withAnyValue(alternative.rest.Headers)
	alternative.rest.Query = withAnyValue(alternative.rest.Query)
}

func withAnyValue(conditions []routetable.NameValue) (all []routetable.NameValue) {
	for _, condition := range conditions {
		all = append(all, routetable.NameValue{Name: condition.Name, ValueRegex: "(?s).*"})
	}
	return all
}

// hostsOf returns the hosts of an alternative. The route table compares hosts before precedence, and Traefik does not.
// An alternative for a wildcard or for any host therefore also lists the hosts of the routers that it outranks.
func hostsOf(r *router, alternative *term, all []*router) []string {
	if alternative.host != "" && !isWildcard(alternative.host) {
		return []string{alternative.host}
	}
	hosts := []string{alternative.hostOrAny()}
	for _, other := range all {
		for _, t := range other.terms {
			isOutranked := other.precedence < r.precedence && t.host != ""
			if isOutranked && alternative.coversHost(t.host) && !slices.Contains(hosts, t.host) {
				hosts = append(hosts, t.host)
			}
		}
	}
	return hosts
}
