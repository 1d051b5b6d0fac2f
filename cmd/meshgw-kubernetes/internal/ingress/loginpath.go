package ingress

import (
	"cmp"
	"fmt"
	"net/url"
	"path"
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

// nameTheService is the remedy for all conflicts about a login URL.
const nameTheService = "use the name of the login Service in the URL"

// loginLocation returns the location whose Service may be called directly for a login URL, or nil to resolve the host by
// DNS. It returns an error if the checks could only go to an Ingress that has taken the URL from another namespace.
func (t *translation) loginLocation(p loginPath) (*location, error) {
	claims := t.claimsOn(p)
	if len(claims) == 0 {
		return nil, nil
	}
	holder := t.holderOf(claims, p)
	served := claims[0]
	if holder == served {
		t.noteCatchAll(claims, p)
		s, _ := t.serverNamed(p.host)
		if l := served.at; t.isOurs(s) && l != nil && !t.hasLogin(l) {
			return l, nil
		}
		return nil, nil
	}
	if !t.canKeep(holder, p) {
		return nil, fmt.Errorf(
			"either %s or the newer Ingress %s could be the login service at %s%s: %s",
			holder.of.key(),
			served.of.key(),
			p.host,
			p.path,
			nameTheService,
		)
	}
	t.of.tell(
		"auth-url",
		"the older Ingress %s gets the login checks, although %s serves %s%s: %s",
		holder.of.key(),
		served.of.key(),
		p.host,
		p.path,
		nameTheService,
	)
	return holder.at, nil
}

// claim is a path that matches a login URL, or a host that covers the URL. A host hides the paths of wider hosts, and its
// owner can answer for any path with a snippet.
type claim struct {
	of         *object
	at         *location // nil for a host
	age        int       // the place of the Ingress that made the claim match, which may have added an alias
	precedence int       // 0 for the claim that gets the requests
	// isCatchAll means that the claim matches every path, and matches the host only by a wildcard or by a rule without
	// a host.
	isCatchAll bool
}

// claimsOn returns the claims on a login URL in the order of their precedence.
func (t *translation) claimsOn(p loginPath) (all []claim) {
	for _, name := range append([]string{p.host}, widerHosts(p.host)...) {
		s, first := t.serverNamed(name)
		if first == nil {
			continue
		}
		for _, l := range s.matching(p.path) {
			isCatchAll := name != p.host && l.takes("/") && l.takes("/any/other/path")
			all = append(all, claim{
				of:         l.of,
				at:         l,
				age:        max(l.of.place, first.place),
				precedence: len(all),
				isCatchAll: isCatchAll,
			})
		}
		all = append(all, claim{of: first, age: first.place, precedence: len(all)})
		if t.isOurs(s) {
			break // the namespace has this host itself, so it cannot have meant a wildcard
		}
	}
	return all
}

// holderOf returns the claim that is entitled to the login checks. It replays the claims from the oldest to the newest, so
// the result is the same after a restart. A more specific claim replaces the holder if it comes from the namespace of the
// holder or of the protected path, or if the holder cannot be a login service. A holder that has lost the requests is
// therefore always a path.
func (t *translation) holderOf(claims []claim, p loginPath) claim {
	byAge := slices.SortedStableFunc(slices.Values(claims), func(a, b claim) int {
		return cmp.Or(a.age-b.age, a.of.place-b.of.place)
	})
	holder := byAge[0]
	served := byAge[0]
	isInDoubt := false
	for _, c := range byAge[1:] {
		if c.precedence > served.precedence {
			continue // this claim never got the requests
		}
		served = c
		switch {
		case c.of.Namespace == t.of.Namespace, c.of.Namespace == holder.of.Namespace && !isInDoubt,
			holder.at == nil, holder.isCatchAll, t.isProtectedBy(holder.at, p):
			holder = c
			isInDoubt = false
		case !t.canKeep(holder, p):
			isInDoubt = true // the holder may be an application, and c the login service
		}
	}
	return holder
}

// canKeep reports whether the Service of a path can be called directly after the path has lost the requests for a login URL.
// Unless the host is known to lead to this gateway, the path must be older than the protected Ingress. Otherwise two
// namespaces could divert the checks of an external login service, by listing its name one after the other.
func (t *translation) canKeep(holder claim, p loginPath) bool {
	s, _ := t.serverNamed(p.host)
	l := holder.at
	isTrusted := t.isOurs(s) || t.isOurs(l.server) || holder.age < t.of.place
	return isTrusted &&
		l.lists(p) &&
		!t.hasLogin(l) &&
		t.canCall(l, p.path)
}

// lists reports whether a location that matches a login URL was written for that URL: its path is the URL's path or the
// parent, as /oauth2 is for /oauth2/auth. A wider path such as / may lead to an application that responds with 200 to
// every request, so it is never asked in place of a more specific path.
func (l *location) lists(p loginPath) bool {
	own := strings.TrimSuffix(l.literalStart(), "/")
	wanted := strings.TrimSuffix(p.path, "/")
	return own == wanted || own == path.Dir(wanted)
}

// noteCatchAll reports that a catch-all does not keep a login URL. Most catch-alls are default pages, and ingress-nginx
// asks the same Service, so the note does not count as a difference.
func (t *translation) noteCatchAll(claims []claim, p loginPath) {
	served := claims[0]
	if served.isCatchAll && served.at.server.host != anyHost {
		t.of.ignore(
			"auth-url",
			"only the catch-all path of %s matches %s%s, so any namespace can take this URL: if that Ingress is the login service, %s",
			served.of.key(),
			p.host,
			p.path,
			nameTheService,
		)
	}
	i := slices.IndexFunc(claims, func(c claim) bool {
		return c.isCatchAll && c.age < served.age && c.of.Namespace != served.of.Namespace
	})
	if i >= 0 && served.of.Namespace != t.of.Namespace {
		t.of.ignore(
			"auth-url",
			"%s serves %s%s instead of the older catch-all path of %s: if the older Ingress is the login service, %s",
			served.of.key(),
			p.host,
			p.path,
			claims[i].of.key(),
			nameTheService,
		)
	}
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
	return own.host == p.host || (s != nil && s == ownServer)
}

// serverNamed returns the server that has a name as its host or alias, and the first Ingress that used the name. If the
// name only redirects, the server is nil. If no Ingress uses the name, the Ingress is nil.
func (b *builder) serverNamed(name string) (s *server, first *object) {
	s = b.servers[name]
	if s != nil && len(s.shares) > 0 {
		// The owner's namespace may have used the name as an alias before.
		return s, cmp.Or(b.otherNames[name], s.owner().objects[0])
	}
	first = b.otherNames[name]
	if first != nil {
		for _, rule := range first.Spec.Rules {
			s = b.servers[hostOf(rule.Host)]
			if s != nil && slices.Contains(s.aliases, name) {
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
		return cmp.Or(
			exactness(b)-exactness(a),
			ranks[b].compare(ranks[a]),
			len(b.path)-len(a.path),
		)
	})
}
