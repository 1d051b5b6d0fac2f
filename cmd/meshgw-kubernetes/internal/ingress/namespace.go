package ingress

import (
	"cmp"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
)

// share holds what the Ingresses of one namespace configure for a host.
//
// ingress-nginx applies some annotations to the whole host, whichever namespace they come from. Here the namespace with
// the oldest Ingress for a host owns the host, and only the owner configures the whole host. Other namespaces can add
// paths, and their annotations apply only to those paths.
type share struct {
	namespace   string
	objects     []*object // the oldest first
	hasTLS      bool
	hasPatterns bool    // the paths of this namespace are regular expressions
	guard       *object // the Ingress that asks for client certificates, if any
	snippet     *object // the Ingress whose server-snippet applies, if any
}

// owner returns the share of the namespace that owns the host, or an empty share if no Ingress names the host.
func (s *server) owner() *share {
	if len(s.shares) == 0 {
		return new(share)
	}
	return s.shares[0]
}

func (s *server) isShared() bool { return len(s.shares) > 1 }

// join records that an Ingress has a rule for the host, and returns the share of its namespace.
func (s *server) join(o *object) *share {
	i := slices.IndexFunc(s.shares, func(sh *share) bool { return sh.namespace == o.Namespace })
	if i < 0 {
		i = len(s.shares)
		s.shares = append(s.shares, &share{namespace: o.Namespace})
	}
	sh := s.shares[i]
	if slices.Contains(sh.objects, o) {
		return sh
	}
	sh.objects = append(sh.objects, o)
	sh.hasTLS = sh.hasTLS || len(o.Spec.TLS) > 0
	setOnce := func(to **object, annotation string) {
		switch {
		case o.own(annotation) == "":
		case *to == nil:
			*to = o
		case (*to).own(annotation) != o.own(annotation):
			o.ignore(annotation, "the older Ingress %s sets this annotation for %s", (*to).key(), s.host)
		}
	}
	setOnce(&sh.guard, "auth-tls-secret")
	setOnce(&sh.snippet, "server-snippet")
	return sh
}

// isGuest reports whether the location's host is owned by another namespace.
func (l *location) isGuest() bool { return l.share != l.server.owner() }

// hasTLS reports whether the location is served with a certificate that its namespace or the host's owner has asked for.
func (l *location) hasTLS() bool { return l.share.hasTLS || l.server.owner().hasTLS }

// noteIsolation reports the settings that ingress-nginx would also apply to the paths of other namespaces.
func (s *server) noteIsolation() {
	if !s.isShared() {
		return
	}
	somePlain := slices.ContainsFunc(s.locations, func(l *location) bool {
		return !l.share.hasPatterns && !l.takesAll()
	})
	for _, l := range s.locations {
		if somePlain && l.makesPatterns() {
			l.of.tell(
				"path "+l.path,
				"the paths that other namespaces have on %s do not become regular expressions",
				s.host,
			)
		}
	}
	ranks := s.ranks()
	for _, l := range s.locations {
		hides := func(o *location) bool {
			return l.share.hasPatterns &&
				o.share != l.share &&
				o.kind != networkingv1.PathTypeExact &&
				ranks[o].compare(ranks[l]) > 0 &&
				o.takes(l.literalStart())
		}
		if i := slices.IndexFunc(s.locations, hides); i >= 0 {
			l.of.report(
				Unserved,
				"path "+l.path,
				"the path %s of %s comes first: begin the pattern with a longer literal text",
				s.locations[i].path,
				s.locations[i].of.key(),
			)
		}
	}
	for _, guest := range s.shares[1:] {
		for _, o := range guest.objects {
			const format = "namespace %s owns the host %s, so this applies only to the paths of namespace %s"
			if o.own("server-snippet") != "" {
				o.tell("server-snippet", format, s.owner().namespace, s.host, o.Namespace)
			}
			if len(o.Spec.TLS) > 0 && !s.owner().hasTLS {
				o.tell("ssl-redirect", format, s.owner().namespace, s.host, o.Namespace)
			}
		}
	}
}

// rival returns the location that already serves the requests of l, or nil. Across namespaces, a trailing slash does not
// make a prefix a different path.
func (s *server) rival(l *location) *location {
	for _, other := range s.locations {
		isSame := other.path == l.path && other.kind == l.kind
		isAlike := strings.TrimSuffix(other.path, "/") == strings.TrimSuffix(l.path, "/") &&
			other.kind != networkingv1.PathTypeExact &&
			l.kind != networkingv1.PathTypeExact
		if isSame || (isAlike && other.share != l.share) {
			return other
		}
	}
	return nil
}

// ranks returns the rank of each location. ingress-nginx tries the longest pattern first, with which one namespace could
// take all requests of another. So on a shared host, the longer literal beginning wins, and then the older namespace.
func (s *server) ranks() map[*location]rank {
	all := make(map[*location]rank, len(s.locations))
	longestFirst := slices.SortedStableFunc(slices.Values(s.locations), func(a, b *location) int {
		return cmp.Compare(len(b.path), len(a.path))
	})
	starts := make([]string, len(longestFirst))
	for i, l := range longestFirst {
		r := rank{length: len(l.path)}
		if l.share.hasPatterns {
			r.place = len(slices.DeleteFunc(s.equalPatterns(l), func(o *location) bool { return o.path > l.path }))
		}
		if s.isShared() {
			starts[i] = l.literalStart()
			r.depth = len(strings.TrimSuffix(starts[i], "/"))
			r.seniority = -slices.Index(s.shares, l.share)
			for j, before := range longestFirst[:i] { // the order within a namespace stays as in ingress-nginx
				if before.share == l.share && overlap(starts[j], starts[i]) {
					r.depth = min(r.depth, all[before].depth)
				}
			}
		}
		all[l] = r
	}
	return all
}

// dropYoungestGuest stops serving the paths of the namespace that came to the host last.
func (s *server) dropYoungestGuest() {
	guest := s.shares[len(s.shares)-1]
	for _, o := range guest.objects {
		o.report(
			Unserved,
			"host "+s.host,
			"the paths are too many or too long to share the host with namespace %s, so they are not served",
			s.owner().namespace,
		)
	}
	s.shares = s.shares[:len(s.shares)-1]
	s.locations = slices.DeleteFunc(s.locations, func(l *location) bool { return l.share == guest })
}

// resolve returns NAMESPACE/NAME of the object that an annotation of an Ingress names, and whether the Ingress may use it.
func (o *object) resolve(name string) (key string, isAllowed bool) {
	namespace, _, hasNamespace := strings.Cut(name, "/")
	if !hasNamespace {
		return o.Namespace + "/" + name, true
	}
	return name, namespace == o.Namespace || o.config.allowsOtherNamespaces()
}

const allowOtherNamespaces = "set allow-cross-namespace-resources in the ConfigMap of --ingress-config"
