package tcpproxy

import (
	"errors"
	"net"
	"net/netip"
	"reflect"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// The errors with which a strict health check ends a relay.
var (
	ErrUnhealthy   = errors.New("the endpoint has failed its strict health check")
	ErrGatewayLost = errors.New("the gateway at the other end of the link was lost")
)

// Record is what a node knows of one open connection. Between Add and Remove, it belongs to the Registry.
type Record struct {
	Path
	Relay *Relay
	Lease *upstream.Lease // the connection's slot of max_connections, which the Registry may replace

	group    *group
	original *failover.Endpoint // counts the connection until its exchange ends
}

// Path says where a connection goes. Unlike the objects of a route table, it stays valid after any edit.
type Path struct {
	Route string

	// Server is the address that this node has connected to, as ServerOf returns it. It is empty if Gateway has
	// connected to the server.
	Server string

	// Gateway is the node at the other end of the mesh link that the connection crosses, in either direction. It is
	// empty without a link.
	Gateway string

	Remote RemoteEndpoint // set only if Server is empty; zero if the gateway has not reported it
}

// RemoteEndpoint is the endpoint that a gateway of another region has connected to.
type RemoteEndpoint struct {
	URL, Region string
	IP          string // empty unless the URL has a host name
}

// ServerOf returns the address of the server that conn, a connection to e, has reached.
func ServerOf(e *endpoint.Endpoint, conn net.Conn) string {
	if _, err := netip.ParseAddr(e.Configured.Host); err != nil && !e.IP.IsValid() && e.Configured.Socket == "" {
		return conn.RemoteAddr().String() // the host name was resolved while dialing
	}
	return addressOf(e)
}

// addressOf returns the address of e in a form that does not depend on how its URL is written.
func addressOf(e *endpoint.Endpoint) string {
	if e.Configured.Socket != "" {
		return e.Configured.Socket
	}
	if at, err := netip.ParseAddrPort(e.HostPort()); err == nil {
		return netip.AddrPortFrom(at.Addr().Unmap(), at.Port()).String()
	}
	return e.HostPort()
}

// Registry has the records of the open connections, and keeps them attached to the endpoints of the current route
// table. It is safe for concurrent use. Follow must be called before the other methods.
type Registry struct {
	mu     sync.Mutex // guards the rest, and all records and groups
	table  *live.Table
	groups map[groupKey]*group
}

// groupKey identifies the connections that have the same path and were opened to the same endpoint.
type groupKey struct {
	Path
	opened *failover.Endpoint
}

// group holds such connections, so that the periodic work does not grow with their number.
type group struct {
	key      groupKey
	records  map[*Record]struct{}
	service  *routetable.CompiledUpstream // the upstream that the connections belong to now
	endpoint *endpoint.Endpoint           // the endpoint that counts them now
	isListed bool                         // endpoint is in the current table

	// Gossip may lag behind a new connection, so only a change for the worse ends it.
	sawGateway, sawHealthy bool
}

// Add registers a connection that was opened to the endpoint e of u. Both may belong to an earlier table.
func (g *Registry) Add(r *Record, u *live.Upstream, e *endpoint.Endpoint, mesh *live.Mesh) {
	g.mu.Lock()
	defer g.mu.Unlock()
	key := groupKey{r.Path, e.State}
	in := g.groups[key]
	if in == nil {
		in = &group{key: key, records: map[*Record]struct{}{}, service: u.CompiledUpstream, endpoint: e}
		in.follow(g.table)
		g.groups[key] = in
	}
	// This node has chosen its gateway from the live nodes, even if it has lost that gateway since.
	in.sawGateway = in.sawGateway || e.Gateway != "" || mesh.Links[r.Gateway] != ""
	r.group = in
	r.original = e.State
	in.records[r] = struct{}{}
	r.countAt(in.endpoint.State, 1)
	if needsNewLease(u.CompiledUpstream, e, in.service, in.endpoint) {
		old := r.replaceLease(in.endpoint.Pool)
		old.End(time.Now())
	}
}

// Remove undoes Add. The caller then ends the lease.
func (g *Registry) Remove(r *Record) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r.countAt(r.group.endpoint.State, -1)
	delete(r.group.records, r)
	if len(r.group.records) == 0 {
		delete(g.groups, r.group.key)
	}
}

// Follow attaches all connections to the endpoints of next, and then calls publish, which puts next into use. Their
// previous slots are freed last, so that the clients who wait for these slots find the new table.
func (g *Registry) Follow(next *live.Table, publish func()) {
	var previous []upstream.Lease
	g.mu.Lock()
	if g.groups == nil {
		g.groups = map[groupKey]*group{}
	}
	g.table = next
	for _, in := range g.groups {
		previous = append(previous, in.follow(next)...)
	}
	g.mu.Unlock()
	publish()
	now := time.Now()
	for i := range previous {
		previous[i].End(now)
	}
}

// Counts returns the number of open connections by upstream.
func (g *Registry) Counts() map[string]int {
	g.mu.Lock()
	defer g.mu.Unlock()
	counts := map[string]int{}
	for _, in := range g.groups {
		counts[in.service.Name] += len(in.records)
	}
	return counts
}

// EnforceStrict resets the connections of strict upstreams whose endpoint fails its check or whose gateway is lost.
// Their unsent data is dropped.
func (g *Registry) EnforceStrict(now time.Time, mesh *live.Mesh) {
	causes := map[*Relay]error{}
	g.mu.Lock()
	for _, in := range g.groups {
		if cause := in.violation(now, mesh); cause != nil {
			for r := range in.records {
				causes[r.Relay] = cause
			}
		}
	}
	g.mu.Unlock()
	for relay, cause := range causes {
		relay.Abort(cause, 0)
	}
}

// violation returns why a strict check ends the group's connections, or nil.
func (in *group) violation(now time.Time, mesh *live.Mesh) error {
	isAlive := mesh.Links[in.key.Gateway] != "" && mesh.Doubted[in.key.Gateway].IsZero()
	in.sawGateway = in.sawGateway || isAlive
	switch {
	case !in.service.IsStrict():
		return nil
	case in.sawGateway && !isAlive:
		return ErrGatewayLost
	case in.isListed && in.endpoint.State.FailsChecks():
		return ErrUnhealthy
	case in.key.Remote.URL == "":
		return nil
	}
	// The gateway resets these connections itself, but its reset does not arrive if only the link is cut.
	at := &in.key.Remote
	for _, report := range mesh.View.ReportsOnAddress(now, in.service.Name, at.URL, at.IP, at.Region, 0).Witnesses {
		if report.ID != in.key.Gateway {
			continue
		}
		if in.sawHealthy && report.Check == failover.CheckDown {
			return ErrUnhealthy
		}
		in.sawHealthy = in.sawHealthy || report.Check == failover.CheckUp
	}
	return nil
}

// follow attaches the group to its upstream and endpoint in table, and returns the leases that it has replaced. If
// the table no longer has the server, the connections stay where they are counted.
func (in *group) follow(table *live.Table) (replaced []upstream.Lease) {
	u, e := in.find(table)
	in.isListed = u != nil && in.key.Server != ""
	if u == nil {
		return nil
	}
	isMoved := needsNewLease(in.service, in.endpoint, u.CompiledUpstream, e)
	if isMoved || e.State != in.endpoint.State {
		for r := range in.records {
			r.countAt(in.endpoint.State, -1)
			r.countAt(e.State, 1)
			if isMoved {
				replaced = append(replaced, r.replaceLease(e.Pool))
			}
		}
	}
	in.service = u.CompiledUpstream
	in.endpoint = e
	return replaced
}

// find returns the group's upstream and endpoint in table, or nil. Several upstreams may list one server with
// different checks, as for a database's primary and its replicas. A renamed upstream is therefore recognized by the
// connections' route, or else by its health check.
func (in *group) find(table *live.Table) (*live.Upstream, *endpoint.Endpoint) {
	if table.Trial != nil {
		if u := table.Trial.Live.UpstreamByName[in.service.Name]; u != nil && u.EndpointOf[in.endpoint.State] != nil {
			return u, in.endpoint
		}
	}
	u := table.UpstreamByName[in.service.Name]
	if e := in.endpointIn(u); e != nil {
		return u, e
	}
	if rule := table.CompiledRoute(in.key.Route); rule != nil {
		for _, target := range rule.Targets {
			u := table.UpstreamByName[target.Upstream.Name]
			if e := in.endpointIn(u); e != nil {
				return u, e
			}
		}
	}
	if u != nil { // the server was removed from the upstream
		return nil, nil
	}
	for _, u := range table.Upstreams {
		if e := in.endpointIn(u); e != nil && isSameCheck(u.Check, in.service.Check) {
			return u, e
		}
	}
	return nil, nil
}

// endpointIn returns the endpoint that would count the group's connections in u, or nil if u does not lead to their
// server. u may be nil. Connections through a gateway stay counted for that gateway.
func (in *group) endpointIn(u *live.Upstream) *endpoint.Endpoint {
	switch {
	case u == nil || (u.Protocol == routetable.TCP) != (in.service.Protocol == routetable.TCP):
		return nil
	case in.key.Server == "":
		return in.endpoint
	case u.EndpointOf[in.endpoint.State] != nil:
		return u.EndpointOf[in.endpoint.State]
	}
	for _, e := range u.Endpoints {
		// A new host name has no address yet, so it is compared with the name that it replaces.
		isUnresolved := !e.IP.IsValid() && e.Configured.Socket == ""
		if addressOf(e) == in.key.Server || (isUnresolved && e.Configured.HostPort == in.endpoint.Configured.HostPort) {
			return e
		}
	}
	return nil
}

func isSameCheck(a, b *routetable.HealthCheck) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Path == b.Path && a.Port == b.Port && reflect.DeepEqual(a.GRPC, b.GRPC)
}

// needsNewLease reports whether a connection needs another lease when it moves from one endpoint to another. Whether
// max_connections is set decides whether a connection takes a slot.
func needsNewLease(
	before *routetable.CompiledUpstream,
	from *endpoint.Endpoint,
	after *routetable.CompiledUpstream,
	to *endpoint.Endpoint,
) bool {
	return from.Pool != to.Pool || endpoint.MaxStreams(before) != endpoint.MaxStreams(after)
}

// countAt changes the number of open connections of an endpoint, which drains and load balancing read.
func (r *Record) countAt(e *failover.Endpoint, n int) {
	if e != r.original {
		e.AddInflight(n)
	}
}

// replaceLease gives the connection a slot of pool, and returns its previous lease.
func (r *Record) replaceLease(pool *upstream.Pool) upstream.Lease {
	previous := *r.Lease
	*r.Lease = pool.Adopt(previous.Conn)
	previous.Conn = nil
	return previous
}
