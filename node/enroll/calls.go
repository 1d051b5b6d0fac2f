package enroll

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Calls returns the rows of the enrollment in the table of admin calls.
func (n *Node) Calls() []admincalls.Call {
	const notEnrolled = "The node was not set up by `meshgw init` or `meshgw join`."
	return admincalls.Group("Joining and revoking", []admincalls.Call{
		{
			Pattern: "POST /v1/features/enrollment/invite", ID: "invite", Roles: admincalls.Write,
			Needs: datastate.Empty,
			About: "Create a token with which machines can join the mesh.",
			Body:  api.InviteRequest{}, Result: api.Invitation{},
			Statuses: admincalls.Statuses{
				409: "The node was not set up by `meshgw init` or `meshgw join`, it has too many tokens, or a " +
					"revocation has not finished.",
				422: "A field is invalid.",
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.NamesNothing(),
			Handle: admincalls.WithDecoder(n.serveInvite),
		},
		{
			Pattern: "GET /v1/features/enrollment/invitations", ID: "listInvitations",
			Roles:    admincalls.Readers,
			Needs:    datastate.Any,
			About:    "List the tokens of this node with which machines can still join.",
			Result:   api.OpenInvitations{},
			Statuses: admincalls.Statuses{409: notEnrolled},
			Handle:   admincalls.WithDecoder(n.serveInvitations),
		},
		{
			Pattern: "POST /v1/features/enrollment/cancel", ID: "cancelInvitations",
			Roles:    admincalls.Write,
			Needs:    datastate.Any,
			About:    "Cancel all tokens that this node has issued.",
			Result:   api.CanceledInvitations{},
			Statuses: admincalls.Statuses{409: notEnrolled, 507: admincalls.DiskFull},
			Audit:    admincalls.NamesNothing(),
			Handle:   admincalls.WithDecoder(n.serveCancel),
		},
		{
			Pattern: "POST /v1/features/enrollment/revoke", ID: "revokeNode", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "End a node's access by replacing the gossip key and the mesh CA. The call can take two minutes " +
				"if that node is still running.",
			Body: api.RevokeRequest{}, Result: api.Revocation{},
			Statuses: admincalls.Statuses{
				404: "The mesh has no such node.",
				409: "A member cannot take part, and nothing was changed.",
				503: "A node failed during the revocation. Repeat the call.",
			},
			Audit:  admincalls.Names("node", func(result api.Revocation) string { return result.Node }),
			Handle: n.handleRevoke,
		},
	})
}

// handleRevoke is serveRevoke, and keeps a dry run out of the audit log.
func (n *Node) handleRevoke(r *admincalls.Request) (any, error) {
	return n.serveRevoke(r.Request, r.Caller.Name, func(into any) error {
		err := r.Decode(into)
		ask, ok := into.(*api.RevokeRequest)
		r.DryRun = ok && ask.DryRun
		return err
	})
}
