package node

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/table"
)

// tableDiscovery finds out at start which route table the mesh has. Until then the node is not
// ready: it would answer requests with 404, or by an outdated table.
type tableDiscovery struct {
	fetch         func(context.Context) []gossip.FetchResult
	version       func() uint64               // of the table on this node
	changed       func() <-chan struct{}      // closed when the table changes
	expectedTable func(names []string) string // names a node that may still bring a table; empty if none may
	alone         bool                        // there is no mesh to ask
	hasSeeds      bool                        // --join is set; otherwise only peers of earlier runs are asked
	hasRouteFile  bool                        // this node has a route file to apply if the mesh has no table

	known         chan struct{} // closed once the table of the mesh is here, or it is certain that there is none
	late          chan struct{} // closed after table.StartTimeout without a result
	synced        atomic.Bool   // the table has been compared with that of a peer
	pendingReason atomic.Pointer[string]
}

const (
	// catchUpTimeout is how long a node that has a table waits for a newer one of the mesh.
	catchUpTimeout = 2 * time.Second
	// maxFormerPeers is the number of peers of earlier runs that are asked in addition to the
	// seeds.
	maxFormerPeers = 8
	// maxPeerErrors is the number of errors in the reason why a node is not ready.
	maxPeerErrors = 3
)

// run asks the peers again and again until the result is known or ctx ends.
func (a *tableDiscovery) run(ctx context.Context) {
	if a.alone {
		close(a.known)
		return
	}
	began, pause := time.Now(), 50*time.Millisecond
	for {
		changed := a.changed() // read before the peers are asked, so that no change is missed
		asked := a.fetchOnce(ctx)
		if ctx.Err() != nil {
			return
		}
		for _, f := range asked {
			if f.Err == nil && !f.Self {
				a.synced.Store(true)
			}
		}
		waited := time.Since(began)
		why := a.whyUnknown(asked, waited)
		if why == "" {
			a.pendingReason.Store(nil)
			close(a.known)
			return
		}
		a.pendingReason.Store(&why)
		if waited >= table.StartTimeout && !isClosed(a.late) {
			close(a.late)
		}
		next := pause
		if waited < table.StartTimeout { // a node without peers is ready exactly then
			next = min(pause, table.StartTimeout-waited)
		}
		if a.wait(ctx, next, changed, func() bool { return a.whyUnknown(asked, waited) == "" }) {
			pause = min(2*pause, time.Second)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// wait reports whether the pause has passed. It ends earlier if the table changes, or if the last answers are enough by now,
// since reports of nodes have arrived.
func (a *tableDiscovery) wait(ctx context.Context, pause time.Duration, changed <-chan struct{}, isEnough func() bool) (passed bool) {
	end, look := time.After(pause), time.NewTicker(100*time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-end:
			return true
		case <-ctx.Done():
			return false
		case <-changed:
			return false
		case <-look.C:
			if isEnough() {
				return false
			}
		}
	}
}

// fetchOnce asks all peers once. A node that already has a table waits only for
// catchUpTimeout.
func (a *tableDiscovery) fetchOnce(ctx context.Context) []gossip.FetchResult {
	if a.version() > 0 && a.synced.Load() {
		return nil // gossip has brought it
	}
	if a.version() > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
	}
	return a.fetch(ctx)
}

// whyUnknown returns why it is not yet known which table the mesh has, or "" if it is known.
func (a *tableDiscovery) whyUnknown(asked []gossip.FetchResult, waited time.Duration) string {
	if a.version() > 0 {
		return ""
	}
	var others, silent, failures []string // failures are of peers that did not send their table
	for _, f := range asked {
		if f.Self {
			continue
		}
		others = append(others, f.Name)
		switch text := fmt.Sprintf("%s: %v", f.Addr, f.Err); {
		case f.Err == nil:
		case f.Silent:
			silent = append(silent, text)
		default:
			failures = append(failures, text)
		}
	}
	refused := len(failures) > 0
	failures = append(failures, silent...)
	switch {
	case len(others) > 0 && len(failures) == 0 && a.hasRouteFile:
		return "" // all peers have no table
	case len(others) > 0 && len(failures) == 0:
		return a.expectedTable(others)
	case waited >= table.StartTimeout && !refused && (len(others) == 0 || a.hasRouteFile || !a.hasSeeds):
		return "" // there are no peers
	case len(failures) == 0:
		return "no other node has been found yet"
	}
	return "could not get the routes of the mesh: " + strings.Join(failures[:min(len(failures), maxPeerErrors)], "; ")
}

// reason returns why the result is not known yet.
func (a *tableDiscovery) reason() string {
	if why := a.pendingReason.Load(); why != nil {
		return *why
	}
	return "asking the mesh for its routes"
}
