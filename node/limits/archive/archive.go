// Package archive keeps the statements of the months that the ledger has dropped, in one file for each month.
//
// Each node closes a month by itself. Peers compare the hashes of their files, and merge the files that differ. A file
// is read only on demand. Read archive.go first. record.go has the format, and indexes.go reads a few tenants. draws.go
// keeps the credits that a month has drawn after its statements have expired.
package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

const (
	// Folder has the files in the data directory.
	Folder = "statements"

	// KeptMonths is for how many months after its own a month is kept.
	KeptMonths = 13

	suffix = ".snapshot"

	// restoredFile is the file into which a backup's months are restored. Open divides it.
	restoredFile = Folder + suffix

	// deleteAfter is how long a process runs before it deletes files, because a machine may start with a wrong clock.
	deleteAfter = time.Hour

	gossipPart = 8 << 20 // gossip.PartSize
)

// Archive is a node's replica of the closed months. It implements gossip.State, and is safe for concurrent use.
type Archive struct {
	wallTime func() time.Time
	began    time.Time
	dir      *datadir.Dir // nil until Open is called

	writeMu sync.Mutex // held while a month is merged and written, or deleted
	indexes indexes

	changed     func() // see OnChange
	hasNewDraws atomic.Bool

	mu      sync.Mutex // guards the rest
	stored  map[billing.Month]summary
	unsaved map[billing.Month][]byte // the files of an archive without a directory, or of a restore onto a full disk
}

// New returns an empty archive. wallTime is the node's clock.
func New(wallTime func() time.Time) *Archive {
	return &Archive{
		wallTime: wallTime,
		began:    time.Now(),
		indexes:  indexes{wanted: make(chan struct{}, 1)},
		changed:  func() {},
		stored:   map[billing.Month]summary{},
		unsaved:  map[billing.Month][]byte{},
	}
}

func fileOf(month billing.Month) string { return path.Join(Folder, month.String()+suffix) }

// Open finds the files of an earlier run. A damaged file is set aside.
func (a *Archive) Open(dir *datadir.Dir) error {
	restored := saved.NewFile(saved.Content{Name: restoredFile, Restore: a.Restore})
	if err := restored.Open(saved.Node{Dir: dir}); err != nil {
		return err
	}
	a.dir = dir
	names, err := dir.List(Folder)
	if err != nil {
		return fmt.Errorf("read %s: %w", Folder, err)
	}
	for _, name := range names {
		month, err := billing.ParseMonth(strings.TrimSuffix(name, suffix))
		if err != nil || path.Base(fileOf(month)) != name {
			continue
		}
		switch r, err := a.readFile(month); {
		case errors.Is(err, fs.ErrPermission):
			return err
		case err != nil:
			dir.SetAsideUnrecovered(fileOf(month), err)
		default: // a file is at least as new as the backup that it came from
			a.stored[month] = r.summary()
			delete(a.unsaved, month)
		}
	}
	for month, file := range a.unsaved {
		if dir.Write(fileOf(month), file) == nil { // otherwise the next start tries again
			delete(a.unsaved, month)
		}
	}
	if len(a.unsaved) == 0 {
		dir.Remove(restoredFile)
	}
	return nil
}

// Oldest returns the oldest month that the mesh keeps.
func (a *Archive) Oldest() billing.Month { return billing.MonthAt(a.wallTime()) - KeptMonths }

// Has reports whether a month has a sheet.
func (a *Archive) Has(month billing.Month) bool { return a.summaryOf(month).hasSheet }

// Read returns the sheet of a month, or nil if the month has none.
func (a *Archive) Read(month billing.Month) (*statement.Sheet, error) {
	if !a.Has(month) {
		return nil, nil
	}
	r, err := a.read(month)
	if err != nil || !r.hasSheet() { // the month may have just expired
		return nil, err
	}
	return r.sheet()
}

// read returns the record of a month that has a file.
func (a *Archive) read(month billing.Month) (record, error) {
	a.mu.Lock()
	file := a.unsaved[month]
	a.mu.Unlock()
	if file != nil {
		return readOnlyRecord(month, file)
	}
	return a.readFile(month)
}

func (a *Archive) readFile(month billing.Month) (r record, err error) {
	file, err := a.dir.Read(fileOf(month))
	if err == nil {
		r, err = readOnlyRecord(month, file)
	}
	if err != nil {
		return r, fmt.Errorf("read %s: %w", fileOf(month), err)
	}
	return r, nil
}

// Add merges a sheet into the file of its month, and returns when that is on disk. It changes the sheet.
func (a *Archive) Add(sheet *statement.Sheet) error {
	defer a.announceChange()
	a.writeMu.Lock()
	defer a.writeMu.Unlock()
	if s := a.summaryOf(sheet.Month); sheet.Month < a.Oldest() && !s.hasSheet && !s.draws.IsEmpty() {
		return a.joinDraws(sheet.Month, sheet.Draws()) // other nodes may have known more of the month
	}
	own, err := a.Read(sheet.Month)
	if err != nil {
		return err
	}
	if own != nil {
		sheet.Merge(own)
	}
	r := newRecord(sheet)
	if sheet.Month < a.Oldest() {
		r = r.withDraws(r.draws.Join(a.summaryOf(sheet.Month).draws))
	}
	a.indexes.mu.Lock() // first, so that Run does not decode the sheet again
	defer a.indexes.mu.Unlock()
	if err := a.store(r); err != nil {
		return err
	}
	a.saveIndex(sheet, r.hash)
	return nil
}

// store replaces the file of a month. The caller holds writeMu.
func (a *Archive) store(r record) error {
	if a.hasSame(r) {
		return nil
	}
	file := r.append(nil)
	if a.dir != nil {
		if err := a.dir.Write(fileOf(r.month), file); err != nil {
			return fmt.Errorf("save %s: %w", fileOf(r.month), err)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	next := r.summary()
	if next.drawsHash != a.stored[r.month].drawsHash {
		a.hasNewDraws.Store(true)
	}
	a.stored[r.month] = next
	delete(a.unsaved, r.month)
	if a.dir == nil {
		a.unsaved[r.month] = file
	}
	loop.Wake(a.indexes.wanted)
	return nil
}

func (a *Archive) hasSame(r record) bool {
	own := a.summaryOf(r.month)
	return own.hasSheet == r.hasSheet() && own.hash == r.hash && own.drawsHash == hashOfDraws(r.draws)
}

// summaryOf returns zero if the month has no file.
func (a *Archive) summaryOf(month billing.Month) summary {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stored[month]
}

// files returns the months with a file, in order.
func (a *Archive) files() []billing.Month {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(maps.Keys(a.stored))
}

// months returns the months with a sheet, in order and beginning with oldest.
func (a *Archive) months(oldest billing.Month) []billing.Month {
	return slices.DeleteFunc(a.files(), func(m billing.Month) bool { return m < oldest || !a.Has(m) })
}

// Digest implements gossip.State.
func (a *Archive) Digest() []byte {
	d := digest{oldest: a.Oldest(), hashes: map[billing.Month]uint64{}}
	a.mu.Lock()
	defer a.mu.Unlock()
	for month, s := range a.stored {
		if s.hasSheet && month >= d.oldest {
			d.hashes[month] = s.hash
		} else if !s.draws.IsEmpty() {
			d.hashes[month] = s.drawsHash
		}
	}
	return d.encode()
}

// Delta implements gossip.State.
func (a *Archive) Delta(theirDigest []byte) (data []byte, err error) {
	theirs, err := readDigest(theirDigest)
	if err != nil {
		return nil, err
	}
	oldest := max(theirs.oldest, a.Oldest())
	for _, month := range slices.Backward(a.files()) {
		own := a.summaryOf(month)
		sendsSheet := own.hasSheet && month >= oldest
		switch {
		case len(data) >= gossipPart:
			return data, nil
		case sendsSheet && own.hash != theirs.hashes[month]:
			if r, err := a.read(month); err == nil { // reports and backups name a file that cannot be read
				data = r.append(data)
			}
		case !sendsSheet && !own.draws.IsEmpty() && own.drawsHash != theirs.hashes[month]:
			data = new(expiredRecord(month, own.draws)).append(data)
		}
	}
	return data, nil
}

// Changes implements gossip.State. Nothing is pushed.
func (a *Archive) Changes(int) (data []byte, oversized bool) { return nil, false }

// Merge implements gossip.State.
func (a *Archive) Merge(data []byte) error { return a.merge(data, a.Oldest()) }

// Restore merges a result of OpenSnapshot, whatever the clock says.
func (a *Archive) Restore(data []byte) error { return a.merge(data, 0) }

func (a *Archive) merge(data []byte, oldest billing.Month) error {
	records, err := readRecords(data)
	if err != nil {
		return err
	}
	defer a.announceChange()
	for _, r := range records {
		if err := a.mergeRecord(r, r.month >= oldest); err != nil {
			return err
		}
	}
	return nil
}

// mergeRecord prefers a sheet to an expired record while the month is kept.
func (a *Archive) mergeRecord(r record, isKept bool) error {
	a.writeMu.Lock()
	defer a.writeMu.Unlock()
	switch {
	case a.hasSame(r), isKept && !r.hasSheet() && a.Has(r.month):
		return nil
	case !isKept || !r.hasSheet():
		return a.joinDraws(r.month, r.draws)
	}
	sheet, err := r.sheet()
	if err != nil {
		return err
	}
	// A file that has been damaged since the start is replaced by the peer's.
	if own, _ := a.Read(r.month); own != nil {
		sheet.Merge(own)
		return a.store(newRecord(sheet))
	}
	return a.store(r.withDraws(sheet.Draws()))
}
