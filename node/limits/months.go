package limits

import (
	"time"

	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// The State has the resets of monthly quotas. It has their other records only until the ledger has taken them over.

func monthOf(r *quota.Record) billing.Month { return billing.MonthAt(r.MonthStart()) }

func writerOf(r *quota.Record) books.Run { return books.Run{Node: r.Home, Incarnation: r.Incarnation} }

// counts reads all records, and returns the count of each key of a month.
func (s *State) counts(month billing.Month) map[quota.Key]billing.Count {
	return s.countsExcept(month, nil)
}

// countsExcept is like counts, but leaves out the records of some homes.
func (s *State) countsExcept(month billing.Month, ignored map[books.Run]bool) map[quota.Key]billing.Count {
	var records []quota.Record
	resets := largestRecords{resets: map[quota.Key]time.Time{}}
	s.eachRecord(func(r *quota.Record) {
		if !r.Monthly || monthOf(r) != month || isGapMarker(r) || ignored[writerOf(r)] {
			return
		}
		records = append(records, *r)
		if r.IsReset() {
			resets.resets[r.Key] = r.At
		}
	})
	byKey := map[quota.Key]billing.Count{}
	for i := range records {
		r := &records[i]
		count := byKey[r.Key]
		count.Limit = r.Limit
		count.WasReset = count.WasReset || r.IsReset()
		if !resets.isVoid(r) {
			count.Used = max(count.Used, r.Taken)
		}
		byKey[r.Key] = count
	}
	return byKey
}

// gapLimit is the limit of gap markers. No limit of a route table has an empty name.
var gapLimit = &quota.Limit{Monthly: true}

// gapMarker returns the record which says that counts of a month were dropped. It has the form of a reset of an unused
// key, so all releases save it and replicate it, and it ends with the month's other records.
func gapMarker(month billing.Month, now time.Time) quota.Record {
	return quota.Record{
		Key:     new(quota.Secret).KeyAt(gapLimit, nil, month.Start()),
		Limit:   gapLimit.RecordID(),
		Monthly: true,
		Charged: 1,
		At:      now,
	}
}

func isGapMarker(r *quota.Record) bool { return r.IsReset() && r.Limit == gapLimit.RecordID() }

// markGaps marks the months that lose a count with the dropped records.
func (s *State) markGaps(now time.Time, dropped []quota.Record) {
	months := map[billing.Month]bool{}
	for i := range dropped {
		if r := &dropped[i]; r.Monthly && !s.isOutranked(r) {
			months[monthOf(r)] = true
		}
	}
	for month := range months {
		marker := gapMarker(month, now)
		s.Put(recordKey(&marker), 0, marker.Append(nil))
	}
}

func (s *State) hasGapMarker(month billing.Month) bool {
	marker := gapMarker(month, s.now())
	_, isMarked := s.Get(recordKey(&marker))
	return isMarked
}
