package terms

import (
	"math"
	"slices"
)

// Forever is Lifetime.Until for an ID that exists.
const Forever = math.MaxInt64

// Lifetime is the time in which an ID existed.
type Lifetime struct {
	ID          uint64
	From, Until int64

	// HasVanished says that the removal was not recorded, so that Until is an estimate and changes may be missing.
	HasVanished bool
}

// A Span is a time in which a tenant's terms did not change.
type Span struct {
	From, Until int64
	Terms
}

// Terms are what a Span says about a tenant.
type Terms struct {
	ID              uint64 // the smallest of the IDs that existed
	Plan, Quotas    string
	IsReconstructed bool // the tenant may have had other terms
}

// Spans returns the history of a name between two times. The spans do not overlap, because the IDs that exist at the
// same time are one tenant. lifetimes must be ordered by ID.
func Spans(changes []Change, lifetimes []Lifetime, from, until int64) (spans []Span) {
	var cuts []int64
	for _, l := range lifetimes {
		cuts = append(cuts, l.From, l.Until)
	}
	for _, part := range divide(from, until, cuts) {
		existing := slices.DeleteFunc(slices.Clone(lifetimes), func(l Lifetime) bool {
			return part.From < l.From || part.From >= l.Until
		})
		if len(existing) > 0 {
			spans = appendSpans(spans, changes, existing, part.From, part.Until)
		}
	}
	return spans
}

// appendSpans adds the spans of a time in which the same IDs existed.
func appendSpans(spans []Span, changes []Change, existing []Lifetime, from, until int64) []Span {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c Change) bool {
		return !slices.ContainsFunc(existing, func(l Lifetime) bool { return l.ID == c.ID })
	})
	hasVanished := slices.ContainsFunc(existing, func(l Lifetime) bool { return l.HasVanished })
	plans := NewTimeline(changes, Plan).segments()
	quotas := NewTimeline(changes, Quotas).segments()
	var cuts []int64
	for _, s := range slices.Concat(plans, quotas) {
		cuts = append(cuts, s.from)
	}
	for _, span := range divide(from, until, cuts) {
		plan := segmentAt(plans, span.From)
		quota := segmentAt(quotas, span.From)
		span.Terms = Terms{
			ID:              existing[0].ID,
			Plan:            plan.value,
			Quotas:          quota.value,
			IsReconstructed: hasVanished || plan.isReconstructed || quota.isReconstructed,
		}
		switch last := len(spans) - 1; {
		case span.Plan == "": // the first plan of a vanished tenant is unknown
		case last >= 0 && spans[last].Until == span.From && spans[last].Terms == span.Terms:
			spans[last].Until = span.Until
		default:
			spans = append(spans, span)
		}
	}
	return spans
}

// divide splits a time at the cuts that lie within it. The spans have no terms.
func divide(from, until int64, cuts []int64) (parts []Span) {
	cuts = append(cuts, until)
	slices.Sort(cuts)
	for _, cut := range cuts {
		if cut > from && cut <= until {
			parts = append(parts, Span{From: from, Until: cut})
			from = cut
		}
	}
	return parts
}

func segmentAt(segments []segment, at int64) segment {
	next := slices.IndexFunc(segments, func(s segment) bool { return s.from > at })
	if next < 0 {
		next = len(segments)
	}
	return segments[next-1]
}
