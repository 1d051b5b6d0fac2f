package live

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/dataplane/upstream/linkmonitor"
	"github.com/meshgw/meshgw/internal/sched/pause"
	"github.com/meshgw/meshgw/routetable"
)

// newMonitor returns the monitor that tells all upstreams which remote gateways this node can reach.
func (p *Planner) newMonitor() *linkmonitor.Monitor {
	return linkmonitor.NewMonitor(linkmonitor.Config{
		Spawn:  p.node.Spawn,
		Pauses: p.node.Pauses,
		Log:    p.log,
		Dial: func(ctx context.Context, g linkmonitor.Gateway) (net.Conn, error) {
			return p.dialLink(ctx, g, routetable.H2)
		},
	})
}

// SetMesh replaces what the planner knows of the other nodes.
func (p *Planner) SetMesh(m *Mesh) {
	p.links.SetGateways(time.Now(), m.Links)
	p.Mesh.Store(m)
	p.pools.keepOnly(time.Now(), m.Links)
}

// CheckLink returns why the link of the named gateway is unreachable, or nil.
func (p *Planner) CheckLink(ctx context.Context, name, address string) error {
	return p.links.Check(ctx, linkmonitor.Gateway{Name: name, Address: address})
}

// Close stops watching the links to remote gateways, and closes their idle connections.
func (p *Planner) Close() {
	p.links.Close()
	p.pools.keepOnly(time.Now(), nil)
}

// revision returns a number that changes when the mesh, a drain or the reachability of a remote gateway changes.
func (p *Planner) revision() uint64 {
	return p.Mesh.Load().Words + p.links.Revision() + p.drains.Load()
}

// dialLink connects to the link listener of a remote gateway.
func (p *Planner) dialLink(ctx context.Context, g linkmonitor.Gateway, protocol routetable.Protocol) (net.Conn, error) {
	c, err := p.node.Dialer.Unchecked(ctx, g.Address)
	secure := p.link(g.Name) // asked for each connection, because certificates are renewed
	if err != nil || secure == nil {
		return c, err
	}
	secure.NextProtos = endpoint.ALPN(protocol)
	t := socket.TLSClient(c, secure, p.node.Pauses)
	if err := t.HandshakeContext(ctx); err != nil {
		_ = c.Close()
		return nil, err
	}
	return t, nil
}

func gatewayOf(e *endpoint.Endpoint) linkmonitor.Gateway {
	return linkmonitor.Gateway{Name: e.Gateway, Address: e.Configured.HostPort}
}

// applyReachability takes an upstream's remote gateway out of service while this node cannot reach the gateway.
func (p *Planner) applyReachability(now time.Time, e *endpoint.Endpoint) {
	e.State.SetStalled(now, p.links.Fault(gatewayOf(e)) != nil)
}

// watchLinks has the links to an upstream's remote gateways watched while requests leave this region. The links
// to all its regions are watched together, so a request never has to try one lost gateway after another.
func (p *Planner) watchLinks(now time.Time, plan *RegionPlan, gateways []*endpoint.Endpoint) {
	hasWaiting := func(e *endpoint.Endpoint) bool { return e.State.HasWaiting() }
	isInUse := !plan.steady || slices.ContainsFunc(gateways, hasWaiting)
	if !isInUse {
		return
	}
	for _, e := range gateways {
		p.links.Watch(now, gatewayOf(e))
		if e.State.AnsweredSince(now.Add(-2 * pause.Interval)) {
			p.links.Heard(now, gatewayOf(e))
		}
	}
}
