package members

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members/calls"
)

// Transport is the mesh as the adapters of this package use it. gossip.Mesh implements it.
type Transport interface {
	Mesh
	Call(ctx context.Context, member, service string, request []byte) ([]byte, error)
	SendDatagram(member, service string, data []byte)
	RefusedBy() string
	Push(state string)
	Synced(state string) <-chan struct{}
	RTT(from, to string) time.Duration
	Isolated() bool
	MissesAnswers() bool
	HearsNobody(now time.Time) bool
	ProbeAll(ctx context.Context) []gossip.ProbeResult
}

// Caller calls the services of other nodes.
type Caller struct {
	self    string // the name of this node
	region  string
	now     func() time.Time
	mesh    Transport
	members *List
}

// NewCaller returns a Caller.
func NewCaller(self *local.Node, mesh Transport, members *List) *Caller {
	return &Caller{
		self:    self.Config.Node.Name,
		region:  self.Config.Node.Region,
		now:     self.Now,
		mesh:    mesh,
		members: members,
	}
}

// CallAll calls a service of every node that has not left, this one included, and returns
// the results by node name. Failed nodes are called too: they may be unreachable only for
// gossip. See gossip.Handlers.
func (c *Caller) CallAll(ctx context.Context, service string, request []byte) []calls.Result {
	return c.callByStatus(ctx, service, request, api.MemberAlive, api.MemberFailed)
}

// CallLive is like CallAll, but does not wait for failed nodes.
func (c *Caller) CallLive(ctx context.Context, service string, request []byte) []calls.Result {
	return c.callByStatus(ctx, service, request, api.MemberAlive)
}

func (c *Caller) callByStatus(
	ctx context.Context,
	service string,
	request []byte,
	statuses ...string,
) []calls.Result {
	return calls.Everywhere(ctx, c.nodes(statuses...), c.now, rand.IntN, service, request, c.mesh.Call)
}

// CallWithDetour calls an idempotent service of a node, also if the link to that node is broken.
func (c *Caller) CallWithDetour(ctx context.Context, node, service string, request []byte) ([]byte, error) {
	if node == c.self {
		return c.mesh.Call(ctx, node, service, request)
	}
	others := func() []calls.Node {
		return slices.DeleteFunc(c.nodes(api.MemberAlive), func(n calls.Node) bool { return n.Name == c.self })
	}
	return calls.WithDetour(c.mesh.Call, others, rand.IntN)(ctx, node, service, request)
}

// nodes returns the nodes that have one of the statuses.
func (c *Caller) nodes(statuses ...string) (nodes []calls.Node) {
	for _, m := range c.mesh.Members() { // sorted by name
		if m.Node && slices.Contains(statuses, m.Status) {
			nodes = append(nodes, calls.Node{Name: m.Name, Region: m.Region, Alive: m.Status == api.MemberAlive})
		}
	}
	return nodes
}

// CallNode calls a service of one live node. Its error is for the user: there is no such node.
func (c *Caller) CallNode(ctx context.Context, node, service string, request []byte) (calls.Result, error) {
	if _, err := c.members.LiveNode(node, c.self); err != nil {
		return calls.Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	data, err := c.mesh.Call(ctx, node, service, request)
	return calls.Result{Node: node, Data: data, Err: err}, nil
}

// CallSupported is like CallAll, but replaces the answers of unsupported nodes with an error. It is for answers that
// are shown to users with the role read, because early releases do not remove secrets from these answers.
func (c *Caller) CallSupported(ctx context.Context, service string, request []byte) []calls.Result {
	return RejectUnsupported(c.CallAll(ctx, service, request), c.members.Roster)
}

// Confirming returns the mesh as a wait sees it. It may be called before the mesh exists. The unheard peers count as
// failed members, so that a node that restarts during a partition does not confirm a change for the whole mesh.
func (c *Caller) Confirming() confirm.Mesh {
	started := time.Now()
	return confirm.Mesh{
		Node:   c.self,
		Region: c.region,
		Members: func() (all []confirm.Member) {
			unheard := c.members.UnheardPeers() // first, so that a peer that joins meanwhile is not missed
			for _, info := range c.members.All() {
				if m := info.Member; m.Node && (m.Status == api.MemberAlive || m.Status == api.MemberFailed) {
					all = append(all, confirm.Member{Name: m.Name, Region: m.Region, FailedAt: m.Failed})
				}
			}
			for _, p := range c.members.mesh.Peers() {
				isListed := func(m confirm.Member) bool { return m.Name == p.Name }
				if slices.Contains(unheard, p.Name) && !slices.ContainsFunc(all, isListed) {
					all = append(all, confirm.Member{Name: p.Name, Region: p.Region, FailedAt: started})
				}
			}
			slices.SortFunc(all, func(a, b confirm.Member) int { return cmp.Compare(a.Name, b.Name) })
			return all
		},
		Call: func(ctx context.Context, node, service string, request []byte) ([]byte, error) {
			answer, err := c.mesh.Call(ctx, node, service, request)
			if errors.Is(err, gossip.ErrNoService) {
				return nil, confirm.ErrUnsupported
			}
			return answer, err
		},
	}
}
