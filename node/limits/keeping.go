package limits

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

const (
	// maxRecords is for how many keys of long quotas the usage is kept, as for keys in use. Those
	// that are nearest to their limit stay, an eighth makes room.
	maxRecords = 200_000

	// maxMonthlyRecords is the same bound for the resets of monthly quotas. It is separate, so that a flood of other
	// keys cannot displace them.
	maxMonthlyRecords = 600_000

	// maxRecordAge is how long the record of an unknown limit is kept for other nodes, which
	// may know the limit. No record is accepted that is written further in the future.
	maxRecordAge = 25 * time.Hour

	// endInterval is how often usage that has refilled ends, by the wall clock: at the same time on
	// all nodes, so that they do not send it to each other again.
	endInterval = 10 * time.Minute
)

// keeping is what a State needs to find the records that have ended.
type keeping struct {
	all    atomic.Bool // do not reject what has ended
	opened time.Time   // when the State was opened

	// checked is when Sweep last looked for ended usage. Only Sweep uses it.
	checked time.Time
	// quotas are the quotas that applied at that time. Only Sweep uses them.
	quotas *map[uint64]*quota.Limit
	// full is the last time at which there was no room for all records. It is nil if that has never happened.
	full atomic.Pointer[time.Time]
	// kept counts the records that Sweep has kept the last time. Only Sweep uses it.
	kept recordCounts
}

// recordCounts has the number of records of each kind.
type recordCounts struct{ monthly, other int }

func (c *recordCounts) add(r *quota.Record) {
	if r.Monthly {
		c.monthly++
	} else {
		c.other++
	}
}

func (s *State) countRecords() (counts recordCounts) {
	s.eachRecord(counts.add)
	return counts
}

// mayExceedBounds reports whether a kind may have too many records, now that the total has grown to entries.
func (c *recordCounts) mayExceedBounds(entries int) bool {
	return entries-c.monthly > maxRecords || entries-c.other > maxMonthlyRecords
}

// accepts reports whether a record of another node is worth keeping.
func (s *State) accepts(r *quota.Record) bool {
	now := s.now()
	if s.keeping.all.Load() {
		return true
	}
	return !s.hasEnded(now, r) && !isAhead(now, r)
}

// hasEnded reports whether all that was used has refilled, or a monthly reset is older than the previous month. The
// monthly counts that nodes of 0.9.0 can send always count as ended, because only the ledger counts a month.
func (s *State) hasEnded(now time.Time, r *quota.Record) bool {
	now = now.Truncate(endInterval)
	if r.Monthly {
		return !r.IsReset() || monthOf(r) < billing.MonthAt(now)-1
	}
	// A reset outlasts the records that it has made void.
	if r.IsReset() {
		void := quota.Record{Limit: r.Limit, Home: 1, Taken: -r.Taken, At: r.At}
		return now.Sub(r.At) > maxRecordAge && s.hasEnded(now, &void)
	}
	if l := (*s.quotas.Load())[r.Limit]; l != nil {
		return r.Used(now, l) == 0
	}
	return now.Sub(r.At) > maxRecordAge
}

// isAhead reports whether the clock of the node that wrote r must have been wrong, or is here.
func isAhead(now time.Time, r *quota.Record) bool { return r.At.Sub(now) > maxRecordAge }

// Sweep drops usage that has ended and, if there is too much, the least used. It returns what
// of that other parts of this node may still have.
func (s *State) Sweep() (dropped []quota.Record) {
	now := s.now()
	quotas := s.quotas.Load()
	due := now.Truncate(endInterval)
	entries, _ := s.Size()
	if due.Equal(s.keeping.checked) && quotas == s.keeping.quotas && !s.keeping.kept.mayExceedBounds(entries) {
		return nil
	}
	s.keeping.checked = due
	s.keeping.quotas = quotas
	dropped = s.dropEnded(now)
	kept := &s.keeping.kept
	if kept.other >= maxRecords { // the secret is an entry too
		kept.other = maxRecords - maxRecords/8
		dropped = append(dropped, s.dropLeastUsed(now, false, kept.other)...)
	}
	if kept.monthly >= maxMonthlyRecords {
		kept.monthly = maxMonthlyRecords - maxMonthlyRecords/8
		dropped = append(dropped, s.dropLeastUsed(now, true, kept.monthly)...)
	}
	return dropped
}

// dropEnded drops the records that have ended, and counts the rest. It returns the resets that it
// has dropped, because the engine drops other records by itself.
func (s *State) dropEnded(now time.Time) (resets []quota.Record) {
	// The clock may be years behind when a machine starts.
	clockIsSet := time.Since(s.keeping.opened) > time.Hour
	s.keeping.kept = recordCounts{}
	s.Each(func(key string, value []byte) bool {
		r, ok := recordOf(key, value)
		if !ok {
			return true
		}
		keep := !s.hasEnded(now, &r) &&
			(!clockIsSet || !isAhead(now, &r))
		if keep {
			s.keeping.kept.add(&r)
		} else if r.IsReset() {
			resets = append(resets, r)
		}
		return keep
	})
	return resets
}

// dropLeastUsed drops all but the most used records of one kind, and returns what it has dropped.
func (s *State) dropLeastUsed(now time.Time, monthly bool, most int) []quota.Record {
	s.keeping.full.Store(&now)
	records := slices.DeleteFunc(s.records(), func(r quota.Record) bool { return r.Monthly != monthly })
	dropped := s.leastUsed(now, records, most)
	for i := range dropped {
		s.Drop(recordKey(&dropped[i]))
	}
	s.markGaps(now, dropped)
	return dropped
}

// need ranks records when there is no room for all. Those with the lowest need are dropped first.
type need int

const (
	neededForBills need = iota
	neededForLimits
	alwaysNeeded
)

func needOf(now time.Time, r *quota.Record) need {
	switch {
	case isGapMarker(r):
		return alwaysNeeded
	case r.HasExpired(now.Truncate(endInterval)):
		return neededForBills
	default:
		return neededForLimits
	}
}

// leastUsed returns all but the most used records. It sorts them.
func (s *State) leastUsed(now time.Time, records []quota.Record, most int) []quota.Record {
	type use struct {
		need need
		part float64
		quota.Record
	}
	quotas := *s.quotas.Load()
	uses := make([]use, len(records))
	for i, r := range records {
		uses[i].Record = r
		if r.IsReset() {
			uses[i].part = 2 // without it, void records would count again
		} else if l := quotas[r.Limit]; l != nil && !isAhead(now, &r) {
			uses[i].part = r.Used(now.Truncate(endInterval), l)
		}
		uses[i].need = needOf(now, &r)
	}
	// The order is the same on all nodes.
	slices.SortFunc(uses, func(a, b use) int {
		return cmp.Or(
			cmp.Compare(b.need, a.need),
			cmp.Compare(b.part, a.part),
			cmp.Compare(a.Key, b.Key),
			cmp.Compare(a.Home, b.Home),
			cmp.Compare(a.Incarnation, b.Incarnation),
		)
	})
	for i := range uses {
		records[i] = uses[i].Record
	}
	return records[min(most, len(records)):]
}
