// Package endpointdrains keeps the drains of endpoints. They are a replicated state outside the route table, so that
// no deploy or rollback ends them. A drain ends only by an undrain (calls.go, plan.go), or when its endpoint is removed
// from the route table (removal.go).
//
// The data plane reads an immutable index of the drains (index.go) whenever it builds the endpoints of an upstream. A
// drained endpoint has the weight 0 there, and therefore also in the status, which meshgw-xds follows.
package endpointdrains

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
)

// StateName identifies the drains in gossip. It also names the service by which a node confirms a change.
const StateName = "endpoint-drains"

// Bounds of the state.
const (
	maxDrains = 2000
	maxURL    = 1000    // bytes
	maxKey    = 2 << 10 // bytes: the name of an upstream and a URL
	maxReason = 256     // bytes
	maxRecord = 4 << 10 // bytes; JSON needs up to six bytes for each byte of the reason
)

// Config has what the drains need from their node. New calls none of its functions.
type Config struct {
	Now    func() time.Time
	Log    zerolog.Logger
	Mesh   confirm.Mesh
	Envoys confirm.Envoys

	// Table returns the route table in service.
	Table func() *routetable.Table
	// IsStored reports whether the route table has an upstream, even if this node cannot serve it.
	IsStored func(upstream string) bool
	// CheckUpgraded returns an *api.Problem while a member of the mesh would ignore a feature.
	CheckUpgraded func(feature string) error
	// Changed has the data plane read the drains again soon. It must not block.
	Changed func()
	// Enforce returns when new requests obey the drains.
	Enforce func()
}

// Drains is this node's replica of the drains. It is safe for concurrent use.
type Drains struct {
	cfg      Config
	saved    *saved.Map
	values   *owned.Map
	removals removals

	mu    sync.Mutex // held while the index is replaced
	index atomic.Pointer[index]
}

// New returns an empty replica. loaded is the route table that the node has read from its disk.
func New(cfg Config, loaded *routetable.Table) *Drains {
	acceptAll := func(string, []byte) error { return nil } // a drain applies even if its details are unreadable
	bounds := owned.Bounds{Entries: maxDrains, Key: maxKey, Content: maxRecord, Bytes: maxDrains * maxRecord}
	d := &Drains{cfg: cfg, values: owned.NewMap(bounds, acceptAll)}
	d.saved = saved.NewMap(saved.MapConfig{
		File:    "endpoint-drains.snapshot",
		Values:  d.values,
		Now:     cfg.Now,
		Merge:   d.merge,
		Changed: cfg.Changed,
	})
	d.removals.table = loaded
	d.removals.ended = map[scope]uint64{}
	d.removals.wake = make(chan struct{}, 1)
	d.index.Store(&index{})
	return d
}

// EmptyRow returns a replica that belongs to no node, for checking a snapshot.
func EmptyRow() saved.Row { return New(Config{Now: time.Now, Changed: func() {}}, nil).row() }

// Part returns what the drains add to a node.
func (d *Drains) Part() part.Part {
	return part.Part{
		Name:     StateName,
		States:   []saved.Row{d.row()},
		Services: map[string]part.Service{StateName: d.serveConfirm},
		Calls:    d.calls(),
		Run:      d.deleteEnded,
		Findings: func() []api.Finding { return findings(d.index.Load().list(), d.cfg.Now()) },
	}
}

// Current returns the drains for the data plane, or nil if there are none.
func (d *Drains) Current() live.EndpointDrains {
	if all := d.index.Load(); len(*all) > 0 {
		return all
	}
	return nil
}

// IsDrained reports whether a drain applies to an endpoint of an upstream.
func (d *Drains) IsDrained(upstream, url string) bool {
	return d.index.Load().Apply(upstream, routetable.Address{URL: canonical(url), Weight: 1}).Weight == 0
}

func (d *Drains) row() saved.Row {
	return saved.Row{Name: StateName, State: d.saved, File: d.saved.File, BeforeReady: true, Backup: saved.BackedUp}
}

// merge applies a change from this node, another node or the disk, and updates the index.
func (d *Drains) merge(data []byte) error {
	_, err := d.values.Merge(data)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.index.Store(indexOf(d.values))
	return err
}

// serveConfirm returns when this node has saved a change and applies it.
func (d *Drains) serveConfirm(change []byte) ([]byte, error) {
	err := d.saved.Accept(change)
	d.cfg.Enforce()
	return nil, err
}
