package ingress

import (
	"cmp"
	"fmt"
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
	all := slices.DeleteFunc(slices.Clone(s.locations), func(l *location) bool {
		return l.of.own("auth-url") != "" && l.of.Namespace == p.user || !l.takes(p.path) // a path behind a login is not the login service
	})
	slices.SortStableFunc(all, compareAge)
	return all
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

// keepLoginPaths drops the paths that would take the URL of a login service from the namespace that served it first. The
// result depends only on the ages of the Ingresses, so it is the same after a restart.
func (b *builder) keepLoginPaths() {
	var all []*location
	for _, s := range b.sortedServers() {
		all = append(all, s.locations...)
	}
	slices.SortStableFunc(all, compareAge)
	seen := map[loginPath]bool{}
	for _, protected := range all {
		t := &translation{builder: b, location: protected}
		text := t.loginSetting("auth-url")
		if text == "" {
			continue
		}
		u, host, err := t.parseLoginURL(text)
		if err != nil {
			continue // the translation closes the path
		}
		p := loginPath{host: host, path: cmp.Or(u.Path, "/"), user: protected.of.Namespace}
		if s := b.loginServer(u, host); s != nil && s.isShared() && !seen[p] {
			seen[p] = true
			p.keep(s, protected)
		}
	}
}

func compareAge(a, b *location) int { return cmp.Compare(a.of.place, b.of.place) }

// keep goes through the candidates in the order in which they were created, and drops those that came after the protected
// location and would take its login. Only the owner of the host and the namespace that uses the login can move that URL.
func (p loginPath) keep(s *server, protected *location) {
	byAge := p.candidates(s)
	inOrder := s.byPrecedence(byAge)
	var login *location
	for _, l := range byAge {
		switch {
		case login != nil && slices.Index(inOrder, login) < slices.Index(inOrder, l):
		case login == nil || l.share == login.share || !l.isGuest() || l.of.Namespace == p.user || compareAge(l, protected) < 0 || login.isCatchAllOf(protected):
			login = l
		default:
			l.of.report(Unserved, "path "+l.path, "%s serves %s%s as a login service, so this path is not served", login.of.key(), p.host, p.path)
			protected.of.tell("auth-url", "the older Ingress %s answers this URL instead of %s: if the latter is the login service, use the name of its Service in the URL", login.of.key(), l.of.key())
			s.locations = slices.DeleteFunc(s.locations, func(o *location) bool { return o == l })
		}
	}
}

// isCatchAllOf reports whether l is the path / of the Service that a login protects. Such a Service is hardly its own
// login service, and it may answer every path with 200, which would let everybody in.
func (l *location) isCatchAllOf(protected *location) bool {
	return l.path == "/" && l.of.Namespace == protected.of.Namespace && l.service != nil && protected.service != nil && l.service.Name == protected.service.Name
}

// loginLocation returns the location to call directly for a path of a host, or nil to resolve the host by DNS. isOurs says
// that the host is known to lead to this gateway.
//
// Paths of two namespaces can match the URL if both are older than the login. The namespace that has served the URL first
// keeps it. If that namespace serves only /, either namespace could be the login service, and the result is an error.
func (t *translation) loginLocation(s *server, path string, isOurs bool) (*location, error) {
	p := loginPath{host: s.host, path: path, user: t.of.Namespace}
	byAge := p.candidates(s)
	if len(byAge) == 0 {
		return nil, nil
	}
	all := s.byPrecedence(byAge)
	winner := all[0]
	found := all[slices.IndexFunc(all, func(l *location) bool { return l.share == byAge[0].share || l.of.Namespace == p.user })]
	if found != winner && (!isOurs || found.path == "/" || t.clusterAddress(found) == "") {
		return nil, fmt.Errorf("both %s and %s serve %s%s: use the name of the login Service in the URL", found.of.key(), winner.of.key(), s.host, path)
	}
	if !isOurs {
		return nil, nil
	}
	return found, nil
}
