package maintenance

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Bounds of the state.
const (
	maxHosts  = 1000
	maxHost   = 255       // bytes: a wildcard and the longest host name
	maxPage   = 64 << 10  // bytes, like the body of an error page
	maxRecord = 512 << 10 // bytes; JSON needs up to six bytes for each byte of the page
	maxBytes  = 16 << 20  // bytes of all records together
)

// store is this node's replica of the hosts in maintenance mode. It is safe for concurrent use.
type store struct {
	saved  *saved.Map
	values *owned.Map

	mu    sync.Mutex // held while the index is replaced
	index atomic.Pointer[index]
}

func newStore(now func() time.Time) *store {
	acceptAll := func(string, []byte) error { return nil } // newEntry copes with any content
	bounds := owned.Bounds{Entries: maxHosts, Key: maxHost, Content: maxRecord, Bytes: maxBytes}
	s := &store{values: owned.NewMap(bounds, acceptAll)}
	s.saved = saved.NewMap(saved.MapConfig{
		File:    "maintenance.snapshot",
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
	old := s.index.Load()
	digest := s.values.Digest()
	if bytes.Equal(old.digest, digest) {
		return err
	}
	next := &index{entries: map[string]*entry{}, digest: digest}
	for host := range s.values.All() {
		if v, version, ok := s.values.Find(host); ok {
			next.hosts = append(next.hosts, host)
			next.entries[keyOf(host)] = newEntry(host, v.Content, version)
		}
	}
	slices.Sort(next.hosts)
	s.index.Store(next)
	return err
}

// confirmService lets the node that has made a change wait until the other nodes apply it.
const confirmService = "maintenance"

// change is the request of confirmService.
type change struct {
	Host    string `json:"host"`
	Version uint64 `json:"version"` // zero means that the maintenance has ended
}

func (c change) isIn(in *index) bool {
	e := in.entries[keyOf(c.Host)]
	if c.Version == 0 {
		return e == nil
	}
	return e != nil && e.version >= c.Version
}

// confirm returns when this node applies a change, or fails if the change does not arrive in time.
func (s *store) confirm(request []byte) ([]byte, error) {
	var c change
	if err := json.Unmarshal(request, &c); err != nil {
		return nil, fmt.Errorf("decode change: %w", err)
	}
	if err := s.saved.Await(func() bool { return c.isIn(s.index.Load()) }); err != nil {
		return nil, err
	}
	return []byte("{}"), nil
}
