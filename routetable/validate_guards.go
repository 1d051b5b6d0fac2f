package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/guard"
	"github.com/meshgw/meshgw/routetable/match"
)

// Some warnings say that a guard does not hold. They are errors wherever the author of a route can answer: in offline
// validation, and in an edit of that route. They never keep a stored table from being served.

// OpenGuards returns an error for each guard that does not hold because of a route of part that isChanged selects.
// t is the table with part in it. warnings is the result of validating part.
func (t *Table) OpenGuards(part *Spec, isChanged func(ID) bool, warnings Problems) Problems {
	errs := append(t.guardWarnings(part, isChanged, warnings), t.bypassingAreas(part, isChanged)...)
	for i := range errs {
		errs[i].Severity = Error
		if !NeedsExemption(errs[i].Name) {
			errs[i].Message += ". To accept the risk, add " + errs[i].Name + " to ignore_warnings"
		}
	}
	return errs
}

// guardWarnings returns the findings of OpenGuards as warnings.
func (t *Table) guardWarnings(part *Spec, isChanged func(ID) bool, warnings Problems) (found Problems) {
	for _, w := range warnings {
		if w.opensGuard && isChanged(ParseID(w.Object)) {
			found = append(found, w)
		}
	}
	return slices.Concat(found, t.shadowedGuards(part, isChanged), t.Bypassed(part, isChanged))
}

// AllOpenGuards returns the findings of OpenGuards for all routes of t, as warnings without a field.
func (t *Table) AllOpenGuards() Problems {
	if !slices.ContainsFunc(t.rules, (*CompiledRoute).hasGuards) {
		return nil
	}
	all := &Spec{Routes: make([]Route, len(t.rules))}
	var warnings Problems
	for i, r := range t.rules {
		all.Routes[i] = *r.written
		if r.hasGuards() {
			warnings = append(warnings, ValidateObject(r.written)...)
		}
	}
	found := t.guardWarnings(all, everyObject, warnings)
	for i := range found {
		found[i].Path = ""
	}
	return found
}

func everyObject(ID) bool { return true }

// opensGuard reports whether a warning about a field of the current object says that a guard does not hold.
func (v *validator) opensGuard(name warning, field string) bool {
	isMistakenMatch := name == warnLiteralWildcard || name == warnPartialRegex || name == warnNeverMatches
	// A mistaken exclusion leaves more paths protected, not fewer.
	isCondition := strings.HasPrefix(field, "match[") && !strings.Contains(field, ".exclude")
	return name == warnAnyAudience || (v.isProtected && isMistakenMatch && isCondition)
}

// anyAudience warns of a jwt method that accepts every token of its issuer. A shared secret belongs to one application.
func (v *validator) anyAudience(r *Route) {
	for i := range r.Auth {
		if j := r.Auth[i].JWT; j != nil && j.Secret == "" && j.Audience == "" && len(j.Require) == 0 {
			v.warnf(
				warnAnyAudience,
				check.Element("auth", i)+".jwt",
				"accepts the tokens that the issuer has made for other applications: set audience or require",
			)
		}
	}
}

// NeedsExemption reports whether a warning is accepted by exempt_from, and not by ignore_warnings.
func NeedsExemption(name string) bool {
	return warning(name) == warnBypassed || warning(name) == warnUnprotectedHost
}

// Bypassed returns the findings of Bypasses as warnings about the routes of part that isChanged selects.
func (t *Table) Bypassed(part *Spec, isChanged func(ID) bool) (warnings Problems) {
	changed := t.changedRoutes(part, isChanged)
	if len(changed) == 0 {
		return nil
	}
	isInPart := func(r *CompiledRoute) bool {
		_, ok := changed[r]
		return ok
	}
	for _, f := range t.Bypasses(isInPart) {
		name := warnBypassed
		if f.Kind == guard.OtherHost {
			name = warnUnprotectedHost
		}
		warnings = append(warnings, Problem{
			Severity: Warning,
			Name:     string(name),
			Path:     check.Element("routes", changed[f.Blamed.Of]) + matchField(f.Blamed),
			Object:   f.Blamed.Of.Spec.ID().String(),
			Message:  printable.Message("%s: %s", f.Fault, f.Cures),
		})
	}
	return warnings
}

// Bypasses finds the routes that serve requests of a protected route without one of its guards, and do not name it in
// exempt_from. isChanged must hold for one route of each pair.
func (t *Table) Bypasses(isChanged func(*CompiledRoute) bool) []guard.Finding[CompiledRoute] {
	if t.teams == nil {
		return t.outside.guards.Audit(isChanged, t.someListenersOf)
	}
	found := t.bypassesInTeams(isChanged)
	if slices.ContainsFunc(t.outside.rules, isChanged) {
		found = append(found, t.outside.guards.Audit(isChanged, t.someListenersOf)...)
	}
	return found
}

// OpenAreas returns the findings of OpenGuards about all areas of t, as warnings of their teams without a field.
func (t *Table) OpenAreas() Problems { return t.bypassingAreas(nil, everyObject) }

// someListenersOf returns the names of the first HTTP listeners that serve a host.
func (t *Table) someListenersOf(host string) []string {
	names := []string{"http", "https"}
	for _, l := range t.listeners {
		if len(names) == guard.MaxTried {
			break
		}
		if !t.tcpListeners[l.Name] && t.Refusal(l.Name, host, []byte(host)) == 0 {
			names = append(names, l.Name)
		}
	}
	return names
}

// shadowedGuards warns if a route gets all connections of a protected TCP route, and lacks one of its guards. One of the
// two routes must be a route of part that isChanged selects.
func (t *Table) shadowedGuards(part *Spec, isChanged func(ID) bool) (warnings Problems) {
	changed := t.changedRoutes(part, isChanged)
	for _, r := range t.rules {
		if !r.TCP || !r.hasGuards() || r.ignores(warnShadowed) {
			continue
		}
		winner := t.rivalOf(r)
		if winner == nil || winner.ignores(warnShadowed) || !winner.protection.LacksGuardOf(&r.protection) {
			continue
		}
		if i, ok := changed[r]; ok {
			warnings = warnings.withWarning(warnShadowed, r.Spec, check.Element("routes", i),
				"%s. That route lacks this route's %s", rivalText(winner), winner.MissingGuard(r))
		} else if i, ok := changed[winner]; ok {
			warnings = warnings.withWarning(warnShadowed, winner.Spec, check.Element("routes", i),
				"takes the place of the protected route %q without its %s", r.Name, winner.MissingGuard(r))
		}
	}
	return warnings
}

func (r *CompiledRoute) ignores(name warning) bool {
	return slices.Contains(r.Spec.IgnoreWarnings, string(name))
}

// changedRoutes returns the index in part of each route that isChanged selects.
func (t *Table) changedRoutes(part *Spec, isChanged func(ID) bool) map[*CompiledRoute]int {
	changed := map[*CompiledRoute]int{}
	for i := range part.Routes {
		if !isChanged(part.Routes[i].ID()) {
			continue
		}
		if r := t.CompiledRoute(part.Routes[i].Name); r != nil {
			changed[r] = i
		}
	}
	return changed
}

// matchField returns the end of the field path of a match, which is empty if its route has no key match.
func matchField(m *match.Match[CompiledRoute]) string {
	if len(m.Of.Spec.Match) == 0 {
		return ""
	}
	return "." + check.Element("match", m.Order)
}

// withoutRepeated removes the warnings that one of the errors repeats.
func (ps Problems) withoutRepeated(errs Problems) Problems {
	isError := make(map[[2]string]bool, len(errs))
	for _, e := range errs {
		isError[[2]string{e.Name, e.Path}] = true
	}
	return slices.DeleteFunc(ps, func(w Problem) bool { return isError[[2]string{w.Name, w.Path}] })
}
