package statement

import (
	"cmp"
	"slices"

	"github.com/meshgw/meshgw/quota/ledger"
)

// Each plan can have a count and a row of its own, but a tenant's own quota is granted once. The rows of a statement
// that have a heading with Terms.OwnQuota therefore form a group, which shares that quota. A row that begins with a
// reset starts the next group.

// quotaSources has what the headings of a row say about its quota, before the rows of a group have shared it.
type quotaSources struct {
	own      int64 // the highest own quota of the row, and after shareOwnQuota that of its group
	ownSince int64 // when the row was first used under an own quota, in milliseconds since 1970
	unshared int64 // the highest quota of the other headings
}

// add must get the headings in the order of their dates.
func (q *quotaSources) add(h *datedHeading) {
	if !h.OwnQuota {
		q.unshared = max(q.unshared, h.Quota)
		return
	}
	q.own = max(q.own, h.Quota)
	q.ownSince = cmp.Or(q.ownSince, h.since)
}

// WholeQuota returns the highest quota that has applied to the row. Quota is less if other rows share an own quota.
func (r *Row) WholeQuota() int64 { return max(r.sources.own, r.sources.unshared) }

// shareOwnQuota divides the own quota of each group among its rows. It gets the sorted rows of one statement.
func shareOwnQuota(rows []Row) {
	var group []*Row
	for i := range rows {
		if rows[i].Reset != 0 {
			shareInGroup(group)
			group = nil
		}
		if rows[i].OwnQuota {
			group = append(group, &rows[i])
		}
	}
	shareInGroup(group)
}

// shareInGroup lets the rows use the quota in the order in which they came under it, and gives the last row the rest.
// They also share the overage cap and the mark for credits, because the excess can fall on a row that has neither.
func shareInGroup(group []*Row) {
	if len(group) < 2 {
		return
	}
	slices.SortStableFunc(group, func(a, b *Row) int { return cmp.Compare(a.sources.ownSince, b.sources.ownSince) })
	var whole, overage int64
	hasCredits := false
	for _, r := range group {
		whole = max(whole, r.sources.own)
		overage = max(overage, r.Overage)
		hasCredits = hasCredits || r.Credits
	}
	left := whole
	for i, r := range group {
		part := left
		if i+1 < len(group) {
			part = min(left, max(0, r.Used))
		}
		left -= part
		r.sources.own = whole
		r.Quota = max(part, r.sources.unshared)
		r.Overage = overage
		r.Credits = hasCredits
	}
}

// A Share says how the other rows of a statement affect what one slot may use.
type Share struct {
	Extra         int64 // the statement's extra amount, less what the rows outside the slot's group have used of it
	UsedElsewhere int64 // by the other rows of the slot's group
}

// ShareOf returns the share of a slot that is used under an own quota. rows is the sheet's Bill.Rows, which need not
// have the slot yet.
func (s *Sheet) ShareOf(rows []Row, account uint64, slot ledger.Slot) (share Share) {
	var group, outside []*Row
	hasSlot := false
	isPastGroup := false
	for i := range rows {
		r := &rows[i]
		if Account(&r.Terms) != account {
			continue
		}
		if r.Reset != 0 && hasSlot {
			isPastGroup = true
		} else if r.Reset != 0 {
			outside = append(outside, group...)
			group = nil
		}
		switch {
		case r.Slot == slot:
			hasSlot = true
		case r.OwnQuota && !isPastGroup:
			group = append(group, r)
		default:
			outside = append(outside, r)
		}
	}
	if !hasSlot && slot.Reset != 0 { // its row will start a group
		outside = append(outside, group...)
		group = nil
	}
	for _, r := range group {
		share.UsedElsewhere += r.Used
	}
	left, isSharedBy := s.extraFor(account, slot.Key)
	for _, r := range outside {
		if isSharedBy(r) {
			left = max(0, left-r.beyondQuota())
		}
	}
	share.Extra = left
	return share
}
