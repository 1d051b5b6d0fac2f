package limits

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
)

// ledgerHome is the Home of the records into which 0.9.0 has copied its ledger, for a downgrade. No node has this ID.
const ledgerHome = 1

// MigrateMonthlyCounts moves the monthly counts that releases up to 0.9.0 have kept in limits.snapshot into the ledger.
// It writes nothing if there are none, and can be repeated. quota/ledger/DESIGN.md explains the rules.
func MigrateMonthlyCounts(dir saved.Dir) error {
	s := newState(time.Now)
	noter := &books.DamageNoter{Dir: dir}
	if err := s.file.Open(saved.Node{Dir: noter}); err != nil || noter.IsDamaged {
		return err
	}
	var counts []quota.Record
	resetIDs := map[quota.Key]int64{}
	resetTimes := map[quota.Key]time.Time{}
	s.eachRecord(func(r *quota.Record) {
		if isMonthlyCount(r) {
			counts = append(counts, *r)
		} else if r.Monthly {
			resetIDs[r.Key] = r.Charged
			resetTimes[r.Key] = r.At
		}
	})
	if len(counts) == 0 {
		return nil
	}
	for i := range counts {
		s.Drop(recordKey(&counts[i]))
	}
	counts = slices.DeleteFunc(counts, func(r quota.Record) bool {
		return r.Home == ledgerHome || !r.At.After(resetTimes[r.Key])
	})
	// The ledger is written first, so that a crash in between only repeats this step.
	if err := books.OpenStored(dir, counts, resetIDs); err != nil {
		return err
	}
	return s.file.Save()
}
