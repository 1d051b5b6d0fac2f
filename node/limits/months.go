package limits

import (
	"time"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// The State has the resets of monthly quotas. Their counts are in the ledger.

func monthOf(r *quota.Record) billing.Month { return billing.MonthAt(r.MonthStart()) }

func isMonthlyCount(r *quota.Record) bool { return r.Monthly && !r.IsReset() }

// noteResets passes the resets of monthly quotas among records to the ledger.
func (s *State) noteResets(records []quota.Record) {
	for i := range records {
		if r := &records[i]; r.Monthly && r.IsReset() {
			s.books.NoteReset(r.Key, r.Charged)
		}
	}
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

// markGaps marks the months whose counts are wrong without the dropped resets.
func (s *State) markGaps(now time.Time, dropped []quota.Record) {
	months := map[billing.Month]bool{}
	for i := range dropped {
		if r := &dropped[i]; r.Monthly {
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
