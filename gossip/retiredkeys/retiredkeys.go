// Package retiredkeys is the replicated list of the gossip keys that a mesh has stopped using. A node that starts with
// such a key has missed a key rotation, and with it every later change of the mesh's data.
//
// Read retiredkeys.go first. rejection.go has the proof that a node sends to a caller whose key is retired.
package retiredkeys

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/gossip/stream"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/saved"
)

const (
	// stateName identifies the state in gossip, so it cannot change.
	stateName = "retired-keys"

	maxKeys      = 1000 // The list keeps the newest keys, which is enough for 19 years of weekly rotations.
	maxValue     = 128  // This leaves room for the fields of later releases.
	keyIDSize    = 8
	verifierSize = 32
	meshIDSize   = 8
)

// reinstated is the value of a key that the mesh has retired and then made primary again.
const reinstated = "\x00"

// Config is what a List needs from its node.
type Config struct {
	Started time.Time // when the process started, by the clock of Now
	Now     func() time.Time
	Record  *meshrecord.Record // says which mesh the node belongs to
	Push    func(state string) // sends the changes of a state to the other nodes
}

// List is this node's replica of the retired keys. It implements gossip.RetiredKeys, and is safe for concurrent use.
type List struct {
	cfg     Config
	entries *crdt.Map // by fingerprint; the version is the time of the retirement in milliseconds
	state   *saved.State
	changed chan struct{}

	mu      sync.Mutex // held while entries are merged; guards primary
	primary []byte     // the ID of this node's primary key
	own     atomic.Pointer[retirement]
}

// A retirement is the entry of one key.
type retirement struct {
	at       time.Time
	verifier []byte        // is derived from the key, and cannot decrypt anything
	mesh     meshrecord.ID // the mesh that has retired the key; zero if that mesh had no ID
}

// New returns an empty List. The caller adds Row to the table of states.
func New(cfg Config) *List {
	// Two full replicas must be able to merge before the oldest keys are dropped.
	bounds := crdt.Bounds{Entries: 2 * maxKeys, Key: hex.EncodedLen(keyIDSize), Value: maxValue}
	acceptAll := func(string, []byte) error { return nil } // find copes with any value
	l := &List{cfg: cfg, entries: crdt.NewMap(bounds, acceptAll), changed: make(chan struct{}, 1)}
	l.state = saved.New(stateName+".snapshot", replica{l.entries, l}, func() {})
	return l
}

// Row returns the row for the table of states. The file is not encrypted, because an outdated node must be able to read
// it with any key. A backup lacks the state, because a restored mesh starts with the backup's key.
func (l *List) Row() saved.Row {
	return saved.Row{
		Name:        stateName,
		State:       l.state,
		File:        l.state.File,
		BeforeReady: true,
		Backup:      saved.NotBackedUp,
	}
}

// IsOutdated reports whether this node's primary key was retired before its process started. It takes no lock.
//
// A node that was already running may be on the larger side of a partition, so it is not outdated.
func (l *List) IsOutdated() bool {
	at := l.PrimaryRetiredAt()
	return !at.IsZero() && at.Before(l.cfg.Started)
}

// PrimaryRetiredAt returns when this node's primary key was retired, or zero.
func (l *List) PrimaryRetiredAt() time.Time {
	if r := l.own.Load(); l.applies(r) {
		return r.at
	}
	return time.Time{}
}

// Changed returns a channel that signals each change of the entries or of the primary key. It is for one receiver.
func (l *List) Changed() <-chan struct{} { return l.changed }

// SetPrimary sets the key with which this node encrypts.
func (l *List) SetPrimary(key []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.primary = stream.KeyID(key)
	l.publish()
}

// IsRetired reports whether this node's mesh has retired a key.
func (l *List) IsRetired(key []byte) bool { return l.applies(l.find(stream.KeyID(key))) }

// Retire records that the mesh has removed a key.
func (l *List) Retire(key []byte) {
	if !l.IsRetired(key) {
		l.write(key, l.nextVersion(key), encodeRetirement(key, l.cfg.Record.ID()))
	}
}

// Reinstate records that the mesh uses a key again. It does nothing unless the key is retired.
func (l *List) Reinstate(key []byte) {
	if l.IsRetired(key) {
		l.write(key, l.nextVersion(key), []byte(reinstated))
	}
}

// applies reports whether r, which may be nil, concerns this node's mesh. Two meshes can share a key, and a new node can
// carry the entry of one mesh into the other.
func (l *List) applies(r *retirement) bool {
	if r == nil {
		return false
	}
	return r.mesh == 0 || l.cfg.Record.ID() == 0 || l.cfg.Record.IsOwn(meshrecord.ClaimOf(r.mesh))
}

func (l *List) nextVersion(key []byte) uint64 {
	now := uint64(max(0, l.cfg.Now().UnixMilli()))
	return max(now, l.entries.Version(fingerprint(key))+1)
}

// write merges an entry. It saves the entry at once, because a node that has lost it would take the rejections of
// outdated nodes for those of a newer mesh.
func (l *List) write(key []byte, version uint64, value []byte) {
	entry := crdt.Entry{Key: fingerprint(key), Version: version, Value: value}
	if version <= l.entries.Version(entry.Key) || l.state.Merge(entry.Append(nil)) != nil {
		return
	}
	if l.state.File.IsOpen() {
		l.state.File.SaveOrRetry()
	}
	l.cfg.Push(stateName)
}

// find returns the retirement of the key with an ID, or nil.
func (l *List) find(keyID []byte) *retirement {
	name := hex.EncodeToString(keyID)
	value, _ := l.entries.Get(name)
	if len(value) < verifierSize+meshIDSize {
		return nil
	}
	return &retirement{
		at:       time.UnixMilli(int64(l.entries.Version(name))),
		verifier: value[:verifierSize],
		mesh:     meshrecord.ID(binary.BigEndian.Uint64(value[verifierSize:])),
	}
}

// publish updates what IsOutdated reads. The caller holds l.mu.
func (l *List) publish() {
	l.own.Store(l.find(l.primary))
	loop.Wake(l.changed)
}

func (l *List) merge(data []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	changed, err := l.entries.Merge(data)
	if len(changed) > 0 {
		l.dropOldest()
		l.publish()
	}
	return err
}

// dropOldest keeps the list within maxKeys. All replicas drop the same keys.
func (l *List) dropOldest() {
	var names []string
	for name := range l.entries.All() {
		names = append(names, name)
	}
	if len(names) <= maxKeys {
		return
	}
	slices.SortStableFunc(
		names,
		func(a, b string) int { return cmp.Compare(l.entries.Version(b), l.entries.Version(a)) },
	)
	for _, name := range names[maxKeys:] {
		l.entries.Drop(name)
	}
}

// replica implements saved.Replica.
type replica struct {
	*crdt.Map
	list *List
}

func (r replica) Digest() []byte { return r.ShortDigest() }

func (r replica) Merge(data []byte) error { return r.list.merge(data) }

func encodeRetirement(key []byte, mesh meshrecord.ID) []byte {
	return binary.BigEndian.AppendUint64(deriveVerifier(key), uint64(mesh))
}

func deriveVerifier(key []byte) []byte {
	verifier, err := hkdf.Key(sha256.New, key, nil, "meshgw retired key 1", verifierSize)
	if err != nil {
		panic(err) // HKDF fails only for much longer results
	}
	return verifier
}

func fingerprint(key []byte) string { return hex.EncodeToString(stream.KeyID(key)) }
