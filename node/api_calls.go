package node

import (
	"context"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/node/traffic"
)

// AdminCalls returns the rows that the parts and features add to the table of admin calls.
func (n *Node) AdminCalls() []admincalls.Call {
	all := slices.Concat(
		n.availability.Calls(func() api.Node { return n.Status().Node }),
		n.FailedMembers().Calls(),
		n.Keys().Calls(),
		n.Tenants().Calls(),
		n.billingCalls(),
		n.limitCalls(),
		n.bans.Calls(confirmer{n}.AwaitBan),
		n.sets.Calls(),
		secrets.Admin{Secrets: n.secrets, Routes: n.routes, Await: confirmer{n}.AwaitSecret}.Calls(),
		n.certificateAdmin().Calls(),
		n.requestLister().Calls(),
		n.endpointTraffic.Calls(),
	)
	for _, f := range n.features.all {
		all = append(all, f.Calls...)
	}
	return all
}

// AwaitDataState implements admin.Node.
func (n *Node) AwaitDataState(ctx context.Context, needed datastate.State) error {
	return n.startup.AwaitDataState(ctx, needed)
}

// Bans implements admin.Node.
func (n *Node) Bans() []api.Ban { return n.bans.Bans() }

// ServedCertificates implements admin.Node.
func (n *Node) ServedCertificates() []api.ServedCertificate { return n.certificateAdmin().Served() }

// Tenants returns the stored tenants.
func (n *Node) Tenants() *tenants.Store { return n.tenants }

// Keys returns the part that manages the gossip keys.
func (n *Node) Keys() *members.Keys { return n.keys }

// FailedMembers returns the part that lists and removes failed members.
func (n *Node) FailedMembers() members.Failed {
	return members.Failed{
		Members:   n.members,
		Mesh:      n.mesh.Mesh,
		Peers:     n.peers,
		CallLive:  n.calls.CallLive,
		LostNodes: func() []string { return n.limitState.Books().LostNodes(n.limitMesh.Peers()) },
		EndNode:   func(name string) { n.limitState.Books().EndNode(name, n.limitMesh.Peers()) },
	}
}

func (n *Node) certificateAdmin() certificates.Admin {
	return certificates.Admin{
		Automatic: n.automatic.Automatic,
		Replacer:  n.replacer,
		FromFiles: n.tableListeners.Certificates,
	}
}

func (n *Node) requestLister() traffic.RequestLister {
	return traffic.RequestLister{
		Node:    n.self.Config.Node,
		Started: n.self.Started,
		Now:     n.self.Now,
		Ring:    n.observability.Requests,
		CallAll: n.calls.CallAll,
	}
}
