package gossip

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"
)

const (
	// maxHeirs is how many peers a hand-over tries for one State, so that a large mesh does not get a flood of streams.
	maxHeirs = 8
	// heirPatience is how long a peer may take before the next peer is tried too. The peer may have failed unnoticed.
	heirPatience = time.Second
)

// HandOver synchronises every State with one live peer, which spreads the changes that it lacked. A node calls it
// after its last change and before Run ends, because anti-entropy cannot repair what only a stopped node has. It also
// works after Leave.
//
// HandOver returns the sorted names of the States that no peer has taken before ctx ended. It leaves out a State that
// the peers' release does not have, and does nothing if all other nodes have left.
func (m *Mesh) HandOver(ctx context.Context) (missed []string) {
	others := slices.DeleteFunc(m.Members(), func(member Member) bool {
		isGone := member.Status == serf.StatusLeaving.String() || member.Status == serf.StatusLeft.String()
		return member.Self || !member.Node || isGone
	})
	if len(others) == 0 {
		return nil
	}
	heirs := slices.DeleteFunc(others, func(member Member) bool { return member.Status != serf.StatusAlive.String() })
	slices.SortStableFunc(heirs, func(a, b Member) int { return cmp.Compare(a.RTT, b.RTT) })
	heirs = heirs[:min(len(heirs), maxHeirs)]

	var wg sync.WaitGroup
	var mu sync.Mutex
	for name, r := range m.replicator.replicas {
		wg.Go(func() {
			if !m.replicator.handOver(ctx, r, heirs) {
				mu.Lock()
				defer mu.Unlock()
				missed = append(missed, name)
			}
		})
	}
	wg.Wait()
	slices.Sort(missed)
	return missed
}

// handOver synchronises r with the first heir that answers. It reports whether an heir has taken r, or no heir knows r.
func (rep *replicator) handOver(ctx context.Context, r *replica, heirs []Member) bool {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error, len(heirs))
	var started, failed, unknown int
	for failed < len(heirs) && ctx.Err() == nil {
		if started < len(heirs) {
			addr := heirs[started].Addr
			wg.Go(func() { results <- rep.syncWith(ctx, r, addr) })
			started++
		}
		select {
		case err := <-results:
			if err == nil {
				return true
			}
			failed++
			if strings.HasSuffix(err.Error(), ErrUnknownState.Error()) { // errors of other nodes are text
				unknown++
			}
		case <-time.After(heirPatience):
		}
	}
	return unknown > 0 && unknown == len(heirs)
}
