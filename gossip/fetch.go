package gossip

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
)

// ErrUnknownState is the error of a FetchResult if the peer does not replicate the state.
var ErrUnknownState = errors.New("unknown state")

// A FetchResult is the result of fetching a State from one address.
type FetchResult struct {
	Addr string // IP and port, or the seed itself if its name was not found
	Name string // the node's name, if it answered
	Self bool   // the address is this node's own
	Err  error  // nil if the replicas were compared and missing entries merged

	// Silent means that no connection was made. An Err without Silent means that a node is
	// there, but has no gossip key in common with this one, or did not answer in time.
	Silent bool
}

// Fetch fetches what this node lacks of the named State from all seeds and from the given
// number of known peers. It works before this node is a member, for example while the mesh
// still has its old address. It sends none of this node's entries. It may be called after
// Listen.
func (m *Mesh) Fetch(ctx context.Context, state string, peers int) []FetchResult {
	var all []FetchResult
	seen := map[string]bool{}
	add := func(addr string) {
		if !seen[addr] {
			seen[addr] = true
			all = append(all, FetchResult{Addr: addr})
		}
	}
	for _, seed := range m.cfg.Seeds {
		at, err := m.resolve(ctx, seed)
		if err != nil {
			all = append(all, FetchResult{Addr: seed, Err: err, Silent: true})
			continue
		}
		for _, addr := range at {
			add(addr)
		}
	}
	known := m.Peers()
	slices.SortStableFunc(known, func(a, b Peer) int { return b.Seen.Compare(a.Seen) })
	for _, peer := range known[:min(peers, len(known))] {
		add(peer.Addr)
	}
	var wg sync.WaitGroup
	for i := range all {
		if all[i].Err == nil {
			wg.Go(func() { m.fetchFrom(ctx, m.replicator.replicas[state], &all[i]) })
		}
	}
	wg.Wait()
	return all
}

func (m *Mesh) fetchFrom(ctx context.Context, r *replica, f *FetchResult) {
	f.Self = f.Addr == m.Addr() || m.joiner.ownAddrs.Contains(f.Addr)
	if f.Self {
		return
	}
	peer, err := m.joiner.identify(ctx, f.Addr, "")
	if err == nil && peer.RunID == m.runID {
		m.joiner.ownAddrs.Add(f.Addr)
		f.Self = true
		return
	}
	f.Name = peer.Name
	if err == nil {
		err = m.replicator.pullFrom(ctx, r, f.Addr)
	}
	if err != nil && strings.HasSuffix(err.Error(), ErrUnknownState.Error()) { // errors of other nodes are text
		err = ErrUnknownState
	}
	f.Err = err
	if err != nil {
		dial, ok := errors.AsType[*net.OpError](err)
		f.Silent = ok && dial.Op == "dial"
	}
}
