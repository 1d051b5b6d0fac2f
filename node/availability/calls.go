package availability

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
)

// Calls returns the rows of this part in the table of admin calls. self returns the state of this node.
func (a *Manager) Calls(self func() api.Node) []admincalls.Call {
	const unknown = "The mesh has no such node."
	name := []admincalls.Param{admincalls.Path("name", "The name of the node.")}
	audit := admincalls.NamesPath("node", a.members.Has)
	remote := admincalls.Statuses{
		404: unknown,
		409: "The node is unreachable.",
		504: "The node did not react within 10 seconds.",
	}
	rotate := func(drain, keep bool) admincalls.Handler {
		return func(r *admincalls.Request) (any, error) {
			ask := roster.DrainRequest{Drain: drain, Keep: keep, By: r.Caller.Name}
			return a.rotateNode(r.Context(), r.PathValue("name"), ask, self)
		}
	}
	return admincalls.Group("Nodes", []admincalls.Call{
		{
			Pattern: "POST /v1/nodes/{name}/drain", ID: "drainNode", Roles: admincalls.Write,
			Needs:    datastate.Any,
			About:    "Take the named node out of rotation.",
			Params:   name,
			Result:   api.Node{},
			Statuses: remote,
			Audit:    audit,
			Handle:   rotate(true, false),
		},
		{
			Pattern: "POST /v1/nodes/{name}/keep-drained", ID: "keepNodeDrained",
			Roles:    admincalls.Write,
			Needs:    datastate.Any,
			About:    "Take the named node out of rotation until it is undrained, even if it restarts.",
			Params:   name,
			Result:   api.Node{},
			Statuses: remote,
			Audit:    audit,
			Handle:   rotate(true, true),
		},
		{
			Pattern: "POST /v1/nodes/{name}/undrain", ID: "undrainNode", Roles: admincalls.Write,
			Needs:    datastate.Any,
			About:    "Put the named node back into rotation.",
			Params:   name,
			Result:   api.Node{},
			Statuses: remote,
			Audit:    audit,
			Handle:   rotate(false, false),
		},
	})
}

// rotateNode drains or undrains the named node, and returns its new state. It takes a few seconds at most.
func (a *Manager) rotateNode(
	ctx context.Context,
	name string,
	ask roster.DrainRequest,
	self func() api.Node,
) (api.Node, error) {
	if name == a.self.Config.Node.Name {
		if err := a.Rotate(ask); err != nil {
			return api.Node{}, api.NewProblem(http.StatusConflict, "%s: %v", name, err)
		}
		return self(), nil
	}
	report, isKept, err := a.RequestRotation(ctx, name, ask)
	if err != nil {
		return api.Node{}, err
	}
	node := members.DescribeNode(report)
	node.DrainKept = isKept
	return node, nil
}
