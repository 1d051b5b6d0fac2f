// Package rotating has keys that the nodes of a mesh share and replace every day. What one node seals with them,
// every node can open. Login cookies and TLS session tickets each have a set of such keys.
//
// No node is in charge. Any node adds a key when the newest key is a day old, and all keys open data until they end.
// The two sides of a network partition therefore lose nothing when they meet again.
package rotating

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/saved"
)

const (
	rotateAfter = 24 * time.Hour
	spread      = time.Hour       // spreads the nodes' rotation times, so that usually only one node adds a key
	settleTime  = time.Minute     // a new key has reached all nodes by then
	sealFor     = 2 * rotateAfter // an older key only opens data

	maxKeys    = 4096 // even if each node of a large mesh adds a key at the same moment
	idSize     = 12   // characters, because the keys of a replicated map are text
	secretSize = 32
	saltSize   = 16
)

// Errors of Open.
var (
	ErrUnknownKey = errors.New("the data was sealed with a key that this node does not have")
	ErrInvalid    = errors.New("the data was changed, or was sealed for another purpose")
)

// Config describes a set of keys.
type Config struct {
	Name     string        // the name of the replicated state
	File     string        // a file in the data directory; if empty, the keys are only kept in memory
	Lifetime time.Duration // for how long sealed data can be opened, at least
	Now      func() time.Time
	Push     func(state string) // sends the changes of a state to the other nodes
}

// Keys is a set of keys. The first key is made when data is first sealed. Keys is safe for concurrent use.
type Keys struct {
	cfg    Config
	values *crdt.Map   // the secrets by key ID; the version is the time of creation in milliseconds
	file   *saved.File // nil without Config.File

	adding sync.Mutex // held while this node adds a key
	mu     sync.Mutex // held while set is replaced
	set    atomic.Pointer[keySet]
}

// keySet is immutable.
type keySet struct {
	keys     []key         // the oldest first
	revision uint64        // grows by one with each new set
	replaced chan struct{} // closed when there is a newer set
}

type key struct {
	id      string
	secret  []byte
	created time.Time
}

// New returns an empty set of keys. The caller adds Row to the table of states, and calls Run.
func New(cfg Config) *Keys {
	k := &Keys{cfg: cfg, values: crdt.NewMap(crdt.Bounds{Entries: maxKeys, Key: idSize, Value: secretSize}, checkKey)}
	k.set.Store(&keySet{replaced: make(chan struct{})})
	if cfg.File != "" {
		k.file = saved.NewFile(saved.Content{
			Name:     cfg.File,
			Snapshot: k.values.Snapshot,
			Restore:  k.merge,
			Digest:   k.values.Digest,
		})
	}
	return k
}

func checkKey(id string, secret []byte) error {
	if len(id) != idSize || len(secret) != secretSize {
		return crdt.ErrMalformed
	}
	return nil
}

// Row returns the row for the table of states. The keys leave the node only over encrypted gossip.
func (k *Keys) Row() saved.Row {
	row := saved.Row{Name: k.cfg.Name, State: replica{k.values, k}, File: k.file, Encrypted: true, BeforeReady: true}
	row.Backup = saved.BackedUp
	if k.file == nil {
		row.Backup = saved.NotBackedUp
	}
	return row
}

// replica implements saved.RowState.
type replica struct {
	*crdt.Map
	keys *Keys
}

func (r replica) Merge(data []byte) error { return r.keys.merge(data) }

// Seal encrypts and authenticates data. Only Open with the same purpose returns the data.
func (k *Keys) Seal(purpose string, data []byte) []byte {
	with := k.sealingKey()
	salt := random(saltSize)
	return with.cipher(salt, purpose).Seal(append([]byte(with.id), salt...), make([]byte, nonceSize), data, nil)
}

// Open returns the data that Seal was called with, on any node.
func (k *Keys) Open(purpose string, sealed []byte) ([]byte, error) {
	if len(sealed) < idSize+saltSize {
		return nil, ErrInvalid
	}
	with, ok := k.set.Load().find(sealed)
	if !ok || k.hasEnded(with.created) {
		return nil, ErrUnknownKey
	}
	salt := sealed[idSize : idSize+saltSize]
	ciphertext := sealed[idSize+saltSize:]
	data, err := with.cipher(salt, purpose).Open(nil, make([]byte, nonceSize), ciphertext, nil)
	if err != nil {
		return nil, ErrInvalid
	}
	return data, nil
}

// Await waits until this node has the key of sealed data, or until ctx ends. The very first key of a mesh is used
// at once, so data can arrive before its key.
func (k *Keys) Await(ctx context.Context, sealed []byte) {
	for {
		set := k.set.Load()
		if _, ok := set.find(sealed); ok {
			return
		}
		select {
		case <-set.replaced:
		case <-ctx.Done():
			return
		}
	}
}

// Retire ends all keys that this node has, on all nodes. Nothing that was sealed so far can be opened afterwards.
// Each secret is overwritten with zeros, so that a node that was away cannot bring the key back.
// Retire returns when that is on this node's disk. After an error, the keys are retired only in memory.
func (k *Keys) Retire() error {
	for _, old := range k.set.Load().keys {
		k.values.Put(old.id, 0, make([]byte, secretSize))
	}
	k.update()
	k.cfg.Push(k.cfg.Name)
	if k.file == nil {
		return nil
	}
	return k.file.Flush()
}

// Revision changes whenever the keys change. Whoever keeps the result of Open has to open the data again then.
func (k *Keys) Revision() uint64 { return k.set.Load().revision }

// Run adds a key every day and drops the keys that have ended, until ctx ends.
func (k *Keys) Run(ctx context.Context) {
	due := rotateAfter + mathrand.N(spread)
	loop.Every(ctx, settleTime, func(time.Time) {
		keys := k.set.Load().keys
		if len(keys) == 0 {
			return
		}
		if k.hasEnded(keys[0].created) {
			k.update()
		}
		now := k.cfg.Now()
		if !slices.ContainsFunc(keys, func(c key) bool { return now.Sub(c.created).Abs() < due }) {
			k.add()
		}
	})
}

// sealingKey returns the key to seal with. If there is no such key, it adds a key.
func (k *Keys) sealingKey() key {
	if found, ok := k.set.Load().current(k.cfg.Now()); ok {
		return found
	}
	k.adding.Lock()
	defer k.adding.Unlock()
	if found, ok := k.set.Load().current(k.cfg.Now()); ok {
		return found
	}
	return k.add()
}

func (k *Keys) add() key {
	added := key{id: rand.Text()[:idSize], secret: random(secretSize), created: k.cfg.Now()}
	k.values.Put(added.id, uint64(max(0, added.created.UnixMilli()-1)), added.secret)
	k.update()
	k.cfg.Push(k.cfg.Name)
	return added
}

func (k *Keys) merge(data []byte) error {
	isCurrent := func(e crdt.Entry) bool { return !k.hasEnded(time.UnixMilli(int64(e.Version))) }
	changed, err := k.values.MergeIf(data, isCurrent)
	if len(changed) > 0 {
		k.update()
	}
	return err
}

// update drops the keys that have ended, and puts the other keys into use.
func (k *Keys) update() {
	k.mu.Lock()
	defer k.mu.Unlock()
	next := &keySet{revision: k.Revision() + 1, replaced: make(chan struct{})}
	for id, secret := range k.values.All() {
		if created := time.UnixMilli(int64(k.values.Version(id))); k.hasEnded(created) {
			k.values.Drop(id)
		} else if isRetired := bytes.Equal(secret, make([]byte, secretSize)); !isRetired {
			next.keys = append(next.keys, key{id, secret, created})
		}
	}
	slices.SortStableFunc(next.keys, func(a, b key) int { return a.created.Compare(b.created) })
	close(k.set.Swap(next).replaced)
	if k.file != nil {
		k.file.Touch()
	}
}

func (k *Keys) hasEnded(created time.Time) bool {
	return k.cfg.Now().Sub(created) > sealFor+k.cfg.Lifetime
}

// current returns the newest key that has had time to reach all nodes. Without such a key, it returns the oldest of
// the new keys.
func (s *keySet) current(now time.Time) (found key, ok bool) {
	for _, c := range slices.Backward(s.keys) {
		age := now.Sub(c.created)
		if age.Abs() >= sealFor { // a node with a wrong clock may have added a key far in the future
			continue
		}
		found = c
		ok = true
		if age >= settleTime {
			break
		}
	}
	return found, ok
}

func (s *keySet) find(sealed []byte) (key, bool) {
	for _, c := range slices.Backward(s.keys) {
		if c.id == string(sealed[:min(idSize, len(sealed))]) {
			return c, true
		}
	}
	return key{}, false
}

const nonceSize = 12

// cipher derives a key for one message, so the nonce can be zero. With random nonces and a single key, a busy mesh
// could exceed the 2^32 messages for which AES-GCM is safe.
func (c key) cipher(salt []byte, purpose string) cipher.AEAD {
	// None of the three calls fails with a key of 32 bytes.
	derived, _ := hkdf.Expand(sha256.New, c.secret, string(salt)+purpose, secretSize)
	block, _ := aes.NewCipher(derived)
	aead, _ := cipher.NewGCM(block)
	return aead
}

func random(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b) // never fails
	return b
}
