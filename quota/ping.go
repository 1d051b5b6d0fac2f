package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// measureInterval is how often a home measures the round trip to a node that reports to it. It needs the round
// trip to judge how old the reports are.
const measureInterval = 5 * time.Second

// ping asks a node for a sign of life. A ping is an inquiry without a key, which has the time in place of a limit.
func (e *Engine) ping(now time.Duration, p *peer) {
	p.pingedAt = now
	e.outbox.queueInquiry(p.id, wire.Inquiry{Limit: uint64(sequenceAt(now))})
}

// pingEvery pings a node unless it has been pinged within the interval.
func (e *Engine) pingEvery(now time.Duration, p *peer, interval time.Duration) {
	if p.pingedAt == 0 || now-p.pingedAt >= interval {
		e.ping(now, p)
	}
}

// answerPing sends the time of a ping back, in a handover without a key.
func (e *Engine) answerPing(from *peer, q *wire.Inquiry) {
	e.outbox.queueHandovers([]pendingHandover{{from.id, wire.Handover{Limit: q.Limit}}})
}

func isPong(m *wire.Handover) bool { return m.Key == 0 && m.Limit != 0 }

// receivePong measures a round trip. It ignores an answer that a pause or a restart has delayed.
func (p *peer) receivePong(now time.Duration, m *wire.Handover) {
	if trip := now - sentAt(int64(m.Limit)-1); trip >= 0 && trip < maxWait {
		p.sample(trip)
	}
}

// awaitAnswer notes that a report on k was sent to another node. A stand-in does not answer while it has no tokens, so
// pings show whether it can be reached. Otherwise a second stand-in would take over, and give out the rate again.
func (e *Engine) awaitAnswer(now time.Duration, to *peer, k Key, members *membership) {
	if to.unanswered > 0 && to != members.homeOf(k) {
		e.pingEvery(now, to, pingInterval)
		if now-to.heardAt < settleTime {
			return
		}
	}
	to.countReport(now)
}
