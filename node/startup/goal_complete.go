package startup

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/node/routes"
)

// longestFetch bounds one fetch of a new node. A fetch that ends within a part of a large state loses that part.
const longestFetch = 5 * time.Minute

// completeGoal is the goal of an incomplete node: to fetch all states from a complete peer, or to found a mesh.
type completeGoal struct {
	fetcher  *Fetcher
	joinOnly bool // the node must not found a mesh
	hasSeeds bool
	damaged  string // the path of the file whose damage has made the node incomplete; usually empty

	// mayServeAlone reports whether the node has a route file that it can serve without the mesh's data. If it is not
	// nil, the goal also ends when that is so and the seeds stay silent.
	mayServeAlone func(waited time.Duration) bool
	// pending is called with what the node waits for. isStuck means that no peer is sending the data.
	pending func(why string, isStuck bool, waited time.Duration)

	order *foundingOrder

	hasData bool          // the node has fetched all states, or has founded a mesh
	pause   time.Duration // between two fetches
}

// plan implements goal.
func (g *completeGoal) plan(time.Duration) (timeout time.Duration, isReached bool) {
	return longestFetch, false
}

// review implements goal.
func (g *completeGoal) review(ctx context.Context, _ []gossip.FetchResult, waited time.Duration) (isReached bool) {
	last := g.fetcher.lastRound()
	why := g.whyIncomplete(&last, waited)
	if why == "" {
		g.fetcher.markFounded() // it changes nothing if the states were fetched
		g.hasData = true
		return true
	}
	isStuck := len(last.sources) == 0
	g.pending(why, isStuck, waited)
	if g.mayServeAlone != nil && g.isEmpty() && !last.mayHideMesh() && g.mayServeAlone(waited) {
		return true
	}
	g.pause = min(max(2*g.pause, firstPause), time.Second)
	next := g.pause
	if waited < routes.StartTimeout { // a node without peers is ready exactly then
		next = min(next, routes.StartTimeout-waited)
	}
	if !isStuck {
		next = min(next, statesPause)
	}
	select {
	case <-ctx.Done():
	case <-g.order.given:
	case <-time.After(next):
	}
	return false
}

func (g *completeGoal) isEmpty() bool { return g.fetcher.cfg.Record.Status() == meshrecord.Empty }

// whyIncomplete returns what the node waits for. It returns "" if the node has fetched all states, or may found a mesh.
func (g *completeGoal) whyIncomplete(last *round, waited time.Duration) string {
	missing := g.fetcher.unfetched()
	switch {
	case len(missing) == 0:
		return ""
	case len(last.sources) > 0:
		return "fetching from the mesh: " + strings.Join(missing, ", ")
	}
	mayFound := g.isEmpty() && !g.joinOnly && last.err == nil
	switch why := last.whyNotEmpty(); {
	case mayFound && g.order.isGiven.Load():
		return ""
	case g.damaged != "" && last.hasStranger():
		return "this node does not know its mesh because of the file " + g.damaged + ", and no former peer has named it. " +
			"Start a former peer, run 'meshgw join --force TOKEN', or start this node with an empty data directory"
	case g.damaged != "":
		return "this node may lack data because of the file " + g.damaged + ", and has found no complete node. " +
			"Start another node of the mesh, or restore a backup. " +
			"To serve the data that is left, delete the file and restart this node"
	case why != "" && g.isEmpty():
		return "could not get the routes of the mesh: " + why
	case why != "":
		return "could not get all data of the mesh: " + why
	case !g.isEmpty():
		return "this node has only a part of its mesh's data, and has found no node that has all of it"
	case g.joinOnly:
		return "no node with the mesh's data has been found, and --join-only forbids this node to start a new mesh"
	case g.hasSeeds && !last.hasAnswer() && waited < routes.StartTimeout: // a name may soon resolve to more nodes
		return "no other node has been found yet"
	}
	return ""
}

// A foundingOrder lets an empty node found a mesh although its seeds do not answer.
type foundingOrder struct {
	isGiven atomic.Bool
	given   chan struct{} // signals that isGiven was set
}

func (o *foundingOrder) give() {
	o.isGiven.Store(true)
	loop.Wake(o.given)
}
