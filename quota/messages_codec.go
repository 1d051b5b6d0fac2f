package quota

import (
	"math"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// On the wire, HANDOVER, HOLDING, INQUIRY and ANSWER each have several meanings. A zero key, a zero limit or the kind of
// the limit tells them apart. Only this file knows that: it has a type or a function for each meaning, and converts
// in both directions.

// A ping asks for a sign of life. It is an INQUIRY without a key, which has the stamp in place of a limit.
type ping struct{ stamp uint64 }

// A pong returns the stamp of a ping. It is a HANDOVER without a key, which has the stamp in place of a limit.
type pong struct{ stamp uint64 }

// A crashNotice says that a process has ended without leaving. It is a HOLDING without a key or a limit.
type crashNotice struct{ crashed peers.Process }

// A countInquiry asks a former home for the usage of a key. It is an INQUIRY about a limit with tokens.
type countInquiry struct {
	key   Key
	limit *Limit
}

// A slotInquiry asks a node to report on its slots. It is an INQUIRY about a concurrency limit.
type slotInquiry struct {
	key    Key
	limit  *Limit
	recall bool // the home is short of slots, so the node is to cede its standing share
}

// usage is what a former home hands over of a limit with tokens.
type usage struct {
	key   Key
	limit *Limit
	// seq stays the same when the handover is repeated.
	seq       int64
	missing   float64 // tokens, from the burst
	refunded  int64   // by how many tokens the records of a long quota exceed missing
	isPartial bool    // more tokens may be missing than the sender knows of
}

// A rateCount is the HANDOVER of a rate limit. The new home charges it.
type rateCount struct{ usage }

// A quotaCount is the HANDOVER of a long quota. The new home merges it as the sender's record, with seq as Charged.
type quotaCount struct{ usage }

// A formerRecord is the record of a home before the sender. It is a HOLDING about a long quota.
type formerRecord struct {
	key            Key
	limit          limitID
	home           peers.Process
	charged, taken int64
}

// decodeInquiry returns a ping, a countInquiry or a slotInquiry. It returns nil if the limit has no home here.
func decodeInquiry(m *wire.Inquiry, limits map[limitID]*Limit) any {
	switch l := limits[limitID(m.Limit)]; {
	case m.Key == 0:
		return ping{m.Limit}
	case l == nil || l.Local:
		return nil
	case l.kind() == concurrencyLimit:
		return slotInquiry{Key(m.Key), l, m.Recall}
	default:
		return countInquiry{Key(m.Key), l}
	}
}

// decodeHandover returns a pong, a rateCount or a quotaCount. It returns nil for any other message.
func decodeHandover(m *wire.Handover, limits map[limitID]*Limit) any {
	l := limits[limitID(m.Limit)]
	u := usage{
		key:       Key(m.Key),
		limit:     l,
		seq:       m.Seq,
		missing:   m.Missing,
		refunded:  m.Refunded,
		isPartial: m.IsPartial,
	}
	switch {
	case m.Key == 0 && m.Limit != 0:
		return pong{m.Limit}
	case l == nil || l.kind() == concurrencyLimit:
		return nil
	case l.kind() == longQuota:
		return quotaCount{u}
	default:
		return rateCount{u}
	}
}

// decodeHolding returns a crashNotice or a formerRecord. It returns nil for any other message.
func decodeHolding(m *wire.Handover, limits map[limitID]*Limit) any {
	holder := peers.Process{ID: peers.ID(m.Holder.Node), Incarnation: m.Holder.Incarnation}
	switch l := limits[limitID(m.Limit)]; {
	case m.Key == 0 && m.Limit == 0:
		return crashNotice{holder}
	case l == nil || l.Local || l.kind() == concurrencyLimit:
		return nil
	default:
		return formerRecord{Key(m.Key), limitID(m.Limit), holder, m.Seq, int64(math.Round(m.Missing))}
	}
}

// pendingHandover is an encoded HANDOVER or HOLDING with its receiver.
type pendingHandover struct {
	to peers.ID
	wire.Handover
}

// replaces reports whether h makes an earlier message about the same key obsolete.
func (h *pendingHandover) replaces(earlier pendingHandover) bool {
	return h.Holder == earlier.Holder && h.IsPartial == earlier.IsPartial
}

// isCompleteUsage reports whether a message about a limit with tokens is a usage that is not partial.
func (h *pendingHandover) isCompleteUsage() bool { return h.Holder.Node == 0 && !h.IsPartial }

func headerOf(p peers.Process) wire.Header {
	return wire.Header{Node: uint64(p.ID), Incarnation: p.Incarnation}
}

func (m ping) encode() wire.Inquiry { return wire.Inquiry{Limit: m.stamp} }

func (m pong) to(node peers.ID) pendingHandover {
	return pendingHandover{node, wire.Handover{Limit: m.stamp}}
}

func (m crashNotice) to(node peers.ID) pendingHandover {
	return pendingHandover{node, wire.Handover{Holder: headerOf(m.crashed)}}
}

func (m usage) to(node peers.ID) pendingHandover {
	return pendingHandover{node, wire.Handover{
		Key:       uint64(m.key),
		Limit:     uint64(m.limit.id()),
		Seq:       m.seq,
		Missing:   m.missing,
		Refunded:  m.refunded,
		IsPartial: m.isPartial,
	}}
}

func (m formerRecord) to(node peers.ID) pendingHandover {
	return pendingHandover{node, wire.Handover{
		Key:     uint64(m.key),
		Limit:   uint64(m.limit),
		Seq:     m.charged,
		Missing: float64(m.taken),
		Holder:  headerOf(m.home),
	}}
}

// moveNotice returns the message that tells a node that the count of a key is moving. Gossip can take longer to announce
// a new node than a request waits. Without the notice, the waiting node would take the missing answer for a fault, and
// admit the request. id is that of the call that the notice declines, or zero. The notice is a declining ANSWER with a
// retry time.
func moveNotice(key, id uint64) wire.Answer {
	return wire.Answer{Key: key, ID: id, Declined: true, RetryAfter: minCallGap}
}

func isMoveNotice(a *wire.Answer) bool { return a.Declined && a.RetryAfter > 0 }
