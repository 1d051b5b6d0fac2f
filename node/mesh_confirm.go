package node

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Services by which a node learns that another node has saved a change.
const (
	confirmRoutesService = "routes-confirm" // the request is a version in decimal
	confirmBanService    = "bans-confirm"   // the request is the entry of the ban
)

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

// confirmer waits until other nodes have saved a change.
type confirmer struct{ n *Node }

func (c confirmer) ConfirmRoutes(ctx context.Context, node string, version uint64) error {
	// Gossip carries the routes around a broken link, so the confirmation must get around it too.
	_, err := c.n.calls.CallWithDetour(ctx, node, confirmRoutesService, strconv.AppendUint(nil, version, 10))
	return err
}

func (c confirmer) AwaitSecret(ctx context.Context, name string, o api.WaitOptions) api.Confirmations {
	return c.n.calls.Confirming().Await(ctx, o, c.n.secrets.ConfirmRequest(name))
}

func (c confirmer) AwaitBan(ctx context.Context, network netip.Prefix, o api.WaitOptions) api.Confirmations {
	return c.n.calls.Confirming().Await(ctx, o, confirm.Request{
		Service: confirmBanService,
		Body:    c.n.bans.Entry(network),
		Flush:   func() error { return nil }, // each change of a ban is written
	})
}
