package tenants

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
)

// Bounds of the state. They keep a node's memory within about twice what the benchmark measures.
const (
	maxTenants = api.MaxTenants
	maxKeys    = api.MaxTenantKeys // including revocations
	// maxKeysPerTenant lets a tenant fit into a response, and its removal into the tombstones.
	maxKeysPerTenant = 100

	maxEntries = 9*maxTenants + maxKeys + maxHistory + maxTotals
	maxEntry   = routetable.MaxName + 32 // bytes of an entry's key
	maxContent = 4096                    // bytes; a key with the most scopes takes about half of it
	maxBytes   = 512 * maxEntries        // few entries are large
)

const (
	partRecords   = 512  // entries in a file, about 60 KB
	minGroups     = 256  // lets a new node fetch the entries in messages of gossip.PartSize
	maxPushed     = 256  // changed entries that are sent one by one; peers fetch more than that at once
	costlyEntries = 2000 // entries from which a comparison with a peer costs much more than a change
)

// Config has what a Store needs from its node.
type Config struct {
	Now func() time.Time
	Log zerolog.Logger

	// Tables returns the route table in service, followed by the table on trial if there is one.
	Tables func() []*routetable.Table

	// HasCaughtUp reports whether this replica has been equal to that of a peer since the node started.
	HasCaughtUp func() bool

	// Changed is called after entries have changed. It must not block, and may be nil.
	Changed func()

	// CheckUpgraded returns an *api.Problem while a member of the mesh would ignore a feature. It may be nil.
	CheckUpgraded func(feature string) error

	// Drawn returns what the statements of some IDs of a tenant have drawn from its credits for a limit. DrawsGap says why
	// that may be too little, or returns "". Both may be nil.
	Drawn    func(tenant, limit string, ids []string) int64
	DrawsGap func() string
}

// Store is this node's replica of the stored tenants. It implements gossip.State, and is safe for
// concurrent use.
type Store struct {
	mesh confirm.Mesh // set by ConfirmWith

	*saved.Map
	cfg Config

	// commitMu lets changes of different tenants share a write to disk. A change that involves several tenants or a
	// given hash holds it exclusively, because its checks would miss the other changes in that write.
	commitMu sync.RWMutex

	handOvers atomic.Int32 // the number of changes that are being sent or received by ConfirmService

	mu    sync.Mutex // held while entries are merged, and while the index is read
	index *index
}

// New returns an empty Store. The node's table of states opens and runs its file.
func New(cfg Config) *Store {
	bounds := owned.Bounds{
		Entries:   maxEntries,
		Key:       maxEntry,
		Content:   maxContent,
		Bytes:     maxBytes,
		MinGroups: minGroups,
	}
	values := owned.NewMap(bounds, func(string, []byte) error { return nil }) // the index copes with any entry
	if cfg.CheckUpgraded == nil {
		cfg.CheckUpgraded = func(string) error { return nil }
	}
	if cfg.Drawn == nil {
		cfg.Drawn = func(string, string, []string) int64 { return 0 }
	}
	if cfg.DrawsGap == nil {
		cfg.DrawsGap = func() string { return "" }
	}
	if cfg.Changed == nil {
		cfg.Changed = func() {}
	}
	s := &Store{cfg: cfg, index: newIndex(values, cfg.Now)}
	s.Map = saved.NewMap(saved.MapConfig{
		File:        "tenants.snapshot",
		Values:      values,
		Now:         cfg.Now,
		Merge:       s.merge,
		Changed:     func() {},
		PartRecords: partRecords,
	})
	return s
}

// merge applies a change from this node, another node or the disk.
func (s *Store) merge(data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, err := s.Values().Merge(data)
	s.index.update(changed)
	if len(changed) > 0 {
		s.cfg.Changed()
	}
	return err
}

// Changes implements gossip.State.
func (s *Store) Changes(limit int) (data []byte, oversized bool) {
	if !s.Values().SkipChanges(maxPushed) {
		return s.Map.Changes(limit)
	}
	// An announcement makes all peers compare their replicas with this one. That is wasted while this node is fetching
	// their entries, or while a change goes to all of them directly.
	return nil, s.cfg.HasCaughtUp() && s.handOvers.Load() == 0
}

// IsCostlyToRepair keeps gossip from comparing large replicas that differ only by a change that is on its way.
func (s *Store) IsCostlyToRepair() bool {
	entries, _ := s.Values().Size()
	return entries >= costlyEntries
}

// ForRequests returns what the data plane looks keys up in.
func (s *Store) ForRequests() live.StoredTenants { return s.index }

// Find returns the tenant with a name as requests see it, or nil.
func (s *Store) Find(name string) *routetable.CompiledTenant {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.index.find(name); a != nil {
		return s.index.tenantNow(a).CompiledTenant
	}
	return nil
}
