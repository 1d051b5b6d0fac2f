package books

import (
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

// IsStored reports whether a data directory has a ledger.
func IsStored(dir saved.Dir) bool { return dir.Exists(snapshotFile) }

// OpenStored writes opening balances into the ledger of a data directory that no node is running on. records are the
// monthly counts of a release up to 0.9.0, and resets has the ID of each key's last reset. Each key is raised to its
// largest record. If a file of the ledger is damaged, OpenStored writes nothing, because it cannot know which requests
// the ledger has. lastRun has the directory's node and its last incarnation, and is zero for a backup.
func OpenStored(dir saved.Dir, lastRun ledger.Process, records []quota.Record, resets map[quota.Key]int64) error {
	b := New(func() time.Time { return time.Time{} }) // no month expires, so a wrong clock loses nothing
	noter := &DamageNoter{Dir: dir}
	file := saved.NewFile(saved.Content{Name: snapshotFile, Snapshot: b.snapshot, Restore: b.restore})
	if err := file.Open(saved.Node{Dir: noter}); err != nil {
		return err
	}
	journal, err := dir.Read(journalFile)
	if err != nil {
		return fmt.Errorf("read %s: %w", journalFile, err)
	}
	isDamaged := noter.IsDamaged || readJournal(journal, b.restore) != nil
	if isDamaged {
		return nil
	}
	changes := b.ledger.Changes()
	b.ledger.Open(b.largest(records, resets))
	if b.ledger.Changes() == changes {
		return nil
	}
	// If 0.8.0 has used the directory last, the ledger is missing, or has had no batches since a downgrade.
	isLastRun := func(p ledger.Process) bool { return p.Node == lastRun.Node && p.Incarnation == lastRun.Incarnation }
	if lastRun.Name != "" && len(records) > 0 && !slices.ContainsFunc(b.ledger.Processes(), isLastRun) {
		last := slices.MaxFunc(records, func(a, b quota.Record) int { return a.At.Compare(b.At) })
		b.ledger.NoteMigrated(ledger.Now{Wall: last.At}, lastRun.Name)
	}
	return file.Save() // the journal adds nothing to this snapshot
}

// largest returns each key's largest record, by month.
func (b *Books) largest(records []quota.Record, resets map[quota.Key]int64) map[billing.Month][]ledger.Entry {
	type run struct {
		node        uint64
		incarnation uint32
	}
	// Homes of 0.9.0 wrote records only while the ledger awaited an opening. Once that is written, it replaces them.
	isReplaced := map[run]bool{}
	for _, p := range b.ledger.Processes() {
		isReplaced[run{p.Node, p.Incarnation}] = !b.ledger.AwaitsOpening()
	}
	byKey := map[quota.Key]quota.Record{}
	for _, r := range records {
		if !isReplaced[run{uint64(r.Home), r.Incarnation}] && r.Taken > byKey[r.Key].Taken {
			byKey[r.Key] = r
		}
	}
	totals := map[billing.Month][]ledger.Entry{}
	for k, r := range byKey {
		month := MonthOf(k, r.At)
		slot := ledger.Slot{Key: uint64(k), Reset: resets[k]}
		totals[month] = append(totals[month], ledger.Entry{Slot: slot, Limit: r.Limit, Amount: r.Taken})
	}
	return totals
}

// DamageNoter is a directory that only notes a damaged file. The node sets the file aside when it loads it.
type DamageNoter struct {
	saved.Dir
	IsDamaged bool
}

// SetAside implements saved.Dir.
func (d *DamageNoter) SetAside(string, error) { d.IsDamaged = true }

// SetAsideUnrecovered implements saved.Dir.
func (d *DamageNoter) SetAsideUnrecovered(string, error) { d.IsDamaged = true }
