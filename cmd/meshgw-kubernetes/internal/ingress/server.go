package ingress

import (
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"
)

// anyHost is the host of the rules that name no host.
const anyHost = "*"

// server holds what all Ingresses configure for a host. As in nginx, requests for the host never fall through to a wildcard.
type server struct {
	host      string
	aliases   []string
	www       string   // the host that is redirected to this host, if any
	shares    []*share // by namespace, the owner first
	locations []*location
	fallback  *location // takes the requests that match no location

	// clientCA and clientCRL are the table's references to these secrets. They are empty if clients need no
	// certificate.
	clientCA, clientCRL string

	isPassthrough bool // TLS ends at a Service

	routes     []rankedRoute
	added      map[string]bool // the routes that exist once per host
	needsRanks bool            // the table would try the paths in the wrong order
}

// location is a path of a host.
type location struct {
	server  *server
	share   *share
	of      *object
	path    string
	kind    networkingv1.PathType               // Exact or Prefix
	service *networkingv1.IngressServiceBackend // nil if the backend is not a Service
	canary  *location                           // receives a share of the requests
	number  int                                 // the position in the Ingress, which is used in the route's name
}

// addServers adds the Ingresses that are not canaries, the oldest first.
func (b *builder) addServers() {
	for _, o := range b.objects {
		if o.isCanary() {
			continue
		}
		rules := o.Spec.Rules
		if len(rules) == 0 && o.Spec.DefaultBackend != nil {
			rules = []networkingv1.IngressRule{{}}
		} else if len(rules) == 0 {
			o.report(Unserved, "spec", "there are neither rules nor a defaultBackend")
		}
		for _, rule := range rules {
			if s := b.serverFor(o, hostOf(rule.Host)); s != nil {
				b.addRule(s, o, rule)
			}
		}
	}
	if b.servers[anyHost] == nil { // the health check and the default backend need this server
		b.servers[anyHost] = &server{host: anyHost}
	}
	isServer := func(name string) bool { return b.servers[name] != nil }
	for _, s := range b.servers {
		isRootPrefix := func(l *location) bool { return l.path == "/" && l.kind != networkingv1.PathTypeExact }
		if s.fallback != nil && !slices.ContainsFunc(s.locations, isRootPrefix) {
			s.add(s.fallback)
		}
		for _, l := range s.locations {
			l.share.hasPatterns = l.share.hasPatterns || l.makesPatterns()
		}
		s.aliases = slices.DeleteFunc(s.aliases, isServer)
		if isServer(s.www) {
			s.www = ""
		}
	}
}

// serverFor returns the server for a rule of an Ingress, or nil if the Ingress cannot have the host.
func (b *builder) serverFor(o *object, host string) *server {
	switch other := b.otherNames[host]; {
	case host != anyHost && !routetable.IsHostPattern(host):
		o.report(
			Unserved,
			"host "+host,
			"this is not a valid host name (a label may have 63 characters), so it is not served",
		)
		return nil
	case b.servers[host] != nil:
	case other != nil && other.Namespace != o.Namespace:
		o.report(
			Unserved,
			"host "+host,
			"the older Ingress %s uses this name as an alias or redirect, so this rule is not served",
			other.key(),
		)
		return nil
	default:
		b.servers[host] = &server{host: host}
	}
	if strings.HasPrefix(host, "*.") {
		o.tell("host "+host, "the wildcard matches any number of labels, instead of exactly one")
	}
	return b.servers[host]
}

func (b *builder) addRule(s *server, o *object, rule networkingv1.IngressRule) {
	sh := s.join(o)
	b.addOtherNames(s, o)
	if s.fallback == nil && o.Spec.DefaultBackend != nil {
		s.fallback = o.location(networkingv1.HTTPIngressPath{Backend: *o.Spec.DefaultBackend})
		s.fallback.share = sh
	}
	if rule.HTTP == nil {
		return
	}
	for _, path := range rule.HTTP.Paths {
		l := o.location(path)
		l.share = sh
		switch other := s.rival(l); {
		case other == nil:
			s.add(l)
		case other.path == l.path && other.kind == l.kind:
			o.ignore("path "+l.path, "%s already has this path on %s", other.of.key(), s.host)
		default:
			o.report(
				Unserved,
				"path "+l.path,
				"%s in another namespace already has the path %s on %s, so this path is not served",
				other.of.key(),
				other.path,
				s.host,
			)
		}
	}
}

// addOtherNames adds the aliases of a host and the name that redirects to it. A name belongs to the oldest Ingress that uses it.
func (b *builder) addOtherNames(s *server, o *object) {
	claim := func(annotation, name string) bool {
		isOwnName := name == s.host || name == s.www || slices.Contains(s.aliases, name)
		switch {
		case s.owner().namespace != o.Namespace:
			o.tell(
				annotation,
				"only namespace %s, which owns the host %s, can give it other names",
				s.owner().namespace,
				s.host,
			)
		case !routetable.IsHostPattern(name):
			o.tell(annotation, `expected a host name or "*." and a host name, got %q`, name)
		case b.otherNames[name] == o || isOwnName:
		case b.servers[name] != nil || b.otherNames[name] != nil:
			o.ignore(annotation, "the name %s is already in use", name)
		default:
			b.otherNames[name] = o
			return true
		}
		return false
	}
	for _, alias := range o.list("server-alias") {
		alias = strings.ToLower(alias)
		if claim("server-alias", alias) {
			s.aliases = append(s.aliases, alias)
		}
	}
	if o.isOn("from-to-www-redirect", false) && !strings.HasPrefix(s.host, "*") {
		other, hasWWW := strings.CutPrefix(s.host, "www.")
		if !hasWWW {
			other = "www." + other
		}
		if claim("from-to-www-redirect", other) {
			s.www = other
		}
	}
}

func (s *server) add(l *location) {
	l.server = s
	s.locations = append(s.locations, l)
}

// hosts returns the names at which the locations are served.
func (s *server) hosts() []string { return append([]string{s.host}, s.aliases...) }

// isFirst reports whether a route that exists once per host still has to be added, and records it as added.
func (s *server) isFirst(what string) bool {
	was := s.added[what]
	s.added[what] = true
	return !was
}

// addCanaries gives each path of a canary Ingress a share of the requests for the same path.
func (b *builder) addCanaries() {
	for _, o := range b.objects {
		if !o.isCanary() {
			continue
		}
		if o.Spec.DefaultBackend != nil {
			o.tell("spec.defaultBackend", "a canary gets requests only for the paths of its rules")
		}
		for _, rule := range o.Spec.Rules {
			if rule.HTTP == nil {
				continue
			}
			for _, path := range rule.HTTP.Paths {
				b.attachCanary(o.location(path), hostOf(rule.Host))
			}
		}
	}
}

func (b *builder) attachCanary(canary *location, host string) {
	o := canary.of
	switch l := b.servers[host].find(canary); {
	case canary.service == nil:
		o.tell("path "+canary.path, "only Services can be backends")
	case l == nil:
		o.ignore("canary", "no other Ingress has the path %s on %s, so the canary gets no requests", canary.path, host)
	case l.of.Namespace != o.Namespace && !b.config.allowsOtherNamespaces():
		o.tell(
			"canary",
			"the path %s on %s belongs to another namespace, so the canary gets no requests: %s",
			canary.path,
			host,
			allowOtherNamespaces,
		)
	case l.canary != nil:
		o.ignore("canary", "%s is already the canary for the path %s", l.canary.of.key(), canary.path)
	default:
		l.canary = canary
		canary.server = l.server
	}
}

func hostOf(host string) string {
	if host == "" {
		return anyHost
	}
	return strings.ToLower(host)
}

func (b *builder) sortedServers() (all []*server) {
	for _, host := range slices.Sorted(maps.Keys(b.servers)) {
		all = append(all, b.servers[host])
	}
	return all
}

func (o *object) location(path networkingv1.HTTPIngressPath) *location {
	l := &location{
		of:      o,
		path:    escapePath(path.Path),
		kind:    networkingv1.PathTypePrefix,
		service: path.Backend.Service,
		number:  o.paths,
	}
	o.paths++
	if l.path == "" {
		l.path = "/"
	}
	// ingress-nginx reads ImplementationSpecific as Prefix.
	if path.PathType != nil && *path.PathType == networkingv1.PathTypeExact {
		l.kind = networkingv1.PathTypeExact
	}
	return l
}

// find returns the location with the path of l, or nil. s may be nil.
func (s *server) find(l *location) *location {
	if s == nil {
		return nil
	}
	i := slices.IndexFunc(s.locations, func(o *location) bool { return o.path == l.path && o.kind == l.kind })
	if i < 0 {
		return nil
	}
	return s.locations[i]
}

// widerHosts returns the wildcards that cover a host, the narrowest first.
func widerHosts(host string) (all []string) {
	if host == anyHost {
		return nil
	}
	for rest := strings.TrimPrefix(host, "*."); ; {
		_, parent, found := strings.Cut(rest, ".")
		if !found {
			return append(all, anyHost)
		}
		all = append(all, "*."+parent)
		rest = parent
	}
}

// hasWiderServer reports whether requests that match no route of a host would fall through to another host.
func (b *builder) hasWiderServer(host string) bool {
	return slices.ContainsFunc(widerHosts(host), func(wider string) bool {
		return b.servers[wider] != nil || b.otherNames[wider] != nil
	})
}
