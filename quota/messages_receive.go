package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// ErrMalformed is returned for a datagram that was dropped as a whole.
var ErrMalformed = wire.ErrMalformed

// Receive processes one datagram. It returns an error if none of it was used.
func (e *Engine) Receive(now time.Duration, data []byte) error {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	return e.receive(now-e.epoch, data)
}

func (e *Engine) receive(now time.Duration, data []byte) error {
	h, msgs, invalid, err := wire.Decode(data, e.messages[:0])
	e.stats.Malformed += uint64(invalid)
	if err != nil {
		e.stats.Malformed++
		return err
	}
	e.messages = msgs
	from := e.peers.Get(peers.ID(h.Node))
	switch {
	case from == nil || from == e.self:
		e.stats.Strangers++
		e.keepEarly(now, h, data)
		return nil
	case h.Incarnation < from.Incarnation:
		e.stats.Stale++
		return nil
	}
	from.NoteDatagram(now)
	if h.Incarnation > from.Incarnation {
		e.stats.Ahead++ // accepting a forged incarnation would lock out the real node
		e.keepEarly(now, h, data)
		return nil
	}
	e.receiveHoldings(now, msgs)
	var misdirected []tokenHandover
	if now < e.backlogUntil {
		msgs = slices.DeleteFunc(msgs, isCharge)
	}
	for i := range msgs {
		switch m := &msgs[i]; m.Kind {
		case wire.KindReport, wire.KindRelease:
			e.receiveReport(now, from, &m.Report)
		case wire.KindLease, wire.KindReleased:
			if en := e.table.find(Key(m.Grant.Key)); en != nil {
				e.applyGrant(now, en, from, m.Grant, e.homes.members)
			}
		case wire.KindRecall:
			e.applyRecall(now, Key(m.Key))
		case wire.KindHandover:
			if h := e.receiveHandover(now, from, &m.Handover); h != nil {
				misdirected = append(misdirected, h)
			}
		case wire.KindHolding: // see receiveHoldings
		case wire.KindInquiry:
			e.receiveInquiry(now, from, &m.Inquiry)
		case wire.KindLeaving:
			e.receiveLeaving(now, from, m.Leaving)
		case wire.KindCall:
			e.receiveCall(now, from, &m.Call)
		case wire.KindAnswer:
			e.receiveAnswer(now, from, &m.Answer)
		}
	}
	e.passOn(now, from, misdirected)
	return nil
}

// isCharge reports whether a home may charge tokens for m.
func isCharge(m wire.Message) bool {
	return m.Kind == wire.KindReport || m.Kind == wire.KindRelease || m.Kind == wire.KindCall
}

// receiveReport answers the report of another node.
func (e *Engine) receiveReport(now time.Duration, from *peers.Peer, r *wire.Report) {
	k := Key(r.Key)
	g, recall, ok := e.homes.answer(now, from, r, 0)
	e.recall(now, recall, k)
	if ok {
		e.outbox.queueGrant(recipient{from.ID, k}, g)
		e.offerSlots(now, k, e.homes.members)
		e.pingEvery(now, from, measureInterval)
	} else if e.homes.awaitsCount(now, k, limitID(r.Limit), false) {
		e.outbox.queueAnswer(from.ID, moveNotice(r.Key, 0))
	}
	if ok || e.homes.isLearning(now, k) {
		e.askAround(now, k, r.Starving)
	}
}

// receiveHandover processes a HANDOVER. If it is meant for another node, it returns the message instead.
func (e *Engine) receiveHandover(
	now time.Duration,
	from *peers.Peer,
	encoded *wire.Handover,
) (misdirected tokenHandover) {
	switch m := decodeHandover(encoded, e.homes.limits).(type) {
	case pong:
		receivePong(now, from, m)
	case tokenHandover:
		if e.homes.isMisdirected(from, m.common()) {
			return m
		}
		if !e.isPremature(now, from, m.common()) {
			m.receive(now, &e.homes, from)
		}
	}
	return nil
}

// receiveHoldings processes each HOLDING of a datagram. They are sent last, but must be known before a report in
// the same datagram is answered.
func (e *Engine) receiveHoldings(now time.Duration, msgs []wire.Message) {
	for i := range msgs {
		if msgs[i].Kind != wire.KindHolding {
			continue
		}
		switch m := decodeHolding(&msgs[i].Handover, e.homes.limits).(type) {
		case crashNotice:
			e.peers.NoteCrash(m.crashed)
		case formerRecord:
			e.homes.mergeFormerRecord(now, m)
		}
	}
}

// receiveInquiry answers an INQUIRY. A node that does not yet consider the sender to be the home of the key does not
// answer, and is asked again.
func (e *Engine) receiveInquiry(now time.Duration, from *peers.Peer, encoded *wire.Inquiry) {
	switch m := decodeInquiry(encoded, e.homes.limits).(type) {
	case ping:
		e.outbox.queueHandovers(pong(m).to(from.ID))
	case countInquiry:
		if e.homes.members.homeOf(m.key) == from {
			e.answerWithCount(now, from, m)
		}
	case slotInquiry:
		if e.homes.members.homeOf(m.key) == from {
			e.answerWithSlots(now, m)
		}
	}
}

// recall asks node to report on k at once, unless node is 0.
func (e *Engine) recall(now time.Duration, node peers.ID, k Key) {
	switch node {
	case 0:
	case e.self.ID:
		e.applyRecall(now, k)
	default:
		e.outbox.queueRecall(recipient{node, k})
	}
}

// applyGrant passes a home's answer to the entry, and to the requests that wait for it.
func (e *Engine) applyGrant(now time.Duration, en *entry, from *peers.Peer, g wire.Grant, members *membership) {
	en.mu.Lock()
	defer en.mu.Unlock()
	switch {
	case en.evicted:
		return
	case en.takeOffer(from, &g):
	case !en.applyGrant(now, from, g, members):
		return
	case from != e.self:
		from.NoteGrant()
		trip := now - sentAt(g.Seq)
		from.RoundTrip.Sample(trip)
		e.peers.RoundTrips.Sample(trip)
	}
	if en.isLeased { // a late lease may find the key idle, and must still be given back
		e.schedule(en, now+members.period)
	}
	e.serveWaiting(now, en, members)
	en.giveSpareBack(now)
	e.returnCredit(now, en, from)
	if en.reportDue {
		e.outbox.queueReport(en)
	}
}

// applyRecall queues a report at once, because the home needs tokens for another node. The
// node keeps its lease, unless the key is idle here.
func (e *Engine) applyRecall(now time.Duration, k Key) {
	en := e.table.find(k)
	if en == nil {
		return
	}
	en.mu.Lock()
	defer en.mu.Unlock()
	if !en.evicted && en.slots != nil && !en.limit.queues() {
		en.slots.recalled = true
		e.reportExactly(en)
		return
	}
	if en.evicted || !en.isLeased || now-en.reportedAt() <= 10*time.Millisecond {
		return
	}
	en.reportDue = true
	en.releaseDue = en.demand.arrived == 0 && en.demand.rate < 0.01 && !en.slots.isInUse()
	e.outbox.queueReport(en)
}
