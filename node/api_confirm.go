package node

import (
	"context"
	"net/netip"
	"strconv"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/routes"
)

// confirmer waits until other nodes have saved a change.
type confirmer struct{ n *Node }

func (c confirmer) ConfirmRoutes(ctx context.Context, node string, version uint64) error {
	// Gossip carries the routes around a broken link, so the confirmation must get around it too.
	_, err := c.n.calls.CallWithDetour(ctx, node, routes.ConfirmService, strconv.AppendUint(nil, version, 10))
	return err
}

func (c confirmer) AwaitSecret(ctx context.Context, name string, o api.WaitOptions) api.Confirmations {
	return c.n.calls.Confirming().Await(ctx, o, c.n.secrets.ConfirmRequest(name))
}

func (c confirmer) AwaitBan(ctx context.Context, network netip.Prefix, o api.WaitOptions) api.Confirmations {
	return c.n.calls.Confirming().Await(ctx, o, confirm.Request{
		Service: bans.ConfirmService,
		Body:    c.n.bans.Entry(network),
		Flush:   func() error { return nil }, // each change of a ban is written
	})
}
