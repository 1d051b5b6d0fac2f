package routetable

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/match"
)

// Unused warns of the routes of part that can never respond, because other routes of the table get all their
// requests or their upstreams have no endpoints, and of those that get all requests of another route.
// It also warns of the upstreams of part whose sticky cookie has no effect, because another upstream overwrites it.
func (t *Table) Unused(part *Spec) (warnings Problems) {
	return t.UnusedAmong(part, func(ID) bool { return true })
}

// UnusedAmong is like Unused, but examines a route of part only if isChanged selects it.
func (t *Table) UnusedAmong(part *Spec, isChanged func(ID) bool) (warnings Problems) {
	written := make(map[string]int, len(part.Routes)) // index in part, by name
	for i := range part.Routes {
		written[part.Routes[i].Name] = i
	}
	warn := func(name warning, r *CompiledRoute, field, format string, args ...any) {
		path := check.Element("routes", written[r.Name])
		if field != "" {
			path += "." + field
		}
		warnings = warnings.withWarning(name, r.Spec, path, format, args...)
	}
	for i := range part.Routes {
		if !isChanged(part.Routes[i].ID()) {
			continue
		}
		r := t.CompiledRoute(part.Routes[i].Name)
		if r == nil {
			continue
		}
		if r.TCP {
			if rival := t.rivalOf(r); rival != nil {
				warn(warnShadowed, r, "", "never gets a connection: route %q gets them all", rival.Name)
			}
		}
		for j := range r.conditions.Matches {
			field := ""
			if len(r.Spec.Match) > 0 {
				field = check.Element("match", j)
			}
			if text := t.coveredText(r, j); text != "" {
				warn(warnShadowed, r, field, "%s", text)
			}
		}
		isUsed := func(u Upstream) bool { return slices.Contains(r.Spec.upstreams(), u.Name) }
		// If part has the upstream, the upstream gets the warning instead of the route.
		if r.isWithoutEndpoints() && !slices.ContainsFunc(part.Upstreams, isUsed) {
			unit, fate := rejectionWords(r.TCP)
			warn(
				warnNoEndpoints,
				r,
				"",
				"upstream %s has no endpoints in service: all %s %s",
				strings.Join(r.Spec.upstreams(), " and "),
				unit,
				fate,
			)
		}
	}
	for _, r := range t.rules {
		if _, isWritten := written[r.Name]; isWritten {
			continue
		}
		if by := t.coveredWhole(r); by != nil {
			if _, isWritten := written[by.Name]; isWritten && isChanged(by.Spec.ID()) {
				warn(warnShadowed, by, "", "gets all requests of route %q, so that route is no longer used", r.Name)
			}
		}
	}
	return append(warnings, t.sharedCookies(part)...)
}

// coveredText says that a match of r gets no requests, from some or all hosts; "" if it gets some from each.
func (t *Table) coveredText(r *CompiledRoute, at int) string {
	m := &r.conditions.Matches[at]
	var by *match.Match[CompiledRoute]
	var hosts []string
	isTie := false
	for _, host := range r.conditions.Hosts {
		if w, tie := t.index.CoveredBy(host, m); w != nil {
			by = w
			isTie = tie
			hosts = append(hosts, host)
		}
	}
	if by == nil {
		return ""
	}
	text := "never gets a request"
	if len(hosts) < len(r.conditions.Hosts) {
		text += " for " + strings.Join(hosts, ", ")
	}
	if by.Of == r {
		return fmt.Sprintf("%s: match[%d] of the same route gets them all", text, by.Order)
	}
	text += fmt.Sprintf(": route %q gets them all", by.Of.Name)
	if isTie && r.Stamp == (crdt.Stamp{}) && r.created.IsZero() { // as in a file that is checked without a node
		return text + ", because its name sorts first. In a running mesh, the older of the two routes wins"
	}
	return text
}

// coveredWhole returns a route that gets requests of r, if other routes get all of them; else nil.
func (t *Table) coveredWhole(r *CompiledRoute) (by *CompiledRoute) {
	for i := range r.conditions.Matches {
		for _, host := range r.conditions.Hosts {
			w, _ := t.index.CoveredBy(host, &r.conditions.Matches[i])
			if w == nil {
				return nil
			}
			if w.Of != r {
				by = w.Of
			}
		}
	}
	return by
}

// isWithoutEndpoints reports whether no upstream of r has an endpoint that gets requests.
func (r *CompiledRoute) isWithoutEndpoints() bool {
	return len(r.Targets) > 0 && len(r.Answers) == 0 && !slices.ContainsFunc(r.Targets, func(t Target) bool {
		return slices.ContainsFunc(t.Upstream.Spec.Endpoints, func(e Endpoint) bool {
			return valueOr(e.Weight, defaultWeight) > 0
		})
	})
}
