package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// standingShare returns how many slots of a key each node may use without a lease. The home reserves that many
// slots for each node that has no lease. It is zero if the limit is too small to give every node a slot, and for
// limits that have their own rules for requests without a lease.
func (l *Limit) standingShare(nodes int) int64 {
	if nodes == 1 || l.Local || l.Hold == 0 || l.queues() {
		return 0
	}
	return int64(min(l.Isolated, standingPart)*float64(l.Slots)/float64(nodes) + epsilon)
}

// standingSlots is a node's standing share of a key.
//
// A lease normally includes the share, so that the node has it again when it releases the lease. If the home needs
// the slots for other nodes, the node cedes the share: it takes a smaller lease, which it renews even while the key
// is idle, until the home has room for the share again.
type standingSlots struct {
	share    int64 // see Limit.standingShare
	retained int64 // the node has ceded all slots above this number
	reserved int64 // the part of share that the home has had time to reserve
	isScarce bool  // the home has needed the share for other nodes
}

func (s *standingSlots) updateShare(now time.Duration, l *Limit, members *membership) {
	s.share = l.standingShare(members.Known)
	switch {
	case members.Retired, now < members.shares.beginAt:
		s.reserved = 0
	case now < members.shares.growAt:
		s.reserved = min(s.share, l.standingShare(members.shares.nodes))
	default:
		s.reserved = s.share
	}
	if held, ok := members.shares.held[l.Name]; ok && now < held.until {
		s.reserved = min(s.reserved, held.share)
	}
}

// shareDelays keeps this node's standing shares from growing until the homes have had time to reserve the additional
// slots. Shares grow when fewer nodes divide a limit, when this node has had no share so far, and after some edits.
type shareDelays struct {
	beginAt time.Duration // there are no shares until then
	nodes   int           // the shares are divided among so many nodes until growAt
	growAt  time.Duration
	held    map[string]heldShare // by the name of an edited limit: see holdShares
}

// next returns the delays after the number of known nodes has changed from before to after.
func (d shareDelays) next(now time.Duration, before, after int) shareDelays {
	if now >= d.growAt {
		d.nodes = 0
		d.growAt = 0
	}
	if before <= 1 {
		d.beginAt = now + settleTime
	}
	if before > after {
		d.growAt = now + settleTime
	}
	d.nodes = max(d.nodes, before, after)
	return d
}

// A heldShare is the standing share from before an edit of a limit.
type heldShare struct {
	share int64
	until time.Duration
}

// holdShares keeps the former standing share of each limit whose shares grow by more than its slots, as they do when
// its queue is removed. The homes may have leased these slots, and need time to reserve them.
func (e *Engine) holdShares(now time.Duration, limits []*Limit) {
	members := *e.membership.Load()
	held := map[string]heldShare{}
	for name, h := range members.shares.held {
		if now < h.until {
			held[name] = h
		}
	}
	for _, to := range limits {
		from := e.homes.limits[to.id()]
		if from == nil {
			continue
		}
		share := from.standingShare(members.Known)
		growth := to.standingShare(members.Known) - share
		if growth*int64(members.Known) <= max(0, to.Slots-from.Slots) {
			continue
		}
		if earlier, ok := held[to.Name]; ok {
			share = min(share, earlier.share)
		}
		held[to.Name] = heldShare{share: share, until: now + settleTime}
	}
	members.shares.held = held
	e.setMembership(&members)
}

// usable returns how many slots the node may use without a lease.
func (s *standingSlots) usable() int64 {
	return min(s.reserved, s.retained)
}

// regainShare gives the share to a node that can't reach the home, and has only ceded the share because it had none
// yet. The node is then no worse off than a node that has never used the key.
func (s *standingSlots) regainShare() {
	if s.retained == 0 && !s.isScarce {
		s.retained = math.MaxInt64
	}
}

// reportShare cedes the slots that r does not ask for. A node without a lease claims the rest of its share,
// because it may use these slots before the answer arrives.
func (s *standingSlots) reportShare(r *wire.Report, isLeased bool) {
	if r.Release {
		s.retained = math.MaxInt64
		return
	}
	s.retained = min(s.retained, r.Want)
	if !isLeased {
		s.retained = s.usable()
		r.Claim = float64(s.retained)
	}
}

// markStandingClaim marks a claim that the node's share covers. The home can't tell that from the amount, because
// nodes disagree about the size of the shares while they find out about a failure.
func (s *standingSlots) markStandingClaim(r *wire.Report) {
	switch {
	case r.Claim == 0 || r.Claim > float64(s.share):
	case r.Release:
		r.Claim = 0
	default:
		r.Standing = true
	}
}

// hasCededShare reports whether the node must keep its lease. s is nil for a rate limit.
func (s *slotLease) hasCededShare() bool { return s != nil && s.retained < s.share }

// standingReserve returns how many slots the home must keep for the nodes that have no lease. The budget already
// leaves out the shares of the nodes that can't be reached.
func (pool *slotPool) standingReserve(mesh *meshState) float64 {
	share := pool.limit.standingShare(mesh.known)
	if share == 0 {
		return 0
	}
	nodes := int64(mesh.reachable)
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.leased && mesh.peers.IsReachable(holder.node) {
			nodes--
		}
	}
	return float64(share * nodes)
}

// sharesOutsideBudget returns how many of the leased slots are the standing shares of nodes that count as unreachable.
// At the end of a partition, the reports of such nodes arrive before the budget includes their shares again.
func (pool *slotPool) sharesOutsideBudget(mesh *meshState) (slots float64) {
	share := float64(pool.limit.standingShare(mesh.known))
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.leased && mesh.peers.IsCutOff(holder.node) {
			slots += min(holder.rate, share)
		}
	}
	return slots
}
