package guard

import (
	"slices"
	"unique"

	"github.com/meshgw/meshgw/routetable/match"
)

const (
	// maxPerRoute bounds the findings about one open route. Each of them lists all the routes to be named.
	maxPerRoute = 16
	// spareFindings is how many more findings than routes an audit may have. Their number could be quadratic.
	spareFindings = 1000
)

// Audit finds the routes that serve requests of a protected route, lack one of its guards, and do not name it. isChanged
// must hold for one route of each pair. listeners returns the names of some HTTP listeners that serve a host.
//
// The work on regular expressions is bounded. Past that bound, two patterns may be reported although no path matches both.
func (t *Table[R]) Audit(isChanged func(*R) bool, listeners func(host string) []string) []Finding[R] {
	a := &audit[R]{
		Table:     t,
		isChanged: isChanged,
		listeners: listeners,
		search:    match.NewSearch(t.Index, len(t.Routes)),
		found:     map[*Route[R]][]*Route[R]{},
		matching:  map[probe][]*match.Match[R]{},
	}
	var protected, open, changedOpen []*Route[R]
	for _, of := range t.Routes {
		r := t.Describe(of)
		if len(r.Matches) == 0 {
			continue // a TCP route
		}
		if r.HasGuards() {
			protected = append(protected, r)
		}
		if r.ServesContent() {
			open = append(open, r)
			if isChanged(of) {
				changedOpen = append(changedOpen, r)
			}
		}
	}
	if len(protected) == 0 {
		return nil
	}
	usual := mostCommonGuards(protected)
	all, changed := newRivals(open, usual), newRivals(changedOpen, usual)
	rivalsOf := func(r *Route[R]) *match.Rivals[R] {
		if isChanged(r.Of) {
			return all.of(r)
		}
		return changed.of(r)
	}
	for _, r := range protected {
		a.checkOverrides(r, rivalsOf(r))
	}
	a.checkDetours(protected, rivalsOf)
	return a.completeFindings()
}

// audit is the state of one call of Table.Audit.
type audit[R any] struct {
	*Table[R]
	isChanged func(*R) bool
	listeners func(host string) []string
	search    *match.Search[R]

	findings []Finding[R]
	found    map[*Route[R]][]*Route[R] // the protected routes in the findings, by open route
	matching map[probe][]*match.Match[R]
}

// rivals are routes that may lack a guard. In a large table most routes get their guards from defaults, and those routes
// are not compared with each other.
type rivals[R any] struct {
	usual        unique.Handle[string]
	all, unusual match.Rivals[R]
}

func newRivals[R any](routes []*Route[R], usual unique.Handle[string]) *rivals[R] {
	x := &rivals[R]{usual: usual}
	for _, r := range routes {
		x.all.Routes = append(x.all.Routes, r.Route)
		if r.Guards != usual {
			x.unusual.Routes = append(x.unusual.Routes, r.Route)
		}
	}
	return x
}

func (x *rivals[R]) of(protected *Route[R]) *match.Rivals[R] {
	if protected.Guards == x.usual {
		return &x.unusual
	}
	return &x.all
}

func mostCommonGuards[R any](protected []*Route[R]) (guards unique.Handle[string]) {
	counts := map[unique.Handle[string]]int{}
	for _, r := range protected {
		counts[r.Guards]++
		if counts[r.Guards] > counts[guards] {
			guards = r.Guards
		}
	}
	return guards
}

// checkOverrides reports the routes that win requests which a protected route would get otherwise.
func (a *audit[R]) checkOverrides(protected *Route[R], rivals *match.Rivals[R]) {
	for _, pattern := range protected.Hosts {
		for i := range protected.Matches {
			if a.isFull() {
				return
			}
			a.checkMatch(&protected.Matches[i], pattern, rivals)
		}
	}
}

// checkMatch is checkOverrides for one match and one of its host patterns.
func (a *audit[R]) checkMatch(m *match.Match[R], pattern string, rivals *match.Rivals[R]) {
	protected := a.Describe(m.Of)
	for rival, host := range rivals.Within(pattern, m) {
		open := a.Describe(rival.Of)
		isNarrower := host != pattern
		if isNarrower && protected.hasCloserHost(pattern, host) {
			continue // the check of that host covers the pair
		}
		if (!isNarrower && !rival.MayPrecede(m)) || !a.isNews(open, protected) || !rival.MayShareRequests(m) {
			continue
		}
		if a.givesPartAway(rival, m, isNarrower) {
			continue
		}
		// A route that lies between the two answers for the content that they share, unless it lacks the guards itself.
		// It would then be excused in turn, because open takes its requests.
		standsIn := func(of *R) bool {
			between := a.Describe(of)
			return between.sharesContent(open) && !between.needsExemptionFrom(protected)
		}
		path, exists := a.search.TakenPath(host, rival, m, standsIn)
		if !exists {
			continue
		}
		f := Finding[R]{Kind: Override, Open: rival, Protected: m, path: path}
		if isNarrower {
			f.host = host
		}
		a.report(f)
		if path == "" {
			return // the work is used up, so each further rival would be reported too
		}
	}
}

// givesPartAway is the rule's only exception: a route may give a part of the protected paths to another service. A refusal
// of one kind of request, such as a crawler's, has no paths to give, unless open asks for that kind too.
func (a *audit[R]) givesPartAway(open, protected *match.Match[R], hasNarrowerHost bool) bool {
	route := a.Describe(protected.Of)
	isPartOf := func(m *match.Match[R]) bool {
		return a.search.IsWithin(open, m) && (hasNarrowerHost || !a.search.Covers(open, m))
	}
	if !route.RefusesAll {
		return !route.sharesContent(a.Describe(open.Of)) && isPartOf(protected)
	}
	if protected.AdmitsKindOf(open) {
		return isPartOf(protected)
	}
	for i := range route.Matches {
		if m := &route.Matches[i]; m.AdmitsKindOf(open) && isPartOf(m) {
			return true
		}
	}
	return false
}

// hasCloserHost reports whether r lists a host pattern that covers host, and is narrower than pattern.
func (r *Route[R]) hasCloserHost(pattern, host string) bool {
	return slices.ContainsFunc(r.Hosts, func(other string) bool {
		return other != pattern && match.HostMatches(other, host) && match.HostMatches(pattern, other)
	})
}

// isNews reports whether a way from the protected route to the open route would be a new finding.
func (a *audit[R]) isNews(open, protected *Route[R]) bool {
	if !open.ServesContent() || !open.needsExemptionFrom(protected) {
		return false
	}
	known := a.found[open]
	isChanged := a.isChanged(open.Of) || a.isChanged(protected.Of)
	return isChanged && len(known) < maxPerRoute && !slices.Contains(known, protected)
}

func (a *audit[R]) isFull() bool { return len(a.findings) >= len(a.Routes)+spareFindings }

func (a *audit[R]) report(f Finding[R]) {
	open := a.Describe(f.Open.Of)
	a.found[open] = append(a.found[open], a.Describe(f.Protected.Of))
	a.findings = append(a.findings, f)
}
