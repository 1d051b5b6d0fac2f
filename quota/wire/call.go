package wire

import (
	"encoding/binary"
	"time"
)

// Flags of CALL and ANSWER.
const (
	flagPlain    = flagStarving
	flagDeposit  = flagClaim
	flagAllowed  = flagStarving
	flagDeclined = flagClaim
	flagBusy     = flagEntryID
)

// maxRetry bounds the times in an ANSWER, in milliseconds. It is about 35 years.
const maxRetry = 1 << 40

// A Call is the message CALL, which asks the home of a key to decide on one request.
type Call struct {
	Key   uint64
	Limit uint64
	ID    uint64 // positive, and unique for an incarnation of the sender
	Cost  int64  // zero only asks, and a negative cost is a refund
	Plain bool   // the call is free if it is rejected

	// Deposit is taken besides the cost of an allowed call, even if less is left. Nodes of 0.10.0 cannot decode it.
	Deposit int64
}

// An Answer is the message ANSWER, a home's decision on a Call.
type Answer struct {
	Key        uint64
	ID         uint64 // the ID of the call
	Allowed    bool
	Declined   bool          // the node cannot decide, and has charged nothing
	Busy       bool          // it has declined because it gets too many calls
	Remaining  int64         // tokens that are left after the call
	RetryAfter time.Duration // if rejected: until the same call would be allowed
	NextToken  time.Duration // if rejected: until a call that costs 1 would be allowed
}

// Append appends the encoding of c.
func (c *Call) Append(b []byte) []byte {
	k := byte(KindCall)
	if c.Plain {
		k |= flagPlain
	}
	if c.Deposit > 0 {
		k |= flagDeposit
	}
	b = binary.LittleEndian.AppendUint64(append(b, k), c.Key)
	b = binary.LittleEndian.AppendUint64(b, c.Limit)
	b = binary.AppendUvarint(b, min(c.ID, maxSeq))
	b = binary.AppendVarint(b, min(max(c.Cost, -maxAmount), maxAmount))
	if c.Deposit > 0 {
		b = appendCount(b, c.Deposit, maxAmount)
	}
	return b
}

// Append appends the encoding of a. Times are rounded up to milliseconds.
func (a *Answer) Append(b []byte) []byte {
	k := byte(KindAnswer)
	if a.Allowed {
		k |= flagAllowed
	}
	if a.Declined {
		k |= flagDeclined
	}
	if a.Busy {
		k |= flagBusy
	}
	b = binary.LittleEndian.AppendUint64(append(b, k), a.Key)
	b = binary.AppendUvarint(b, min(a.ID, maxSeq))
	b = appendCount(b, a.Remaining, maxAmount)
	b = appendCount(b, (a.RetryAfter + time.Millisecond - 1).Milliseconds(), maxRetry)
	return appendCount(b, (a.NextToken + time.Millisecond - 1).Milliseconds(), maxRetry)
}

func (d *decoder) call(k byte, key uint64) Call {
	c := Call{
		Key:   key,
		Limit: d.u64(),
		ID:    uint64(d.uvarint(maxSeq)),
		Cost:  d.varint(maxAmount),
		Plain: k&flagPlain != 0,
	}
	if k&flagDeposit != 0 {
		c.Deposit = d.uvarint(maxAmount)
	}
	return c
}

func (d *decoder) answer(k byte, key uint64) Answer {
	return Answer{
		Key:        key,
		Allowed:    k&flagAllowed != 0,
		Declined:   k&flagDeclined != 0,
		Busy:       k&flagBusy != 0,
		ID:         uint64(d.uvarint(maxSeq)),
		Remaining:  d.uvarint(maxAmount),
		RetryAfter: time.Duration(d.uvarint(maxRetry)) * time.Millisecond,
		NextToken:  time.Duration(d.uvarint(maxRetry)) * time.Millisecond,
	}
}
