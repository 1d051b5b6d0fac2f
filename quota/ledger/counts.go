package ledger

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// A Slot identifies a count. A reset starts a new slot, so late batches of the earlier slot are not billed.
type Slot struct {
	Key   uint64 // the key in the limiter, which is different in each month
	Reset int64  // identifies the key's latest reset; zero if it has none
}

// estimatesBit marks the slot of an estimated part. No reset has it, because the ID of a reset is its time.
const estimatesBit = 1 << 61

// Estimates returns the slot that counts the estimated part of s. Its entries are not ByTenant, so that nodes of
// 0.10.0 replicate them without putting them on a bill.
func (s Slot) Estimates() Slot { return Slot{Key: s.Key, Reset: s.Reset | estimatesBit} }

// EstimatesOf is the inverse of Estimates. ok is false if s is an ordinary slot.
func (s Slot) EstimatesOf() (whole Slot, ok bool) {
	return Slot{Key: s.Key, Reset: s.Reset &^ estimatesBit}, s.Reset&estimatesBit != 0
}

// An Entry is an amount that belongs to a slot.
type Entry struct {
	Slot

	Limit    uint64 // the hash of the limit's name
	ByTenant bool   // the limit counts by tenant alone, so the amount is on a bill
	Amount   int64
}

// maxAmount leaves room for the sign and the flag in an encoded amount, and keeps a sum of two from overflowing.
const maxAmount = 1 << 60

func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Limit, b.Limit), cmp.Compare(a.Reset, b.Reset), cmp.Compare(a.Key, b.Key))
}

// counts is an immutable list of entries, sorted by compareEntries. An entry takes about ten bytes:
//
//	uvarint  zigzag(Amount)<<1, plus 1 if the next two fields are present; otherwise those of the previous entry apply
//	fixed64  Limit
//	uvarint  Reset<<1, plus 1 for ByTenant
//	fixed64  Key
type counts []byte

// newCounts adds up the entries of each slot. It sorts entries.
func newCounts(entries []Entry) counts {
	slices.SortFunc(entries, compareEntries)
	var w countsWriter
	for len(entries) > 0 {
		sum := entries[0]
		entries = entries[1:]
		for len(entries) > 0 && compareEntries(sum, entries[0]) == 0 {
			sum.Amount = add(sum.Amount, entries[0].Amount)
			entries = entries[1:]
		}
		w.write(sum)
	}
	return w.finish()
}

func add(a, b int64) int64 { return clamp(clamp(a) + clamp(b)) }

func clamp(amount int64) int64 { return min(max(amount, -maxAmount), maxAmount) }

func (c counts) all() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		r := countsReader{rest: c}
		for r.next() && yield(r.entry) {
		}
	}
}

// isValid reports whether c is well formed and sorted.
func (c counts) isValid() bool {
	r := countsReader{rest: c}
	var last Entry
	for i := 0; r.next(); i++ {
		if i > 0 && compareEntries(last, r.entry) >= 0 {
			return false
		}
		last = r.entry
	}
	return !r.isMalformed
}

// combine returns the entries of both lists. join computes the amount of a slot that is in both.
func combine(a, b counts, join func(a, b int64) int64) counts {
	w := countsWriter{data: make([]byte, 0, len(a)+len(b))}
	left := countsReader{rest: a}
	right := countsReader{rest: b}
	hasLeft := left.next()
	hasRight := right.next()
	for hasLeft || hasRight {
		order := compareEntries(left.entry, right.entry)
		switch {
		case !hasRight, hasLeft && order < 0:
			w.write(left.entry)
			hasLeft = left.next()
		case !hasLeft, order > 0:
			w.write(right.entry)
			hasRight = right.next()
		default:
			both := left.entry
			both.Amount = join(both.Amount, right.entry.Amount)
			both.ByTenant = both.ByTenant || right.entry.ByTenant
			w.write(both)
			hasLeft = left.next()
			hasRight = right.next()
		}
	}
	return w.finish()
}

type countsWriter struct {
	data []byte
	last Entry
}

// write appends an entry, unless its amount is zero.
func (w *countsWriter) write(e Entry) {
	if e.Amount == 0 {
		return
	}
	startsGroup := e.Limit != w.last.Limit || e.Reset != w.last.Reset || e.ByTenant != w.last.ByTenant
	w.data = binary.AppendUvarint(w.data, protowire.EncodeZigZag(clamp(e.Amount))<<1|protowire.EncodeBool(startsGroup))
	if startsGroup {
		w.data = binary.LittleEndian.AppendUint64(w.data, e.Limit)
		w.data = binary.AppendUvarint(w.data, uint64(e.Reset)<<1|protowire.EncodeBool(e.ByTenant))
	}
	w.data = binary.LittleEndian.AppendUint64(w.data, e.Key)
	w.last = e
}

// finish returns the list without spare capacity, because it may be kept for weeks.
func (w *countsWriter) finish() counts { return slices.Clone(w.data) }

type countsReader struct {
	rest        []byte
	entry       Entry
	isMalformed bool
}

// next reads the next entry. It returns false at the end, and if the list is malformed.
func (r *countsReader) next() bool {
	if len(r.rest) == 0 {
		return false
	}
	head := r.uvarint()
	r.entry.Amount = protowire.DecodeZigZag(head >> 1)
	if head&1 == 1 {
		r.entry.Limit = r.fixed64()
		group := r.uvarint()
		r.entry.Reset = int64(group >> 1)
		r.entry.ByTenant = group&1 == 1
	}
	r.entry.Key = r.fixed64()
	return !r.isMalformed
}

func (r *countsReader) uvarint() uint64 {
	value, n := protowire.ConsumeVarint(r.rest)
	r.skip(n)
	return value
}

func (r *countsReader) fixed64() uint64 {
	value, n := protowire.ConsumeFixed64(r.rest)
	r.skip(n)
	return value
}

func (r *countsReader) skip(n int) {
	if n < 0 {
		r.isMalformed = true
		r.rest = nil
		return
	}
	r.rest = r.rest[n:]
}
