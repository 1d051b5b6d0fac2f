package secrets

import (
	"maps"
	"slices"
	"sync"

	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable/boundsecret"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/routetable"
)

// content is what an object expects to find in a secret.
type content int

const (
	certificateAndKey content = iota
	authorities
	revocationLists
	passwords
	keySet
	sharedSecret
	clientSecret
	upstreamCredential
)

// need is a secret with the content that objects expect of it, or a certificate and its key, of which at least one
// is a secret.
type need struct {
	content   content
	path, key string // as in the route file; key is empty for all other content

	// upstream is the upstream that sends the secret, if content is upstreamCredential.
	upstream *routetable.CompiledUpstream
}

// use is the field of an object that has a need.
type use struct {
	need
	object routetable.ID
}

// check returns why the current content of the secrets does not meet n.
func (n need) check(secrets files.Secrets) (err error) {
	switch n.content {
	case certificateAndKey:
		_, err = pemfile.Pair(n.path, n.key, readerOf(secrets))
	case authorities:
		_, err = pemfile.Pool(n.path, readerOf(secrets))
	case revocationLists:
		var data []byte
		if data, err = secrets.Read(n.path, maxContent); err == nil {
			_, err = pemfile.ParseRevocations(n.path, data)
		}
	case passwords:
		err = keystore.CheckSource(routetable.Auth{Basic: &routetable.Basic{File: n.path}}, secrets)
	case clientSecret:
		var data []byte
		if data, err = secrets.Read(n.path, maxContent); err == nil {
			_, err = auth.DecodeClientSecret(data)
		}
	case upstreamCredential:
		_, err = boundsecret.Load(secrets, n.upstream, n.upstream.Endpoints...)
	case keySet:
		err = keystore.CheckSource(routetable.Auth{JWT: &routetable.JWT{JWKS: n.path}}, secrets)
	case sharedSecret:
		err = keystore.CheckSource(routetable.Auth{JWT: &routetable.JWT{Secret: n.path}}, secrets)
	}
	return err
}

func readerOf(secrets files.Secrets) pemfile.Reader {
	return func(path string) ([]byte, error) { return secrets.Read(path, maxContent) }
}

// usesIn returns the uses of secrets in a table, by the path that names the secret.
func usesIn(t *routetable.Table) map[string][]use {
	all := map[string][]use{}
	add := func(object routetable.ID, n need) {
		for _, path := range slices.Compact([]string{n.path, n.key}) {
			if files.NamesSecret(path) {
				all[path] = append(all[path], use{n, object})
			}
		}
	}
	for _, l := range t.Listeners() {
		if l.TLS == nil {
			continue
		}
		for _, c := range l.TLS.Certificates {
			add(l.ID(), need{content: certificateAndKey, path: c.Cert, key: c.Key})
		}
		for _, host := range slices.Sorted(maps.Keys(l.TLS.HostCertificates)) {
			for _, c := range l.TLS.HostCertificates[host] {
				add(l.ID(), need{content: certificateAndKey, path: c.Cert, key: c.Key})
			}
		}
		for _, lists := range l.TLS.CAs().RevocationFiles() {
			add(l.ID(), need{content: revocationLists, path: lists})
		}
		for _, ca := range l.TLS.CAs().Files() {
			add(l.ID(), need{content: authorities, path: ca})
		}
	}
	for _, s := range t.CompiledUpstreams() {
		add(s.Spec.ID(), need{content: certificateAndKey, path: s.TLS.Cert, key: s.TLS.Key})
		add(s.Spec.ID(), need{content: authorities, path: s.TLS.CA})
		if c := s.Spec.Credentials; c != nil {
			add(s.Spec.ID(), need{content: upstreamCredential, path: c.Secret, upstream: s})
		}
	}
	for _, rule := range slices.Concat(t.AreaRoutes(), t.CompiledRoutes()) {
		for _, a := range rule.Auth {
			if a.Basic != nil {
				add(rule.ObjectID(), need{content: passwords, path: a.Basic.File})
			}
			if secret := a.ClientSecret(); secret != "" {
				add(rule.ObjectID(), need{content: clientSecret, path: secret})
			}
			add(rule.ObjectID(), need{content: authorities, path: a.ProviderCA()})
			if a.JWT != nil {
				add(rule.ObjectID(), need{content: keySet, path: a.JWT.JWKS})
				add(rule.ObjectID(), need{content: sharedSecret, path: a.JWT.Secret})
			}
		}
	}
	return all
}

// useIndex keeps the uses of the tables in service, because a controller writes many secrets in a row.
type useIndex struct {
	mu     sync.Mutex
	tables []*routetable.Table
	uses   map[string][]use
}

// of returns the uses in these tables, by path. The result must not be modified.
func (x *useIndex) of(tables []*routetable.Table) map[string][]use {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !slices.Equal(tables, x.tables) {
		x.tables = tables
		x.uses = map[string][]use{}
		for _, t := range tables {
			for path, uses := range usesIn(t) {
				x.uses[path] = append(x.uses[path], uses...)
			}
		}
	}
	return x.uses
}

// byNeed groups uses by their needs, in the order of their first occurrence.
func byNeed(uses []use) (groups [][]use) {
	place := map[need]int{}
	for _, u := range uses {
		i, known := place[u.need]
		if !known {
			i = len(groups)
			place[u.need] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], u)
	}
	return groups
}

// usersOf names the first object of uses and counts the other objects.
func usersOf(uses []use) string {
	objects := map[routetable.ID]bool{}
	for _, u := range uses {
		objects[u.object] = true
	}
	first := uses[0].object.Kind + " " + uses[0].object.Name
	return prose.ListOf([]string{first}, len(objects))
}
