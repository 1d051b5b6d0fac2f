// Package statement turns the ledger's counts into bills that no later edit can change.
//
// The node that admits a request records what its count means, in a Heading (heading.go). A Sheet (sheet.go) has the
// headings, sums and extra amounts of one month, and rows.go derives the rows of a bill from nothing else.
// ownquota.go lets rows share a tenant's own quota. credits.go says what rows draw of prepaid credits, and draws.go keeps
// those amounts after a sheet has expired. encoding.go stores a sheet, and index.go reads a few tenants of it.
// DESIGN.md gives the reasons.
package statement

import (
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/quota/billing"
)

const (
	// maxText bounds each text of a heading, in bytes.
	maxText = 512

	// MaxHeading bounds an encoded heading, in bytes.
	MaxHeading = 8 * maxText

	// lastSecond is the last time that JSON can express: the end of the year 9999.
	lastSecond = 253_402_300_799

	// maxAmount keeps a sum of a few amounts from overflowing.
	maxAmount = 1 << 60
)

var errMalformed = fmt.Errorf("statement: %w", crdt.ErrMalformed)

// A Heading says what the counts of a ledger key mean. It is immutable, and a key has one for each reset and each set
// of terms under which its requests were admitted.
type Heading struct {
	billing.Terms

	Key uint64

	// Reset is the key's last reset when the terms were used, as in ledger.Slot. A heading has only the date of its
	// first use, so nothing else shows which of the earlier terms were used again after a reset.
	Reset int64

	// Reconstructed means that the terms are those of a later time, because the admitting node has recorded none.
	Reconstructed bool

	// Note, if it is not empty, records that an operator has accepted a loss in the month. The heading then has only
	// dates, and the Key of a count without a name if it accepts one.
	Note string
}

// NewNote returns the heading for a note on a month. key may be zero.
func NewNote(month billing.Month, key uint64, text string) Heading {
	dates := billing.Terms{From: month.Start().Unix(), Until: (month + 1).Start().Unix()}
	return Heading{Terms: dates, Key: key, Note: text}
}

// Account returns the key of the statement that belongs to these terms: that of one tenant ID, limit and period. The
// ledger has the statement's extra amount under it.
func Account(t *billing.Terms) uint64 {
	var room [256]byte
	b := room[:0]
	for _, text := range []string{t.Tenant, t.TenantID, t.Limit} {
		b = append(append(b, text...), 0)
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(t.From))
	return xxhash.Sum64(binary.LittleEndian.AppendUint64(b, uint64(t.Until)))
}

func (h *Heading) fields() protofields.Message {
	return protofields.Message{
		1:  &h.Key,
		2:  &h.Tenant,
		3:  &h.TenantID,
		4:  &h.Limit,
		5:  &h.Plan,
		6:  &h.Cost,
		7:  &h.From,
		8:  &h.Until,
		9:  &h.Quota,
		10: &h.Overage,
		11: &h.Shadow,
		12: &h.Reconstructed,
		13: &h.Note,
		14: &h.Reset,
		15: &h.OwnQuota,
		16: &h.Credits,
	}
}

// Encode returns the form that ReadHeading reads. Equal headings have equal encodings.
func (h *Heading) Encode() []byte { return h.fields().Append(nil, maxText) }

// ReadHeading decodes and checks a heading.
func ReadHeading(data []byte) (h Heading, err error) {
	if h.fields().Read(data, maxText) != nil {
		return Heading{}, errMalformed
	}
	hasDates := h.From < h.Until && h.Until <= lastSecond
	if !hasDates || h.Quota > maxAmount || h.Overage > maxAmount {
		return Heading{}, errMalformed
	}
	return h, nil
}
