package books

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/quota/ledger"
)

// The disk is one more replica. It has a snapshot, and a journal with the deltas that have followed.
const (
	filePrefix   = "ledger."
	snapshotFile = filePrefix + "snapshot"
	journalFile  = filePrefix + "journal.snapshot" // every release of "meshgw join" moves files with this suffix aside

	// The journal is replaced by a new snapshot when it is larger than the last snapshot and than minJournal. A node
	// therefore writes at most twice what has changed.
	minJournal = 4 << 20

	// idleSaveInterval is how often heartbeats are saved while nothing else changes.
	idleSaveInterval = time.Minute
)

type disk struct {
	file *saved.File
	dir  *datadir.Dir // nil until Load is called

	saveSecret func() error // see Load

	mu           sync.Mutex // held while the files are written, and guards the rest
	digest       []byte     // of what the files have
	changes      uint64     // the ledger's Changes at that time
	savedAt      time.Time
	snapshotSize int
	journalSize  int
	mayAppend    bool // the journal ends with a whole record
}

func (b *Books) initDisk() {
	b.disk.file = saved.NewFile(saved.Content{
		Name:     snapshotFile,
		Snapshot: b.snapshot,
		Restore:  b.restore,
		Digest:   b.Digest,
	})
}

// File returns the snapshot's file. Run saves it.
func (b *Books) File() *saved.File { return b.disk.file }

func (b *Books) snapshot() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ledger.Snapshot(b.now())
}

func (b *Books) restore(data []byte) (err error) {
	b.change(func(now ledger.Now) { err = b.ledger.Restore(now, data) })
	return err
}

// Load restores the ledger of an earlier run. A damaged file is set aside. saveSecret is called before each write, and
// returns once the secret that keys are hashed with is on disk. No count can be found without that secret.
func (b *Books) Load(dir *datadir.Dir, saveSecret func() error, log zerolog.Logger) error {
	d := &b.disk
	d.dir = dir
	d.saveSecret = saveSecret
	b.log = log
	if err := d.file.Open(saved.Node{Dir: dir, Log: log}); err != nil {
		return err
	}
	journal, err := dir.Read(journalFile)
	if err != nil {
		return fmt.Errorf("read %s: %w", journalFile, err)
	}
	if err := readJournal(journal, b.restore); err != nil {
		dir.SetAsideUnrecovered(journalFile, err)
	} else {
		d.changes = b.ledger.Changes()
	}
	d.digest = b.Digest()
	d.savedAt = time.Now()
	return nil
}

// save brings the files up to date.
func (b *Books) save() error {
	d := &b.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	b.mu.Lock()
	changes := b.ledger.Changes()
	b.mu.Unlock()
	areBeatsDue := b.IsActive() && time.Since(d.savedAt) >= idleSaveInterval
	if d.dir == nil || (changes == d.changes && !areBeatsDue) {
		return nil
	}
	return b.write(nil)
}

// write saves what the files lack, followed by a change that the ledger does not have yet. The caller holds disk.mu.
func (b *Books) write(change []byte) error {
	d := &b.disk
	if err := d.saveSecret(); err != nil {
		return err
	}
	if !d.mayAppend || d.journalSize > max(d.snapshotSize, minJournal) {
		if err := b.writeSnapshot(); err != nil {
			return err
		}
	}
	b.mu.Lock()
	delta, err := b.ledger.Delta(b.now(), d.digest, math.MaxInt)
	digest := b.ledger.Digest()
	changes := b.ledger.Changes()
	b.mu.Unlock()
	if err != nil {
		return err
	}
	if delta = append(delta, change...); delta != nil {
		record := journalRecord(delta)
		if err := d.dir.Append(journalFile, record); err != nil {
			d.mayAppend = false
			return fmt.Errorf("save %s: %w", journalFile, err)
		}
		d.journalSize += len(record)
	}
	d.digest = digest
	d.changes = changes
	d.savedAt = time.Now()
	return nil
}

// writeSnapshot replaces the snapshot, and then empties the journal. After a crash in between, the old journal adds
// nothing to the new snapshot.
func (b *Books) writeSnapshot() error {
	d := &b.disk
	digest := b.Digest() // taken before the snapshot, which may be newer
	if err := d.file.Save(); err != nil {
		return err
	}
	d.mayAppend = false
	if err := d.dir.Write(journalFile, nil); err != nil {
		return fmt.Errorf("save %s: %w", journalFile, err)
	}
	d.digest = digest
	d.snapshotSize = int(d.dir.Size(snapshotFile))
	d.journalSize = 0
	d.mayAppend = true
	return nil
}

// commit makes a change that a user has asked for. The change is on disk before the ledger has it.
func (b *Books) commit(prepare func(ledger.Now) ([]byte, error)) error {
	b.disk.mu.Lock()
	defer b.disk.mu.Unlock()
	var change []byte
	err := errors.Join(saved.ErrUnsaved, errStopped)
	b.change(func(now ledger.Now) { change, err = prepare(now) })
	if err != nil {
		return err
	}
	if err := b.write(change); err != nil {
		return fmt.Errorf("%w: %w", saved.ErrUnsaved, err)
	}
	return b.Merge(change)
}

// damagedFile returns a file of the ledger that was set aside, unless a complete peer has sent the counts since. It
// returns "" if there is no such file.
func (b *Books) damagedFile() string {
	if b.disk.dir == nil {
		return ""
	}
	names := b.disk.dir.UnrecoveredFiles()
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, filePrefix) }); i >= 0 {
		return names[i]
	}
	return ""
}
