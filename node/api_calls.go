package node

import (
	"context"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/admin"
)

// AdminCalls returns the table of admin calls, given the rows of package admin. It is for admin.New, which finds it by
// itself.
func (n *Node) AdminCalls(ofAdmin []admincalls.Call) []admincalls.Call {
	all := slices.Concat(
		ofAdmin,
		n.tenants.Calls(),
		n.billingCalls(),
	)
	for _, f := range n.features.all {
		all = append(all, f.Calls...)
	}
	return all
}

// AwaitDataState is for admin.New, whose router calls it before each admin call. It waits a few seconds at most for the
// node to reach a data state, and otherwise returns an *api.Problem.
func (n *Node) AwaitDataState(ctx context.Context, needed datastate.State) error {
	return n.startup.AwaitDataState(ctx, needed)
}

// FeatureAPI implements admin.Features.
func (n *Node) FeatureAPI() map[string]admin.FeatureHandler {
	all := map[string]admin.FeatureHandler{}
	for _, call := range n.AdminCalls(nil) {
		if strings.Contains(call.Pattern, " /v1/features/") {
			all[call.Pattern] = call.Invoke
		}
	}
	return all
}
