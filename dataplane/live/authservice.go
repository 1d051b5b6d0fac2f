package live

import (
	"bytes"
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
)

// AuthConcurrency is how many concurrent requests one service gets; as many more may wait.
const AuthConcurrency = 512

// AuthService is an HTTP service that decides about requests, by its URL. It keeps its connections
// when the table changes.
type AuthService struct {
	Host   []byte // value of Host, unless GetsClientHost is set
	Target []byte // path and query, or the prefix of the client's path if IsExtAuthz is set
	Pool   *upstream.Pool
	Edit   *routetable.HeaderEdit // changes the headers of each request; may be nil

	IsExtAuthz     bool // see routetable.ForwardAuth.Protocol
	GetsClientHost bool
	GetsBody       bool // see routetable.ForwardAuth.SendBody

	names       *discovery.Resolver
	connectedTo []netip.AddrPort // current addresses; used by watch only
}

// as returns the service with the protocol, Host and headers of one method. The result shares the connections of a.
func (a *AuthService) as(method *routetable.ForwardAuth) *AuthService {
	hasOwnHeaders := method.Host != "" || method.RequestHeaders != nil
	if !hasOwnHeaders && !method.IsExtAuthz() && method.SendBody == nil {
		return a
	}
	own := &AuthService{Host: a.Host, Target: a.Target, Pool: a.Pool, Edit: method.RequestEdit()}
	own.GetsBody = method.SendBody != nil
	if method.IsExtAuthz() {
		own.IsExtAuthz = true
		own.GetsClientHost = method.Host == ""
		own.Target = bytes.TrimSuffix(a.Target, []byte("/"))
	}
	if method.Host != "" {
		own.Host = []byte(method.Host)
	}
	return own
}

// closeStaleConns closes connections to addresses that DNS no longer has for the service.
func (a *AuthService) closeStaleConns() {
	if a.names == nil {
		return
	}
	if known := a.names.Known(); !slices.Equal(known, a.connectedTo) {
		a.connectedTo = known
		a.Pool.SetAddresses(known)
	}
}

// service returns the service at a URL, with its connections if the current table has it. The
// validator has accepted the URL.
func (b *AuthBuilder) service(address string, p *Table) *AuthService {
	a := p.authServices[address]
	if old := b.Table.Load(); a == nil && old != nil {
		a = old.authServices[address]
	}
	if a == nil {
		a = b.newService(address)
	}
	p.authServices[address] = a
	return a
}

func (b *AuthBuilder) newService(address string) *AuthService {
	a := &AuthService{Pool: &upstream.Pool{Pending: new(atomic.Int64), Queued: new(atomic.Int64)}}
	a.Pool.Resize(AuthConcurrency)
	u, err := url.Parse(address)
	if err != nil { // the validator has parsed it
		a.Pool.Dial = func(context.Context) (net.Conn, error) { return nil, err }
		return a
	}
	a.Host = []byte(u.Host)
	a.Target = []byte(u.RequestURI())
	port := uint64(80)
	secure := (*tls.Config)(nil)
	if u.Scheme == "https" {
		port = 443
		if secure, err = endpoint.TLSConfig(routetable.UpstreamTLS{}, u.Hostname(), routetable.HTTP1); err != nil {
			a.Pool.Dial = func(context.Context) (net.Conn, error) { return nil, err }
			return a
		}
	}
	if given, err := strconv.ParseUint(u.Port(), 10, 16); err == nil {
		port = given
	}
	a.names = discovery.NewResolver(u.Hostname(), uint16(port), b.Resolve, b.Spawn)
	a.Pool.Dial = b.Dialer.Bounded(b.Dialer.Host(a.names, secure), new(atomic.Int64))
	return a
}

// RetireAuthServices closes the connections of services that the next table, which may be nil, does
// not have.
func (p *Table) RetireAuthServices(to *Table) {
	kept := map[*AuthService]bool{}
	if to != nil {
		for _, a := range to.allAuthServices() {
			kept[a] = true
		}
	}
	for _, a := range p.allAuthServices() {
		if !kept[a] {
			a.Pool.Retire()
		}
	}
}

// allAuthServices returns the auth services of the table and of the one on trial.
func (p *Table) allAuthServices() []*AuthService {
	all := slices.Collect(maps.Values(p.authServices))
	if p.Trial != nil {
		for _, a := range p.Trial.Live.authServices {
			if !slices.Contains(all, a) {
				all = append(all, a)
			}
		}
	}
	return all
}
