package saved

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"github.com/rs/zerolog"
)

// This file has the table of a node's replicated states. A Row describes one state. For each row, the Table registers
// the state with gossip, loads and saves its file, and encrypts the file again after a key rotation. The Table also
// lists the states that a node must fetch before it is ready.
//
// Each part of a node, and each feature, lists its rows in part.Part.States.

// RowState is a gossip.State, which documents the methods. It is repeated here so that a feature does not have to
// import gossip.
type RowState interface {
	Digest() []byte
	Delta(digest []byte) ([]byte, error)
	Changes(limit int) (data []byte, oversized bool)
	Merge(data []byte) error
}

// Row describes one replicated state.
type Row struct {
	// Name identifies the state and its datagrams in gossip. It cannot change after a release.
	Name string

	// State is this node's replica. If it is nil, the row only receives datagrams, or only keeps its File.
	State RowState

	// Receive handles the datagrams that other nodes send under Name. It must not block, and may be nil.
	Receive func(datagram []byte)

	// File is the copy on disk. If it is nil, the table does not save the state. The table opens and runs the
	// file, unless the state's own package has already opened it.
	File *File

	// Encrypted means that the state is replicated only if gossip is encrypted, and that File is encrypted with
	// the gossip key.
	Encrypted bool

	// BeforeReady means that a starting node fetches the state from the mesh before it is ready.
	BeforeReady bool

	// Guards means that lost entries could admit a client who should be rejected. A damaged file then makes the node
	// incomplete. The damaged file of another state only stops backups and new nodes.
	Guards bool

	// Backup says whether a backup has the state. Every row must set it.
	Backup Backup

	// Snapshot returns the state for a backup. If it is nil, the backup has the snapshot of File.
	Snapshot func() Snapshot

	// OpenSnapshot replaces Snapshot for a state that is not kept in memory. It checks what it returns.
	OpenSnapshot func() (Stream, error)

	// Check, if not nil, replaces Load when a running node checks its own snapshot. A state that can be large needs it,
	// because Load takes as much memory as the state itself.
	Check func(snapshot []byte) error

	// Restore merges a snapshot, as a starting node does. It is needed only by Load, and only without File.
	Restore func(snapshot []byte) error
}

// HasFile reports whether a name in the data directory belongs to this state. The files of the state with the file
// x.snapshot begin with "x." or are in the folder x. A state that writes its own files names them after itself.
func (r Row) HasFile(name string) bool {
	stem := r.Name
	if r.File != nil {
		stem = strings.TrimSuffix(r.File.Name(), path.Ext(r.File.Name()))
	}
	return name == stem || strings.HasPrefix(name, stem+".") || strings.HasPrefix(name, stem+"/")
}

// Table has the replicated states of a node. Add, Connect and Open are called while the node starts; the other methods
// are safe for concurrent use after that.
type Table struct {
	encrypts bool
	rows     []Row
	push     func(state string) // nil until Connect is called
	isOpen   bool
	opened   []*File // the files that Open has opened, and Run therefore runs
}

// NewTable returns an empty table. encrypts says whether gossip is encrypted.
func NewTable(encrypts bool) *Table { return &Table{encrypts: encrypts} }

// Add adds rows. It fails if a name is already in use, and after Open.
func (t *Table) Add(rows ...Row) error {
	for _, row := range rows {
		if t.isOpen {
			return fmt.Errorf("the replicated state %q was added after the states were loaded", row.Name)
		}
		for _, known := range t.rows {
			if known.Name == row.Name {
				return fmt.Errorf("two replicated states are named %q", row.Name)
			}
		}
		t.rows = append(t.rows, row)
	}
	return nil
}

// Replicated returns the rows whose states this node exchanges with other nodes.
func (t *Table) Replicated() (rows []Row) {
	for _, row := range t.rows {
		if t.replicates(row) {
			rows = append(rows, row)
		}
	}
	return rows
}

func (t *Table) replicates(row Row) bool { return row.State != nil && (t.encrypts || !row.Encrypted) }

// Connect sets the function that sends the changes of a state to the other nodes.
func (t *Table) Connect(push func(state string)) { t.push = push }

// Push sends the changes of the named state to the other nodes now. It does nothing if this node does not replicate
// the state, or before Connect. A state may therefore be given this method before the mesh exists.
func (t *Table) Push(state string) {
	for _, row := range t.rows {
		if row.Name == state && t.replicates(row) && t.push != nil {
			t.push(state)
		}
	}
}

// Pusher returns a function that calls Push for one state.
func (t *Table) Pusher(state string) func() { return func() { t.Push(state) } }

// Datagrams returns the datagram handlers by name.
func (t *Table) Datagrams() map[string]func([]byte) {
	handlers := map[string]func([]byte){}
	for _, row := range t.rows {
		if row.Receive != nil && (t.encrypts || !row.Encrypted) {
			handlers[row.Name] = row.Receive
		}
	}
	return handlers
}

// Open loads the states of an earlier run. meshFor returns how the file of a replicated state reaches the mesh.
func (t *Table) Open(
	dir Dir,
	keys Keyring,
	meshFor func(state string) Mesh,
	log zerolog.Logger,
) error {
	t.isOpen = true
	for _, row := range t.rows {
		if row.File == nil {
			continue
		}
		if t.replicates(row) {
			row.File.Connect(meshFor(row.Name))
		}
		if row.File.IsOpen() {
			continue
		}
		node := Node{Dir: dir, List: dir.List, Log: log}
		if row.Encrypted {
			node.Keys = keys
		}
		if err := row.File.Open(node); err != nil {
			return err
		}
		t.opened = append(t.opened, row.File)
	}
	return nil
}

// Locked returns the files whose entries could not be loaded because their gossip key is missing.
func (t *Table) Locked() (names []string) {
	for _, row := range t.rows {
		if row.File != nil {
			names = append(names, row.File.Locked()...)
		}
	}
	return names
}

// CheckLost returns an error if an irreplaceable state is locked and no other node has sent it instead. A starting
// node calls it after it has asked the mesh. dir is the path of the data directory, for the message.
func (t *Table) CheckLost(dir string) error {
	for _, file := range t.opened {
		if names := file.Locked(); len(names) > 0 && file.IsLost() {
			return fmt.Errorf(
				"%s is encrypted with a gossip key that is not in the keyring, and no other node has its entries. "+
					"To keep the entries, add the old key to the end of the keyring file for one start. To start without them, delete the file and write the entries again",
				filepath.Join(dir, names[0]),
			)
		}
	}
	return nil
}

// Run saves the changes that arrive from other nodes, until ctx ends.
func (t *Table) Run(ctx context.Context) {
	var all sync.WaitGroup
	for _, file := range t.opened {
		all.Go(func() { file.Run(ctx) })
	}
	all.Wait()
}

// Save writes the files that are not up to date.
func (t *Table) Save() error {
	var errs []error
	for _, row := range t.rows {
		if row.File != nil {
			errs = append(errs, row.File.Save())
		}
	}
	return errors.Join(errs...)
}

// Reseal encrypts the files with the current gossip key. If it returns nil, no file needs an older key.
func (t *Table) Reseal() error {
	var errs []error
	for _, row := range t.rows {
		if row.Encrypted && row.File != nil {
			errs = append(errs, row.File.Reseal())
		}
	}
	return errors.Join(errs...)
}
