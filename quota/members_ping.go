package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// measureInterval is how often a home measures the round trip to a node that reports to it. It needs the round
// trip to judge how old the reports are.
const measureInterval = 5 * time.Second

// ping asks a node for a sign of life. The stamp is the time, so that the pong shows the round trip.
func (e *Engine) ping(now time.Duration, p *peers.Peer) {
	e.outbox.queueInquiry(p.ID, ping{uint64(sequenceAt(now))}.encode())
}

// pingEvery pings a node unless it has been pinged within the interval.
func (e *Engine) pingEvery(now time.Duration, p *peers.Peer, interval time.Duration) {
	if p.TryPing(now, interval) {
		e.ping(now, p)
	}
}

// receivePong measures a round trip. It ignores an answer that a pause or a restart has delayed.
func receivePong(now time.Duration, p *peers.Peer, m pong) {
	if trip := now - sentAt(int64(m.stamp)-1); trip >= 0 && trip < maxWait {
		p.RoundTrip.Sample(trip)
	}
}

// awaitAnswer notes that a report on k was sent to another node. A stand-in does not answer while it has no tokens, so
// pings show whether it can be reached. Otherwise a second stand-in would take over, and give out the rate again.
func (e *Engine) awaitAnswer(now time.Duration, to *peers.Peer, k Key, members *membership) {
	if to.OwesGrant() && to != members.homeOf(k) {
		e.pingEvery(now, to, peers.PingInterval)
		if now-to.HeardAt() < settleTime {
			return
		}
	}
	to.NoteReport(now)
}

// pingQuietNodes sends the pings of the watch that are due.
func (e *Engine) pingQuietNodes(now time.Duration) {
	for _, p := range e.peers.DuePings(now) {
		e.ping(now, p)
	}
}
