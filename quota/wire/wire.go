// Package wire encodes the datagrams with which nodes share limits, and the stored records
// of long quotas. It handles only numbers, and knows nothing about limits. Package quota gives
// some messages further meanings, which quota/messages_codec.go lists.
//
// A datagram is a header and any number of messages:
//
//	header   u8 version, u64 node, u32 incarnation
//	message  u8 kind and flags, u64 key, then by kind
//	REPORT   u64 limit, seq, base, count-base, demand, want, [claim], [entry id]
//	RELEASE  u64 limit, seq, base, count-base, [entry id]
//	LEASE    seq, count, tokens, rate, deny, u8 or u32 level
//	RELEASED seq, count
//	RECALL
//	HANDOVER u64 limit, seq, missing, [refunded]
//	CALL     u64 limit, id, cost, [deposit]
//	ANSWER   id, remaining, retry after, next token
//	INQUIRY  u64 limit
//	LEAVING
//	STANDING as REPORT
//	HOLDING  as HANDOVER, then u64 node, u32 incarnation, age
//
// u8 to u64 are little-endian, all others are uvarints. Tokens, rates and demands are in
// thousandths (those of LEASE with zig-zag encoding), deny is in milliseconds, level in
// parts of its type's maximum. Leased tokens and rates are rounded down, deny is rounded up. Counters are
// cumulative, so reports may arrive in any order and several times. The cost of a CALL is
// in whole tokens with zig-zag encoding, and the times of ANSWER and HOLDING are in milliseconds.
package wire

import (
	"encoding/binary"
	"errors"
	"math"
	"time"
)

// Sizes in bytes.
const (
	HeaderSize  = 13
	MaxDatagram = 1372
	MaxMessage  = 96 // the largest size of one message, in bytes
)

const (
	version  = 1
	maxCount = 1 << 40 // tokens since the last acknowledged report; more is invalid
	// maxAmount bounds an encoded amount, whether its unit is a token or a thousandth of a token.
	maxAmount = 1 << 50
	maxSeq    = 1 << 60
	maxDeny   = int64(time.Hour / time.Millisecond)
)

// appendCount appends n, limited to the bounds that the decoder accepts.
func appendCount(b []byte, n, limit int64) []byte {
	return binary.AppendUvarint(b, uint64(min(max(n, 0), limit)))
}

// epsilon is the rounding error that sums of fractional tokens may have.
const epsilon = 1e-9

// thousandths converts amount to a bounded integer, rounded down. NaN becomes 0.
func thousandths(amount float64) int64 {
	switch {
	case amount*1000 >= maxAmount:
		return maxAmount
	case amount*1000 <= -maxAmount:
		return -maxAmount
	case amount != amount: // NaN
		return 0
	}
	return int64(math.Floor(amount * 1000))
}

// A Kind is a kind of message.
type Kind byte

// The kinds of messages.
const (
	KindReport Kind = 1 + iota
	KindRelease
	KindLease
	KindReleased
	KindRecall
	KindHandover
	KindCall
	KindAnswer
	KindInquiry
	KindLeaving
	KindHolding
	kindStanding // a REPORT with Standing; it is decoded as KindReport

	kindMask = 0x0f
	// flagStarving means "starving" in REPORT, "saturated" in LEASE, "recall" in INQUIRY, "partial" in HANDOVER, "has
	// left" in HOLDING, and "may lack counts" in LEAVING.
	flagStarving = 0x10
	flagClaim    = 0x20 // in LEASE: crowded; in HANDOVER: refunded follows
	flagEntryID  = 0x40 // in LEASE: the level is exact
	flagUnknown  = 0x80
)

// ErrMalformed is returned for a datagram that was dropped as a whole.
var ErrMalformed = errors.New("malformed limits datagram")

// A Report is the message REPORT or RELEASE, from a node to the home of a key.
type Report struct {
	Key         uint64
	Limit       uint64
	Seq         int64
	EntryID     int64   // identifies the sender's entry by its creation time; 0 once a report of it was answered
	Base, Count int64   // the sender's counters: tokens that a home has charged, and tokens admitted
	Demand      float64 // tokens/s
	Claim       float64 // tokens/s leased by a former home
	Want        int64   // tokens that waiting or next requests need; slots wanted
	Starving    bool    // requests were denied or wait
	Release     bool    // the lease is given back

	// Standing means that Claim is the sender's standing share of a concurrency limit, and not a lease.
	// A release can't have it.
	Standing bool
}

// A Grant is the message LEASE or RELEASED, a home's answer to a report.
type Grant struct {
	Key uint64
	// Seq and Count are copied from the report. Usage up to Count is charged.
	Seq, Count int64
	Tokens     float64       // leased at once; negative = part of a debt
	Rate       float64       // leased, tokens/s or slots
	Deny       time.Duration // deny requests for this time
	Level      float64       // how full the pool is, 0..1
	Released   bool          // answers a release; there is no lease

	// Saturated means that more reports would not help the node now: it sends at most one a
	// period. With a rate, demand exceeds the limit, and the node got over 80 % of what it
	// should. With slots, demand exceeds the limit, and the node got fewer than it needs.
	Saturated bool

	// Crowded means that requests queue for these slots at other nodes: the node gives back at
	// once what it does not use.
	Crowded bool

	// HasExactLevel means that Level is not rounded down to 1/255. Only nodes that know monthly quotas can decode it.
	HasExactLevel bool
}

// A Handover is the message HANDOVER: how many tokens are missing from a key's pool. A
// former home sends it to the new one. For a long quota, Seq is what the sender has charged in total.
// For a concurrency limit, Missing is the number of slots that the sender itself holds.
type Handover struct {
	Key   uint64
	Limit uint64
	// Seq stays the same when the message is repeated.
	Seq     int64
	Missing float64

	// IsPartial means that more tokens may be missing than the sender knows of. The new home charges the handover,
	// and keeps waiting.
	IsPartial bool

	// Refunded is by how many tokens the records of a long quota exceed Missing, because they were written before a
	// refund.
	Refunded int64

	// With a Holder, this is the message HOLDING, which is the handover of an earlier home of a long quota.
	Holder Header

	// Age and HasLeft belong to the format of HOLDING, but only nodes of 0.10.0 use them.
	Age     time.Duration
	HasLeft bool
}

// A Header identifies the sender, because gossip does not tell the receiver who sent a
// datagram.
type Header struct {
	Node        uint64
	Incarnation uint32
}

// Append appends the encoding of h.
func (h Header) Append(b []byte) []byte {
	b = append(b, version)
	b = binary.LittleEndian.AppendUint64(b, h.Node)
	return binary.LittleEndian.AppendUint32(b, h.Incarnation)
}

// Append appends the encoding of r.
func (r *Report) Append(b []byte) []byte {
	k := byte(KindReport)
	if r.Release {
		k = byte(KindRelease)
	} else if r.Standing {
		k = byte(kindStanding)
	}
	if r.Starving {
		k |= flagStarving
	}
	if r.Claim > 0 {
		k |= flagClaim
	}
	if r.EntryID > 0 {
		k |= flagEntryID
	}
	b = binary.LittleEndian.AppendUint64(append(b, k), r.Key)
	b = binary.LittleEndian.AppendUint64(b, r.Limit)
	b = appendCount(b, r.Seq, maxSeq)
	b = appendCount(b, r.Base, maxSeq)
	b = appendCount(b, r.Count-r.Base, maxCount)
	if !r.Release {
		b = appendCount(b, thousandths(r.Demand+0.0005), maxAmount)
		b = appendCount(b, r.Want, maxCount)
	}
	if r.Claim > 0 {
		b = appendCount(b, thousandths(r.Claim), maxAmount)
	}
	if r.EntryID > 0 {
		b = appendCount(b, r.EntryID, maxSeq)
	}
	return b
}

// Append appends the encoding of g.
func (g *Grant) Append(b []byte) []byte {
	k := byte(KindLease)
	if g.Released {
		k = byte(KindReleased)
	}
	if g.Saturated {
		k |= flagStarving
	}
	if g.Crowded {
		k |= flagClaim
	}
	if g.HasExactLevel {
		k |= flagEntryID
	}
	b = binary.LittleEndian.AppendUint64(append(b, k), g.Key)
	b = appendCount(b, g.Seq, maxSeq)
	b = appendCount(b, g.Count, 2*maxSeq)
	if g.Released {
		return b
	}
	b = binary.AppendVarint(b, thousandths(g.Tokens+epsilon/1000))
	b = appendCount(b, thousandths(g.Rate+epsilon/1000), maxAmount)
	b = appendCount(b, int64((g.Deny+time.Millisecond-1)/time.Millisecond), maxDeny)
	level := min(max(g.Level, 0), 1)
	if g.HasExactLevel {
		return binary.LittleEndian.AppendUint32(b, uint32(math.Round(math.MaxUint32*level)))
	}
	return append(b, byte(255*level))
}

// AppendRecall appends the message RECALL: the home wants a report on the key now.
func AppendRecall(b []byte, key uint64) []byte {
	return binary.LittleEndian.AppendUint64(append(b, byte(KindRecall)), key)
}

// Append appends the encoding of h.
func (h *Handover) Append(b []byte) []byte {
	kind := KindHandover
	if h.Holder.Node != 0 {
		kind = KindHolding
	}
	k := byte(kind)
	if h.HasLeft || h.IsPartial {
		k |= flagStarving
	}
	hasRefunded := kind == KindHandover && h.Refunded > 0
	if hasRefunded {
		k |= flagClaim
	}
	b = binary.LittleEndian.AppendUint64(append(b, k), h.Key)
	b = binary.LittleEndian.AppendUint64(b, h.Limit)
	b = appendCount(b, h.Seq, maxSeq)
	b = appendCount(b, thousandths(h.Missing+0.0005), maxAmount)
	if hasRefunded {
		b = appendCount(b, h.Refunded, maxAmount)
	}
	if kind == KindHandover {
		return b
	}
	b = binary.LittleEndian.AppendUint64(b, h.Holder.Node)
	b = binary.LittleEndian.AppendUint32(b, h.Holder.Incarnation)
	return appendCount(b, h.Age.Milliseconds(), maxDeny)
}

// An Inquiry is the message INQUIRY, with which the home of a key asks another node what it knows of
// the key.
type Inquiry struct {
	Key    uint64
	Limit  uint64
	Recall bool // the home is short of slots, so the node is to cede its standing share
}

// Append appends the encoding of q.
func (q *Inquiry) Append(b []byte) []byte {
	k := byte(KindInquiry)
	if q.Recall {
		k |= flagStarving
	}
	b = binary.LittleEndian.AppendUint64(append(b, k), q.Key)
	return binary.LittleEndian.AppendUint64(b, q.Limit)
}

// A Leaving is the message LEAVING: the sender is no longer the home of any key.
type Leaving struct {
	// MayLackCounts says that not all of the receiver's counts are in this datagram. Either they did not fit, or another
	// node has just joined or left, so that they may have gone to that node.
	MayLackCounts bool
}

// Append appends the encoding of l.
func (l Leaving) Append(b []byte) []byte {
	k := byte(KindLeaving)
	if l.MayLackCounts {
		k |= flagStarving
	}
	return binary.LittleEndian.AppendUint64(append(b, k), 0)
}

// A Message is one message of a datagram.
type Message struct {
	Kind     Kind
	Report   Report   // REPORT, RELEASE
	Grant    Grant    // LEASE, RELEASED
	Key      uint64   // RECALL
	Handover Handover // HANDOVER, HOLDING
	Call     Call     // CALL
	Answer   Answer   // ANSWER
	Inquiry  Inquiry  // INQUIRY
	Leaving  Leaving  // LEAVING
}

// Decode reads a datagram into msgs. Messages with a value out of bounds are dropped and
// counted in invalid. A message of a later version ends the datagram. If the datagram is
// truncated or not one of this package, none of it is used.
func Decode(data []byte, msgs []Message) (h Header, all []Message, invalid int, err error) {
	d := decoder{rest: data}
	if d.byte() != version {
		return Header{}, nil, 0, ErrMalformed
	}
	h = Header{Node: d.u64(), Incarnation: d.u32()}
	for len(d.rest) > 0 && !d.malformed {
		d.outOfRange = false
		m, ok := d.message()
		if !ok {
			break
		}
		if d.outOfRange {
			invalid++
			continue
		}
		msgs = append(msgs, m)
	}
	if d.malformed {
		return Header{}, nil, 0, ErrMalformed
	}
	return h, msgs, invalid, nil
}

// decoder reads values from the front of rest.
type decoder struct {
	rest                  []byte
	malformed, outOfRange bool // rest ended early or is no varint; a value was out of its bounds
}

func (d *decoder) message() (m Message, known bool) {
	k := d.byte()
	m.Kind = Kind(k & kindMask)
	if m.Kind < KindReport || m.Kind > kindStanding || k&flagUnknown != 0 {
		return m, false
	}
	key := d.u64()
	switch m.Kind {
	case KindReport, KindRelease:
		m.Report = d.report(k, key)
	case kindStanding:
		m.Kind = KindReport
		m.Report = d.report(k, key)
		m.Report.Standing = true
	case KindLease, KindReleased:
		m.Grant = d.grant(k, key)
	case KindHandover, KindHolding:
		m.Handover = d.handover(m.Kind, key)
		m.Handover.IsPartial = m.Kind == KindHandover && k&flagStarving != 0
		m.Handover.HasLeft = m.Kind == KindHolding && k&flagStarving != 0
		if m.Kind == KindHandover && k&flagClaim != 0 {
			m.Handover.Refunded = d.uvarint(maxAmount)
		}
	case KindInquiry:
		m.Inquiry = Inquiry{Key: key, Limit: d.u64(), Recall: k&flagStarving != 0}
	case KindLeaving:
		m.Leaving.MayLackCounts = k&flagStarving != 0
	case KindCall:
		m.Call = d.call(k, key)
	case KindAnswer:
		m.Answer = d.answer(k, key)
	default:
		m.Key = key
	}
	return m, true
}

func (d *decoder) report(k byte, key uint64) Report {
	r := Report{Key: key, Limit: d.u64(), Starving: k&flagStarving != 0, Release: k&kindMask == byte(KindRelease)}
	r.Seq = d.uvarint(maxSeq)
	r.Base = d.uvarint(maxSeq)
	r.Count = r.Base + d.uvarint(maxCount)
	if !r.Release {
		r.Demand = float64(d.uvarint(maxAmount)) / 1000
		r.Want = d.uvarint(maxCount)
	}
	if k&flagClaim != 0 {
		r.Claim = float64(d.uvarint(maxAmount)) / 1000
	}
	if k&flagEntryID != 0 {
		r.EntryID = d.uvarint(maxSeq)
	}
	return r
}

func (d *decoder) handover(kind Kind, key uint64) Handover {
	h := Handover{Key: key, Limit: d.u64(), Seq: d.uvarint(maxSeq), Missing: float64(d.uvarint(maxAmount)) / 1000}
	if kind == KindHolding {
		h.Holder = Header{Node: d.u64(), Incarnation: d.u32()}
		h.Age = time.Duration(d.uvarint(maxDeny)) * time.Millisecond
		d.outOfRange = d.outOfRange || h.Holder.Node == 0
	}
	return h
}

func (d *decoder) grant(k byte, key uint64) Grant {
	g := Grant{
		Key:       key,
		Saturated: k&flagStarving != 0,
		Crowded:   k&flagClaim != 0,
		Released:  k&kindMask == byte(KindReleased),
	}
	g.Seq = d.uvarint(maxSeq)
	g.Count = d.uvarint(2 * maxSeq)
	if g.Released {
		return g
	}
	g.Tokens = float64(d.varint(maxAmount)) / 1000
	g.Rate = float64(d.uvarint(maxAmount)) / 1000
	g.Deny = time.Duration(d.uvarint(maxDeny)) * time.Millisecond
	g.HasExactLevel = k&flagEntryID != 0
	if g.HasExactLevel {
		g.Level = float64(d.u32()) / math.MaxUint32
	} else {
		g.Level = float64(d.byte()) / 255
	}
	return g
}

func (d *decoder) take(n int) []byte {
	if d.malformed || len(d.rest) < n {
		d.malformed = true
		return make([]byte, 8)[:n]
	}
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) byte() byte  { return d.take(1)[0] }
func (d *decoder) u32() uint32 { return binary.LittleEndian.Uint32(d.take(4)) }
func (d *decoder) u64() uint64 { return binary.LittleEndian.Uint64(d.take(8)) }

// uvarint reads an integer of at most limit.
func (d *decoder) uvarint(limit int64) int64 {
	v, n := binary.Uvarint(d.rest)
	if d.malformed || n <= 0 {
		d.malformed = true
		return 0
	}
	d.rest = d.rest[n:]
	if v > uint64(limit) {
		d.outOfRange = true
		return 0
	}
	return int64(v)
}

// varint reads a signed integer whose absolute value is at most limit.
func (d *decoder) varint(limit int64) int64 {
	v, n := binary.Varint(d.rest)
	if d.malformed || n <= 0 {
		d.malformed = true
		return 0
	}
	d.rest = d.rest[n:]
	if v > limit || v < -limit {
		d.outOfRange = true
		return 0
	}
	return v
}
