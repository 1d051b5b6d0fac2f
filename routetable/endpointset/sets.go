package endpointset

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/state/owned"
)

// MaxParts is how many parts of sets the nodes have at most.
const MaxParts = 50_000

const maxBytes = 64 << 20

// Sets are the endpoint sets of the mesh. It is safe for concurrent use.
type Sets struct {
	values *owned.Map

	mu    sync.Mutex // guards parts, and is held while values changes
	parts map[string][]Part
}

// New returns Sets without any.
func New() *Sets {
	bounds := owned.Bounds{
		Entries: MaxParts,
		Key:     maxName + 1 + maxRegion,
		Content: MaxAddresses * 270,
		Bytes:   maxBytes,
	}
	return &Sets{
		parts: map[string][]Part{},
		values: owned.NewMap(bounds, func(key string, content []byte) error {
			_, err := decode(key, content)
			return err
		}),
	}
}

// Values returns the replicated map. Its changes have to be merged by Sets.Merge.
func (s *Sets) Values() *owned.Map { return s.values }

// Entry checks the part of a set, and returns its key and value in the replicated map.
func Entry(name string, p Part) (key string, v owned.Value, err error) {
	p.Addresses = slices.Clone(p.Addresses)
	slices.SortFunc(p.Addresses, Address.compare)
	p.Addresses = slices.Compact(p.Addresses)
	v = owned.Value{Source: p.Source, Content: encode(&p)}
	return Key(name, p.Region), v, errors.Join(CheckName(name), p.check())
}

// Put replaces the part of a region, without saving it. It reports whether that has changed anything. Errors are
// those of Entry and owned.Map.PrepareWrite.
func (s *Sets) Put(now time.Time, name string, p Part) (changed bool, err error) {
	key, v, err := Entry(name, p)
	if err != nil {
		return false, err
	}
	change, err := s.values.PrepareWrite(now, key, v, false)
	if change == nil {
		return false, err
	}
	return true, s.Merge(change)
}

// Remove deletes the part of a region, without saving that. source is that of Put.
func (s *Sets) Remove(name, region, source string) error {
	change, err := s.values.PrepareRemove(time.Time{}, Key(name, region), source)
	if err != nil {
		return err
	}
	return s.Merge(change)
}

// Find returns the parts of a set, sorted by region; nil if there is none. They must not be modified.
func (s *Sets) Find(name string) []Part {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.parts[name]
}

// HasExisted reports whether a set has a part in a region, or had one whose removal is still remembered.
func (s *Sets) HasExisted(name, region string) bool { return s.values.Version(Key(name, region)) != 0 }

// Names returns the names of all sets, sorted.
func (s *Sets) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.parts))
}

// Sources returns the programs that own parts of sets, by name. The result must not be modified.
func (s *Sets) Sources() map[string]owned.Source { return s.values.Sources() }

// update takes a part of a set over from values. The slice of parts is replaced, since callers of Find
// may have it.
func (s *Sets) update(name, region string) {
	parts := slices.DeleteFunc(slices.Clone(s.parts[name]), func(p Part) bool { return p.Region == region })
	key := Key(name, region)
	if v, _, ok := s.values.Find(key); ok {
		if p, err := decode(key, v.Content); err == nil { // the value was checked before it was stored
			p.Source = v.Source
			parts = append(parts, p)
		}
	}
	if len(parts) == 0 {
		delete(s.parts, name)
		if len(s.parts) == 0 { // a Go map never shrinks
			s.parts = map[string][]Part{}
		}
		return
	}
	slices.SortFunc(parts, func(a, b Part) int { return strings.Compare(a.Region, b.Region) })
	s.parts[name] = parts
}

// Digest implements gossip.State.
func (s *Sets) Digest() []byte { return s.values.Digest() }

// Delta implements gossip.State.
func (s *Sets) Delta(digest []byte) ([]byte, error) { return s.values.Delta(digest) }

// Changes implements gossip.State.
func (s *Sets) Changes(limit int) (data []byte, oversized bool) { return s.values.Changes(limit) }

// Snapshot returns all sets, encoded for Merge.
func (s *Sets) Snapshot() []byte { return s.values.Snapshot() }

// Merge implements gossip.State.
func (s *Sets) Merge(data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, err := s.values.Merge(data)
	for _, key := range changed {
		name, region, _ := strings.Cut(key, "/")
		s.update(name, region)
	}
	return err
}
