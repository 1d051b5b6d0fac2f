// Package saved keeps a copy of a replicated state on disk, so that it outlives all nodes.
package saved

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/datadir"
)

// Replica is this node's replica of a state: a gossip.State that can be saved as a whole.
type Replica interface {
	Digest() []byte
	Delta(digest []byte) ([]byte, error)
	Changes(limit int) (data []byte, oversized bool)
	Merge(data []byte) error
	Snapshot() []byte // for Merge
}

// Keyring encrypts files. gossip.Mesh implements it.
type Keyring interface {
	PrimaryKey() string // names the key that Seal uses
	Seal(data []byte) []byte
	Unseal(file []byte) ([]byte, error)
}

// Config says how a state is kept.
type Config struct {
	Dir     *datadir.Dir
	File    string // its name in Dir
	Push    func() // sends changes to the other nodes
	Changed func() // has the node use the state as it is now
	Log     zerolog.Logger
}

// State is a replicated state with its copy on disk. It is safe for concurrent use.
type State struct {
	Replica
	cfg     Config
	unsaved chan struct{} // gossip has changed the state
	begun   atomic.Uint64 // writes of the file

	mu    sync.Mutex // held while the file is written
	keys  Keyring    // nil = the file is not encrypted
	saved []byte     // digest of what is on disk
	key   string     // with which that is encrypted
	write uint64     // which of begun that was
}

// New returns the state of replica. Load reads the copy.
func New(replica Replica, cfg Config) *State {
	return &State{Replica: replica, cfg: cfg, unsaved: make(chan struct{}, 1)}
}

// Load reads the copy of an earlier run. A damaged one is set aside. keys encrypt the copy; nil = it is
// not encrypted.
func (s *State) Load(keys Keyring) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys = keys
	data, err := s.cfg.Dir.Read(s.cfg.File)
	if err != nil {
		return fmt.Errorf("read %s: %w", s.cfg.File, err)
	}
	switch {
	case keys == nil:
	case data == nil:
		s.key = keys.PrimaryKey() // there is nothing to encrypt anew
	default:
		data, err = keys.Unseal(data)
	}
	if err == nil {
		err = s.Replica.Merge(data)
	}
	if err != nil {
		s.cfg.Dir.SetAside(s.cfg.File, err)
		return nil
	}
	s.saved = s.Digest()
	return nil
}

// saveAfter is how long changes of other nodes are collected before they are saved.
const saveAfter = time.Second

// Run saves what gossip changes, until ctx ends.
func (s *State) Run(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-s.unsaved:
			loop.Pause(ctx, saveAfter)
		}
		if err := s.Save(); err != nil {
			s.cfg.Log.Error().Err(err).Msg("will try again")
			loop.Pause(ctx, saveRetry)
			loop.Wake(s.unsaved)
		}
	}
}

// saveRetry is the pause after the disk has failed.
const saveRetry = 5 * time.Second

// Merge implements gossip.State.
func (s *State) Merge(data []byte) error {
	before := s.Digest()
	err := s.Replica.Merge(data)
	if !bytes.Equal(before, s.Digest()) {
		s.cfg.Changed()
		loop.Wake(s.unsaved)
	}
	return err
}

// Publish has this node and the others use a change that was made here, and saves it. If the disk fails,
// the change holds all the same: the other nodes have it, too.
func (s *State) Publish() {
	s.cfg.Changed()
	s.cfg.Push()
	if err := s.Save(); err != nil {
		s.cfg.Log.Error().Err(err).Msg("will try again")
		loop.Wake(s.unsaved)
	}
}

// Save writes the file unless it is up to date, and encrypted with the primary key. Of calls that wait
// for each other the first one writes for all.
func (s *State) Save() error {
	before := s.begun.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.write > before {
		return nil // what has changed since then has callers of its own
	}
	write := s.begun.Add(1)
	digest, key := s.Digest(), "" // before the snapshot, which may have more
	if s.keys != nil {
		key = s.keys.PrimaryKey()
	}
	if bytes.Equal(digest, s.saved) && key == s.key {
		return nil
	}
	data := s.Snapshot()
	if s.keys != nil {
		data = s.keys.Seal(data)
	}
	if err := s.cfg.Dir.Write(s.cfg.File, data); err != nil {
		return fmt.Errorf("save %s: %w", s.cfg.File, err)
	}
	s.saved, s.key, s.write = digest, key, write
	return nil
}
