package guard

import (
	"cmp"

	"github.com/meshgw/meshgw/routetable/match"
)

// Express and ASP.NET serve /ADMIN as /admin. So that such a spelling gets past no guard, a request is looked up again
// in an index that ignores ASCII case.

// hiddenByCase returns the match of the restricted route that a request of own misses only by its case, or nil. A route
// for the listener http does not hide the guards on the listener https. isOnListener is false for such a guard.
func (t *Table[R]) hiddenByCase(r *Request, own *Route[R]) (hidden *match.Match[R], isOnListener bool) {
	needed := t.checks[own.Index]
	if needed == checkNoPaths || !own.Forwards || (needed == checkCapitals && !match.HasCapitals(r.Path)) {
		return nil, false
	}
	buffer := foldedPaths.Get().(*[]byte)
	defer foldedPaths.Put(buffer)
	*buffer = match.AppendFolded((*buffer)[:0], r.Path)
	folded := r.forMatch()
	folded.Path = *buffer

	if r.HTTPS && r.Listener == "http" {
		folded.Listener = "https"
		_, secure := t.findFolded(folded, r.Path, own)
		if own.isHTTPSOnly() || (secure != nil && (own.servesHTTPS() || t.Describe(secure.Of).isHTTPSOnly())) {
			return secure, true
		}
		folded.Listener = r.Listener
	}
	winner, hidden := t.findFolded(folded, r.Path, own)
	if hidden != nil || r.Listener != "http" || r.HTTPS || !own.servesHTTPS() {
		return hidden, true
	}
	if winner != nil && own.isReachedThrough(winner) {
		return nil, false // the other spelling reaches the upstream over HTTP anyway
	}
	folded.Listener = "https"
	_, hidden = t.findFolded(folded, r.Path, own)
	return hidden, false
}

// isReachedThrough reports whether other gives its paths to the upstream of r.
func (r *Route[R]) isReachedThrough(other *Route[R]) bool {
	return other == r || (other.SharesUpstream(r.Of) && !other.RewritesPath)
}

// findFolded returns the route that wins a request if case is ignored. hidden is the match of a route that own bypasses.
// sent is the path in its original case.
func (t *Table[R]) findFolded(
	folded *match.Request, sent []byte, own *Route[R],
) (winner *Route[R], hidden *match.Match[R]) {
	var first, ownPattern *match.Match[R]
	for m := range t.foldedIndex.Candidates(folded) {
		if !m.Admits(folded) {
			continue
		}
		other := t.Describe(m.Of)
		written := &other.Matches[m.Order]
		if first != nil && !written.IsRespellingOf(first) { // routes for several spellings of one path are tied
			continue
		}
		winner = cmp.Or(winner, other)
		isBypassed := own.bypasses(other)
		if first == nil {
			if !isBypassed && t.leavesGuardsInForce(written, folded.Path, own) {
				if other == own {
					ownPattern = cmp.Or(ownPattern, written)
				}
				continue
			}
			first = written
			if other == own || (ownPattern != nil && ownPattern.SpellsPathOf(written, sent)) {
				return winner, nil
			}
		}
		// A route for the path as it was sent wins here only if own excludes another spelling of that path.
		if written.Fits(sent) && (!isBypassed || !own.HasExclusions()) {
			return winner, nil
		}
		if isBypassed && hidden == nil {
			hidden = written
		}
	}
	return winner, hidden
}

// leavesGuardsInForce reports whether m wins a path in lower case without making that path public in the content of own.
// The pattern /items/[A-Z]+ does not open /items/export, and neither does a route to another upstream.
func (t *Table[R]) leavesGuardsInForce(m *match.Match[R], folded []byte, own *Route[R]) bool {
	other := t.Describe(m.Of)
	if m.HasPattern() && other.hasCapitals() && !m.Fits(folded) {
		return true
	}
	return other != own && !own.sharesContent(other)
}
