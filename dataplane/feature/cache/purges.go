package cache

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Bounds of the state.
const (
	// summarizeFrom is the number of purges at which the older half is replaced by a summary. Each purge rewrites
	// the file, so the state has to stay small.
	summarizeFrom = 512
	maxPurges     = 16 * summarizeFrom // there is room for the purges of several partitions
	maxRecord     = 256 << 10          // bytes; JSON needs up to six bytes for each byte of a request
	maxStateBytes = 32 << 20
	maxKey        = 255
	idLength      = 13 // characters, which have 65 random bits

	// keepFor is how long a node keeps a purge. By then, no node has a response that is older than the purge.
	keepFor = httpcache.MaxResidence + time.Hour
)

// purges is this node's replica of the purges, by their random IDs. A node applies each purge once, when it learns of
// the purge. The clocks of different nodes are never compared. It is safe for concurrent use.
type purges struct {
	saved  *saved.Map
	values *owned.Map
	now    func() time.Time
	apply  func([]*purge)

	mu      sync.Mutex // held during a merge
	applied map[string]appliedPurge
	// deleted has the IDs of the latest purges that were applied and then left the state. Their summary is too large
	// for a packet, so it usually arrives after their deletion.
	deleted *simplelru.LRU[string, struct{}]
}

type appliedPurge struct {
	*purge
	at time.Time // by this node's clock
}

func newPurges(now func() time.Time, apply func([]*purge)) *purges {
	acceptAll := func(string, []byte) error { return nil } // decodePurge copes with any content
	bounds := owned.Bounds{Entries: maxPurges, Key: maxKey, Content: maxRecord, Bytes: maxStateBytes}
	p := &purges{
		values:  owned.NewMap(bounds, acceptAll),
		now:     now,
		apply:   apply,
		applied: map[string]appliedPurge{},
	}
	// NewLRU fails only for a size below 1.
	p.deleted, _ = simplelru.NewLRU[string, struct{}](maxPurges, nil)
	p.saved = saved.NewMap(saved.MapConfig{
		File:    "cache-purges.snapshot",
		Values:  p.values,
		Now:     now,
		Merge:   p.merge,
		Changed: func() {},
	})
	return p
}

// EmptyRow returns a replica of the feature's state that belongs to no node, for checking a snapshot.
func EmptyRow(now func() time.Time) saved.Row { return newPurges(now, func([]*purge) {}).row() }

func (ps *purges) row() saved.Row {
	return saved.Row{Name: "cache-purges", State: ps.saved, File: ps.saved.File, Backup: saved.BackedUp}
}

// decodePurge returns a purge of everything if the content is unreadable. It is always safe to purge too much.
func decodePurge(content []byte) *purge {
	var p purge
	if json.Unmarshal(content, &p) != nil {
		return &purge{}
	}
	return &p
}

// merge applies the purges in a change from this node, another node or the disk.
func (ps *purges) merge(data []byte) error {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ids, err := ps.values.Merge(data)
	var arrived []*purge
	for _, id := range ids {
		v, _, exists := ps.values.Find(id)
		_, known := ps.applied[id]
		switch {
		case exists && !known:
			p := decodePurge(v.Content)
			ps.applied[id] = appliedPurge{p, ps.now()}
			arrived = append(arrived, p)
		case !exists && known:
			delete(ps.applied, id)
			ps.deleted.Add(id, struct{}{})
		}
	}
	learned := slices.DeleteFunc(arrived, ps.isRedundant)
	if len(learned) > 0 {
		ps.apply(learned)
	}
	return err
}

// isRedundant reports whether p summarizes only purges that this node has applied. The caller holds ps.mu.
func (ps *purges) isRedundant(p *purge) bool {
	isMissed := func(id string) bool { return ps.applied[id].purge == nil && !ps.deleted.Contains(id) }
	return len(p.Replaces) > 0 && !slices.ContainsFunc(p.Replaces, isMissed)
}

// widen returns one purge for the whole routes of the given purges, or for all routes if those are many.
func widen(all []*purge) *purge {
	const maxRoutes = 64
	routes := map[string]bool{}
	for _, p := range all {
		for _, name := range p.Routes {
			routes[name] = true
		}
		if len(p.Routes) == 0 || len(routes) > maxRoutes {
			return &purge{}
		}
	}
	return &purge{Routes: slices.Sorted(maps.Keys(routes))}
}

// add saves a purge, applies it on this node and sends it to the other nodes. It returns the purge's ID.
func (ps *purges) add(p *purge) (id string, err error) {
	if err := ps.summarize(); err != nil {
		return "", err
	}
	id = newID()
	return id, ps.saved.Commit(id, func() ([]byte, error) { return ps.prepare(id, p) })
}

func newID() string { return rand.Text()[:idLength] }

func (ps *purges) prepare(id string, p *purge) ([]byte, error) {
	content, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("encode purge: %w", err)
	}
	return ps.values.PrepareWrite(ps.now(), id, owned.Value{Content: content}, false)
}

// cleanupKey makes the commits that delete purges wait for each other.
const cleanupKey = ""

// summarize replaces the older half of the purges by one purge of their whole routes, if there are too many. Only a
// node that has missed one of them loses more responses by it.
func (ps *purges) summarize() error {
	if !ps.isFull() {
		return nil
	}
	return ps.saved.Commit(cleanupKey, func() ([]byte, error) {
		if !ps.isFull() {
			return nil, nil
		}
		ids, all := ps.oldestFirst()
		ids = ids[:(len(ids)+1)/2]
		var replaced []*purge
		for _, id := range ids {
			replaced = append(replaced, all[id].purge)
		}
		summary := widen(replaced)
		summary.Replaces = ids
		change, err := ps.prepare(newID(), summary)
		if err != nil {
			return nil, err
		}
		return append(change, ps.prepareRemoval(ids)...), nil
	})
}

func (ps *purges) isFull() bool {
	count, size := ps.values.Size()
	return count >= summarizeFrom || size >= maxStateBytes/4
}

// expire deletes the purges that this node has known for keepFor.
func (ps *purges) expire() error {
	ids, all := ps.oldestFirst()
	ids = slices.DeleteFunc(ids, func(id string) bool { return ps.now().Sub(all[id].at) < keepFor })
	if len(ids) == 0 {
		return nil
	}
	return ps.saved.Commit(cleanupKey, func() ([]byte, error) { return ps.prepareRemoval(ids), nil })
}

func (ps *purges) oldestFirst() (ids []string, all map[string]appliedPurge) {
	ps.mu.Lock()
	all = maps.Clone(ps.applied)
	ps.mu.Unlock()
	ids = slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		return cmp.Or(all[a].at.Compare(all[b].at), cmp.Compare(a, b))
	})
	return ids, all
}

func (ps *purges) prepareRemoval(ids []string) (change []byte) {
	for _, id := range ids {
		// PrepareRemove fails only if another node has removed the purge.
		removal, _ := ps.values.PrepareRemove(ps.now(), id, "")
		change = append(change, removal...)
	}
	return change
}

// confirmService lets the node that has made a purge wait until the other nodes apply it. The request is the ID.
const confirmService = "cache-confirm"

// confirm returns when this node has applied a purge, or fails if the purge does not arrive in time.
func (ps *purges) confirm(id []byte) ([]byte, error) {
	if err := ps.saved.Await(func() bool { return ps.hasApplied(string(id)) }); err != nil {
		return nil, err
	}
	return []byte("{}"), nil
}

func (ps *purges) hasApplied(id string) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if _, known := ps.applied[id]; known {
		return true
	}
	for _, p := range ps.applied {
		if slices.Contains(p.Replaces, id) {
			return true
		}
	}
	return false
}
