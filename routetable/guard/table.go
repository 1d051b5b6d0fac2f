package guard

import (
	"iter"
	"slices"
	"unique"

	"github.com/meshgw/meshgw/routetable/match"
)

// Table looks for ways past the guards of one route table. Set the exported fields, and then call Update. It is
// immutable afterwards.
type Table[R any] struct {
	Routes   []*R
	Index    *match.Index[R]
	Describe func(*R) *Route[R]

	// Find returns the route that gets a request, or nil.
	Find func(Request) *R
	// FindBehindRedirect is like Find, but skips a redirect on the listener http if a proxy has ended TLS.
	FindBehindRedirect func(Request) *R

	// First may have routes that come before all of Routes, whatever their hosts are. It must have been updated. Update
	// adds its routes to Routes and Index. Audit cannot be used then.
	First *Table[R]

	foldedIndex match.Index[R] // finds the route of a path in lower case, ignoring the case of the routes
	checks      []check        // by Route.Index
	initials    initials       // of all restricted paths
	ends        tableEnds
}

// A check says which requests of a route are looked up again with their case ignored. Unless it is checkNoPaths, they are
// also looked up with other endings.
type check uint8

const (
	checkNoPaths  check = iota // the route has all guards and limits of the other routes for its hosts
	checkCapitals              // only paths with a capital letter, because the routes that matter have none
	checkAllPaths
)

// Update prepares the lookups, and reuses the work of the previous table. changed has the routes that are in only one of
// the two tables. indexLimit is above every Route.Index.
func (t *Table[R]) Update(old *Table[R], changed []*R, older match.Older[R], indexLimit int) {
	t.foldedIndex = *t.Index
	if slices.ContainsFunc(t.Routes, func(r *R) bool { return t.Describe(r).hasCapitals() }) {
		t.foldedIndex = old.foldedIndex.Update(t.foldedConditions(t.Routes), t.foldedConditions(changed), older)
	}
	if t.First != nil {
		t.Routes = slices.Concat(t.First.Routes, t.Routes)
		t.Index = new(t.First.Index.Then(t.Index))
		t.foldedIndex = t.First.foldedIndex.Then(new(t.foldedIndex))
	}
	t.checks = make([]check, indexLimit)

	var all summary[R]
	for r := range t.restricted() {
		all = all.with(r)
	}
	mayBypass := func(of *R) bool {
		r := t.Describe(of)
		return (r.Forwards || r.Dir != "") && all.checkFor(r) != checkNoPaths
	}
	if !slices.ContainsFunc(t.Routes, mayBypass) {
		return
	}
	byHost, wildcards := t.summarizeHosts()
	for _, of := range t.Routes {
		if !mayBypass(of) {
			continue
		}
		r := t.Describe(of)
		needed := wildcards.checkFor(r)
		for _, host := range r.Hosts {
			if host[0] == '*' {
				needed = all.checkFor(r)
				break
			}
			needed = max(needed, byHost[host].checkFor(r))
		}
		t.checks[r.Index] = needed
	}
	t.initials.add(FrontController)
	for r := range t.restricted() {
		for i := range r.Matches {
			t.initials.add(r.Matches[i].Beginning())
		}
		t.ends.add(r.ends)
	}
}

// restricted yields the HTTP routes that have a guard or a limit.
func (t *Table[R]) restricted() iter.Seq[*Route[R]] {
	return func(yield func(*Route[R]) bool) {
		for _, of := range t.Routes {
			if r := t.Describe(of); r.IsRestricted() && len(r.Matches) > 0 && !yield(r) {
				return
			}
		}
	}
}

func (t *Table[R]) foldedConditions(routes []*R) iter.Seq[*match.Route[R]] {
	return func(yield func(*match.Route[R]) bool) {
		for _, r := range routes {
			if !yield(t.Describe(r).folded) {
				return
			}
		}
	}
}

// summarizeHosts describes the restricted routes of each exact host, and the restricted routes for all other hosts.
func (t *Table[R]) summarizeHosts() (byHost map[string]summary[R], wildcards summary[R]) {
	byHost = map[string]summary[R]{}
	for r := range t.restricted() {
		for _, host := range r.Hosts {
			if host[0] == '*' {
				wildcards = wildcards.with(r)
			} else {
				byHost[host] = byHost[host].with(r)
			}
		}
	}
	return byHost, wildcards
}

// A summary describes a set of restricted routes. The zero value is the empty set.
type summary[R any] struct {
	restrictions unique.Handle[string] // of the first route
	isMixed      bool                  // another route has other restrictions
	hasCapitals  bool
}

func (s summary[R]) with(r *Route[R]) summary[R] {
	if s == (summary[R]{}) {
		s.restrictions = r.restrictions
	}
	s.isMixed = s.isMixed || s.restrictions != r.restrictions
	s.hasCapitals = s.hasCapitals || r.hasCapitals()
	return s
}

// checkFor returns the check that keeps the requests of r from getting past the routes of s.
func (s summary[R]) checkFor(r *Route[R]) check {
	switch {
	case s == summary[R]{}, !s.isMixed && s.restrictions == r.restrictions:
		return checkNoPaths
	case s.hasCapitals, r.hasCapitals() && r.HasExclusions():
		return checkAllPaths
	}
	return checkCapitals
}

// initials is a filter for the two characters after a path's first slash, in any case. Only a front controller
// changes them, so it spares most requests all further lookups.
type initials struct{ byteSet }

// add admits the paths that begin with a text, or with that text without its final slash.
func (f *initials) add(beginning string) {
	if len(beginning) > 3 || (len(beginning) == 3 && beginning[2] != '/') {
		f.insert(hashInitials(beginning[1], beginning[2]))
	} else {
		f.byteSet = byteSet{^uint64(0), ^uint64(0), ^uint64(0), ^uint64(0)}
	}
}

func (f *initials) admits(path []byte) bool {
	return len(path) < 3 || f.has(hashInitials(path[1], path[2]))
}

func hashInitials(first, second byte) byte { return (first|0x20)*31 + (second | 0x20) }

type byteSet [4]uint64

func (s *byteSet) insert(c byte)   { s[c/64] |= 1 << (c % 64) }
func (s *byteSet) has(c byte) bool { return s[c/64]&(1<<(c%64)) != 0 }

func (s *byteSet) join(other byteSet) {
	for i := range s {
		s[i] |= other[i]
	}
}
