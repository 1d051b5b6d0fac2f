package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/match"
)

// A detour is a request that a protected route does not match, but that leads to the same content: it has another host,
// or a slash more or less at the end of its path. The checks in this file try such requests on the table.

// maxTried bounds how many hosts and how many other routes are tried for one match, so that the cost of the checks is
// proportional to the size of the table.
const maxTried = 8

// checkDetours warns of the detours that a changed route takes part in.
func (a *guardAudit) checkDetours() {
	changedHosts := map[string]bool{}
	hasWildcard := false
	for r := range a.changed {
		for _, host := range r.conditions.Hosts {
			changedHosts[host] = true
			hasWildcard = hasWildcard || host[0] == '*'
		}
	}
	isAffected := func(host string) bool {
		return hasWildcard || host[0] == '*' || changedHosts[host] || changedHosts[twinHost(host)]
	}
	for _, r := range a.table.rules {
		if r.TCP || !r.guardsItsPaths() || !slices.ContainsFunc(r.conditions.Hosts, isAffected) {
			continue
		}
		for i := range r.conditions.Matches {
			a.checkSlash(&r.conditions.Matches[i])
			a.checkOtherHosts(&r.conditions.Matches[i])
		}
	}
}

// checkSlash warns if a protected match has an exact path, and a route without its guards forwards that path with a
// final slash, or without it. Many servers ignore that slash, and PHP runs /setup.php for /setup.php/x.
func (a *guardAudit) checkSlash(protected *match.Match[CompiledRoute]) {
	written := writtenMatch(protected)
	if written.Path == "" || written.Path == "/" {
		return
	}
	path := a.Example(protected)
	other, hadSlash := strings.CutSuffix(path, "/")
	if !hadSlash {
		other += "/"
	}
	name := warnTrailingSlash
	reason := "which many servers treat as the same path"
	if strings.HasSuffix(path, ".php") {
		name = warnBypassed
		reason = "for which PHP runs the same script"
	}
	for _, r := range requestsFor(protected, path) {
		source := a.sourceOf(protected.Of, r)
		r.Path = []byte(other)
		winner := a.winnerOf(r)
		isBroadForward := winner != nil && len(winner.Of.Targets) > 0 && writtenMatch(winner).Path == ""
		if !isBroadForward || !a.exposes(name, winner.Of, protected.Of, source) {
			continue
		}
		if _, isChanged := a.changed[protected.Of]; isChanged {
			a.warn(
				name,
				protected,
				"%s gets %s, %s: write path_prefix instead of path",
				describeWinner(winner.Of, protected.Of),
				other,
				reason,
			)
		} else {
			a.warn(
				name,
				winner,
				"gets %s, %s, past %s: write path_prefix instead of path there",
				other,
				reason,
				describeProtected(winner.Of, protected.Of),
			)
		}
		return
	}
}

// checkOtherHosts warns if a route without the guards of a protected match serves the same content for a host that the
// protected route does not list.
func (a *guardAudit) checkOtherHosts(protected *match.Match[CompiledRoute]) {
	hasPath := protected.Prefix() != 0
	if slices.Contains(protected.Of.conditions.Hosts, "*") || (!hasPath && protected.Of.Respond != nil) {
		// A route that refuses a whole host says nothing about other hosts.
		return
	}
	for _, r := range requestsFor(protected, a.Example(protected)) {
		source := a.sourceOf(protected.Of, r)
		for _, b := range a.detoursByHost(protected, r) {
			// A sibling is, for example, the host of one customer among many.
			isSibling := !hasPath && slices.ContainsFunc(b.Open.Of.conditions.Hosts, isWildcard)
			if isSibling || !a.exposes(warnUnprotectedHost, b.Open.Of, protected.Of, source) {
				continue
			}
			hosts := b.Host
			advice := "add that host to"
			if b.Host == "*" {
				hosts = "every other host"
				advice = `give it hosts, or add "*" to the hosts of`
			}
			if _, isChanged := a.changed[protected.Of]; isChanged {
				a.warn(
					warnUnprotectedHost,
					protected,
					"%s serves %s for %s: %s this route",
					describeWinner(b.Open.Of, protected.Of),
					b.Path,
					hosts,
					advice,
				)
			} else {
				a.warn(
					warnUnprotectedHost,
					b.Open,
					"serves %s for %s, past %s: %s that route",
					b.Path,
					hosts,
					describeProtected(b.Open.Of, protected.Of),
					advice,
				)
			}
			return
		}
	}
}

// detoursByHost returns the matches that get r if it names a host that the protected route does not list. It tries the
// other hosts of the routes that also match r, and the host with or without www.
func (a *guardAudit) detoursByHost(
	protected *match.Match[CompiledRoute],
	r match.Request,
) (found []match.Bypass[CompiledRoute]) {
	try := func(host string, isDetour func(winner *match.Match[CompiledRoute]) bool) {
		coversHost := func(listed string) bool { return match.HostMatches(listed, host) }
		if slices.ContainsFunc(protected.Of.conditions.Hosts, coversHost) {
			return
		}
		elsewhere := r
		elsewhere.Host = []byte(host)
		if winner := a.winnerOf(elsewhere); winner != nil && isDetour(winner) {
			bypass := match.Bypass[CompiledRoute]{Protected: protected, Open: winner, Host: host, Path: string(r.Path)}
			found = append(found, bypass)
		}
	}
	for _, m := range a.othersMatching(protected.Of, r) {
		for _, host := range firstFew(m.Of.conditions.Hosts) {
			try(host, func(winner *match.Match[CompiledRoute]) bool { return winner == m })
		}
	}
	if r.Host[0] != '*' {
		// A route that names the path for that host is deliberate.
		try(twinHost(string(r.Host)), func(winner *match.Match[CompiledRoute]) bool {
			return winner.Prefix() >= 0 && winner.Prefix() < len(r.Path)
		})
	}
	return found
}

// exposes reports whether to warn that winner serves the content of source without a guard of the protected route.
func (a *guardAudit) exposes(name warning, winner, protected, source *CompiledRoute) bool {
	_, isWinnerChanged := a.changed[winner]
	_, isProtectedChanged := a.changed[protected]
	isChanged := isWinnerChanged || isProtectedChanged
	if !isChanged || winner.ignores(name) || protected.ignores(name) {
		return false
	}
	return winner.servesContent() &&
		a.lacksGuard(winner, protected) &&
		(source == nil || winner.servesSameAs(source))
}

// sourceOf returns the route whose content a protected route guards for a request. For a refusal, that is the route which
// would get the request otherwise, or nil if there is no such route.
func (a *guardAudit) sourceOf(protected *CompiledRoute, r match.Request) *CompiledRoute {
	if !protected.Spec.refusesAll() {
		return protected
	}
	others := a.othersMatching(protected, r)
	if i := slices.IndexFunc(others, func(m *match.Match[CompiledRoute]) bool { return m.Of.servesContent() }); i >= 0 {
		return others[i].Of
	}
	return nil
}

// servesSameAs reports whether r and other seem to give the same content for a path.
func (r *CompiledRoute) servesSameAs(other *CompiledRoute) bool {
	if r.Spec.Files != nil && other.Spec.Files != nil {
		return strings.HasPrefix(other.Spec.Files.Dir+"/", strings.TrimSuffix(r.Spec.Files.Dir, "/")+"/")
	}
	return r.sharesUpstream(other) && r.RewritesPath() == other.RewritesPath()
}

// winnerOf returns the match that gets a request, or nil.
func (a *guardAudit) winnerOf(r match.Request) *match.Match[CompiledRoute] {
	for m := range a.Index.Candidates(&r) {
		if m.Admits(&r) {
			return m
		}
	}
	return nil
}

// othersMatching returns the first matches of other routes that hold for a request.
func (a *guardAudit) othersMatching(own *CompiledRoute, r match.Request) (others []*match.Match[CompiledRoute]) {
	for m := range a.Index.Candidates(&r) {
		if m.Of != own && m.Admits(&r) {
			others = append(others, m)
		}
		if len(others) == maxTried {
			break
		}
	}
	return others
}

// requestsFor returns requests for a path, with the hosts and listeners of a match. It returns none for the empty path.
func requestsFor(m *match.Match[CompiledRoute], path string) (all []match.Request) {
	if path == "" {
		return nil
	}
	method := "GET"
	if methods := writtenMatch(m).Methods; len(methods) > 0 {
		method = methods[0]
	}
	listeners := m.Of.Spec.Listeners
	if len(listeners) == 0 {
		listeners = []string{"https", "http"}
	}
	for _, host := range firstFew(m.Of.conditions.Hosts) {
		for _, listener := range firstFew(listeners) {
			all = append(all, match.Request{
				Listener: listener,
				Method:   []byte(method),
				Host:     []byte(host),
				Path:     []byte(path),
				Fields:   noFields{},
			})
		}
	}
	return all
}

// writtenMatch returns m as the route file has it.
func writtenMatch(m *match.Match[CompiledRoute]) Match {
	if len(m.Of.Spec.Match) == 0 {
		return Match{}
	}
	return m.Of.Spec.Match[m.Order]
}

// twinHost returns www.example.com for example.com, and the reverse.
func twinHost(host string) string {
	if bare, ok := strings.CutPrefix(host, "www."); ok {
		return bare
	}
	return "www." + host
}

func isWildcard(host string) bool { return strings.HasPrefix(host, "*.") }

func firstFew(names []string) []string { return names[:min(len(names), maxTried)] }

// noFields are the Fields of a request without headers and query parameters.
type noFields struct{}

func (noFields) Header(string) ([]byte, bool) { return nil, false }
func (noFields) Query(string) ([]byte, bool)  { return nil, false }
