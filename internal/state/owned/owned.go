// Package owned is a replicated map for values that controllers write. Each value belongs to the
// controller that wrote it, and no other controller can replace or remove it. An operator can do both,
// and a value that an operator replaces keeps its owner.
//
// The package is pure: it takes the current time as an argument, and sends nothing itself.
package owned

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

// Errors of PrepareWrite and PrepareRemove.
var (
	ErrFull    = errors.New("the mesh has the maximum of them: remove some first")
	ErrForeign = errors.New("it belongs to someone else")
	ErrUnknown = errors.New("there is none with this name")
)

// MaxSource is the largest number of bytes of a source.
const MaxSource = 128

// Value is a value with its owner.
type Value struct {
	Source  string // the program that wrote it; empty = a person, who may replace everything
	Content []byte // never modified

	// Previous is earlier content that readers may use if Content does not work. PrepareWrite leaves it out if the two
	// together exceed Bounds.Content.
	Previous []byte

	// WrittenAt is when Source last changed the value. PrepareWrite sets it. It is zero for the values of people.
	WrittenAt time.Time
}

// Values are encoded as protobuf messages. Fields that a newer version has added are ignored.
const (
	fieldSource    = 1
	fieldContent   = 2
	fieldWrittenAt = 3
	fieldPrevious  = 4
)

func (v Value) encode() []byte {
	var b []byte
	if v.Source != "" {
		b = protowire.AppendString(protowire.AppendTag(b, fieldSource, protowire.BytesType), v.Source)
	}
	b = protowire.AppendBytes(protowire.AppendTag(b, fieldContent, protowire.BytesType), v.Content)
	if ms := v.WrittenAt.UnixMilli(); ms > 0 {
		b = protowire.AppendVarint(protowire.AppendTag(b, fieldWrittenAt, protowire.VarintType), uint64(ms))
	}
	if len(v.Previous) > 0 {
		b = protowire.AppendBytes(protowire.AppendTag(b, fieldPrevious, protowire.BytesType), v.Previous)
	}
	return b
}

func decode(data []byte) (v Value, err error) {
	for f, err := range protofields.All(data) {
		switch {
		case err != nil:
			return v, crdt.ErrMalformed
		case f.Num == fieldSource && f.Type == protowire.BytesType:
			v.Source = string(f.Bytes)
		case f.Num == fieldContent && f.Type == protowire.BytesType:
			v.Content = f.Bytes
		case f.Num == fieldWrittenAt && f.Type == protowire.VarintType:
			v.WrittenAt = timeOf(f.Number)
		case f.Num == fieldPrevious && f.Type == protowire.BytesType:
			v.Previous = f.Bytes
		}
	}
	if len(v.Source) > MaxSource {
		return v, crdt.ErrTooLarge
	}
	return v, nil
}

// timeOf converts milliseconds since 1970. It returns zero for a time that JSON cannot express.
func timeOf(ms uint64) time.Time {
	const year10000 = 253_402_300_800_000
	if ms >= year10000 {
		return time.Time{}
	}
	return time.UnixMilli(int64(ms)).UTC()
}

// Bounds limit what one node writes. After a partition both sides may have reached them, so twice as much
// is accepted from other nodes.
type Bounds struct {
	Entries int
	Key     int // bytes
	Content int // bytes of a value
	Bytes   int // bytes of all values together

	MinGroups int // as in crdt.Bounds
}

// fieldOverhead is the most that the tag and the length of a field take, in bytes.
const fieldOverhead = 8

// MaxTombstones is how many removed keys a Map keeps by name. Further removals are not lost, because the map is
// tracked.
const MaxTombstones = 2000

// Map is the replicated map. Of two values for a key, the one written later wins. It is safe for
// concurrent use, but a change of a key has to be merged before the next change of that key is prepared.
type Map struct {
	*crdt.Map
	bounds  Bounds
	counted atomic.Pointer[countedSources] // the last result of Sources
}

// NewMap returns an empty Map. check is called for what other nodes have written.
func NewMap(b Bounds, check func(key string, content []byte) error) *Map {
	limits := crdt.Bounds{
		Entries: 2 * b.Entries,
		Graves:  MaxTombstones,
		Key:     b.Key,
		Value:   b.Content + MaxSource + 16,
		Bytes:   2 * b.Bytes,
	}
	limits.MinGroups = b.MinGroups
	return &Map{
		bounds: b,
		Map: crdt.NewTrackedMap(limits, func(key string, data []byte) error {
			v, err := decode(data)
			if err != nil {
				return err
			}
			return check(key, v.Content)
		}),
	}
}

// Find returns the value of a key, with a version that grows with each change.
func (m *Map) Find(key string) (v Value, version uint64, ok bool) {
	data, ok := m.Get(key)
	if !ok {
		return v, 0, false
	}
	v, err := decode(data)
	version = m.Version(key)
	return v.dated(version), version, err == nil
}

// PrepareWrite returns a message for Merge that sets the value of a key, and changes nothing itself. It returns
// nil if the key already has this content, unless again is true.
func (m *Map) PrepareWrite(now time.Time, key string, v Value, again bool) (change []byte, err error) {
	if err := m.MayChange(key, v.Source); err != nil {
		return nil, err
	}
	old, _, exists := m.Find(key)
	if len(v.Content)+len(v.Previous)+fieldOverhead > m.bounds.Content {
		v.Previous = nil
	}
	count, size := m.Size()
	growth := len(v.Content) + len(v.Previous) - len(old.Content) - len(old.Previous)
	switch {
	case exists && bytes.Equal(v.Content, old.Content):
		if !again {
			return nil, nil
		}
		return m.PreparePut(key, versionFloor(now), old.encode()), nil
	case !exists && count >= m.bounds.Entries, size+growth > m.bounds.Bytes:
		return nil, ErrFull
	}
	if v.Source == "" {
		// Keep the source, because otherwise the program could never write its value again.
		v.Source = old.Source
		v.WrittenAt = old.WrittenAt
	} else {
		v.WrittenAt = now
	}
	return m.PreparePut(key, versionFloor(now), v.encode()), nil
}

// PrepareSet is like PrepareWrite for a value without an owner, but always writes, and leaves the bounds to the caller.
func (m *Map) PrepareSet(now time.Time, key string, content []byte) (change []byte) {
	return m.PreparePut(key, versionFloor(now), Value{Content: content}.encode())
}

// PrepareClear is like PrepareSet, but deletes the key, even if it has no value here.
func (m *Map) PrepareClear(now time.Time, key string) (change []byte) {
	return m.PrepareDelete(key, versionFloor(now))
}

// versionFloor returns the lowest version of a change. It follows the clock, because a node that is cut off has
// not seen the newest versions.
func versionFloor(now time.Time) uint64 { return uint64(max(0, now.UnixMilli())) }

// PrepareRemove is like PrepareWrite, but deletes the key. source is the caller, as in Value.
func (m *Map) PrepareRemove(now time.Time, key, source string) (change []byte, err error) {
	if _, _, exists := m.Find(key); !exists {
		return nil, ErrUnknown
	}
	if err := m.MayChange(key, source); err != nil {
		return nil, err
	}
	return m.PrepareDelete(key, versionFloor(now)), nil
}

// MayChange returns the error that PrepareWrite and PrepareRemove would return because the value belongs to someone other than source.
func (m *Map) MayChange(key, source string) error {
	switch old, _, exists := m.Find(key); {
	case !exists || source == "" || source == old.Source:
		return nil
	case old.Source == "":
		return fmt.Errorf("%w: an operator has written it, and can hand it over by removing it", ErrForeign)
	default:
		return fmt.Errorf("%w: the program %s has written it", ErrForeign, old.Source)
	}
}

// Warning returns the warning for a person who has replaced the value of a program, or "" if writer is the owner.
// what names the value.
func Warning(what, owner, writer string) string {
	if owner == writer {
		return ""
	}
	return fmt.Sprintf("%s belongs to the controller %s, which undoes this change with its next write", what, owner)
}

// Digest implements gossip.State.
func (m *Map) Digest() []byte { return m.ShortDigest() }
