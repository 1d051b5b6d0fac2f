package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip/wire"
	"github.com/meshgw/meshgw/internal/oldernodes"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/members/roster"
)

// Services by which a node learns that another node has saved a change. Version 0.8.0 added them.
const (
	confirmRoutesService = "routes-confirm" // the request is a version in decimal
	confirmBanService    = "bans-confirm"   // the request is the entry of the ban
)

// confirmingMesh returns the mesh as a wait sees it. It may be called before the mesh exists.
func (n *Node) confirmingMesh() confirm.Mesh {
	return confirm.Mesh{
		Node:   n.self.Config.Node.Name,
		Region: n.self.Config.Node.Region,
		Members: func() (all []confirm.Member) {
			for _, info := range n.members.All() {
				if m := info.Member; m.Node && (m.Status == api.MemberAlive || m.Status == api.MemberFailed) {
					all = append(all, confirm.Member{Name: m.Name, Region: m.Region, FailedAt: m.Failed})
				}
			}
			return all
		},
		Call: func(ctx context.Context, node, service string, request []byte) ([]byte, error) {
			answer, err := n.mesh.Call(ctx, node, service, request)
			if err != nil && oldernodes.LacksService(err.Error(), service) {
				return nil, confirm.ErrUnsupported
			}
			return answer, err
		},
	}
}

// serveConfirmRoutes answers a call of confirmRoutesService.
func (n *Node) serveConfirmRoutes(request []byte) ([]byte, error) {
	version, err := strconv.ParseUint(string(request), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("decode version: %w", err)
	}
	if n.routes.Table().Version() < version {
		return nil, saved.ErrNotArrived
	}
	return nil, n.routes.Flush()
}

// confirmer implements admincalls.Confirmer.
type confirmer struct{ n *Node }

func (c confirmer) ConfirmRoutes(ctx context.Context, node string, version uint64) error {
	if c.isOlder(node) {
		return nil // such a node confirms a version by serving it
	}
	// Gossip carries the routes around a broken link, so the confirmation must get around it too.
	_, err := c.n.calls.callWithDetour(ctx, node, confirmRoutesService, strconv.AppendUint(nil, version, 10))
	if err != nil && oldernodes.LacksService(err.Error(), confirmRoutesService) {
		return nil // the node has gone back to an older release since its last report
	}
	return err
}

// isOlder reports whether a node is known to run a release before 0.8.0. It would count a call of a newer service as
// a rejected message.
func (c confirmer) isOlder(node string) bool {
	report := c.n.members.Roster.Find(node)
	return report != nil && report.Capability < roster.LimitRegions
}

func (c confirmer) AwaitSecret(ctx context.Context, name string, o api.WaitOptions) api.Confirmations {
	entry := c.n.secrets.Values().AppendEntry(nil, name)
	return c.meshFor(secretsState, entry).Await(ctx, o, c.n.secrets.ConfirmRequest(name))
}

func (c confirmer) AwaitBan(ctx context.Context, network netip.Prefix, o api.WaitOptions) api.Confirmations {
	entry := c.n.bans.Entry(network)
	return c.meshFor(bansState, entry).Await(ctx, o, confirm.Request{
		Service: confirmBanService,
		Body:    entry,
		Flush:   func() error { return nil }, // each change of a ban is written
	})
}

// deliverService is the service with which gossip hands entries of any state to a node.
const deliverService = "deliver"

// meshFor returns a mesh in which nodes before 0.8.0 also confirm an entry of a state. They lack the services for
// secrets and bans, so they get the entry as gossip would send it, and confirm it from memory.
func (c confirmer) meshFor(state string, entry []byte) confirm.Mesh {
	mesh := c.n.confirmingMesh()
	call := mesh.Call
	mesh.Call = func(ctx context.Context, node, service string, request []byte) ([]byte, error) {
		if !c.isOlder(node) {
			answer, err := call(ctx, node, service, request)
			if !errors.Is(err, confirm.ErrUnsupported) {
				return answer, err
			}
		}
		return call(ctx, node, deliverService, wire.Sync{State: state, Delta: entry}.Encode())
	}
	return mesh
}
