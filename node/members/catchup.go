package members

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
)

const (
	catchUpTimeout  = 5 * time.Second // enough for the recent entries of a busy node far away
	parallelFetches = 32
)

// CatchUp fetches what this node lacks of a state from every other node. It returns the nodes that have not sent their
// entries, ordered by name. They include the failed and missing nodes, and the nodes whose release lacks the state.
func (f Failed) CatchUp(ctx context.Context, state string) (unanswered []api.Unanswered) {
	const isUnreachable = "the node is unreachable"
	var mu sync.Mutex // guards reasons
	reasons := map[string]string{}
	note := func(node, reason string) {
		mu.Lock()
		defer mu.Unlock()
		reasons[node] = cmp.Or(reasons[node], reason)
	}
	for _, name := range f.Members.MissingPeers() {
		note(name, isUnreachable)
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	var fetches errgroup.Group
	fetches.SetLimit(parallelFetches)
	fetches.Go(func() error {
		for _, m := range f.InGossip(ctx) {
			if !m.Plain {
				note(m.Name, isUnreachable)
			}
		}
		return nil
	})
	for _, m := range f.Mesh.Members() {
		if !m.Node || m.Self {
			continue
		}
		switch m.Status {
		case api.MemberFailed: // it may be back before InGossip looks
			note(m.Name, isUnreachable)
		case api.MemberAlive:
			fetches.Go(func() error {
				if err := f.Mesh.FetchFrom(ctx, state, m.Addr); errors.Is(err, gossip.ErrUnknownState) {
					note(m.Name, "the node runs an older release")
				} else if err != nil {
					note(m.Name, "the node did not respond: "+err.Error())
				}
				return nil
			})
		}
	}
	_ = fetches.Wait() // the errors are in reasons
	for _, node := range slices.Sorted(maps.Keys(reasons)) {
		unanswered = append(unanswered, api.Unanswered{Node: node, Reason: reasons[node]})
	}
	return unanswered
}
