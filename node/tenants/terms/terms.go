// Package terms derives a stored tenant's plan and own quotas at any time from the changes that nodes have written.
// The results depend only on the set of changes, so nodes that have the same changes report the same dates.
//
// terms.go finds the current and the pending value of a setting, and spans.go finds the history of a name. The package
// reads no clock. All times are in milliseconds since 1970.
package terms

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Setting says what a Change is about. Its values are stored.
type Setting uint8

// The settings.
const (
	Plan    Setting = 1
	Quotas  Setting = 2 // all own quotas together
	Removal Setting = 3 // the end of an ID, which has no value
)

// A Change gives a setting of a tenant a value.
type Change struct {
	Entry   string // the key of its entry in the history, or empty if another kind of entry has the change
	ID      uint64 // the creation of the tenant that it belongs to
	Setting Setting
	Value   string // empty means no own quotas

	Version uint64 // orders the changes, whatever the clocks of their nodes say
	Written int64
	Begins  int64 // later than Written only if the change was scheduled

	// Decided is when an operator chose the value. Unlike Written, it is kept by exports and imports.
	Decided int64

	// IsUndated says that the change may have replaced others without a trace, and that its times are estimates.
	IsUndated bool
}

// IsScheduled reports whether the change was written for a later time.
func (c Change) IsScheduled() bool { return c.Begins > c.Written }

// compare orders changes. Of two values with the same version, the longer or greater wins, as in the replicated map.
func compare(a, b Change) int {
	return cmp.Or(
		cmp.Compare(a.Version, b.Version),
		cmp.Compare(a.Begins-a.Written, b.Begins-b.Written), // an import may write a value with its successor
		cmp.Compare(len(a.Value), len(b.Value)),
		strings.Compare(a.Value, b.Value),
		cmp.Compare(a.Written, b.Written),
		cmp.Compare(a.Decided, b.Decided),
	)
}

// A Timeline has the changes of one setting that no later change has cancelled, in their order.
type Timeline []Change

// NewTimeline selects and orders the changes of a setting. Each change cancels the earlier changes that were still
// pending when it was written. Of several entries with the same change, an entry of the history is kept.
func NewTimeline(changes []Change, setting Setting) Timeline {
	var t Timeline
	for _, c := range changes {
		if c.Setting == setting {
			t = append(t, c)
		}
	}
	slices.SortFunc(t, func(a, b Change) int { return cmp.Or(compare(a, b), strings.Compare(b.Entry, a.Entry)) })
	t = slices.CompactFunc(t, func(a, b Change) bool { return compare(a, b) == 0 })
	firstWritten := int64(math.MaxInt64) // of the later changes
	for i, c := range slices.Backward(t) {
		if c.IsScheduled() && firstWritten < c.Begins {
			t = slices.Delete(t, i, i+1)
		}
		firstWritten = min(firstWritten, c.Written)
	}
	return t
}

// Has reports whether the timeline has a change, from whichever entry.
func (t Timeline) Has(c Change) bool {
	_, found := slices.BinarySearchFunc(t, c, compare)
	return found
}

// State is a setting at one moment.
type State struct {
	Value   string
	Decided int64 // of the last change, which may be pending; zero if there is none

	Next   string // the pending value
	Begins int64  // when Next begins; zero if nothing is pending

	IsScheduled bool // the last change was scheduled, and may have begun
}

// At returns the state of the setting. Only the last change can be pending: an immediate change never is, and a
// scheduled change that a later change has not cancelled had begun by then.
func (t Timeline) At(now int64) (s State) {
	if len(t) == 0 {
		return s
	}
	last := t[len(t)-1]
	s = State{Value: last.Value, Decided: last.Decided, IsScheduled: last.IsScheduled()}
	if last.IsScheduled() && now < last.Begins {
		s.Next = last.Value
		s.Begins = last.Begins
		s.Value = ""
		if len(t) > 1 {
			s.Value = t[len(t)-2].Value
		}
	}
	return s
}

// ValueAt returns the value at a time that is not before the moment of the state.
func (s State) ValueAt(later int64) string {
	if s.Begins != 0 && later >= s.Begins {
		return s.Next
	}
	return s.Value
}

// EndedBefore returns a version below which no change has an effect from the given time on. It relies only on entries
// of the history, because another node may be replacing any other entry.
func (t Timeline) EndedBefore(horizon int64) (version uint64) {
	for _, c := range t {
		if c.Entry != "" && c.Begins <= horizon {
			version = c.Version
		}
	}
	return version
}

// A segment is a value of a setting. It lasts until the next segment begins.
type segment struct {
	from            int64
	value           string
	isReconstructed bool
}

// segments returns the values in the order of time. The first segment has no beginning. Each change ends all earlier
// changes when it begins, even if their nodes' clocks were ahead.
func (t Timeline) segments() (all []segment) {
	until := int64(math.MaxInt64)
	endsUndated := false
	for _, c := range slices.Backward(t) {
		if c.Begins < until {
			all = append(all, segment{c.Begins, c.Value, endsUndated})
			until = c.Begins
			endsUndated = false
		}
		endsUndated = endsUndated || c.IsUndated
	}
	all = append(all, segment{math.MinInt64, "", endsUndated})
	slices.Reverse(all)
	return slices.CompactFunc(all, func(a, b segment) bool {
		return a.value == b.value && a.isReconstructed == b.isReconstructed
	})
}
