package node

import (
	"context"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/audit"
)

// openAudit loads the audit log.
func (n *Node) openAudit() (err error) {
	n.audit, err = audit.Open(audit.Config{
		Node:    n.self.Config.Node.Name,
		Dir:     n.self.Dir,
		Now:     n.self.Now,
		Log:     n.self.Log,
		Push:    n.states.Pusher(audit.StateName),
		CatchUp: n.catchUpAudit,
	})
	return err
}

// catchUpAudit fetches the records of the other nodes. A node that has not found its mesh yet knows no member to
// ask, so it reports itself, as it does if it has lost records.
func (n *Node) catchUpAudit(ctx context.Context) []api.Unanswered {
	var reason string
	if state := n.startup.DataState(); state < datastate.Damaged {
		reason = "the data state of the node is " + state.String()
	} else if slices.ContainsFunc(n.damage.Files(), n.audit.HasFile) {
		reason = "a file of the node's audit log is damaged"
	}
	unanswered := n.FailedMembers().CatchUp(ctx, audit.StateName)
	if reason != "" {
		unanswered = append(unanswered, api.Unanswered{Node: n.self.Config.Node.Name, Reason: reason})
	}
	return unanswered
}
