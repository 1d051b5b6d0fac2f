package node

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/node/tenants/usage"
	"github.com/meshgw/meshgw/node/traffic"
	"github.com/meshgw/meshgw/routetable"
)

// AwaitDataState implements admin.Node.
func (n *Node) AwaitDataState(ctx context.Context, needed datastate.State) error {
	return n.startup.AwaitDataState(ctx, needed)
}

// Tenants returns the stored tenants.
func (n *Node) Tenants() *tenants.Store { return n.tenants }

// Keys returns the part that manages the gossip keys.
func (n *Node) Keys() *members.Keys { return n.keys }

// FailedMembers returns the part that lists and removes failed members.
func (n *Node) FailedMembers() members.Failed {
	return members.Failed{
		Members:   n.members,
		Mesh:      n.mesh,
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

// backupPart returns the admin call that saves a backup.
func (n *Node) backupPart() part.Part {
	source := &backup.Source{
		States: n.states,
		Keys:   n.mesh,
		Describe: func() backup.Header {
			return backup.Describe(&n.self.Node, n.record.ID().String(), n.members, n.automatic.Automatic != nil)
		},
		Check:      checkSnapshot,
		Unreadable: func() []string { return append(n.self.Dir.UnrecoveredFiles(), n.states.Locked()...) },
		Last:       n.lastBackup,
	}
	return part.Part{Name: "backup", Calls: source.Calls()}
}

func (n *Node) limitAdmin() limits.Admin {
	return limits.Admin{
		Limiter: n.limiter,
		Table:   n.routes.Table,
		FindTenant: func(name string) *routetable.CompiledTenant {
			return n.tenants.FindInService(n.routes.Table(), name)
		},
		Decisions: func() (all []api.Limit) {
			for _, l := range n.plane.Limits() {
				all = append(
					all,
					api.Limit{Name: l.Name, Allowed: l.Allowed, Refused: l.Refused, WouldRefuse: l.WouldRefuse},
				)
			}
			return all
		},
		Requests:      n.requestLister(),
		CallSupported: n.calls.CallSupported,
		Log:           n.self.Log,
	}
}

func (n *Node) usageAdmin() usage.Admin {
	return usage.Admin{
		Limits:     n.limitAdmin(),
		Books:      n.limitState.Books(),
		Peers:      func() []books.Peer { return n.limitMesh.Peers() },
		Statements: n.statements,
		Damage:     n.damage,
		Node:       n.self.Config.Node.Name,
		CallLive:   n.calls.CallLive,
	}
}

// checkUpgraded returns an *api.Problem while a member runs a release that would ignore a new feature.
func (n *Node) checkUpgraded(feature string) error {
	return members.CheckUpgraded(feature, n.members.All())
}

func (n *Node) eventLog() traffic.EventLog {
	return traffic.EventLog{
		Node:          n.self.Config.Node,
		Lines:         n.self.env.Lines,
		Members:       func() int { return len(n.mesh.Members()) },
		CallSupported: n.calls.CallSupported,
	}
}
