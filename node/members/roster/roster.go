package roster

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// A Roster has the latest report of every node. It is safe for concurrent use.
type Roster struct {
	// Arrived is called after the first report of a node, or of a new start of it. It may
	// be nil, and must be set before the roster is used.
	Arrived func()

	self        string
	incarnation uint32
	reports     *crdt.Map

	name         atomic.Pointer[string]   // this node's name in its last report
	nodes        atomic.Pointer[[]Report] // nil if byID has changed since
	revision     atomic.Uint64
	mu           sync.Mutex        // guards the rebuilding of nodes, and the rest
	byID         map[string]Report // the reports, decoded
	order        []string          // keys of byID, as Nodes sorts them; nil if nodes or names have changed since
	incarnations map[string]uint32 // last seen, by node ID
}

// New returns an empty roster for the node with the given ID.
func New(self string, incarnation uint32) *Roster {
	bounds := crdt.Bounds{Entries: 4096, Graves: 10_000, OldestGraveFirst: true, Key: 64, Value: maxReport}
	return &Roster{
		self:         self,
		incarnation:  incarnation,
		byID:         map[string]Report{},
		incarnations: map[string]uint32{},
		reports: crdt.NewMap(bounds, func(id string, value []byte) error {
			_, err := decode(id, value)
			return err
		}),
	}
}

// SetSelf replaces this node's report and returns whether it changed. ID and Incarnation
// are those given to New. Only one live node can have a name, so reports with this node's
// name and another ID are deleted, now and whenever they arrive: they are from before this
// node lost its disk.
func (r *Roster) SetSelf(n Report) (changed bool) {
	n.ID = r.self
	n.Incarnation = r.incarnation
	if old := r.name.Swap(&n.Name); old == nil || *old != n.Name {
		for id := range r.reports.All() {
			r.dropFormer(id)
		}
	}
	// The incarnation is the upper half of the version, so a restarted node's first report
	// supersedes all earlier ones.
	changed = r.reports.Put(r.self, uint64(r.incarnation)<<32, encode(n))
	if changed {
		r.refresh(r.self)
	}
	return changed
}

// RepeatSelf gives this node's report a new version, so that it is sent again.
func (r *Roster) RepeatSelf() {
	if value, ok := r.reports.Get(r.self); ok {
		r.reports.Put(r.self, r.reports.Version(r.self), value)
	}
}

// HasSelf reports whether this node's report is still there. Another node deletes it when
// Serf has removed this node from its member list.
func (r *Roster) HasSelf() bool {
	_, ok := r.reports.Get(r.self)
	return ok
}

// IsSelf reports whether n is a report of this node, and not of an earlier node with the same name.
func (r *Roster) IsSelf(n *Report) bool { return n.ID == r.self }

// dropFormer deletes the report of id if it has this node's name under another ID.
func (r *Roster) dropFormer(id string) {
	name := r.name.Load()
	if name == nil || id == r.self {
		return
	}
	if value, ok := r.reports.Get(id); ok {
		if n, err := decode(id, value); err == nil && n.Name == *name {
			r.reports.Delete(id)
			r.refresh(id)
		}
	}
}

// Delete deletes a node's report on all nodes, until that node reports again.
func (r *Roster) Delete(id string) {
	r.reports.Delete(id)
	r.mu.Lock()
	delete(r.incarnations, id)
	r.mu.Unlock()
	r.refresh(id)
}

// SweepTombstones drops what is left of the reports that were deleted before the last call.
func (r *Roster) SweepTombstones() { r.reports.SweepTombstones() }

// refresh decodes the report of id, which has changed, and returns whether it is the first of its
// incarnation.
func (r *Roster) refresh(id string) (newStart bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.revision.Add(1)
	r.nodes.Store(nil)
	value, ok := r.reports.Get(id) // with the lock, so that an older report never replaces a newer one
	n, err := decode(id, value)
	if !ok || err != nil {
		delete(r.byID, id)
		r.order = nil
		return false
	}
	old, exists := r.byID[id]
	if !exists || old.Name != n.Name {
		r.order = nil
	}
	if old.Incarnation == n.Incarnation && old.Routes.Version > n.Routes.Version {
		// The report is older than what SetServed has stored.
		n.Routes.Version = old.Routes.Version
		n.Routes.Digest = old.Routes.Digest
	}
	r.byID[id] = n
	last, known := r.incarnations[id]
	r.incarnations[id] = n.Incarnation
	return !known || last != n.Incarnation
}

// SetServed notes that nodes serve other tables than they last reported: see Tally. Other nodes are not told.
func (r *Roster) SetServed(changed ...Served) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range changed {
		if n, ok := r.byID[s.ID]; ok && n.Incarnation == s.Incarnation {
			n.Routes.Version = s.Table.Version
			n.Routes.Digest = s.Table.Digest
			r.byID[s.ID] = n
		}
	}
	r.nodes.Store(nil)
	r.revision.Add(1)
}

// Revision returns a number that has changed when Nodes returns something else.
func (r *Roster) Revision() uint64 { return r.revision.Load() }

// Nodes returns all nodes, sorted by name, then ID. The slice is shared and must not be
// modified.
func (r *Roster) Nodes() []Report {
	if nodes := r.nodes.Load(); nodes != nil {
		return *nodes
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.order == nil {
		r.order = slices.SortedFunc(maps.Keys(r.byID), func(a, b string) int {
			return cmp.Or(cmp.Compare(r.byID[a].Name, r.byID[b].Name), cmp.Compare(a, b))
		})
	}
	nodes := make([]Report, len(r.order))
	for i, id := range r.order {
		nodes[i] = r.byID[id]
	}
	r.nodes.Store(&nodes)
	return nodes
}

// Find returns the node called name, or nil. It is shared and must not be modified. Several nodes have the same
// name after a data directory was copied or a machine was replaced; the one that started last is returned.
func (r *Roster) Find(name string) (found *Report) {
	nodes := r.Nodes()
	i := sort.Search(len(nodes), func(i int) bool { return nodes[i].Name >= name }) // copies no Node
	for ; i < len(nodes) && nodes[i].Name == name; i++ {
		if found == nil || nodes[i].StartedAt > found.StartedAt {
			found = &nodes[i]
		}
	}
	return found
}

// ByName returns a copy of what Find returns, or false if there is none.
func (r *Roster) ByName(name string) (Report, bool) {
	if n := r.Find(name); n != nil {
		return *n, true
	}
	return Report{}, false
}

// Digest implements gossip.State.
func (r *Roster) Digest() []byte { return r.reports.Digest() }

// Delta implements gossip.State.
func (r *Roster) Delta(digest []byte) ([]byte, error) { return r.reports.Delta(digest) }

// Changes implements gossip.State.
func (r *Roster) Changes(limit int) (data []byte, oversized bool) { return r.reports.Changes(limit) }

// Merge implements gossip.State.
func (r *Roster) Merge(data []byte) error {
	changed, err := r.reports.Merge(data)
	arrived := false
	for _, id := range changed {
		r.dropFormer(id)
		arrived = r.refresh(id) || arrived
	}
	if arrived && r.Arrived != nil {
		r.Arrived()
	}
	return err
}
