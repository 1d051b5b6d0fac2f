package startup

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Fetcher asks the peers for the states that a node needs before it is ready, and knows whether the node's replicas may
// be behind those of the mesh.
type Fetcher struct {
	cfg     FetcherConfig
	started time.Time // by the clock of Member.Failed

	asked     chan struct{} // closed when the first fetch has ended
	askedOnce sync.Once
	complete  chan struct{} // closed when the node is complete for the first time

	mu       sync.Mutex      // guards the rest
	fetched  map[string]bool // by the name of the state: a complete peer has sent it, or this node has founded the mesh
	lastSeen round
}

// Mesh is the part of gossip.Mesh that a Fetcher uses.
type Mesh interface {
	Survey(ctx context.Context, peers int) ([]meshrecord.Peer, error)
	FetchFrom(ctx context.Context, state, addr string) error
	Synced(state string) <-chan struct{}
	Members() []gossip.Member
	Push(state string)
}

// FetcherConfig is what a Fetcher needs.
type FetcherConfig struct {
	Mesh   Mesh
	Record *meshrecord.Record
	States *saved.Table
	Routes string // the name of the state that is the route table
	Alone  bool   // this node knew no other node when it started

	// Committed is called after a user has changed any state at this node.
	Committed func()
}

// NewFetcher returns a Fetcher that has not asked any peer yet.
func NewFetcher(cfg FetcherConfig) *Fetcher {
	return &Fetcher{
		cfg:      cfg,
		started:  time.Now(),
		asked:    make(chan struct{}),
		complete: make(chan struct{}),
		fetched:  map[string]bool{},
	}
}

// fetch asks the peers once who they are, and then for the route table and the other states that this node still
// lacks. Each of the two steps may take the timeout, where zero means no limit. It returns the results for the route
// table.
func (c *Fetcher) fetch(ctx context.Context, timeout time.Duration) []gossip.FetchResult {
	defer c.askedOnce.Do(func() { close(c.asked) })
	r := c.survey(ctx, timeout)
	if len(r.sources) > 0 && c.cfg.Record.IsIncomplete() {
		c.cfg.Record.MarkFetching()
		c.cfg.Record.Save() // with the mesh's ID, before any data arrives
	}
	ctx, cancel := withTimeout(ctx, timeout)
	defer cancel()
	var all sync.WaitGroup
	for _, row := range c.cfg.States.Replicated() {
		if row.BeforeReady && (row.Name == c.cfg.Routes || !c.has(row.Name)) {
			all.Go(func() {
				results := c.fetchState(ctx, row.Name, r.peersFor(row.Name == c.cfg.Routes))
				if r.hasSent(results) {
					c.markFetched(row.Name)
				}
				if row.Name == c.cfg.Routes {
					r.routes = results
				}
			})
		}
	}
	all.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastSeen = r
	return r.routes
}

// survey finds the peers, and the sources among them. It precedes the fetch, because a peer can become complete after
// it has sent an empty state.
func (c *Fetcher) survey(ctx context.Context, timeout time.Duration) (r round) {
	ctx, cancel := withTimeout(ctx, timeout)
	defer cancel()
	r.peers, r.err = c.cfg.Mesh.Survey(ctx, maxFormerPeers)
	r.sources = r.addrsOf(func(p meshrecord.Peer) bool { return p.Status == meshrecord.Complete })
	return r
}

// fetchState fetches a state from those of the peers that have answered.
func (c *Fetcher) fetchState(ctx context.Context, state string, peers []meshrecord.Peer) []gossip.FetchResult {
	results := make([]gossip.FetchResult, len(peers))
	var all sync.WaitGroup
	for i, p := range peers {
		results[i] = gossip.FetchResult{Addr: p.Addr, Name: p.Name, Self: p.Self, Err: p.Err, Silent: p.Silent}
		if p.HasAnswered() {
			all.Go(func() { results[i].Err = c.cfg.Mesh.FetchFrom(ctx, state, p.Addr) })
		}
	}
	all.Wait()
	return results
}

// withTimeout is context.WithTimeout, where zero means no timeout.
func withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}

func (c *Fetcher) lastRound() round {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastSeen
}

func (c *Fetcher) markFetched(state string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fetched[state] = true
}

// markFounded notes that there is nothing to fetch.
func (c *Fetcher) markFounded() {
	for _, row := range c.cfg.States.Replicated() {
		c.markFetched(row.Name)
	}
}

// forgetFetched notes that all states have to be fetched again.
func (c *Fetcher) forgetFetched() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.fetched)
}

// has reports whether a state has been fetched from a complete peer since this node started.
func (c *Fetcher) has(state string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fetched[state]
}

// hasAsked reports whether this node has asked its peers for newer entries, or has no peers to ask.
func (c *Fetcher) hasAsked() bool { return c.cfg.Alone || loop.IsClosed(c.asked) }

// unfetched returns the names of the states that no complete peer has sent yet.
func (c *Fetcher) unfetched() (names []string) {
	for _, row := range c.cfg.States.Replicated() {
		if row.BeforeReady && !c.has(row.Name) {
			names = append(names, row.Name)
		}
	}
	return names
}

// missing returns the names of the states of which a complete node can still get a newer copy, separated by commas.
// A node that reaches no complete peer serves the states from its disk.
func (c *Fetcher) missing() string {
	last := c.lastRound()
	isLivePeer := func(m gossip.Member) bool { return m.Node && !m.Self && m.Status == api.MemberAlive }
	// The calls to a live peer can time out on a busy machine.
	awaitsAnswer := !last.hasAnswer() && slices.ContainsFunc(c.cfg.Mesh.Members(), isLivePeer)
	if c.cfg.Alone || (len(last.sources) == 0 && !awaitsAnswer) {
		return ""
	}
	names := slices.DeleteFunc(c.unfetched(), func(state string) bool {
		return state == c.cfg.Routes ||
			(awaitsAnswer && loop.IsClosed(c.cfg.Mesh.Synced(state))) // tableGoal waits for the routes
	})
	return strings.Join(names, ", ")
}

// awaitStartTimeout is how long a call of the admin API waits for the first fetch, or for the node to become complete.
const awaitStartTimeout = 4 * time.Second

// awaitComplete waits a few seconds at most for the node to have its mesh's data, and reports whether it has.
func (c *Fetcher) awaitComplete() bool {
	if !c.cfg.Record.IsIncomplete() {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), awaitStartTimeout)
	defer cancel()
	for c.cfg.Record.IsIncomplete() && loop.Pause(ctx, statePollInterval) {
	}
	return !c.cfg.Record.IsIncomplete()
}

// MeshFor returns what the file of a state needs to commit changes.
func (c *Fetcher) MeshFor(state string) saved.Mesh {
	return saved.Mesh{
		Push: func() {
			c.cfg.Committed()
			c.cfg.Mesh.Push(state)
		},
		AwaitComplete: c.awaitComplete,
		AwaitStart: func() bool {
			if c.cfg.Alone || c.has(state) {
				return true
			}
			select {
			case <-c.asked:
			case <-c.cfg.Mesh.Synced(state):
			case <-time.After(awaitStartTimeout):
				return c.has(state)
			}
			return true
		},
		BehindSince: func() (since time.Time) {
			hasCaughtUp := c.has(state) || (loop.IsClosed(c.complete) && loop.IsClosed(c.cfg.Mesh.Synced(state)))
			if !c.cfg.Alone && !hasCaughtUp {
				since = c.started
			}
			for _, m := range c.cfg.Mesh.Members() {
				if m.Node && m.Status == api.MemberFailed && m.Failed.After(since) {
					since = m.Failed
				}
			}
			return since
		},
	}
}
