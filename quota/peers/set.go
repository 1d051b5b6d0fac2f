package peers

import (
	"maps"
	"time"
)

// A Set has all nodes that this node knows, whether they are alive or not.
type Set struct {
	Self       *Peer
	RoundTrips RoundTrip // to all other nodes

	byID         map[ID]*Peer
	reclaimAfter time.Duration
	view         View // the latest
	refreshedAt  time.Duration
	watch        watch
}

// NewSet returns a set that has only this node. reclaimAfter is as in quota.Config.
func NewSet(self Process, reclaimAfter time.Duration) *Set {
	p := &Peer{Process: self}
	return &Set{
		Self:         p,
		byID:         map[ID]*Peer{self.ID: p},
		reclaimAfter: reclaimAfter,
		view:         View{LiveFraction: 1, previousFraction: 1, LastFailureAt: -SettleTime},
	}
}

// Get returns a node, or nil if it is unknown.
func (s *Set) Get(id ID) *Peer { return s.byID[id] }

// IsGone reports whether a node has left or failed, or is unknown.
func (s *Set) IsGone(id ID) bool {
	p := s.byID[id]
	return p == nil || !p.IsLive()
}

// IsFormer reports whether a process has left or was replaced. A process that has failed may only be cut off, so it
// does not count until the membership forgets its node.
func (s *Set) IsFormer(process Process) bool {
	p := s.byID[process.ID]
	if p == nil || p.Incarnation > process.Incarnation {
		return true
	}
	return p != s.Self && p.Incarnation == process.Incarnation && p.State == Left
}

// IsReachable reports whether a node is alive and not suspect.
func (s *Set) IsReachable(id ID) bool {
	p := s.byID[id]
	return p != nil && p.State == Alive
}

// IsCutOff reports whether a node is suspect or has failed.
func (s *Set) IsCutOff(id ID) bool {
	p := s.byID[id]
	return p != nil && (p.State == Suspect || p.State == Failed)
}

// Retire takes this node out of the live nodes of the next view, unless it is the last node.
func (s *Set) Retire() { s.Self.retired = true }

// A Member is a node as the caller's member list has it. The fields are as in quota.Member.
type Member struct {
	Process
	State   State
	Refused bool
	RTT     time.Duration

	LacksDeposits bool
}

// Update replaces the members. This node always remains a member. Call Refresh afterwards.
// It returns the nodes that were live, and whose addresses now refuse connections.
func (s *Set) Update(now time.Duration, members []Member) (crashed []*Peer) {
	missing := maps.Clone(s.byID)
	delete(missing, s.Self.ID)
	for _, m := range members {
		delete(missing, m.ID)
		if m.ID == s.Self.ID {
			continue
		}
		p := s.byID[m.ID]
		if p == nil {
			p = s.add(now, m)
		}
		wasLive := p.IsLive()
		p.update(now, m)
		if wasLive && p.State == Failed && p.refused {
			crashed = append(crashed, p)
		}
	}
	for id, p := range missing {
		p.State = Left
		delete(s.byID, id)
	}
	return crashed
}

// add adds a peer without an incarnation, which update then sets.
func (s *Set) add(now time.Duration, m Member) *Peer {
	p := &Peer{Process: Process{ID: m.ID}, State: m.State, failedAt: now}
	if m.RTT > 0 {
		p.RoundTrip.Sample(m.RTT)
	}
	s.byID[m.ID] = p
	return p
}

func (p *Peer) update(now time.Duration, m Member) {
	if p.Incarnation != m.Incarnation {
		p.restart(m.Incarnation)
	}
	p.refused = m.Refused
	p.LacksDeposits = m.LacksDeposits
	if p.retired {
		m.State = Left // gossip may not know yet
	}
	p.setState(now, m.State)
	p.hasFailed = p.State == Failed || (p.hasFailed && p.State != Left)
}

// neighbor returns the live node that follows this node at a distance, in the order of their IDs.
func (s *Set) neighbor(distance int) *Peer {
	live := s.view.Live
	return live[(s.view.selfIndex+distance)%len(live)]
}
