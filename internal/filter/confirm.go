package filter

import (
	"context"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/sched/loop"
)

// confirmPause is the time between two rounds of calls. A failed node can refuse a call at once.
const confirmPause = 250 * time.Millisecond

// Confirm calls a service of all nodes once, after this node has made a change. It returns the number of nodes that
// have answered without an error, and the sorted names of the other nodes. This node always counts as confirmed.
func (h *Host) Confirm(ctx context.Context, service string, request []byte) (confirmed int, unconfirmed []string) {
	return h.confirm(ctx, service, request, map[string]bool{})
}

// ConfirmWithRetries is like Confirm, but repeats the calls until all nodes have confirmed or ctx ends. The service
// must be idempotent.
func (h *Host) ConfirmWithRetries(
	ctx context.Context,
	service string,
	request []byte,
) (confirmed int, unconfirmed []string) {
	answered := map[string]bool{}
	for {
		confirmed, unconfirmed = h.confirm(ctx, service, request, answered)
		if len(unconfirmed) == 0 || !loop.Pause(ctx, confirmPause) {
			return confirmed, unconfirmed
		}
	}
}

// confirm makes one round of calls, and adds the nodes that answer to answered.
func (h *Host) confirm(
	ctx context.Context,
	service string,
	request []byte,
	answered map[string]bool,
) (confirmed int, unconfirmed []string) {
	answered[h.Node] = true
	for node := range h.Mesh.CallAll(ctx, service, request) {
		answered[node] = true
	}
	for _, n := range h.Mesh.Nodes() {
		if !answered[n.Name] {
			unconfirmed = append(unconfirmed, n.Name)
		}
	}
	slices.Sort(unconfirmed)
	return len(answered), unconfirmed
}
