package guard

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/match"
)

// A detour is a request that a protected route does not match, but that leads to the same content: it has another host,
// listener or method. The checks below try such requests on the table.

// MaxTried bounds how many hosts, listeners and other routes are tried for one match, so that the cost of the checks is
// proportional to the size of the table.
const MaxTried = 8

// substitutes lists the methods for which servers run the handler of another method. They respond to HEAD with the status
// and headers of GET, and Rails and Laravel obey the field _method of a POST.
var substitutes = []struct {
	method   string
	replaces []string
}{
	{"HEAD", []string{"GET"}},
	{"POST", []string{"GET", "PUT", "PATCH", "DELETE"}},
}

// checkDetours reports the detours that a changed route takes part in.
func (a *audit[R]) checkDetours(protected []*Route[R], rivalsOf func(*Route[R]) *match.Rivals[R]) {
	changedHosts := map[string]bool{}
	hasWildcard := false
	for _, r := range a.Routes {
		if !a.isChanged(r) {
			continue
		}
		for _, host := range a.Describe(r).Hosts {
			changedHosts[host] = true
			hasWildcard = hasWildcard || host[0] == '*'
		}
	}
	isAffected := func(host string) bool {
		return hasWildcard || host[0] == '*' || changedHosts[host] || changedHosts[twinHost(host)]
	}
	for _, r := range protected {
		if a.isFull() || !slices.ContainsFunc(r.Hosts, isAffected) {
			continue
		}
		for i := range r.Matches {
			m := &r.Matches[i]
			a.checkOtherMethods(m)
			requests := a.examplesOf(m, rivalsOf(r))
			a.checkOtherHosts(m, requests)
			a.checkOtherListeners(m, requests)
		}
	}
}

// examplesOf returns the requests of a protected match that are tried on other hosts and listeners. Their paths are the
// shortest path of the match, and a path that it shares with each open route that serves more hosts or listeners.
func (a *audit[R]) examplesOf(m *match.Match[R], rivals *match.Rivals[R]) []probe {
	protected := a.Describe(m.Of)
	if len(protected.Listeners) == 0 && slices.Contains(protected.Hosts, "*") {
		return nil
	}
	all := a.probesFor(m, a.search.Example(m))
	for _, host := range firstFew(protected.Hosts) {
		tried := 0
		for rival := range rivals.Around(host, m) {
			if m.Prefix() == 0 && !rival.HasPattern() {
				continue // a route that names its path is no accident on a host that is protected as a whole
			}
			open := a.Describe(rival.Of)
			isSame := protected.RefusesAll || open.servesSameAs(protected)
			if !isSame || !open.servesMoreThan(protected) || !a.isNews(open, protected) || !rival.MayShareRequests(m) {
				continue
			}
			for _, r := range a.probesFor(m, a.search.CommonPath(rival, m)) {
				if r.host == host && a.winnerOf(r) == m {
					all = append(all, r)
				}
			}
			tried++
			if tried == MaxTried {
				break
			}
		}
	}
	return all
}

// servesMoreThan reports whether r serves a host or a listener that other does not list.
func (r *Route[R]) servesMoreThan(other *Route[R]) bool {
	isOtherHost := func(host string) bool { return !slices.Contains(other.Hosts, host) }
	if slices.ContainsFunc(firstFew(r.Hosts), isOtherHost) {
		return true
	}
	isOtherListener := func(name string) bool { return !slices.Contains(other.Listeners, name) }
	return len(other.Listeners) > 0 && (len(r.Listeners) == 0 || slices.ContainsFunc(r.Listeners, isOtherListener))
}

// checkOtherMethods reports a route for all methods that serves a substitute for the methods of a protected match.
func (a *audit[R]) checkOtherMethods(m *match.Match[R]) {
	methods := m.Methods()
	for _, s := range substitutes {
		at := slices.IndexFunc(methods, func(method string) bool { return slices.Contains(s.replaces, method) })
		if at < 0 || slices.Contains(methods, s.method) {
			continue
		}
		for _, r := range a.probesFor(m, a.search.Example(m)) {
			r.method = methods[at]
			source := a.sourceOf(m, r)
			r.method = s.method
			if winner := a.winnerOf(r); winner != nil && len(winner.Methods()) == 0 && a.exposes(winner, m, source) {
				a.report(Finding[R]{Kind: OtherMethod, Open: winner, Protected: m, path: r.path, method: s.method})
			}
		}
	}
}

// checkOtherHosts reports a route that serves the content of a protected match for a host that the protected route does
// not list. It tries the other hosts of the routes that also match a request, and the host with or without www.
func (a *audit[R]) checkOtherHosts(m *match.Match[R], requests []probe) {
	protected := a.Describe(m.Of)
	hasPath := m.Prefix() != 0
	if slices.Contains(protected.Hosts, "*") || (!hasPath && protected.RefusesAll) {
		return // a route that refuses a whole host says nothing about other hosts
	}
	for _, r := range requests {
		source := a.sourceOf(m, r)
		try := func(host string, isDetour func(winner *match.Match[R]) bool) {
			if slices.ContainsFunc(protected.Hosts, func(own string) bool { return match.HostMatches(own, host) }) {
				return
			}
			elsewhere := r
			elsewhere.host = host
			winner := a.winnerOf(elsewhere)
			if winner == nil || !isDetour(winner) {
				return
			}
			// A sibling is, for example, the host of one customer among many.
			isSibling := !hasPath && slices.ContainsFunc(a.Describe(winner.Of).Hosts, isWildcard)
			if !isSibling && a.exposes(winner, m, source) {
				a.report(Finding[R]{Kind: OtherHost, Open: winner, Protected: m, path: r.path, host: host})
			}
		}
		for _, other := range a.othersMatching(m, r) {
			for _, host := range firstFew(a.Describe(other.Of).Hosts) {
				try(host, func(winner *match.Match[R]) bool { return winner == other })
			}
		}
		if r.host[0] != '*' {
			// A route that names the path for that host is deliberate.
			try(twinHost(r.host), func(winner *match.Match[R]) bool {
				return winner.Prefix() >= 0 && winner.Prefix() < len(r.path)
			})
		}
	}
}

// checkOtherListeners reports a route that shares a listener with a protected match, and serves its content on a listener
// that the protected route does not list. A route only for that other listener is deliberate, and so is a refusal for some
// listeners.
func (a *audit[R]) checkOtherListeners(m *match.Match[R], requests []probe) {
	protected := a.Describe(m.Of)
	if len(protected.Listeners) == 0 || protected.RefusesAll {
		return
	}
	for _, r := range requests {
		for _, open := range a.othersMatching(m, r) {
			if !a.exposes(open, m, protected) {
				continue
			}
			if listener := a.otherListenerOf(open, r, protected.Listeners); listener != "" {
				a.report(Finding[R]{Kind: OtherListener, Open: open, Protected: m, path: r.path, listener: listener})
			}
		}
	}
}

// otherListenerOf returns a listener that is not listed and on which a match wins r, or the empty string.
func (a *audit[R]) otherListenerOf(m *match.Match[R], r probe, listed []string) string {
	served := a.Describe(m.Of).Listeners
	if len(served) == 0 {
		served = a.listeners(r.host)
	}
	for _, r.listener = range firstFew(served) {
		if !slices.Contains(listed, r.listener) && a.winnerOf(r) == m {
			return r.listener
		}
	}
	return ""
}

// exposes reports whether to report that winner serves the content of source without a guard of the protected match.
func (a *audit[R]) exposes(winner, protected *match.Match[R], source *Route[R]) bool {
	open := a.Describe(winner.Of)
	return a.isNews(open, a.Describe(protected.Of)) && (source == nil || open.servesSameAs(source))
}

// sourceOf returns the route whose content a protected match guards for a request. For a refusal, that is the route which
// would get the request otherwise, or nil if there is no such route.
func (a *audit[R]) sourceOf(m *match.Match[R], r probe) *Route[R] {
	if protected := a.Describe(m.Of); !protected.RefusesAll {
		return protected
	}
	for _, other := range a.othersMatching(m, r) {
		if route := a.Describe(other.Of); route.ServesContent() {
			return route
		}
	}
	return nil
}

// servesSameAs reports whether r and other seem to give the same content for a path.
func (r *Route[R]) servesSameAs(other *Route[R]) bool {
	if r.Dir != "" && other.Dir != "" {
		return r.hasDirOf(other)
	}
	return r.SharesUpstream(other.Of) && r.RewritesPath == other.RewritesPath
}

// A probe is a request without headers and query parameters.
type probe struct{ listener, method, host, path string }

func (probe) Header(string) ([]byte, bool) { return nil, false }
func (probe) Query(string) ([]byte, bool)  { return nil, false }

// probesFor returns requests for a path, with the hosts and listeners of a match. It returns none for the empty path.
func (a *audit[R]) probesFor(m *match.Match[R], path string) (all []probe) {
	if path == "" {
		return nil
	}
	method := "GET"
	if methods := m.Methods(); len(methods) > 0 {
		method = methods[0]
	}
	route := a.Describe(m.Of)
	listeners := route.Listeners
	if len(listeners) == 0 {
		listeners = []string{"https", "http"}
	}
	for _, host := range firstFew(route.Hosts) {
		for _, listener := range firstFew(listeners) {
			all = append(all, probe{listener, method, host, path})
		}
	}
	return all
}

// matchesOf returns the first matches that hold for a request. It remembers them, because thousands of routes may differ
// only by a header.
func (a *audit[R]) matchesOf(p probe) []*match.Match[R] {
	found, isKnown := a.matching[p]
	if isKnown {
		return found
	}
	r := &match.Request{
		Listener: p.listener,
		Method:   []byte(p.method),
		Host:     []byte(p.host),
		Path:     []byte(p.path),
		Fields:   p,
	}
	for m := range a.Index.Candidates(r) {
		if m.Admits(r) {
			found = append(found, m)
		}
		if len(found) > MaxTried {
			break
		}
	}
	a.matching[p] = found
	return found
}

// winnerOf returns the match that gets a request, or nil.
func (a *audit[R]) winnerOf(r probe) *match.Match[R] {
	if found := a.matchesOf(r); len(found) > 0 {
		return found[0]
	}
	return nil
}

// othersMatching returns the first matches that hold for a request, apart from those of the route of m.
func (a *audit[R]) othersMatching(m *match.Match[R], r probe) []*match.Match[R] {
	return slices.DeleteFunc(slices.Clone(a.matchesOf(r)), func(other *match.Match[R]) bool { return other.Of == m.Of })
}

// twinHost returns www.example.com for example.com, and the reverse.
func twinHost(host string) string {
	if bare, ok := strings.CutPrefix(host, "www."); ok {
		return bare
	}
	return "www." + host
}

func isWildcard(host string) bool { return strings.HasPrefix(host, "*.") }

func firstFew(names []string) []string { return names[:min(len(names), MaxTried)] }
