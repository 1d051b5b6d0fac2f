package ingress

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
)

// loginPath is the URL of a login service on a host that Ingresses serve.
type loginPath struct {
	host, path string
	user       string // the namespace whose auth-url names it
}

// candidates returns the locations of a server that could be the login service, the oldest first.
func (p loginPath) candidates(s *server) []*location {
	return slices.DeleteFunc(slices.Clone(s.locations), func(l *location) bool {
		return l.of.own("auth-url") != "" && l.of.Namespace == p.user || !l.takes(p.path) // a path behind a login is not the login service
	})
}

// byPrecedence sorts locations that all match one path, so that the location that gets the requests comes first.
func (s *server) byPrecedence(all []*location) []*location {
	if len(all) < 2 {
		return all
	}
	var ranks map[*location]rank // within one namespace, the length decides
	if slices.ContainsFunc(all, func(l *location) bool { return l.share != all[0].share }) {
		ranks = s.ranks()
	}
	exactness := func(l *location) int {
		if l.kind == networkingv1.PathTypeExact && !l.share.hasPatterns {
			return 1
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(all), func(a, b *location) int {
		return cmp.Or(exactness(b)-exactness(a), ranks[b].compare(ranks[a]), len(b.path)-len(a.path))
	})
}

// keepLoginPaths drops the paths that would take the URL of a working login service from the namespace that serves it.
// Only the owner of the host and the namespace that uses the login service can move that URL.
func (b *builder) keepLoginPaths() {
	inOrder := func(p, o loginPath) int {
		return cmp.Or(cmp.Compare(p.host, o.host), cmp.Compare(p.path, o.path), cmp.Compare(p.user, o.user))
	}
	for _, p := range slices.SortedFunc(maps.Keys(b.lastLogins), inOrder) {
		s := b.servers[p.host]
		if s == nil || !s.isShared() {
			continue
		}
		all := s.byPrecedence(p.candidates(s))
		kept := slices.IndexFunc(all, func(l *location) bool { return l.of.Namespace == b.lastLogins[p] })
		for _, l := range all[:max(kept, 0)] {
			if l.isGuest() && l.of.Namespace != p.user {
				l.of.report(Unserved, "path "+l.path, "%s serves %s%s as a login service, so this path is not served", all[kept].of.key(), p.host, p.path)
				s.locations = slices.DeleteFunc(s.locations, func(o *location) bool { return o == l })
			}
		}
	}
}

// loginLocation returns the location to call directly for a path of a host, or nil to resolve the host by DNS. isOurs says
// that the host is known to lead to this gateway.
//
// A namespace must not take over logins by adding a longer path. So the namespace that has served the path first keeps
// it. If that namespace serves only /, either namespace could be the login service, and the result is an error.
func (t *translation) loginLocation(s *server, path string, isOurs bool) (*location, error) {
	p := loginPath{host: s.host, path: path, user: t.of.Namespace}
	if namespace, wasServed := t.lastLogins[p]; wasServed { // also while its Ingress is being replaced
		t.logins[p] = namespace
	}
	byAge := p.candidates(s)
	if len(byAge) == 0 {
		return nil, nil
	}
	all := s.byPrecedence(byAge)
	winner := all[0]
	found := all[slices.IndexFunc(all, func(l *location) bool { return l.share == byAge[0].share })]
	switch {
	case found == winner || winner.of.Namespace == p.user || winner.of.Namespace == t.logins[p]:
		found = winner
	case !isOurs || found.path == "/" || t.clusterAddress(found) == "":
		return nil, fmt.Errorf("both %s and %s serve %s%s: use the name of the login Service in the URL", found.of.key(), winner.of.key(), s.host, path)
	}
	if found == winner && t.logins[p] == "" {
		t.logins[p] = found.of.Namespace
	}
	if !isOurs {
		return nil, nil
	}
	return found, nil
}
