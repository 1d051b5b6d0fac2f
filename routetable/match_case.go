package routetable

import (
	"cmp"
	"iter"
	"slices"
	"sync"
	"unique"

	"github.com/meshgw/meshgw/routetable/match"
)

// Express and ASP.NET serve /ADMIN as /admin. So that such a spelling gets past no guard, a request is looked up again
// in an index that ignores ASCII case. Compiling a table decides which requests of each route need that lookup.

// caseCheck says which requests of a route are looked up again.
type caseCheck uint8

const (
	checkNoPaths  caseCheck = iota // the route has all guards of the other routes for its hosts
	checkCapitals                  // only paths with a capital letter, because the routes that matter have none
	checkAllPaths
)

// guardSummary describes a set of protected routes. The zero value is the empty set.
type guardSummary struct {
	guards      unique.Handle[string] // the guards of the first route
	isMixed     bool                  // another route has other guards
	hasCapitals bool
}

func (s guardSummary) with(r *CompiledRoute) guardSummary {
	if s == (guardSummary{}) {
		s.guards = r.guards
	}
	s.isMixed = s.isMixed || s.guards != r.guards
	s.hasCapitals = s.hasCapitals || r.hasCapitals()
	return s
}

// checkFor returns the check that keeps the requests of r from getting past the routes of s.
func (s guardSummary) checkFor(r *CompiledRoute) caseCheck {
	switch {
	case s == guardSummary{}, !s.isMixed && s.guards == r.guards:
		return checkNoPaths
	case s.hasCapitals, r.hasCapitals() && r.conditions.HasExclusions():
		return checkAllPaths
	}
	return checkCapitals
}

// hasCapitals reports whether a path or pattern of r requires a capital letter.
func (r *CompiledRoute) hasCapitals() bool { return r.folded != &r.conditions }

// compileCaseChecks prepares the second lookup. changed has the routes that are in only one of the two tables.
func (c *compiler) compileCaseChecks(changed []*CompiledRoute) {
	c.foldedIndex = c.index
	if slices.ContainsFunc(c.rules, (*CompiledRoute).hasCapitals) {
		c.foldedIndex = c.old.foldedIndex.Update(foldedConditionsOf(c.rules), foldedConditionsOf(changed), older)
	}
	c.caseChecks = make([]caseCheck, c.ruleIndexLimit)

	var all guardSummary
	for _, r := range c.rules {
		if r.hasGuards() && !r.TCP {
			all = all.with(r)
		}
	}
	mayLackGuard := func(r *CompiledRoute) bool { return len(r.Targets) > 0 && all.checkFor(r) != checkNoPaths }
	if !slices.ContainsFunc(c.rules, mayLackGuard) {
		return
	}
	c.patternGuards = guardsByWord(c.rules)
	byHost, wildcards := summarizeGuards(c.rules)
	for _, r := range c.rules {
		if !mayLackGuard(r) {
			continue
		}
		check := wildcards.checkFor(r)
		for _, host := range r.conditions.Hosts {
			if host[0] == '*' {
				check = all.checkFor(r)
				break
			}
			check = max(check, byHost[host].checkFor(r))
		}
		c.caseChecks[r.Index] = check
	}
}

// summarizeGuards describes the protected routes of each exact host, and the protected routes for all other hosts.
func summarizeGuards(routes []*CompiledRoute) (byHost map[string]guardSummary, wildcards guardSummary) {
	byHost = map[string]guardSummary{}
	for _, r := range routes {
		if !r.hasGuards() || r.TCP {
			continue
		}
		for _, host := range r.conditions.Hosts {
			if host[0] == '*' {
				wildcards = wildcards.with(r)
			} else {
				byHost[host] = byHost[host].with(r)
			}
		}
	}
	return byHost, wildcards
}

func foldedConditionsOf(routes []*CompiledRoute) iter.Seq[*match.Route[CompiledRoute]] {
	return func(yield func(*match.Route[CompiledRoute]) bool) {
		for _, r := range routes {
			if !yield(r.folded) {
				return
			}
		}
	}
}

// CaseHidesGuard reports whether a request that has matched rule would get past a guard if its upstream ignored the
// case of the path, or a final slash that decides whether a protected pattern matches.
func (t *Table) CaseHidesGuard(r *Request, rule *CompiledRoute) bool {
	hidden, _ := t.hiddenByCase(r, rule)
	return hidden != nil || t.hiddenBySlash(r, rule) != nil
}

// ProtectedSpelling is like ProtectedPath, for a request whose path has no parts that servers ignore. If CaseHidesGuard
// holds, it returns the path as the protected route spells it, or the path of r if it differs from a pattern by case.
// Otherwise it returns nil, and does not allocate.
func (t *Table) ProtectedSpelling(r *Request, rule *CompiledRoute) (path []byte, canHandOver bool) {
	if t.caseChecks[rule.Index] == checkNoPaths {
		return nil, false
	}
	if hidden, isOnListener := t.hiddenByCase(r, rule); hidden != nil {
		if path = hidden.Respell(r.Path); path == nil {
			return r.Path, false
		}
		return path, isOnListener && t.canHandOver(r, path, rule, hidden.Of)
	}
	if other := t.hiddenBySlash(r, rule); other != nil {
		path = withOtherEnding(r.Path)
		return path, t.canHandOver(r, path, rule, other)
	}
	return nil, false
}

// canHandOver reports whether other would serve r under another path, without skipping a guard of rule.
func (t *Table) canHandOver(r *Request, path []byte, rule, other *CompiledRoute) bool {
	respelled := *r
	respelled.Path = path
	hit, _ := t.Match(&respelled)
	isForwarded := hit.Rule == other && len(other.Targets) > 0 && !other.RewritesPath()
	return isForwarded && other.missingGuard(rule) == noGuard
}

// foldedPaths has the buffers for paths in lower case.
var foldedPaths = sync.Pool{New: func() any { return new([]byte) }}

// hiddenByCase returns the match of the protected route for CaseHidesGuard, or nil. As for ProtectedPath, a route for
// the listener http does not hide the guards on the listener https. isOnListener is false for such a guard.
func (t *Table) hiddenByCase(r *Request, rule *CompiledRoute) (hidden *match.Match[CompiledRoute], isOnListener bool) {
	if check := t.caseChecks[rule.Index]; check == checkNoPaths ||
		(check == checkCapitals && !match.HasCapitals(r.Path)) {
		return nil, false
	}
	buffer := foldedPaths.Get().(*[]byte)
	defer foldedPaths.Put(buffer)
	*buffer = match.AppendFolded((*buffer)[:0], r.Path)
	folded := r.forMatch()
	folded.Path = *buffer

	if r.isHTTPSAtProxy() {
		folded.Listener = "https"
		_, secure := t.findFolded(folded, r.Path, rule)
		if rule.isHTTPSOnly() || (secure != nil && (rule.servesHTTPS() || secure.Of.isHTTPSOnly())) {
			return secure, true
		}
		folded.Listener = r.Listener
	}
	winner, hidden := t.findFolded(folded, r.Path, rule)
	if hidden != nil || r.Listener != "http" || r.HTTPS || !rule.servesHTTPS() {
		return hidden, true
	}
	if winner == rule || (winner != nil && winner.sharesUpstream(rule) && !winner.RewritesPath()) {
		return nil, false // the other spelling reaches the upstream over HTTP anyway
	}
	folded.Listener = "https"
	_, hidden = t.findFolded(folded, r.Path, rule)
	return hidden, false
}

// findFolded returns the route that wins a request if case is ignored. hidden is the match of a route that keeps the
// request from the upstream of rule, with a guard that rule lacks. sent is the path in its original case.
func (t *Table) findFolded(
	folded *match.Request, sent []byte, rule *CompiledRoute,
) (winner *CompiledRoute, hidden *match.Match[CompiledRoute]) {
	var first, ownPattern *match.Match[CompiledRoute]
	for m := range t.foldedIndex.Candidates(folded) {
		if !m.Admits(folded) {
			continue
		}
		written := &m.Of.conditions.Matches[m.Order]
		if first != nil && !written.IsRespellingOf(first) { // routes for several spellings of one path are tied
			continue
		}
		winner = cmp.Or(winner, m.Of)
		isBypassed := rule.bypasses(m.Of)
		if first == nil {
			if !isBypassed && leavesGuardsInForce(written, folded.Path, rule) {
				if m.Of == rule {
					ownPattern = cmp.Or(ownPattern, written)
				}
				continue
			}
			first = written
			if m.Of == rule || (ownPattern != nil && ownPattern.SpellsPathOf(written, sent)) {
				return winner, nil
			}
		}
		// A route for the path as it was sent wins here only if rule excludes another spelling of that path.
		if written.Fits(sent) && (!isBypassed || !rule.conditions.HasExclusions()) {
			return winner, nil
		}
		if isBypassed && hidden == nil {
			hidden = written
		}
	}
	return winner, hidden
}

// bypasses reports whether other keeps requests from the upstream of r, with a guard that r lacks.
func (r *CompiledRoute) bypasses(other *CompiledRoute) bool {
	return other.hasGuards() && (other.Spec.refusesAll() || r.sharesUpstream(other)) && lacksGuard(r, other)
}

// leavesGuardsInForce reports whether m wins a path in lower case without making that path public at the upstream of
// rule. The pattern /items/[A-Z]+ does not open /items/export, and neither does a route to another upstream.
func leavesGuardsInForce(m *match.Match[CompiledRoute], folded []byte, rule *CompiledRoute) bool {
	if m.HasPattern() && m.Of.hasCapitals() && !m.Fits(folded) {
		return true
	}
	return m.Of != rule && !rule.sharesUpstream(m.Of)
}
