package members

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/quota"
)

const (
	// absentFor is how long after it was last seen a peer is listed as failed. A smaller side counts it for so long.
	absentFor = 10 * time.Minute

	// AbsentProbeTimeout is how long a starting node waits for the address of an absent peer to answer.
	AbsentProbeTimeout = 300 * time.Millisecond
)

// AbsentPeers are the peers of a node's previous run that it cannot reach since its restart. Serf does not list
// them, but they may still serve on the other side of a partition. The limiter therefore counts them as failed nodes.
// It does the same with members that became unreachable before their first report arrived.
// The list only extends the membership: package reach probes these peers like all other failed nodes.
type AbsentPeers struct {
	// countFor is how long a peer counts after it was last seen.
	countFor time.Duration

	mu    sync.Mutex // guards peers
	peers []gossip.Peer
}

// NewAbsentPeers returns an empty list.
func NewAbsentPeers(settings settings.Gossip) *AbsentPeers {
	longest := max(absentFor, settings.ReclaimLimitsAfter)
	return &AbsentPeers{countFor: min(longest, cmp.Or(settings.ForgetFailedAfter, longest))}
}

// Find checks the candidates, and keeps those that were seen recently and whose addresses do not answer.
func (a *AbsentPeers) Find(
	ctx context.Context,
	candidates []gossip.Peer,
	answers func(ctx context.Context, addr string) bool,
) {
	ctx, cancel := context.WithTimeout(ctx, AbsentProbeTimeout)
	defer cancel()
	var probes sync.WaitGroup
	defer probes.Wait()
	for _, p := range candidates {
		if !p.Left.IsZero() || time.Since(p.Seen) >= a.countFor {
			continue
		}
		probes.Go(func() {
			if answers(ctx, p.Addr) {
				return
			}
			a.Add(p)
		})
	}
}

// Add lists a peer as absent.
func (a *AbsentPeers) Add(p gossip.Peer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.peers = append(a.peers, p)
}

// AddTo returns members and the peers that are still absent. It does not modify members.
func (a *AbsentPeers) AddTo(members []limits.Member) []limits.Member {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.peers = slices.DeleteFunc(a.peers, func(p gossip.Peer) bool {
		isBack := slices.ContainsFunc(members, func(m limits.Member) bool { return m.Name == p.Name })
		return isBack || time.Since(p.Seen) >= a.countFor
	})
	members = slices.Clip(members)
	for _, p := range a.peers {
		failed := quota.Member{ID: limits.NodeID(absentID(p)), State: quota.Failed, Region: p.Region}
		members = append(members, limits.Member{Name: p.Name, Addr: p.Addr, Member: failed})
	}
	return members
}

// IDs returns the ids under which the limiter knows the absent peers.
func (a *AbsentPeers) IDs() (ids []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.peers {
		ids = append(ids, absentID(p))
	}
	return ids
}

// absentID stands in for the id of a peer, which is not saved.
func absentID(p gossip.Peer) string { return "absent " + p.Name }
