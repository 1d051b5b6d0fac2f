package statement

import (
	"cmp"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"sort"

	"github.com/cespare/xxhash/v2"
)

// A Draw is what one tenant ID has used of one limit in a month, and how much of that it has paid with credits.
type Draw struct{ Used, Drawn int64 }

// Fund returns the key under which the draws of a tenant ID and a limit are kept.
func Fund(tenant, tenantID, limit string) uint64 {
	return xxhash.Sum64String(tenant + "\x00" + tenantID + "\x00" + limit)
}

func (r *Row) fund() uint64 { return Fund(r.Tenant, r.TenantID, r.Limit) }

// Plus returns the sum of two draws.
func (d Draw) Plus(other Draw) Draw {
	return Draw{min(d.Used+other.Used, maxAmount), min(d.Drawn+other.Drawn, maxAmount)}
}

// DrawOf adds up the rows that belong to some funds.
func DrawOf(rows []Row, funds []uint64) (sum Draw) {
	for i := range rows {
		if r := &rows[i]; slices.Contains(funds, r.fund()) {
			sum = sum.Plus(r.draw())
		}
	}
	return sum
}

func (r *Row) draw() Draw { return Draw{min(max(0, r.Used), maxAmount), min(r.Drawn(), maxAmount)} }

// Draws has the draws of one month, which outlast its sheet. It is immutable, and its zero value has none.
//
// A node keeps the draws of all months in memory, so they stay encoded. Each is a fund as a little-endian number of
// 8 bytes, followed by Used and Drawn as varints. They are in the order of their funds.
type Draws struct {
	data   []byte
	starts []int // where every drawsPerSearch-th draw begins
}

const (
	fundSize = 8

	// drawsPerSearch is how many draws a lookup decodes at most.
	drawsPerSearch = 16
)

// Draws returns the draw of each fund that has a heading with Terms.Credits, even if it has drawn nothing.
func (s *Sheet) Draws() Draws {
	byFund := map[uint64]Draw{}
	for h := range s.Headings {
		if h.Credits {
			byFund[Fund(h.Tenant, h.TenantID, h.Limit)] = Draw{}
		}
	}
	if len(byFund) == 0 {
		return Draws{}
	}
	rows := s.Bill().Rows
	for i := range rows {
		fund := rows[i].fund()
		if sum, isMarked := byFund[fund]; isMarked {
			byFund[fund] = sum.Plus(rows[i].draw())
		}
	}
	return newDraws(byFund)
}

func newDraws(byFund map[uint64]Draw) Draws {
	var data []byte
	for _, fund := range slices.Sorted(maps.Keys(byFund)) {
		data = binary.LittleEndian.AppendUint64(data, fund)
		data = binary.AppendUvarint(data, uint64(byFund[fund].Used))
		data = binary.AppendUvarint(data, uint64(byFund[fund].Drawn))
	}
	d, _ := ReadDraws(data) // Plus has bounded the amounts
	return d
}

// ReadDraws checks and copies a result of Encode.
func ReadDraws(data []byte) (Draws, error) {
	d := Draws{data: slices.Clone(data)}
	var last uint64
	for i, at := 0, 0; at < len(data); i++ {
		fund, _, size := readDraw(data[at:])
		if size == 0 || (i > 0 && fund <= last) {
			return Draws{}, errMalformed
		}
		if i%drawsPerSearch == 0 {
			d.starts = append(d.starts, at)
		}
		last = fund
		at += size
	}
	return d, nil
}

// readDraw decodes the first draw. size is zero if it is malformed.
func readDraw(data []byte) (fund uint64, d Draw, size int) {
	if len(data) < fundSize {
		return 0, Draw{}, 0
	}
	size = fundSize
	for _, field := range [...]*int64{&d.Used, &d.Drawn} {
		amount, n := binary.Uvarint(data[size:])
		if n <= 0 || amount > maxAmount {
			return 0, Draw{}, 0
		}
		*field = int64(amount)
		size += n
	}
	return binary.LittleEndian.Uint64(data), d, size
}

// Encode returns the form that ReadDraws reads, which must not be changed. Equal draws have equal encodings.
func (d Draws) Encode() []byte { return d.data }

// IsEmpty reports whether the month has no heading with Terms.Credits.
func (d Draws) IsEmpty() bool { return len(d.data) == 0 }

// from yields the draws from an offset on, with their funds.
func (d Draws) from(at int) iter.Seq2[uint64, Draw] {
	return func(yield func(uint64, Draw) bool) {
		for rest := d.data[at:]; len(rest) > 0; {
			fund, draw, size := readDraw(rest)
			if !yield(fund, draw) {
				return
			}
			rest = rest[size:]
		}
	}
}

// Of adds up the draws of some funds.
func (d Draws) Of(funds []uint64) (sum Draw) {
	for _, wanted := range funds {
		isLater := func(i int) bool { return binary.LittleEndian.Uint64(d.data[d.starts[i]:]) > wanted }
		later := sort.Search(len(d.starts), isLater)
		if later == 0 {
			continue
		}
		for fund, draw := range d.from(d.starts[later-1]) {
			if fund == wanted {
				sum = sum.Plus(draw)
			}
			if fund >= wanted {
				break
			}
		}
	}
	return sum
}

// Join merges two copies of a month whose sheets are gone. For each fund, the copy that knows of more use wins. If both
// know of the same use, the smaller draw wins, because the other copy may lack an extra amount or a raised quota.
func (d Draws) Join(other Draws) Draws {
	byFund := maps.Collect(d.from(0))
	for fund, theirs := range other.from(0) {
		own, isKnown := byFund[fund]
		if !isKnown || cmp.Or(cmp.Compare(theirs.Used, own.Used), cmp.Compare(own.Drawn, theirs.Drawn)) > 0 {
			byFund[fund] = theirs
		}
	}
	return newDraws(byFund)
}
