package ingress

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
)

// loginPath is the host and path of a login URL.
type loginPath struct{ host, path string }

// mayLeadToIngress reports whether the requests for a login URL can arrive at the load balancer of the Ingresses.
func mayLeadToIngress(u *url.URL, host string) bool {
	isService := strings.HasSuffix(host, ".svc") || strings.HasSuffix(host, ".svc.cluster.local")
	return !isService && slices.Contains([]string{"", "80", "443"}, u.Port())
}

// loginLocation returns the location whose Service may be called directly for a login URL, or nil to resolve the host by
// DNS. It returns an error if the login service is ambiguous.
func (t *translation) loginLocation(p loginPath) (*location, error) {
	if err := t.checkTakeover(p); err != nil {
		return nil, err
	}
	if s, _ := t.serverNamed(p.host); t.isOurs(s) {
		if all := s.matching(p.path); len(all) > 0 && !t.hasLogin(all[0]) {
			return all[0], nil
		}
	}
	return nil, nil
}

// checkTakeover returns an error if a newer Ingress has taken a login URL from an Ingress of another namespace, by a more
// specific path or host. The newer Ingress may be an intruder, or the older Ingress may be an application that responds
// with 200 to every request, and the objects look the same in both cases. Only the namespace of the protected path may
// take the URL over.
//
// The Ingresses are visited in the order in which they get requests. An Ingress that is older than all Ingresses before
// it has served the URL in the past. The result thus depends only on the objects, and is the same after a restart.
func (t *translation) checkTakeover(p loginPath) error {
	var newer []*object       // the Ingresses that have got the URL after the location that is being visited
	hostAge := len(t.objects) // Ingresses from this place on came when a narrower host already got the requests
	for _, name := range append([]string{p.host}, widerHosts(p.host)...) {
		s, first := t.serverNamed(name)
		if first == nil || first.place >= hostAge {
			continue
		}
		pathAge := hostAge
		for _, l := range s.matching(p.path) {
			if len(newer) == 0 && l.of.Namespace == t.of.Namespace {
				return nil
			}
			if l.of.place >= pathAge {
				continue
			}
			if i := slices.IndexFunc(newer, func(o *object) bool { return o.Namespace != l.of.Namespace }); i >= 0 && !t.isProtectedBy(l, p) {
				return fmt.Errorf("either %s or the newer Ingress %s could be the login service at %s%s: use the name of the login Service in the URL", l.of.key(), newer[i].key(), p.host, p.path)
			}
			newer, pathAge = append(newer, l.of), l.of.place
		}
		if t.isOurs(s) {
			break // the namespace has this host itself, so it cannot have meant a wildcard
		}
		newer, hostAge = append(newer, first), first.place // the owner of a host can answer for any path, with a snippet
	}
	return nil
}

// isOurs reports whether the namespace of the location knows that a host leads to this gateway. s may be nil.
func (t *translation) isOurs(s *server) bool {
	return s != nil && (s == t.server || s.owner().namespace == t.of.Namespace)
}

// hasLogin reports whether a location is behind a login.
func (b *builder) hasLogin(l *location) bool {
	return (&translation{builder: b, location: l}).loginSetting("auth-url") != ""
}

// isProtectedBy reports whether a location is behind the login at a URL, and therefore cannot be that login service.
func (b *builder) isProtectedBy(l *location, p loginPath) bool {
	t := &translation{builder: b, location: l}
	_, own, err := t.parseLoginURL(t.loginSetting("auth-url"))
	if err != nil || own.path != p.path {
		return false
	}
	ownServer, _ := b.serverNamed(own.host)
	s, _ := b.serverNamed(p.host)
	return own.host == p.host || s != nil && s == ownServer
}

// serverNamed returns the server that has a name as its host or alias, and the first Ingress that used the name. If the
// name only redirects, the server is nil. If no Ingress uses the name, the Ingress is nil.
func (b *builder) serverNamed(name string) (s *server, first *object) {
	if s = b.servers[name]; s != nil && len(s.shares) > 0 {
		return s, cmp.Or(b.otherNames[name], s.owner().objects[0]) // its namespace may have used the name as an alias before
	}
	if first = b.otherNames[name]; first != nil {
		for _, rule := range first.Spec.Rules {
			if s = b.servers[hostOf(rule.Host)]; s != nil && slices.Contains(s.aliases, name) {
				return s, first
			}
		}
	}
	return nil, first
}

// matching returns the locations that match a path, beginning with the location that gets the requests. s may be nil.
func (s *server) matching(path string) []*location {
	if s == nil {
		return nil
	}
	all := slices.DeleteFunc(slices.Clone(s.locations), func(l *location) bool { return !l.takes(path) })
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
