package gossip

import (
	"context"
	"errors"
	"strings"
	"sync"
)

// ErrUnknownState is the error of a FetchResult if the peer does not replicate the state. The peer sends
// only the text, and nodes of every release recognize it, so the text is a wire format and must not change.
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
	for _, peer := range m.recentPeers(peers) {
		add(peer.Addr)
	}
	var wg sync.WaitGroup
	for i := range all {
		if all[i].Err == nil {
			wg.Go(func() { m.identifyAndFetch(ctx, state, &all[i]) })
		}
	}
	wg.Wait()
	return all
}

func (m *Mesh) identifyAndFetch(ctx context.Context, state string, f *FetchResult) {
	f.Self = m.isOwnAddr(f.Addr)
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
		err = m.FetchFrom(ctx, state, f.Addr)
	}
	f.Err = err
	f.Silent = isSilent(err)
}

// FetchFrom is like Fetch for one address that Survey has returned.
func (m *Mesh) FetchFrom(ctx context.Context, state, addr string) error {
	err := m.replicator.pullFrom(ctx, m.replicator.replicas[state], addr)
	if err != nil && strings.HasSuffix(err.Error(), ErrUnknownState.Error()) { // errors of other nodes are text
		return ErrUnknownState
	}
	return err
}
