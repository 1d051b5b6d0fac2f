package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// maxEarlyDatagrams is enough for the first handovers and reports, and less than half a megabyte.
const maxEarlyDatagrams = 256

// An earlyDatagram comes from a process that this node does not know yet. Two nodes don't learn of each other at the
// same moment. If their first datagrams were dropped, a key would need further round trips to move.
type earlyDatagram struct {
	sender    wire.Header
	data      []byte
	arrivedAt time.Duration
}

// keepEarly keeps a copy of a datagram, unless too many are kept already.
func (e *Engine) keepEarly(now time.Duration, sender wire.Header, data []byte) {
	if len(e.early) < maxEarlyDatagrams {
		e.early = append(e.early, earlyDatagram{sender, slices.Clone(data), now})
	}
}

// receiveEarly processes the kept datagrams whose senders have become members.
func (e *Engine) receiveEarly(now time.Duration) {
	e.expireEarly(now)
	all := e.early
	e.early = nil
	for _, d := range all {
		p := e.peers.Get(peers.ID(d.sender.Node))
		if p != nil && p != e.self && p.Incarnation == d.sender.Incarnation {
			_ = e.receive(now, d.data) // it was decoded before
		} else {
			e.early = append(e.early, d)
		}
	}
}

// expireEarly drops the datagrams whose answers would come too late for a waiting request.
func (e *Engine) expireEarly(now time.Duration) {
	e.early = slices.DeleteFunc(e.early, func(d earlyDatagram) bool { return now > d.arrivedAt+transitTime })
}
