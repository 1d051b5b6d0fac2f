package members

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// GossipPort implements reach.Network.
type GossipPort struct {
	Mesh    Transport
	List    *List
	Network gossip.Network // if nil, gossip.Sockets
}

// MissesAnswers implements reach.Network.
func (g GossipPort) MissesAnswers() bool { return g.Mesh.MissesAnswers() }

// Unheard returns the other live members if this node hears none of them.
func (g GossipPort) Unheard(now time.Time) (names []string) {
	if !g.Mesh.HearsNobody(now) {
		return nil
	}
	for _, info := range g.List.All() {
		if info.Alive() && !info.Member.Self {
			names = append(names, info.Member.Name)
		}
	}
	return names
}

// Ping probes all members, and reports by name which have answered.
func (g GossipPort) Ping(ctx context.Context) map[string]bool {
	answered := map[string]bool{}
	for _, result := range g.Mesh.ProbeAll(ctx) {
		answered[result.Name] = result.Reached
	}
	return answered
}

// RefusesConnection connects to a gossip address. If the network reports that the address is unreachable, it waits
// until ctx ends, as it does when the network drops the packets.
func (g GossipPort) RefusesConnection(ctx context.Context, addr string) bool {
	network := g.Network
	if network == nil {
		network = gossip.Sockets{}
	}
	c, err := network.Dial(ctx, addr)
	if err == nil {
		_ = c.Close()
	}
	errno, _ := errors.AsType[syscall.Errno](err)
	switch errno {
	case syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.EACCES, syscall.EPERM, syscall.EINVAL:
		<-ctx.Done() // the route is missing, prohibited or a black hole
	default:
	}
	return errno == syscall.ECONNREFUSED
}
