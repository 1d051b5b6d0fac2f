package spill_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover/spill"
)

// A pooledModel is a service with a few workers, to which each node has as many connections as there are workers. The
// first node belongs to the service's region, and the others move their requests there. Rates are in requests per second.
type pooledModel struct {
	own, moved, capacity float64
	connections, senders int
}

// A call is a request in a pooledModel.
type call struct {
	began, endsAt time.Duration
	ticket        spill.Ticket
}

// A pooledNode is a node in a pooledModel.
type pooledNode struct {
	limit           spill.Limit
	queued, running []call
}

// A pooledRun is the state of a pooledModel while it runs.
type pooledRun struct {
	pooledModel
	nodes   []pooledNode
	workers []time.Duration // when each is free
	all     records
}

func (m pooledModel) run(seed uint64) records {
	const step = 2 * time.Millisecond
	random := rand.New(rand.NewPCG(seed, 0))
	r := &pooledRun{pooledModel: m, nodes: make([]pooledNode, 1+m.senders), workers: make([]time.Duration, m.connections)}
	var average float64
	var report time.Duration
	for at := time.Duration(0); at < length; at += step {
		queued := float64(len(r.nodes[0].queued))
		average += (queued - average) * step.Seconds()
		if at%time.Second == 0 { // a report takes a second to arrive
			for i := range r.nodes {
				r.nodes[i].limit.ObserveBacklog(start.Add(at), report)
			}
			report = seconds(math.Floor(min(average, queued)) / m.own)
		}
		if random.Float64() < m.own*step.Seconds() {
			r.nodes[0].queued = append(r.nodes[0].queued, call{began: at})
		}
		if random.Float64() < m.moved*step.Seconds() {
			n := &r.nodes[1+random.IntN(m.senders)]
			if ticket, ok := n.limit.Admit(start.Add(at), spill.Normal); ok {
				n.queued = append(n.queued, call{began: at, ticket: ticket})
			} else {
				r.all = append(r.all, record{at: at, isMoved: true, isRefused: true})
			}
		}
		for i := range r.nodes {
			r.advance(at, &r.nodes[i])
		}
	}
	return r.all
}

// advance ends the calls of a node that are due, and gives the free connections to the calls in its queue.
func (r *pooledRun) advance(at time.Duration, n *pooledNode) {
	work := seconds(float64(r.connections) / r.capacity)
	for len(n.running) > 0 && n.running[0].endsAt <= at {
		r.end(at, n, n.running[0], work)
		n.running = n.running[1:]
	}
	for len(n.queued) > 0 && at-n.queued[0].began > patience {
		r.end(at, n, n.queued[0], work)
		n.queued = n.queued[1:]
	}
	for len(n.queued) > 0 && len(n.running) < r.connections {
		next := n.queued[0]
		n.queued = n.queued[1:]
		worker := slices.Index(r.workers, slices.Min(r.workers))
		next.endsAt = max(at, r.workers[worker]) + work
		r.workers[worker] = next.endsAt
		n.running = append(n.running, next)
	}
}

func (r *pooledRun) end(at time.Duration, n *pooledNode, c call, work time.Duration) {
	result := spill.Sample{Rank: spill.Normal, Outcome: spill.Served, Waited: at - c.began, Usual: evenly(max(usual, work*5/4))}
	if result.Waited > patience {
		result.Outcome = spill.Unanswered
	}
	isSender := n != &r.nodes[0]
	if isSender {
		n.limit.Done(start.Add(at), c.ticket, result)
	}
	r.all = append(r.all, record{at: at, isMoved: isSender, outcome: result.Outcome})
}

func TestMovedRequestsGiveWayToTheQueueAtTheRegionsOwnNodes(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]pooledModel{
		"two connections":   {own: 10, moved: 10, capacity: 14, connections: 2, senders: 1},
		"eight connections": {own: 10, moved: 10, capacity: 14, connections: 8, senders: 1},
		"a larger service":  {own: 100, moved: 100, capacity: 140, connections: 8, senders: 1},
		"four senders":      {own: 100, moved: 100, capacity: 140, connections: 2, senders: 4},
	} {
		for seed := range uint64(seeds) {
			all := m.run(seed)
			for from := time.Duration(0); from+time.Minute <= length; from += 20 * time.Second {
				if own := all.share(from, from+time.Minute, isOwn, isServed); own < 0.85 {
					t.Errorf("%s, seed %d: %.2f of the own clients are served in the minute from %v, want 0.85", name, seed, own, from)
				}
			}
			if used := all.share(0, length, isMoved, isServed) * m.moved / (m.capacity - m.own); used < 0.5 {
				t.Errorf("%s, seed %d: %.2f of the spare capacity is used, want 0.5", name, seed, used)
			}
		}
	}
}
