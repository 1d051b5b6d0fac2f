package routetable

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/match"
)

// Bypassed warns if requests for a protected path can reach a route that lacks a guard of the protected route: by a
// regular expression, because the protected route has no hosts, through another host, or with a slash at the end of the
// path. A guard is authentication, a list of tenants, plans or addresses, or the refusal of all requests.
//
// The warnings are about the routes of part for which isChanged returns true.
func (t *Table) Bypassed(part *Spec, isChanged func(ID) bool) Problems {
	a := &guardAudit{
		table:     t,
		changed:   map[*CompiledRoute]int{},
		guardIDs:  map[string]int{},
		bypassing: map[*match.Match[CompiledRoute]]bool{},
	}
	for i := range part.Routes {
		if !isChanged(part.Routes[i].ID()) {
			continue
		}
		if r := t.CompiledRoute(part.Routes[i].Name); r != nil {
			a.changed[r] = i
		}
	}
	if len(a.changed) == 0 {
		return nil
	}
	a.Audit = match.Audit[CompiledRoute]{Index: &t.index, LacksGuard: a.lacksGuard}
	a.guardIDOf = make([]int, t.ruleIndexLimit)
	a.checkOverrides()
	a.checkDetours()
	a.checkPercentClasses()
	return a.warnings
}

// guardAudit is the state of one call of Table.Bypassed.
type guardAudit struct {
	match.Audit[CompiledRoute]
	table    *Table
	changed  map[*CompiledRoute]int // the index of each changed route in its file
	warnings Problems

	bypassing map[*match.Match[CompiledRoute]]bool // the open matches that a warning has named

	// Routes with equal guards get the same ID. With guards in defaults, that settles nearly all comparisons.
	guardIDs  map[string]int
	guardIDOf []int // by Rule.Index; zero until the ID is needed
}

// checkOverrides warns of routes that win requests which a protected route matches too.
func (a *guardAudit) checkOverrides() {
	var changedProtected, keptProtected, changedRivals, allRivals []*match.Route[CompiledRoute]
	for _, r := range a.table.rules {
		if r.TCP || r.ignores(warnBypassed) {
			continue
		}
		_, isChanged := a.changed[r]
		if r.servesContent() {
			allRivals = append(allRivals, &r.conditions)
			if isChanged {
				changedRivals = append(changedRivals, &r.conditions)
			}
		}
		switch {
		case !r.guardsItsPaths():
		case isChanged:
			changedProtected = append(changedProtected, &r.conditions)
		default:
			keptProtected = append(keptProtected, &r.conditions)
		}
	}
	for b := range a.Bypasses(changedProtected, allRivals) {
		a.bypassing[b.Open] = true
		switch {
		case b.IsUnanchored:
			a.warn(
				warnBypassed,
				b.Protected,
				"%s, because its path_regex begins with .* and matches in every directory: "+
					"remove that .*, or give this route a higher precedence",
				describeLoss(b),
			)
		case b.Host == "":
			a.warn(warnBypassed, b.Protected, "%s, because its path_regex is tried first: "+
				"give this route a higher precedence, or exclude its paths from the other route", describeLoss(b))
		default:
			a.warn(warnBypassed, b.Protected, "%s, because a route with hosts wins over a route without hosts: "+
				"list the hosts that this route must protect", describeLoss(b))
		}
	}
	for b := range a.Bypasses(keptProtected, changedRivals) {
		a.bypassing[b.Open] = true
		switch {
		case b.IsUnanchored:
			a.warn(warnBypassed, b.Open, "%s, because this path_regex begins with .* and matches in every directory: "+
				"remove that .*, or give the protected route a higher precedence", describeGain(b))
		case b.Host == "":
			a.warn(warnBypassed, b.Open, "%s, because this path_regex is tried first: "+
				"give the protected route a higher precedence, or exclude its paths here", describeGain(b))
		default:
			a.warn(warnBypassed, b.Open, "%s, because a route with hosts wins over a route without hosts: "+
				"add the host to the protected route", describeGain(b))
		}
	}
}

// describeLoss describes a bypass for a warning about the protected route.
func describeLoss(b match.Bypass[CompiledRoute]) string {
	return fmt.Sprintf("%s can get these requests%s", describeWinner(b.Open.Of, b.Protected.Of), describeRequests(b))
}

// describeGain describes a bypass for a warning about the route that wins.
func describeGain(b match.Bypass[CompiledRoute]) string {
	return fmt.Sprintf("can get requests of %s%s", describeProtected(b.Open.Of, b.Protected.Of), describeRequests(b))
}

func describeWinner(winner, protected *CompiledRoute) string {
	if !winner.Spec.isProtected() {
		return fmt.Sprintf("the open route %q", winner.Name)
	}
	return fmt.Sprintf("the route %q, which lacks this route's %s,", winner.Name, winner.missingGuard(protected))
}

func describeProtected(winner, protected *CompiledRoute) string {
	if !winner.Spec.isProtected() {
		return fmt.Sprintf("the protected route %q", protected.Name)
	}
	return fmt.Sprintf("the protected route %q without its %s", protected.Name, winner.missingGuard(protected))
}

func describeRequests(b match.Bypass[CompiledRoute]) (text string) {
	if b.Host != "" {
		text = " for " + b.Host
	}
	if b.Path != "" {
		text += ", such as " + b.Path
	}
	return text
}

// warn adds a warning about a match of a changed route.
func (a *guardAudit) warn(name warning, m *match.Match[CompiledRoute], format string, args ...any) {
	path := check.Element("routes", a.changed[m.Of])
	if len(m.Of.Spec.Match) > 0 {
		path += "." + check.Element("match", m.Order)
	}
	a.warnings = a.warnings.withWarning(name, m.Of.Spec, path, format, args...)
}

// lacksGuard reports whether winner lacks a guard of the protected route.
func (a *guardAudit) lacksGuard(winner, protected *CompiledRoute) bool {
	return !winner.Spec.isProtected() ||
		(a.guardID(winner) != a.guardID(protected) && winner.missingGuard(protected) != noGuard)
}

func (a *guardAudit) guardID(r *CompiledRoute) int {
	if a.guardIDOf[r.Index] == 0 {
		all := []any{r.program, r.Spec.refusesAll(), r.Spec.Auth, r.Spec.Satisfy, r.Tenants, r.Plans, r.Allow, r.Deny}
		guards, _ := json.Marshal(all) // all these types can be encoded
		if a.guardIDs[string(guards)] == 0 {
			a.guardIDs[string(guards)] = len(a.guardIDs) + 1
		}
		a.guardIDOf[r.Index] = a.guardIDs[string(guards)]
	}
	return a.guardIDOf[r.Index]
}

func (r *CompiledRoute) ignores(name warning) bool {
	return slices.Contains(r.Spec.IgnoreWarnings, string(name))
}

// servesContent reports whether r can give a client something that a guard should have withheld.
func (r *CompiledRoute) servesContent() bool { return r.Redirect == nil && !r.Spec.refusesAll() }

// guardsItsPaths reports whether r has a guard that is meant for all requests that r matches.
func (r *CompiledRoute) guardsItsPaths() bool { return r.Spec.isProtected() && !r.isFallback() }

// isFallback reports whether r is meant for the requests that no other route matches. Such a route has neither hosts nor
// a match, or it responds with 404 to every request for its hosts.
func (r *CompiledRoute) isFallback() bool {
	if r.Spec.Respond != nil && r.Spec.Respond.Status == 404 {
		return len(r.Spec.Match) == 0 || reflect.DeepEqual(r.Spec.Match, []Match{{PathPrefix: "/"}})
	}
	return len(r.Spec.Match) == 0 && slices.Equal(r.conditions.Hosts, []string{"*"})
}
