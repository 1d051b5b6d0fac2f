package peers

import "time"

const (
	minUnanswered = 4  // reports or pings without an answer, after which a node is silent
	maxUnanswered = 16 // reports without an answer, after which another node stands in for one LeaseTTL
	maxWatched    = 16 // nodes that one home pings; a partition of a larger mesh almost certainly cuts off one of them
)

// silence is what this node's own messages show about a peer, long before gossip does.
type silence struct {
	silent  bool          // it stopped reporting or answering, and was not heard since
	heardAt time.Duration // when the last datagram of its present process arrived, or zero

	unanswered int // reports sent since its last answer
	// unansweredSince is when the first unanswered report was sent.
	unansweredSince time.Duration
	avoidUntil      time.Duration // other nodes stand in for it until then

	// pings counts the pings that the watch has sent since heardAt.
	pings    int
	pingedAt time.Duration // zero if it was never pinged
}

// Silent returns the other nodes that have stopped reporting or answering, and were not heard since.
func (s *Set) Silent() (all []ID) {
	for id, p := range s.byID {
		if p.silent && p != s.Self {
			all = append(all, id)
		}
	}
	return all
}

// MarkSilent marks a node as silent, unless it is unknown.
func (s *Set) MarkSilent(id ID) {
	if p := s.byID[id]; p != nil {
		p.silent = true
	}
}

// NoteDatagram notes a sign of life.
func (p *Peer) NoteDatagram(now time.Duration) {
	p.silent = false
	p.missedCall = false
	p.heardAt = now
	p.pings = 0
}

// HeardAt returns when the last datagram of the peer's present process arrived, or zero.
func (p *Peer) HeardAt() time.Duration { return p.heardAt }

// NoteReport notes that a report was sent to the peer. After too many reports without an answer, the peer is avoided.
func (p *Peer) NoteReport(now time.Duration) {
	p.unanswered++
	if p.unanswered == 1 {
		p.unansweredSince = now
	}
	overdue := now-p.unansweredSince > RenewAfter
	p.silent = p.silent || (overdue && p.unanswered >= minUnanswered)
	if p.unanswered >= maxUnanswered && overdue && now > p.avoidUntil {
		p.avoidUntil = now + LeaseTTL
		p.unanswered = 0
	}
}

// NoteGrant notes that the peer has answered a report.
func (p *Peer) NoteGrant() { p.unanswered = 0 }

// OwesGrant reports whether a report to the peer has no answer yet.
func (p *Peer) OwesGrant() bool { return p.unanswered > 0 }

// IsAvoided reports whether other nodes stand in for the peer, because it has not answered.
func (p *Peer) IsAvoided(now time.Duration) bool { return now < p.avoidUntil }

// TryPing reports whether the peer has not been pinged within the interval. If so, the caller must ping it.
func (p *Peer) TryPing(now, interval time.Duration) bool {
	if p.pingedAt != 0 && now-p.pingedAt < interval {
		return false
	}
	p.pingedAt = now
	return true
}

// watch is how a home with a busy limit notices that other nodes are cut off. Those nodes begin to use their share
// of the limit when their reports go unanswered. The home would not miss the reports of a node that had no lease.
type watch struct {
	until       time.Duration // a limit is busy until then
	nextPing    time.Duration
	unanswering int
}

// KeepWatching starts the watch, or keeps it going for another LeaseTTL.
func (s *Set) KeepWatching(now time.Duration) { s.watch.until = now + LeaseTTL }

// Unanswering returns how many of the watched nodes are alive and do not answer.
func (s *Set) Unanswering() int { return s.watch.unanswering }

// DuePings returns the watched nodes that have sent nothing lately, which the caller must ping. After a change of the
// members, it leaves out the nodes that may not know this node yet.
func (s *Set) DuePings(now time.Duration) (quiet []*Peer) {
	w := &s.watch
	v := &s.view
	if now < w.nextPing || !w.isOn(now) {
		return nil
	}
	isWatching := now < w.until && !v.Retired
	w.unanswering = 0
	w.nextPing = 0
	if now < w.until {
		w.nextPing = now + PingInterval
	}
	for i := 1; i < min(len(v.Live), maxWatched+1); i++ {
		p := s.neighbor(i)
		mayBeStranger := v.ChangesInOrder(now) && (v.WasAlone || p.heardAt == 0)
		switch {
		case !isWatching || mayBeStranger || p.State != Alive:
			p.pings = 0
		case now-p.heardAt >= pingAfter:
			p.pings++
			p.pingedAt = now
			quiet = append(quiet, p)
			if p.pings > minUnanswered {
				p.silent = true
				w.unanswering++
			}
		}
	}
	return quiet
}

// NextPings returns when to call DuePings again, or latest if that is earlier.
func (s *Set) NextPings(now, latest time.Duration) time.Duration {
	if s.watch.isOn(now) {
		return min(latest, s.watch.nextPing)
	}
	return latest
}

// isOn reports whether a limit is busy, or the last round that resets the counts is still to come.
func (w *watch) isOn(now time.Duration) bool { return now < w.until || w.nextPing != 0 }
