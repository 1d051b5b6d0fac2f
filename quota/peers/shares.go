package peers

import "time"

// ForgetAfter returns how long a failed node keeps its share at most. Only a smaller side waits so long.
func (s *Set) ForgetAfter() time.Duration { return max(forgetFailed, s.reclaimAfter) }

// KeepsShare reports whether p has failed, and still has its share of each limit and its slots.
func (s *Set) KeepsShare(now time.Duration, p *Peer) bool {
	return !p.isReclaimed && p.failedWithin(now, s.ForgetAfter())
}

// HasEnded reports whether a process whose last report arrived at reportedAt is known to have ended.
func (s *Set) HasEnded(now time.Duration, process Process, reportedAt time.Duration) bool {
	p := s.byID[process.ID]
	switch {
	case p == nil || p.Process != process:
		return true
	case p.State == Left: // it reports for as long as it drains
		return now > reportedAt+LeaseTTL && !p.mayDrainUnheard(now)
	default: // see countKnown
		return p.refused && (s.view.FractionInForce(now) > 0.5 || !p.failedWithin(now, forgetDead))
	}
}

// reclaimShares stops counting the nodes that failed reclaimAfter ago, if this side has at least half of the nodes.
// Both halves of an even split do so, because a node can't tell that from the loss of the other half. A later fault
// is measured against the nodes that are left.
func (s *Set) reclaimShares(now time.Duration, v *View) {
	if 2*v.Reachable < s.countKnown(now, v) {
		return
	}
	for _, p := range s.byID {
		if p.State == Failed && !p.failedWithin(now, s.reclaimAfter) {
			p.isReclaimed = true
		}
	}
}

// countKnown returns how many nodes count as members when a limit is divided. A failed node counts, because it may only
// be unreachable. If its address refuses connections, its process has probably ended. But a firewall can refuse them
// too, and both sides of a partition would then use the whole limit. So such a node stops counting at once only where
// most nodes are alive.
func (s *Set) countKnown(now time.Duration, v *View) int {
	live := len(v.Live)
	unreachable := 0
	ended := 0
	for _, p := range s.byID {
		switch {
		case p.refused && p.failedWithin(now, forgetDead):
			ended++
		case !p.refused && s.KeepsShare(now, p):
			unreachable++
		}
	}
	if live > unreachable+ended {
		ended = 0
	}
	return max(live+unreachable+ended, 1)
}

// divide computes which part of the nodes can be reached.
func (s *Set) divide(now time.Duration, v *View) {
	last := &s.view
	switch p := last.restarting; {
	case v.Reachable == v.Known:
	case last.Reachable == last.Known:
		v.restarting = s.findRestarting(now)
	case p != nil && p.State == Left && s.byID[p.ID] == p:
		v.restarting = p
	}
	nodes := v.Known
	if v.restarting != nil {
		nodes++
	}
	v.LiveFraction = float64(v.Reachable) / float64(nodes)
}

// findRestarting returns the node that has left last, if it may be restarting. If a partition begins now, that node
// can return on the other side, which would then count one node more than this side. So this side counts it too. It
// counts only one such node, because most nodes that leave together never return.
func (s *Set) findRestarting(now time.Duration) (last *Peer) {
	for _, p := range s.byID {
		mayReturn := p.State == Left && now < p.backBy
		if mayReturn && (last == nil || p.backBy > last.backBy) {
			last = p
		}
	}
	return last
}
