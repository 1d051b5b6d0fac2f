package startup

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/internal/state/states"
)

// Fetcher fetches the states that a node needs before it is ready, and knows whether the node's replicas may be
// behind those of the mesh.
type Fetcher struct {
	table *states.Table
	mesh  interface {
		Fetch(ctx context.Context, state string, peers int) []gossip.FetchResult
		Synced(state string) <-chan struct{}
		Members() []gossip.Member
		Push(state string)
	}
	readyNodes func() []string // names the nodes that have finished starting

	routes  string    // the name of the state that is the route table
	alone   bool      // this node knew no other node when it started
	started time.Time // by the clock of Member.Failed

	asked     chan struct{} // closed when the first fetch has ended
	askedOnce sync.Once

	mu        sync.Mutex      // guards the rest
	fetched   map[string]bool // by the name of the state
	noFailure map[string]bool // by the name of the state: its last fetch has failed at no peer that answered
	answered  bool            // another node has answered the last fetch
}

// NewFetcher returns a Fetcher for the states in table. routes names the route table among them, and alone says that this
// node knows no other node. readyNodes names the nodes that have finished starting.
func NewFetcher(
	table *states.Table, routes string, mesh *gossip.Mesh, alone bool, readyNodes func() []string,
) *Fetcher {
	return &Fetcher{
		table:      table,
		routes:     routes,
		mesh:       mesh,
		alone:      alone,
		readyNodes: readyNodes,
		started:    time.Now(),
		asked:      make(chan struct{}),
		fetched:    map[string]bool{},
		noFailure:  map[string]bool{},
	}
}

// fetch asks the peers once for the route table, and for the other states that this node still lacks. It returns
// the results for the route table.
func (c *Fetcher) fetch(ctx context.Context) (routes []gossip.FetchResult) {
	c.mu.Lock()
	c.answered = false
	c.mu.Unlock()
	// The ready nodes are read before the fetch, because a peer can become ready after it has sent an empty state.
	ready := c.readyNodes()
	var all sync.WaitGroup
	for _, row := range c.table.Replicated() {
		if row.BeforeReady && (row.Name == c.routes || !c.has(row.Name)) {
			all.Go(func() {
				results := c.mesh.Fetch(ctx, row.Name, maxFormerPeers)
				c.record(row.Name, results, ready)
				if row.Name == c.routes {
					routes = results
				}
			})
		}
	}
	all.Wait()
	if time.Since(c.started) < readyPeerTimeout && missedReadyNodes(routes, c.readyNodes()) {
		c.forget()
	}
	c.askedOnce.Do(func() { close(c.asked) })
	return routes
}

// readyPeerTimeout is how long a node whose seeds are starting tries to reach a ready node. It learns the addresses of
// the other nodes only when it joins, and a node that has reported itself ready may be dead.
const readyPeerTimeout = 5 * time.Second

// missedReadyNodes reports whether only starting peers have answered a fetch, although the mesh has ready nodes.
func missedReadyNodes(results []gossip.FetchResult, ready []string) bool {
	answered := false
	for _, r := range results {
		if slices.Contains(ready, r.Name) {
			return false
		}
		answered = answered || (!r.Self && r.Name != "")
	}
	return answered && len(ready) > 0
}

// forget makes the node fetch all states again, because the peers that have answered so far may lack them too.
func (c *Fetcher) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.fetched)
	clear(c.noFailure)
}

// record notes whether a fetch has brought the state. There is nothing to fetch if the peers that answer do not
// have the state, for example because they run an older release.
//
// A peer that is starting may lack the state too. If the fetch has failed at another peer, only the answer of a ready
// node is therefore enough.
func (c *Fetcher) record(state string, results []gossip.FetchResult, ready []string) {
	var got, gotFromReady, unknown, failed bool
	for _, r := range results {
		switch {
		case r.Self, r.Name == "":
		case r.Err == nil:
			got = true
			gotFromReady = gotFromReady || slices.Contains(ready, r.Name)
		case errors.Is(r.Err, gossip.ErrUnknownState):
			unknown = true
		default:
			failed = true
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	hasAnswer := got || unknown || failed
	c.answered = c.answered || hasAnswer
	gotFromAll := (got || unknown) && !failed
	c.fetched[state] = c.fetched[state] || gotFromReady || gotFromAll
	c.noFailure[state] = !failed
}

// has reports whether a state has been compared with that of a peer since this node started. Gossip may have
// compared it with that of a starting peer, so that counts only after a fetch without a failure.
func (c *Fetcher) has(state string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fetched[state] || (c.noFailure[state] && isClosed(c.mesh.Synced(state)))
}

// missing returns the names of the states that this node needs and a peer can still send, separated by commas.
// A node that reaches no peer serves the states from its disk.
func (c *Fetcher) missing() string {
	c.mu.Lock()
	hasPeer := c.answered
	c.mu.Unlock()
	for _, m := range c.mesh.Members() {
		isLivePeer := m.Node && !m.Self && m.Status == api.MemberAlive
		hasPeer = hasPeer || isLivePeer
	}
	if c.alone || !hasPeer {
		return ""
	}
	var names []string
	for _, row := range c.table.Replicated() {
		if row.BeforeReady && row.Name != c.routes && !c.has(row.Name) { // tableGoal waits for the routes
			names = append(names, row.Name)
		}
	}
	return strings.Join(names, ", ")
}

// awaitStartTimeout is how long a write waits for the first fetch.
const awaitStartTimeout = 4 * time.Second

// MeshFor returns what the file of a state needs to commit changes.
func (c *Fetcher) MeshFor(state string) saved.Mesh {
	return saved.Mesh{
		Push: func() { c.mesh.Push(state) },
		AwaitStart: func() bool {
			if c.alone || c.has(state) {
				return true
			}
			select {
			case <-c.asked:
			case <-c.mesh.Synced(state):
			case <-time.After(awaitStartTimeout):
				return c.has(state)
			}
			return true
		},
		BehindSince: func() (since time.Time) {
			if !c.alone && !c.has(state) {
				since = c.started
			}
			for _, m := range c.mesh.Members() {
				if m.Node && m.Status == api.MemberFailed && m.Failed.After(since) {
					since = m.Failed
				}
			}
			return since
		},
	}
}
