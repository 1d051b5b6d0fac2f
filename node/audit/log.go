package audit

import (
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// StateName identifies the audit log in gossip.
const StateName = "audit"

// Dir stores files. datadir.Dir implements it.
type Dir interface {
	saved.Dir
	Append(name string, data []byte) error
}

// Config has what a Log needs from its node.
type Config struct {
	Node string
	Dir  Dir
	Now  func() time.Time
	Log  zerolog.Logger

	// Push sends new records to the other nodes. It must not block.
	Push func()

	// CatchUp fetches the records that other nodes have, and returns the nodes whose records may still be missing. It
	// takes a few seconds at most.
	CatchUp func(ctx context.Context) []api.Unanswered
}

// Log is the audit log of a running node. It is safe for concurrent use.
type Log struct {
	cfg     Config
	replica *Replica
	journal *journal
	unique  atomic.Uint64 // begins at random, and counts up so that records with the same time keep their order
}

// Open loads the records of earlier runs.
func Open(cfg Config) (*Log, error) {
	l := &Log{cfg: cfg, replica: NewReplica(cfg.Now)}
	l.journal = &journal{dir: cfg.Dir, save: l.replica.file.Save}
	l.unique.Store(rand.Uint64() >> 1)
	if err := l.replica.file.Open(saved.Node{Dir: cfg.Dir, List: cfg.Dir.List, Log: cfg.Log}); err != nil {
		return nil, err
	}
	records, err := l.journal.read()
	if errors.Is(err, fs.ErrPermission) { // a file with the wrong owner or mode is not damaged
		return nil, err
	}
	if err = errors.Join(err, l.replica.Merge(records)); err != nil {
		cfg.Dir.SetAsideUnrecovered(journalFile, err)
	}
	return l, nil
}

// Part returns what the audit log adds to a node.
func (l *Log) Part() part.Part {
	return part.Part{
		Name:   "audit",
		States: []saved.Row{l.replica.Row()},
		Calls:  l.calls(),
		Run:    part.Together(l.replica.file.Run, l.expire),
	}
}

// HasFile reports whether a file of the data directory belongs to the audit log.
func (l *Log) HasFile(name string) bool { return l.replica.Row().HasFile(name) }

// Add gives a record its ID, time and node, and returns it as it is stored. The record is on disk unless there is an
// error. Even then it is listed, sent to the other nodes, and saved once the disk works again.
func (l *Log) Add(r api.AuditRecord) (api.AuditRecord, error) {
	r = bounded(r)
	r.ID = newID(l.cfg.Now(), l.unique.Add(1))
	r.Time = timeOf(r.ID)
	r.Node = l.cfg.Node
	entry := encode(r)
	if err := l.replica.Merge(entry); err != nil {
		return r, err
	}
	l.cfg.Push()
	return r, l.journal.add(entry)
}

// expire removes old records from the disk of a node that gets no new records, until ctx ends.
func (l *Log) expire(ctx context.Context) {
	loop.Every(ctx, time.Hour, func(time.Time) {
		l.replica.expire()
		l.journal.clear()
	})
}
