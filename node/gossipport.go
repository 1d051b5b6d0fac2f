package node

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// gossipPort implements reach.Network.
type gossipPort struct {
	self    *localNode
	mesh    *meshRef
	members *members
}

func (g gossipPort) MissesAnswers() bool { return g.mesh.MissesAnswers() }

func (g gossipPort) Unheard(now time.Time) (names []string) {
	if !g.mesh.HearsNobody(now) {
		return nil
	}
	for _, info := range g.members.all() {
		if info.alive() && !info.member.Self {
			names = append(names, info.member.Name)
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

// RefusesConnection connects to the gossip address of a member. If the network reports that the address is
// unreachable, it waits until ctx ends, as it does when the network drops the packets.
func (g gossipPort) RefusesConnection(ctx context.Context, addr string) bool {
	err := g.connect(ctx, addr)
	if isUnreachable(err) {
		<-ctx.Done()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// isUnreachable reports whether a connection failed because a route is missing or prohibited.
func isUnreachable(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains([]syscall.Errno{syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.EACCES}, errno)
}

// answers reports whether a gossip address accepts or refuses connections. In a partition it does neither.
func (g gossipPort) answers(ctx context.Context, addr string) bool {
	err := g.connect(ctx, addr)
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}

// connect opens a connection to a gossip address, and closes it again.
func (g gossipPort) connect(ctx context.Context, addr string) error {
	network := g.self.env.Gossip
	if network == nil {
		network = gossip.Sockets{}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	c, err := network.Dial(ctx, addr)
	if err == nil {
		_ = c.Close()
	}
	return err
}
