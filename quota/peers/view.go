package peers

import (
	"cmp"
	"slices"
	"time"
)

// A View is the membership at one time. It is immutable, but the peers that it points to are not.
type View struct {
	Known        int     // nodes among which a limit is divided; at least 1
	Reachable    int     // live nodes that are not suspect
	LiveFraction float64 // the part of the mesh that can be reached, even if it is not in force yet: see FractionInForce

	previousFraction float64 // in force until fractionRisesAt, if it is lower
	fractionRisesAt  time.Duration

	Live     []*Peer // by ID
	Draining []*Peer // they have left, but were running a moment ago, and may still serve requests
	Retired  bool    // this node is not among the live nodes, because it leaves

	// LastChangeAt is when Live last changed.
	LastChangeAt  time.Duration
	LastFailureAt time.Duration // when a node last failed, or returned after that
	MetOthersAt   time.Duration // when this process first knew another live node, or zero

	// These describe the changes that led up to LastChangeAt.
	WasAlone bool // this node knew no other node, so it has just joined
	Departed []ID // nodes that are no longer live

	// selfIndex is the index of this node in Live, or -1.
	selfIndex  int
	hasFailed  bool  // a node is listed as failed, even if it no longer counts
	restarting *Peer // see findRestarting; nil while all nodes can be reached
}

// NeedsRefresh reports whether the view may be outdated, because failed nodes stop counting after some time.
func (s *Set) NeedsRefresh(now time.Duration) bool {
	return s.view.Known > len(s.view.Live) && now-s.refreshedAt > time.Second
}

// Refresh computes a new view.
func (s *Set) Refresh(now time.Duration) View {
	s.refreshedAt = now
	s.Self.State = Alive
	if s.Self.retired && s.hasLivePeer() { // the last node remains its own home
		s.Self.State = Left
	}
	last := &s.view
	v := s.listNodes(now)
	s.reclaimShares(now, &v)
	v.Known = s.countKnown(now, &v)
	s.divide(now, &v)
	changed := Differences(v.Live, last.Live)
	v.noteChanges(now, last, changed)
	v.delayRise(now, last, len(changed) > 0)
	s.view = v
	return v
}

func (s *Set) hasLivePeer() bool {
	for _, p := range s.byID {
		if p != s.Self && p.IsLive() {
			return true
		}
	}
	return false
}

// listNodes begins a view with the live and the draining nodes.
func (s *Set) listNodes(now time.Duration) View {
	v := View{Retired: !s.Self.IsLive()}
	for _, p := range s.byID {
		if p.IsLive() {
			v.Live = append(v.Live, p)
		}
		if p.State == Alive {
			v.Reachable++
		}
		v.hasFailed = v.hasFailed || p.State == Failed
		if p.State == Left && p.leftAt > 0 && now < max(p.leftAt, p.heardAt)+LeaseTTL {
			v.Draining = append(v.Draining, p)
		}
	}
	byID := func(a, b *Peer) int { return cmp.Compare(a.ID, b.ID) }
	slices.SortFunc(v.Live, byID)
	slices.SortFunc(v.Draining, byID)
	v.selfIndex = slices.Index(v.Live, s.Self)
	return v
}

// noteChanges continues the history of the last view with the nodes that have joined or disappeared since.
func (v *View) noteChanges(now time.Duration, last *View, changed []*Peer) {
	v.LastChangeAt = last.LastChangeAt
	v.LastFailureAt = last.LastFailureAt
	v.MetOthersAt = last.MetOthersAt
	if v.MetOthersAt == 0 && len(v.Live) > 1 {
		v.MetOthersAt = max(now, 1)
	}
	if now-last.LastChangeAt < SettleTime {
		v.WasAlone = last.WasAlone
		v.Departed = slices.Clone(last.Departed)
	}
	for _, p := range changed {
		v.LastChangeAt = now
		v.WasAlone = v.WasAlone || len(last.Live) == 1
		if !p.IsLive() && !slices.Contains(v.Departed, p.ID) {
			v.Departed = append(v.Departed, p.ID)
		}
		if p.hasFailed {
			v.LastFailureAt = now
		}
	}
}

// delayRise keeps a higher LiveFraction from applying until the leases of the nodes that were unreachable have ended.
// A lower fraction applies at once. So does a higher fraction if only a failed node has stopped counting.
func (v *View) delayRise(now time.Duration, last *View, hasChanged bool) {
	inForce := last.FractionInForce(now)
	switch {
	case v.LiveFraction > inForce && last.FractionRising(now):
		v.previousFraction = inForce
		v.fractionRisesAt = last.fractionRisesAt
	case v.LiveFraction > inForce && hasChanged:
		v.previousFraction = inForce
		v.fractionRisesAt = now + SettleTime
	default:
		v.previousFraction = v.LiveFraction
		v.fractionRisesAt = now
	}
}

// FractionInForce is the LiveFraction that applies now.
func (v *View) FractionInForce(now time.Duration) float64 {
	if now < v.fractionRisesAt {
		return v.previousFraction
	}
	return v.LiveFraction
}

// FractionRising reports whether a higher LiveFraction is known but does not apply yet.
func (v *View) FractionRising(now time.Duration) bool {
	return v.LiveFraction > v.previousFraction && now < v.fractionRisesAt
}

// NoRecentChange reports whether the live nodes have been the same for so long that all
// leases of former homes have ended.
func (v *View) NoRecentChange(now time.Duration) bool {
	return v.Known == 1 || now-v.LastChangeAt >= SettleTime
}

// NoRecentFailure is NoRecentChange, except that nodes which joined or left do not count:
// keys that move because of them are handed over.
func (v *View) NoRecentFailure(now time.Duration) bool {
	return v.Known == 1 || now-v.LastFailureAt >= SettleTime
}

// MaybePartition reports whether nodes failed so recently that more may follow, as in a
// partition.
func (v *View) MaybePartition(now time.Duration) bool {
	return v.LiveFraction < 1 && now-v.LastChangeAt < PartitionDoubt
}

// ChangesInOrder reports whether nodes have just joined or left, and hand over all that they know.
func (v *View) ChangesInOrder(now time.Duration) bool {
	// The last node still asks the node that left, unless it has just joined. It would then wait for a live node.
	involvesOthers := v.Known > 1 || (len(v.Departed) > 0 && !v.WasAlone)
	return involvesOthers && now-v.LastChangeAt < SettleTime && now-v.LastFailureAt >= SettleTime
}

// Differences returns the nodes that are in only one of a and b.
func Differences(a, b []*Peer) (changed []*Peer) {
	// The lists are nearly always equal. The comparison below takes quadratic time.
	if slices.Equal(a, b) {
		return nil
	}
	for _, pair := range [][2][]*Peer{{a, b}, {b, a}} {
		for _, p := range pair[0] {
			if !slices.Contains(pair[1], p) {
				changed = append(changed, p)
			}
		}
	}
	return changed
}
