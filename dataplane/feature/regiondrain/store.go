package regiondrain

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Bounds of the state.
const (
	maxDrains = 1000
	maxKey    = 512     // bytes: the names of a region and an upstream
	maxRecord = 4 << 10 // bytes; JSON needs up to six bytes for each byte of the reason
)

// record is the stored value of a drain.
type record struct {
	Reason string    `json:"reason,omitempty"`
	By     string    `json:"by"`
	Since  time.Time `json:"since"`
}

// keyOf returns the stored key of a drain. No name of a region contains a space.
func keyOf(scope api.RegionScope) string { return scope.Region + " " + scope.Upstream }

// index has the drains by their scope. It is immutable.
type index map[api.RegionScope]record

// store is this node's replica of the drains. It is safe for concurrent use.
type store struct {
	saved  *saved.Map
	values *owned.Map

	mu      sync.Mutex // held while the index is replaced
	index   atomic.Pointer[index]
	changed func() // is called under mu after the index was replaced; may be nil
}

func newStore(now func() time.Time) *store {
	acceptAll := func(string, []byte) error { return nil } // only the key has an effect
	bounds := owned.Bounds{Entries: maxDrains, Key: maxKey, Content: maxRecord, Bytes: maxDrains * maxRecord}
	s := &store{values: owned.NewMap(bounds, acceptAll)}
	s.saved = saved.NewMap(saved.MapConfig{
		File:    "region-drains.snapshot",
		Values:  s.values,
		Now:     now,
		Merge:   s.merge,
		Changed: func() {},
	})
	s.index.Store(&index{})
	return s
}

// merge applies a change from this node, another node or the disk, and updates the index.
func (s *store) merge(data []byte) error {
	_, err := s.values.Merge(data)
	s.mu.Lock()
	defer s.mu.Unlock()
	next := index{}
	for key := range s.values.All() {
		v, _, ok := s.values.Find(key)
		if !ok {
			continue
		}
		var r record
		_ = json.Unmarshal(v.Content, &r) // a drain applies even if its details are unreadable
		region, upstream, _ := strings.Cut(key, " ")
		next[api.RegionScope{Region: region, Upstream: upstream}] = r
	}
	s.index.Store(&next)
	if s.changed != nil {
		s.changed()
	}
	return err
}

// watch calls changed now, and after each change of the drains.
func (s *store) watch(changed func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed = changed
	changed()
}

// find returns the drain with exactly this scope.
func (s *store) find(scope api.RegionScope) (api.RegionDrain, bool) {
	r, ok := (*s.index.Load())[scope]
	return api.RegionDrain{RegionScope: scope, Reason: r.Reason, By: r.By, Since: r.Since}, ok
}

// isDrained reports whether a region is drained for an upstream, or for all upstreams.
func (s *store) isDrained(region, upstream string) bool {
	_, isWhole := s.find(api.RegionScope{Region: region})
	_, isSingle := s.find(api.RegionScope{Region: region, Upstream: upstream})
	return isWhole || isSingle
}

// list returns the drains, ordered by region and upstream. The result is never nil.
func (s *store) list() []api.RegionDrain {
	byKey := func(a, b api.RegionScope) int { return strings.Compare(keyOf(a), keyOf(b)) }
	all := []api.RegionDrain{}
	for _, scope := range slices.SortedFunc(maps.Keys(*s.index.Load()), byKey) {
		if d, ok := s.find(scope); ok {
			all = append(all, d)
		}
	}
	return all
}

// confirmService lets the node that has made a change wait until the other nodes have saved it.
const confirmService = name

// change is the request of confirmService.
type change struct {
	Scope     api.RegionScope `json:"scope"`
	IsDrained bool            `json:"drained"`
}

// confirm returns when this node has saved a change, or fails if the change does not arrive in time.
func (s *store) confirm(request []byte) ([]byte, error) {
	var c change
	if err := json.Unmarshal(request, &c); err != nil {
		return nil, fmt.Errorf("decode change: %w", err)
	}
	err := s.saved.Await(func() bool {
		_, isDrained := s.find(c.Scope)
		return isDrained == c.IsDrained
	})
	return []byte("{}"), err
}
