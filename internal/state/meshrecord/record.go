// Package meshrecord keeps two facts about a node: whether its copy of the mesh's data is complete, and which mesh it
// belongs to.
//
// Read record.go first. id.go has the mesh's ID and the merges that operators have ordered, and admit.go decides
// whether another node belongs to the same mesh.
package meshrecord

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/loop"
)

// File is the name of the record in the data directory. The suffix makes every release of "meshgw join" move it aside.
const File = "mesh.snapshot"

// IsFile reports whether a name in the data directory is that of the record, or of a damaged copy.
func IsFile(name string) bool { return strings.HasPrefix(name, File) }

// Status says how much of the mesh's data a node has. Nodes send these values to each other.
type Status string

// The values of Status. A node only moves forward in this list, except as MarkAlone and MarkDamaged describe.
const (
	Unknown  Status = ""         // the peer runs a release that keeps no record
	Empty    Status = "empty"    // the node has not found a mesh yet
	Fetching Status = "fetching" // the node has found a mesh, and may lack some of its data
	Complete Status = "complete" // the node has founded the mesh, or has fetched all states from a complete peer
)

// Dir stores the record. datadir.Dir implements it.
type Dir interface {
	Read(name string) ([]byte, error) // returns nil if the file does not exist
	Write(name string, data []byte) error
	SetAsideUnrecovered(name string, why error)
}

// content is the content of File.
type content struct {
	Status Status `json:"status"`
	identity
	Checksum uint32 `json:"checksum,omitzero"` // of the other fields; a node with a wrong ID would leave its mesh
}

// checksum returns the value that c.Checksum should have.
func (c content) checksum() uint32 {
	c.Checksum = 0
	data, _ := json.Marshal(c) // never fails
	return crc32.ChecksumIEEE(data)
}

// Record is this node's record. It is safe for concurrent use, and only Save waits for the disk.
type Record struct {
	dir     Dir
	log     zerolog.Logger
	unsaved chan struct{}
	found   chan struct{} // see FoundMesh

	misleads func() bool // see DistrustWhile

	status atomic.Value // a Status
	mesh   atomic.Pointer[knownMesh]

	mu          sync.Mutex // held while the record is changed, and guards the fields below
	savedStatus Status     // lags behind status while the states cannot be saved
	isChoosing  bool       // the node takes no ID before it has heard from its seeds
	isAlone     bool       // see MarkAlone
	hasLostID   bool       // see MarkDamaged
	refused     map[ID]refusal

	saveMu sync.Mutex // held while the file is written, and guards onDisk
	onDisk string
}

// Open reads the record, and writes the first one if there is none. A node must call it before it saves any state.
// A directory that has data but no record therefore counts as complete: it is from an earlier release, or an operator has
// deleted the record. The same holds for a damaged record, once the operator has accepted the loss.
func Open(dir Dir, hasData bool, log zerolog.Logger) (*Record, error) {
	data, err := dir.Read(File)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", File, err)
	}
	r := &Record{dir: dir, log: log, unsaved: make(chan struct{}, 1), refused: map[ID]refusal{}}
	r.found = make(chan struct{}, 1)
	c := content{Status: Empty}
	if hasData {
		c.Status = Complete
	}
	if data != nil {
		if saved, err := decode(data); err != nil {
			dir.SetAsideUnrecovered(File, err)
		} else {
			c = saved
			r.onDisk = string(data)
		}
	}
	r.status.Store(c.Status)
	r.savedStatus = c.Status
	r.mesh.Store(newKnownMesh(c.identity))
	r.isChoosing = c.Status != Complete
	r.Save()
	return r, nil
}

func decode(data []byte) (c content, err error) {
	if err := json.Unmarshal(data, &c); err != nil {
		return c, err
	}
	if c.Status != Empty && c.Status != Fetching && c.Status != Complete {
		return c, fmt.Errorf("unknown status %q", c.Status)
	}
	if c.Checksum != 0 && c.Checksum != c.checksum() {
		return c, errors.New("the file does not match its checksum")
	}
	return c, nil
}

// Status returns how much of the mesh's data this node has.
func (r *Record) Status() Status {
	status, _ := r.status.Load().(Status)
	return status
}

// DistrustWhile makes StatusForPeers hide that the node is complete while misleads returns true. It must be called
// before the node answers its peers.
func (r *Record) DistrustWhile(misleads func() bool) { r.misleads = misleads }

// StatusForPeers returns the status that this node tells other nodes. They copy the data of a complete node.
func (r *Record) StatusForPeers() Status {
	status := r.Status()
	if status == Complete && r.misleads != nil && r.misleads() {
		return Fetching
	}
	return status
}

// IsIncomplete reports whether this node may lack data of its mesh.
func (r *Record) IsIncomplete() bool { return r.Status() != Complete }

// MarkFetching records that an empty node has found a mesh. The node can then no longer found one.
func (r *Record) MarkFetching() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.markFetching()
}

func (r *Record) markFetching() {
	if r.savedStatus == Empty && r.status.CompareAndSwap(Empty, Fetching) {
		r.savedStatus = Fetching
		loop.Wake(r.unsaved)
	}
}

// MarkAlone records that this node has no tenant or secret, and has never had a peer. If it founds a mesh and its first
// peers then turn out to be an established mesh, the node is incomplete again. That happens after "serf join", and when
// a node without seeds loses its disk and its former peers reconnect.
func (r *Record) MarkAlone() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isAlone = true
}

// MarkDamaged makes a complete node incomplete, because its disk has lost entries. The saved status does not change, so
// the node has to call MarkDamaged at each start until it has fetched them.
//
// If the node has no ID, it may have lost that too. It then takes an ID only from a former peer, because it would carry
// its data into the mesh of a wrong seed.
func (r *Record) MarkDamaged() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.status.CompareAndSwap(Complete, Fetching) && r.ID() == 0 {
		r.isChoosing = true
		r.hasLostID = true
	}
}

// MarkJoined ends the effect of MarkAlone, because this node has a peer.
func (r *Record) MarkJoined() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isAlone = false
}

// FoundMesh returns a channel that signals that the node is incomplete again, as MarkAlone describes.
func (r *Record) FoundMesh() <-chan struct{} { return r.found }

// MarkComplete records that this node has the mesh's data. Unless that data is on disk, the node is complete only
// until it stops.
func (r *Record) MarkComplete(isOnDisk bool) {
	r.mu.Lock()
	r.isChoosing = false
	r.hasLostID = false
	if isOnDisk {
		r.savedStatus = Complete
	}
	r.mu.Unlock()
	r.Save()
	r.status.Store(Complete)
}

// Save writes the record if it has changed. After a failure, the record stays in memory and Run tries again.
func (r *Record) Save() (isSaved bool) {
	r.saveMu.Lock()
	defer r.saveMu.Unlock()
	r.mu.Lock()
	c := content{Status: r.savedStatus, identity: r.mesh.Load().identity}
	r.mu.Unlock()
	c.Checksum = c.checksum()
	data, err := json.Marshal(c)
	if err == nil && string(data) != r.onDisk {
		err = r.dir.Write(File, data)
	}
	if err != nil {
		loop.Wake(r.unsaved) // the doctor reports the files that the data directory could not write
		return false
	}
	r.onDisk = string(data)
	return true
}

// retryAfter is the pause after the disk has failed.
const retryAfter = time.Second

// Run saves the record after each change, and once more when ctx ends.
func (r *Record) Run(ctx context.Context) {
	defer r.Save()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.unsaved:
		}
		if !r.Save() && !loop.Pause(ctx, retryAfter) {
			return
		}
	}
}
