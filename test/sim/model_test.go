package sim

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// The model knows the true state of the network, the nodes and the servers at every moment of a scenario. The
// rules judge responses by it. It imports nothing from the product, and never asks a node. Only the beginning of a fault's
// first minute is observed, because the promise defines it by gossip.

// nodeState is the state of a node's process.
type nodeState uint8

const (
	nodeStarting nodeState = iota // it is not ready yet
	nodeServing
	nodeStopping // it was asked to stop
	nodeStopped  // it has left in good order
	nodeCrashed
	nodePaused
)

// serverState is the state of a server, which is an endpoint of the upstreams.
type serverState uint8

const (
	serverHealthy  serverState = iota
	serverRefusing             // its process has ended
	serverFailing              // it answers 503, also to health checks
	serverHung                 // it accepts connections and answers nothing

	// In the remaining states, the health check says the opposite of the truth.
	serverErroring     // it answers 500
	serverUnavailable  // it answers 503
	serverFlaky        // it answers one in twenty requests with 500
	serverStuck        // it answers only health checks
	serverMisreporting // it works, but answers health checks with 404
)

func (s serverState) String() string {
	return [...]string{
		"is healthy", "refuses connections", "answers 503", "hangs",
		"answers 500 and passes its check", "answers 503 and passes its check", "has a few errors",
		"hangs and passes its check", "works and fails its check",
	}[s]
}

// A place is where a node or a server runs.
type place struct {
	region int
	ip     string
}

// truth is the state of the whole scenario from one change to the next. It is immutable once the model has it.
type truth struct {
	shape *shape
	since time.Time

	nodes      []nodeState
	isolated   []bool // by node: it reaches no other node, but still reaches servers
	poweredOff []bool // by node: its address does not answer
	unjoined   []bool // by node: it runs alone and is not a member yet, so it counts as stopped
	servers    []serverState
	cuts       map[[2]int]bool // pairs of regions, in both orders, between which all traffic is dropped

	loss     float64       // the share of the datagrams that are lost
	lateness time.Duration // the longest time by which a datagram is late
}

// hasPromptNetwork reports whether no datagram is lost or late.
func (t *truth) hasPromptNetwork() bool { return t.loss == 0 && t.lateness == 0 }

// regionsConnected reports whether traffic flows between two regions.
func (t *truth) regionsConnected(a, b int) bool { return !t.cuts[[2]int{a, b}] }

// nodesConnected reports whether the network carries traffic between two nodes.
func (t *truth) nodesConnected(a, b int) bool {
	if t.isolated[a] || t.isolated[b] || t.poweredOff[a] || t.poweredOff[b] {
		return a == b
	}
	return t.regionsConnected(t.shape.nodes[a].region, t.shape.nodes[b].region)
}

// isHealthy reports whether the mesh has no fault. Orderly starts and stops of nodes are not faults, and neither are
// the states of servers.
func (t *truth) isHealthy() bool {
	hasFailedNode := slices.Contains(t.nodes, nodeCrashed) || slices.Contains(t.nodes, nodePaused)
	return !hasFailedNode && !slices.Contains(t.isolated, true) && len(t.cuts) == 0 && t.hasPromptNetwork()
}

// model is the history of a scenario. It is safe for concurrent use.
type model struct {
	mu      sync.Mutex // guards the rest
	history []*truth
	outages []outage
}

func newModel(s *shape) *model {
	return &model{history: []*truth{{
		shape:      s,
		nodes:      make([]nodeState, len(s.nodes)),
		isolated:   make([]bool, len(s.nodes)),
		poweredOff: make([]bool, len(s.nodes)),
		unjoined:   make([]bool, len(s.nodes)),
		servers:    make([]serverState, len(s.servers)),
		cuts:       map[[2]int]bool{},
	}}}
}

// now returns the current state.
func (m *model) now() *truth {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.history[len(m.history)-1]
}

// change records the state that edit makes of a copy of the current state.
func (m *model) change(edit func(*truth)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := *m.history[len(m.history)-1]
	next.since = time.Now()
	next.nodes = slices.Clone(next.nodes)
	next.isolated = slices.Clone(next.isolated)
	next.poweredOff = slices.Clone(next.poweredOff)
	next.unjoined = slices.Clone(next.unjoined)
	next.servers = slices.Clone(next.servers)
	next.cuts = maps.Clone(next.cuts)
	edit(&next)
	m.trackOutages(m.history[len(m.history)-1], &next)
	m.history = append(m.history, &next)
}

// begin forgets how the mesh has formed, so that the current state counts as if it had always held.
func (m *model) begin() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.history = m.history[len(m.history)-1:]
}

// between returns the states that held at any moment from one time to another, oldest first.
func (m *model) between(from, to time.Time) []*truth {
	m.mu.Lock()
	defer m.mu.Unlock()
	first, end := 0, 1
	for i, t := range m.history {
		if t.since.Before(from) {
			first = i
		}
		if !t.since.After(to) {
			end = i + 1
		}
	}
	return m.history[first:end]
}

// always reports whether a condition held at every moment from one time to another.
func (m *model) always(from, to time.Time, holds func(*truth) bool) bool {
	return !slices.ContainsFunc(m.between(from, to), func(t *truth) bool { return !holds(t) })
}

// ended reports whether a condition stopped holding at some moment from one time to another.
func (m *model) ended(from, to time.Time, holds func(*truth) bool) bool {
	states := m.between(from, to)
	for i := 1; i < len(states); i++ {
		if holds(states[i-1]) && !holds(states[i]) {
			return true
		}
	}
	return false
}
