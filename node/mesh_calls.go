package node

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/calls"
)

// meshCalls calls the services of other nodes.
type meshCalls struct {
	self    string // the name of this node
	now     func() time.Time
	mesh    *meshRef
	members *members.List
}

func newMeshCalls(self *localNode, mesh *meshRef, members *members.List) *meshCalls {
	return &meshCalls{self: self.Config.Node.Name, now: self.Now, mesh: mesh, members: members}
}

// callAll calls a service of every node that has not left, this one included, and returns
// the results by node name. Failed nodes are called too: they may be unreachable only for
// gossip. See gossip.Config.Services.
func (c *meshCalls) callAll(ctx context.Context, service string, request []byte) []calls.Result {
	return c.callByStatus(ctx, service, request, api.MemberAlive, api.MemberFailed)
}

// callLive is like callAll, but does not wait for failed nodes.
func (c *meshCalls) callLive(ctx context.Context, service string, request []byte) []calls.Result {
	return c.callByStatus(ctx, service, request, api.MemberAlive)
}

func (c *meshCalls) callByStatus(
	ctx context.Context,
	service string,
	request []byte,
	statuses ...string,
) []calls.Result {
	return calls.Everywhere(ctx, c.nodes(statuses...), c.now, rand.IntN, service, request, c.mesh.Call)
}

// callWithDetour calls an idempotent service of a node, also if the link to that node is broken.
func (c *meshCalls) callWithDetour(ctx context.Context, node, service string, request []byte) ([]byte, error) {
	if node == c.self {
		return c.mesh.Call(ctx, node, service, request)
	}
	others := func() []calls.Node {
		return slices.DeleteFunc(c.nodes(api.MemberAlive), func(n calls.Node) bool { return n.Name == c.self })
	}
	return calls.WithDetour(c.mesh.Call, others, rand.IntN)(ctx, node, service, request)
}

// nodes returns the nodes that have one of the statuses.
func (c *meshCalls) nodes(statuses ...string) (nodes []calls.Node) {
	for _, m := range c.mesh.Members() { // sorted by name
		if m.Node && slices.Contains(statuses, m.Status) {
			nodes = append(nodes, calls.Node{Name: m.Name, Region: m.Region, Alive: m.Status == api.MemberAlive})
		}
	}
	return nodes
}

// callNode calls a service of one live node. Its error is for the user: there is no such node.
func (c *meshCalls) callNode(ctx context.Context, node, service string, request []byte) (calls.Result, error) {
	if _, err := c.members.LiveNode(node, c.self); err != nil {
		return calls.Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	data, err := c.mesh.Call(ctx, node, service, request)
	return calls.Result{Node: node, Data: data, Err: err}, nil
}

// callSupported is like callAll, but replaces the answers of unsupported nodes with an error. It is for answers that
// are shown to users with the role read, because early releases do not remove secrets from these answers.
func (c *meshCalls) callSupported(ctx context.Context, service string, request []byte) []calls.Result {
	return members.RejectUnsupported(c.callAll(ctx, service, request), c.members.Roster)
}
