package startup

import (
	"context"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
)

// This file gives a young mesh its ID, once the mesh has data to lose or has lasted for a while.

const (
	// after is how long a mesh must have had two members to be established without a tenant or a secret.
	after = 10 * time.Minute
	// lookInterval is the time between two checks of a young mesh.
	lookInterval = time.Second
	// compareTimeout is how long a node waits for the secrets and IDs of its peers.
	compareTimeout = 5 * time.Second
)

// IDConfig is what an IDWatcher needs from its node.
type IDConfig struct {
	Record *meshrecord.Record

	HasStarted func() bool // whether the node has asked its seeds, which may have an ID
	HasData    func() bool // whether the mesh has a stored tenant or a secret
	HasPeer    func() bool // whether another node is alive

	// Secret returns the limit secret, and creates it if the mesh has none.
	Secret func() []byte
	// Compare fetches the limit secrets of the peers, of which the oldest wins. The node also takes a peer's ID.
	Compare func(context.Context)
}

// A IDWatcher waits until the mesh is established.
type IDWatcher struct {
	cfg     IDConfig
	changed chan struct{}
}

// NewIDWatcher returns an IDWatcher, which does nothing before Run.
func NewIDWatcher(cfg IDConfig) *IDWatcher {
	return &IDWatcher{cfg: cfg, changed: make(chan struct{}, 1)}
}

// Changed makes Run check the mesh at once.
func (w *IDWatcher) Changed() { loop.Wake(w.changed) }

// Run returns when the node has an ID, or when ctx ends. The ID is derived only once, because the older secret of a
// newcomer can still replace the limit secret.
func (w *IDWatcher) Run(ctx context.Context) {
	look := time.NewTicker(lookInterval)
	defer look.Stop()
	lastAlone := time.Now()
	for w.cfg.Record.ID() == 0 && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-w.changed:
		case <-look.C:
		}
		if !w.cfg.HasPeer() {
			lastAlone = time.Now()
		}
		mayDerive := w.cfg.HasStarted() && !w.cfg.Record.IsIncomplete() && w.cfg.Record.ID() == 0
		if mayDerive && (w.cfg.HasData() || time.Since(lastAlone) >= after) {
			w.derive(ctx)
		}
	}
}

// derive compares the secrets first. Nodes that have founded a mesh together may each have created one.
func (w *IDWatcher) derive(ctx context.Context) {
	w.cfg.Secret()
	within, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	w.cfg.Compare(within)
	if ctx.Err() != nil && w.cfg.HasPeer() {
		return // the comparison was cut short, so the next start has to repeat it
	}
	w.cfg.Record.Establish(meshrecord.Derive(w.cfg.Secret()))
	w.cfg.Record.Save()
}
