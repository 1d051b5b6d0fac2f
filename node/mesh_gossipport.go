package node

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/members"
)

// gossipPort implements reach.Network.
type gossipPort struct {
	self    *localNode
	mesh    *meshRef
	members *members.List
}

func (g gossipPort) MissesAnswers() bool { return g.mesh.MissesAnswers() }

func (g gossipPort) Unheard(now time.Time) (names []string) {
	if !g.mesh.HearsNobody(now) {
		return nil
	}
	for _, info := range g.members.All() {
		if info.Alive() && !info.Member.Self {
			names = append(names, info.Member.Name)
		}
	}
	return names
}

func (g gossipPort) Ping(ctx context.Context) map[string]bool {
	answered := map[string]bool{}
	for _, result := range g.mesh.ProbeAll(ctx) {
		answered[result.Name] = result.Reached
	}
	return answered
}

// RefusesConnection connects to a gossip address. If the network reports that the address is unreachable, it waits
// until ctx ends, as it does when the network drops the packets.
func (g gossipPort) RefusesConnection(ctx context.Context, addr string) bool {
	network := g.self.env.Gossip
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
