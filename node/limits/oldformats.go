package limits

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/ledger"
)

// ledgerHome is the Home of the records into which 0.9.0 has copied its ledger, for a downgrade. No node has this ID.
const ledgerHome = 1

// MigrateMonthlyCounts moves the monthly counts that releases up to 0.9.0 have kept in limits.snapshot into the ledger.
// It writes nothing if there are none, and can be repeated. node is the name of the directory's node, and is empty
// while a backup is restored. quota/ledger/DESIGN.md explains the rules.
func MigrateMonthlyCounts(dir saved.Dir, node string) error {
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
	// A restore founds a new mesh, so no peer can send the ledger that a backup lacks.
	needsCopies := node == "" && !books.IsStored(dir)
	counts = slices.DeleteFunc(counts, func(r quota.Record) bool {
		return (r.Home == ledgerHome && !needsCopies) || !r.At.After(resetTimes[r.Key])
	})
	// The ledger is written first, so that a crash in between only repeats this step.
	if err := books.OpenStored(dir, lastRun(dir, node), counts, resetIDs); err != nil {
		return err
	}
	return s.file.Save()
}

// lastRun returns the process that has last used the directory. If the identity cannot be read, no ledger has that process.
func lastRun(dir saved.Dir, node string) ledger.Process {
	var id datadir.Identity
	data, _ := dir.Read("identity.json") // the node reports both errors when it loads the file
	_ = json.Unmarshal(data, &id)
	return ledger.Process{Node: uint64(NodeID(id.ID)), Incarnation: id.Incarnation, Name: node}
}
