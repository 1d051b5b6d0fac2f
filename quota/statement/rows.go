package statement

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

// A Row is one count of the ledger with its meaning. Plan and Cost list the values of all its headings, separated by
// commas. Quota and Overage are the highest values, so a lower quota never turns served requests into overage. Rows that
// share an own quota each have their part of it in Quota.
type Row struct {
	billing.Terms
	ledger.Slot

	Used          int64
	Estimated     int64     // the part of Used that is estimated
	Extra         int64     // the row's part of the statement's extra amount
	Since         time.Time // the first use, or the reset; for a reconstructed row, only good for sorting
	Reconstructed bool

	sources quotaSources
}

// BilledOverage returns what the row has used beyond its quota and its extra amount, if it has an overage cap.
func (r *Row) BilledOverage() int64 {
	if r.Overage == 0 {
		return 0
	}
	return r.excess()
}

func (r *Row) excess() int64 { return max(0, r.beyondQuota()-r.Extra) }

func (r *Row) beyondQuota() int64 { return max(0, r.Used-r.Quota) }

// A Bill has the statements of a sheet.
type Bill struct {
	Rows []Row // ordered by tenant, limit, statement and Since

	// Nameless has the sums of the keys without a heading, and Accepted is the total of those that have a note.
	Nameless map[uint64]int64
	Accepted int64

	Notes []string
}

type datedHeading struct {
	Heading
	since int64
}

// Bill derives the rows. The result does not depend on the order in which the sheet was filled.
func (s *Sheet) Bill() Bill {
	bill := Bill{Nameless: map[uint64]int64{}}
	byKey := make(map[uint64][]datedHeading, len(s.Headings))
	isAccepted := map[uint64]bool{}
	notes := map[string]bool{}
	for h, since := range s.Headings {
		if h.Note == "" {
			byKey[h.Key] = append(byKey[h.Key], datedHeading{h, since})
			continue
		}
		isAccepted[h.Key] = true
		notes[h.Note] = true
	}
	bill.Notes = slices.Sorted(maps.Keys(notes))
	resets := make(map[uint64][]int64, len(byKey))
	for slot, amount := range s.Sums {
		switch {
		case byKey[slot.Key] != nil:
			resets[slot.Key] = append(resets[slot.Key], slot.Reset)
		case amount == 0:
		case isAccepted[slot.Key]:
			bill.Accepted += amount
		default:
			bill.Nameless[slot.Key] += amount
		}
	}
	bill.Rows = make([]Row, 0, len(byKey))
	for key, headings := range byKey {
		bill.Rows = s.appendRows(bill.Rows, headings, resets[key])
	}
	slices.SortFunc(bill.Rows, compareRows)
	s.shareAmounts(bill.Rows)
	return bill
}

func compareHeadings(a, b datedHeading) int {
	if a.since != b.since {
		return cmp.Compare(a.since, b.since)
	}
	return slices.Compare(a.Encode(), b.Encode())
}

// summarize returns the terms of a row, given its sorted headings. Reconstructed headings yield to recorded ones, and
// otherwise only the oldest of them counts. One that precedes all recorded ones keeps its amounts, which were in force
// before theirs.
func summarize(headings []datedHeading) Row {
	oldest := headings[0]
	isReconstructed := func(h datedHeading) bool { return h.Reconstructed }
	if slices.ContainsFunc(headings, func(h datedHeading) bool { return !h.Reconstructed }) {
		headings = slices.DeleteFunc(slices.Clone(headings), isReconstructed)
	} else {
		headings = headings[:1]
	}
	first := headings[0]
	row := Row{Terms: first.Terms, Since: time.UnixMilli(first.since).UTC(), Reconstructed: first.Reconstructed}
	row.Key = first.Key
	row.Quota = max(row.Quota, oldest.Quota)
	row.Overage = max(row.Overage, oldest.Overage)
	row.sources.add(&oldest)
	row.sources.add(&first)
	for _, h := range headings[1:] {
		row.Plan = addToList(row.Plan, h.Plan)
		row.Cost = addToList(row.Cost, h.Cost)
		row.Quota = max(row.Quota, h.Quota)
		row.Overage = max(row.Overage, h.Overage)
		row.Shadow = row.Shadow && h.Shadow
		row.OwnQuota = row.OwnQuota || h.OwnQuota
		row.Credits = row.Credits || h.Credits
		row.sources.add(&h)
	}
	return row
}

func addToList(list, item string) string {
	if list == "" || item == "" || slices.Contains(strings.Split(list, ","), item) {
		return cmp.Or(list, item)
	}
	return list + "," + item
}

// appendRows appends a row for each slot of a key. A key without counts has one empty row.
func (s *Sheet) appendRows(rows []Row, headings []datedHeading, resets []int64) []Row {
	slices.SortFunc(headings, compareHeadings)
	if len(resets) == 0 {
		return append(rows, summarize(headings))
	}
	slices.Sort(resets)
	for i, reset := range resets {
		known := headings
		if i+1 < len(resets) { // the next reset has ended the row, so later terms do not apply to it
			end, _ := slices.BinarySearchFunc(headings, resets[i+1], func(h datedHeading, at int64) int {
				return cmp.Compare(h.since, at)
			})
			known = headings[:max(1, end)]
		}
		row := summarize(known)
		if own := headingsAfter(reset, known); len(own) > 0 {
			after := summarize(own)
			row.Terms = after.Terms
			row.sources = after.sources
		}
		row.Reset = reset
		row.Used = s.Sums[row.Slot]
		row.Estimated = min(s.Estimates[row.Slot], row.Used)
		// The ID of a reset is its time.
		if at := time.UnixMilli(min(reset, 1000*lastSecond)).UTC(); at.After(row.Since) {
			row.Since = at
		}
		rows = append(rows, row)
	}
	return rows
}

// headingsAfter returns those of a key's sorted headings whose terms are known to have been used after a reset. A row
// without such headings keeps the key's earlier terms, because it has no requests yet or their node has recorded none.
func headingsAfter(reset int64, headings []datedHeading) (own []datedHeading) {
	for i, h := range headings {
		isOfRow := h.Reset == reset || (h.Reset < reset && h.since >= reset)
		if isOfRow && (i == 0 || !h.Reconstructed) { // a later reconstruction yields, as in summarize
			own = append(own, h)
		}
	}
	return own
}

func compareStatements(a, b *Row) int {
	if order := strings.Compare(a.Tenant, b.Tenant); order != 0 {
		return order
	}
	return cmp.Or(
		strings.Compare(a.Limit, b.Limit),
		cmp.Compare(a.From, b.From),
		cmp.Compare(a.Until, b.Until),
		strings.Compare(a.TenantID, b.TenantID),
	)
}

func compareRows(a, b Row) int {
	if order := compareStatements(&a, &b); order != 0 {
		return order
	}
	return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Reset, b.Reset))
}

// shareAmounts divides the own quota and the extra amount of each statement among its rows, which are sorted.
func (s *Sheet) shareAmounts(rows []Row) {
	for len(rows) > 0 {
		end := 1
		for end < len(rows) && compareStatements(&rows[0], &rows[end]) == 0 {
			end++
		}
		shareOwnQuota(rows[:end])
		for i := 0; i < end && len(s.Extras) > 0; i++ {
			rows[i].Extra = s.extraOf(rows[:end], i)
		}
		rows = rows[end:]
	}
}

// extraFor returns the extra amount that a key can use, and whether another row of the statement shares that amount.
// An amount of 0.9.0 stays with its key until the statement gets an amount.
func (s *Sheet) extraFor(account, key uint64) (amount int64, isSharedBy func(*Row) bool) {
	if e, ok := s.Extras[account]; ok {
		return e.Amount, func(*Row) bool { return true }
	}
	return s.Extras[key].Amount, func(r *Row) bool { return r.Key == key }
}

// extraOf returns the part of a row of a statement. The rows use the amount in their order, and the last has the rest.
func (s *Sheet) extraOf(rows []Row, i int) int64 {
	left, isSharedBy := s.extraFor(Account(&rows[i].Terms), rows[i].Key)
	for earlier := range rows[:i] {
		if isSharedBy(&rows[earlier]) {
			left = max(0, left-rows[earlier].beyondQuota())
		}
	}
	if slices.ContainsFunc(rows[i+1:], func(r Row) bool { return isSharedBy(&r) }) {
		return min(left, rows[i].beyondQuota())
	}
	return left
}

// ExtraLeft returns what a slot may use beyond its quota: the statement's extra amount, less what its other rows have
// used of it. rows is the sheet's Bill.Rows, which need not have the slot yet.
func (s *Sheet) ExtraLeft(rows []Row, account uint64, slot ledger.Slot) int64 {
	left, isSharedBy := s.extraFor(account, slot.Key)
	for i := range rows {
		if r := &rows[i]; r.Slot != slot && isSharedBy(r) && Account(&r.Terms) == account {
			left = max(0, left-r.beyondQuota())
		}
	}
	return left
}
