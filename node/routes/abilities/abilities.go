// Package abilities checks whether a node has everything that a route table needs, before the node
// serves that table.
package abilities

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/boundsecret"
)

// Node is a node that is to serve a table.
type Node struct {
	Region string
	// Missing returns what the node's settings lack for a rule.
	Missing func(*routetable.CompiledRoute) []string
	InUse   *routetable.Table

	// Secrets finds the secrets that are stored in the mesh.
	Secrets   files.Secrets
	Lookup    discovery.Lookup
	LookupSRV func(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)

	SocketDirs []string // directories with the unix sockets that routes may reach
}

// Lacks returns what the node lacks for rules and upstreams that it does not serve yet: files,
// listeners, and addresses of host names. It connects to none of them.
func (n Node) Lacks(rules []*routetable.CompiledRoute, upstreams []*routetable.CompiledUpstream) []api.Mistake {
	return slices.Concat(
		n.forRules(rules),
		n.tlsFiles(upstreams),
		n.upstreamCredentials(upstreams),
		n.sockets(upstreams),
		n.addresses(upstreams),
	)
}

func (n Node) forRules(rules []*routetable.CompiledRoute) (problems []api.Mistake) {
	read := map[string]error{} // by field and file, because each field expects other content
	for _, rule := range rules {
		object := rule.Spec.ID().String()
		for _, missing := range n.Missing(rule) {
			// This is only a warning, because other nodes may have what is missing.
			problems = append(problems, api.Mistake{Object: object, Detail: missing, Warning: true})
		}
		problems = append(problems, n.issuerCAs(rule)...)
		for _, method := range rule.Auth {
			file, field := keystore.FileOf(method)
			if file == "" {
				continue
			}
			err, known := read[field+file]
			if !known {
				err = keystore.CheckSource(method, n.Secrets)
				read[field+file] = err
			}
			if err != nil {
				problems = append(problems, api.Mistake{Object: object, Field: field, Detail: err.Error()})
			}
		}
	}
	return problems
}

// issuerCAs checks the CAs with which a rule fetches the keys of JWTs.
func (n Node) issuerCAs(rule *routetable.CompiledRoute) (problems []api.Mistake) {
	for _, method := range rule.Auth {
		if method.JWT == nil || method.JWT.CA == "" {
			continue
		}
		if _, err := keystore.LoadCA(method.JWT.CA, n.Secrets); err != nil {
			object := rule.Spec.ID().String()
			problems = append(problems, api.Mistake{Object: object, Field: "auth.jwt.ca", Detail: err.Error()})
		}
	}
	return problems
}

// tlsFiles checks the files of upstreams whose endpoints or health checks use TLS.
func (n Node) tlsFiles(upstreams []*routetable.CompiledUpstream) (problems []api.Mistake) {
	read := map[routetable.UpstreamTLS]error{}
	for _, u := range upstreams {
		isForCheck := u.Check != nil && u.Check.TLS
		if !isForCheck && !slices.ContainsFunc(u.Endpoints, func(e routetable.Address) bool { return e.TLS }) {
			continue
		}
		err, known := read[u.TLS]
		if !known {
			_, err = endpoint.TLSConfigWith(u.TLS, "", u.Protocol, n.Secrets)
			read[u.TLS] = err
		}
		if err != nil {
			problems = append(problems, api.Mistake{Object: u.Spec.ID().String(), Field: "tls", Detail: err.Error()})
		}
	}
	return problems
}

// upstreamCredentials checks that the secrets of upstreams exist, and may be sent to their endpoints.
func (n Node) upstreamCredentials(upstreams []*routetable.CompiledUpstream) (problems []api.Mistake) {
	for _, u := range upstreams {
		if u.Spec.Credentials == nil {
			continue
		}
		if _, err := boundsecret.Load(n.Secrets, u, u.Endpoints...); err != nil {
			problems = append(problems, api.Mistake{
				Object: u.Spec.ID().String(),
				Field:  "credentials.secret",
				Detail: err.Error(),
			})
		}
	}
	return problems
}

const (
	maxCheckedNames  = 200         // more would burden the name servers
	nameCheckTimeout = time.Second // for all names together
)

// addresses looks up the host names of endpoints that this node would connect to, unless the
// table in service has them already.
func (n Node) addresses(upstreams []*routetable.CompiledUpstream) (problems []api.Mistake) {
	known := map[string]bool{}
	for _, u := range n.InUse.CompiledUpstreams() {
		for _, e := range u.Endpoints {
			known[e.Host] = true
		}
	}
	type name struct {
		upstream *routetable.CompiledUpstream
		endpoint routetable.Address
		err      error
	}
	var names []name
	for _, u := range upstreams {
		for _, e := range u.Endpoints {
			_, err := netip.ParseAddr(e.Host)
			if e.Set || e.Socket != "" {
				continue
			}
			isLocal := e.Region == "" || e.Region == n.Region
			isNewName := err != nil && !known[e.Host]
			isDialed := isLocal || u.Direct
			if isNewName && isDialed && len(names) < maxCheckedNames {
				known[e.Host] = true
				names = append(names, name{upstream: u, endpoint: e})
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), nameCheckTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for i := range names {
		wg.Go(func() { names[i].err = n.resolve(ctx, names[i].endpoint) })
	}
	wg.Wait()
	for _, name := range names {
		if name.err != nil {
			problems = append(problems, api.Mistake{
				Object:  name.upstream.Spec.ID().String(),
				Field:   "endpoints",
				Detail:  fmt.Sprintf("%s: %v", name.endpoint.URL, name.err),
				Warning: true,
			})
		}
	}
	return problems
}

// resolve returns why no address is found for an endpoint.
func (n Node) resolve(ctx context.Context, e routetable.Address) error {
	var found int
	var err error
	if e.SRV {
		var records []*net.SRV
		_, records, err = n.LookupSRV(ctx, "", "", e.Host)
		found = len(records)
	} else {
		var addresses []netip.Addr
		addresses, err = n.Lookup(ctx, e.Host)
		found = len(addresses)
	}
	failed, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("the name servers did not answer within %v", nameCheckTimeout)
	case isDNS && failed.IsNotFound, err == nil && found == 0:
		return errors.New("no address found")
	}
	return err
}
