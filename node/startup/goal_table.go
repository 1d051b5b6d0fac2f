package startup

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/routes"
)

// tableGoal is the goal of knowing which route table the mesh has. Until then the node is not
// ready: it would answer requests with 404, or by an outdated table.
type tableGoal struct {
	version       func() uint64               // returns the version of this node's table
	changed       func() <-chan struct{}      // closed when the table changes
	expectedTable func(names []string) string // names a node that may still bring a table; empty if none may
	alone         bool                        // there is no mesh to ask
	hasSeeds      bool                        // --join is set; otherwise only peers of earlier runs are asked
	hasRouteFile  bool                        // this node has a route file to apply if the mesh has no table

	// isAnswered means that completeGoal has just learned all that the peers can say. Only a route file may still come.
	isAnswered bool

	known         chan struct{} // closed once the table of the mesh is here, or it is certain that there is none
	late          chan struct{} // closed after routes.StartTimeout without a result
	synced        atomic.Bool   // the table has been compared with that of a peer
	pendingReason atomic.Pointer[string]

	pause        time.Duration   // between two fetches; zero until the first pause has passed
	changedSince <-chan struct{} // closed if the table has changed since the last fetch began
}

const (
	// fetchTimeout is how long a node that has a table waits for a newer one of the mesh.
	fetchTimeout = 2 * time.Second
	// firstPause is the pause after the first fetch. It doubles up to a second.
	firstPause = 50 * time.Millisecond
	// maxFormerPeers is the number of peers of earlier runs that are asked in addition to the
	// seeds.
	maxFormerPeers = 8
	// maxPeerErrors is the number of errors in the reason why a node is not ready.
	maxPeerErrors = 3
)

// plan implements goal. A node that already has a table waits only for fetchTimeout.
func (a *tableGoal) plan(time.Duration) (timeout time.Duration, isReached bool) {
	a.changedSince = a.changed() // read before the peers are asked, so that no change is missed
	hasTable := a.version() > 0
	switch {
	case a.alone, hasTable && a.synced.Load(): // in the second case, an earlier fetch has brought the table
		a.markKnown()
		return 0, true
	case a.isAnswered && (hasTable || a.hasRouteFile):
		a.markKnown()
		return 0, true
	case hasTable:
		return fetchTimeout, false
	}
	return 0, false
}

// review implements goal.
func (a *tableGoal) review(ctx context.Context, asked []gossip.FetchResult, waited time.Duration) (isReached bool) {
	a.noteSynced(asked)
	why := a.whyUnknown(asked, waited)
	if why == "" {
		a.markKnown()
		return true
	}
	a.pendingReason.Store(&why)
	pause := max(a.pause, firstPause)
	next := pause
	if waited < routes.StartTimeout { // a node without peers is ready exactly then
		next = min(pause, routes.StartTimeout-waited)
	} else {
		a.markLate()
	}
	if a.wait(ctx, next, func() bool { return a.whyUnknown(asked, waited) == "" }) {
		a.pause = min(2*pause, time.Second)
	}
	return false
}

func (a *tableGoal) noteSynced(asked []gossip.FetchResult) {
	for _, f := range asked {
		if f.Err == nil && !f.Self {
			a.synced.Store(true)
		}
	}
}

func (a *tableGoal) markLate() {
	if !loop.IsClosed(a.late) {
		close(a.late)
	}
}

func (a *tableGoal) markKnown() {
	a.pendingReason.Store(nil)
	close(a.known)
}

// wait reports whether the pause has passed. It ends earlier if the table changes, or if the last answers are enough by now,
// since reports of nodes have arrived.
func (a *tableGoal) wait(ctx context.Context, pause time.Duration, isEnough func() bool) (passed bool) {
	end := time.After(pause)
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-end:
			return true
		case <-ctx.Done():
			return false
		case <-a.changedSince:
			return false
		case <-look.C:
			if isEnough() {
				return false
			}
		}
	}
}

// whyUnknown returns why it is not yet known which table the mesh has, or "" if it is known.
func (a *tableGoal) whyUnknown(asked []gossip.FetchResult, waited time.Duration) string {
	if a.version() > 0 {
		return ""
	}
	var others, silent, failures []string // failures are of peers that did not send their table
	for _, f := range asked {
		if f.Self || (a.isAnswered && f.Err != nil) {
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
	mayStartAlone := len(others) == 0 || a.hasRouteFile || !a.hasSeeds
	switch {
	case len(others) > 0 && len(failures) == 0 && a.hasRouteFile:
		return "" // all peers have no table
	case a.isAnswered, len(others) > 0 && len(failures) == 0:
		return a.expectedTable(others)
	case waited >= routes.StartTimeout && !refused && mayStartAlone:
		return "" // there are no peers
	case len(failures) == 0:
		return "no other node has been found yet"
	}
	return "could not get the routes of the mesh: " + strings.Join(failures[:min(len(failures), maxPeerErrors)], "; ")
}

// reason returns why the result is not known yet.
func (a *tableGoal) reason() string {
	if why := a.pendingReason.Load(); why != nil {
		return *why
	}
	return "asking the mesh for its routes"
}
