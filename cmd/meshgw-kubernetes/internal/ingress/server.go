package ingress

import (
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"
)

// server has what all Ingresses say of a host, as nginx does. A host that has one answers only there: requests do not
// fall to a wildcard.
type server struct {
	host      string // "*" = all others
	aliases   []string
	locations []*location
	hasTLS    bool
	fallback  *location // for what no location takes
	guard     *object   // whose client certificates all paths want; nil = none
	snippet   *object   // whose server-snippet holds for all paths; nil = none

	routes     []rankedRoute
	needsRanks bool // snippets have paths that the table would try in another order
}

// location is a path of a host.
type location struct {
	server  *server
	of      *object
	path    string
	kind    networkingv1.PathType
	service *networkingv1.IngressServiceBackend // nil = none
	canary  *location                           // gets a part of the requests
	number  int                                 // in its Ingress, for the name
}

// addServers adds the Ingresses that are no canaries, the oldest first.
func (b *builder) addServers() {
	for _, o := range b.objects {
		if o.isCanary() {
			continue
		}
		rules := o.Spec.Rules
		if len(rules) == 0 && o.Spec.DefaultBackend != nil {
			rules = []networkingv1.IngressRule{{}}
		}
		for _, rule := range rules {
			s := b.serverOf(rule.Host)
			s.hasTLS = s.hasTLS || len(o.Spec.TLS) > 0
			if s.guard == nil && o.own("auth-tls-secret") != "" {
				s.guard = o
			}
			if s.snippet == nil && o.own("server-snippet") != "" {
				s.snippet = o
			}
			if len(s.aliases) == 0 {
				s.aliases = b.aliasesOf(o)
			}
			if s.fallback == nil && o.Spec.DefaultBackend != nil {
				s.fallback = o.location(networkingv1.HTTPIngressPath{Backend: *o.Spec.DefaultBackend})
			}
			if rule.HTTP == nil {
				continue
			}
			for _, path := range rule.HTTP.Paths {
				l := o.location(path)
				if other := s.find(l); other != nil {
					o.tell("path "+l.path, "%s has this path of %s already", other.of.key(), s.host)
					continue
				}
				s.add(l)
			}
		}
	}
	isAlias := map[string]bool{}
	for _, s := range b.sortedServers() {
		if s.fallback != nil && !slices.ContainsFunc(s.locations, func(l *location) bool { return l.path == "/" }) {
			s.add(s.fallback)
		}
		s.aliases = slices.DeleteFunc(s.aliases, func(alias string) bool { // a name has one server, with its guards
			isTaken := isAlias[alias] || b.servers[alias] != nil
			isAlias[alias] = true
			return isTaken
		})
	}
}

func (s *server) add(l *location) {
	l.server = s
	s.locations = append(s.locations, l)
}

// addCanaries has the paths of canaries take a part of the requests to the same path.
func (b *builder) addCanaries() {
	for _, o := range b.objects {
		if !o.isCanary() {
			continue
		}
		for _, rule := range o.Spec.Rules {
			if rule.HTTP == nil {
				continue
			}
			for _, path := range rule.HTTP.Paths {
				canary := o.location(path)
				switch l := b.serverOf(rule.Host).find(canary); {
				case canary.service == nil:
					o.tell("path "+canary.path, "only Services can be backends")
				case l == nil:
					o.tell("canary", "no other Ingress has the path %s of %s, so it gets no requests", canary.path, hostOf(rule.Host))
				case l.canary != nil:
					o.tell("canary", "%s is the canary for the path %s already", l.canary.of.key(), canary.path)
				default:
					l.canary, canary.server = canary, l.server
				}
			}
		}
	}
}

func (b *builder) serverOf(host string) *server {
	host = hostOf(host)
	s := b.servers[host]
	if s == nil {
		s = &server{host: host}
		b.servers[host] = s
	}
	return s
}

func hostOf(host string) string {
	if host == "" {
		return "*"
	}
	return strings.ToLower(host)
}

func (b *builder) sortedServers() (all []*server) {
	for _, host := range slices.Sorted(maps.Keys(b.servers)) {
		all = append(all, b.servers[host])
	}
	return all
}

// aliasesOf returns further hosts of an Ingress.
func (b *builder) aliasesOf(o *object) (all []string) {
	for _, alias := range o.list("server-alias") {
		if !routetable.IsHostPattern(alias) {
			o.tell("server-alias", `expected a host name or "*." and a host name, got %q`, alias)
			continue
		}
		all = append(all, strings.ToLower(alias))
	}
	return all
}

func (o *object) location(path networkingv1.HTTPIngressPath) *location {
	l := &location{of: o, path: path.Path, kind: networkingv1.PathTypePrefix, service: path.Backend.Service, number: o.paths}
	o.paths++
	if l.path == "" {
		l.path = "/"
	}
	if path.PathType != nil {
		l.kind = *path.PathType
	}
	return l
}

// find returns the location with the path of l; nil if there is none.
func (s *server) find(l *location) *location {
	i := slices.IndexFunc(s.locations, func(o *location) bool { return o.path == l.path && o.kind == l.kind })
	if i < 0 {
		return nil
	}
	return s.locations[i]
}

// hasWiderServer reports whether requests that the routes of a host leave would fall to another one.
func (b *builder) hasWiderServer(host string) bool {
	if host == "*" {
		return false
	}
	for rest := strings.TrimPrefix(host, "*."); ; {
		_, parent, found := strings.Cut(rest, ".")
		if !found {
			return b.servers["*"] != nil
		}
		if b.servers["*."+parent] != nil {
			return true
		}
		rest = parent
	}
}
