package spill_test

import (
	"cmp"
	"container/heap"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
)

const (
	patience = 3 * time.Second        // after which a client gives up
	usual    = 250 * time.Millisecond // the lowest usual latency that the gateway reports

	slowCallTime = 2 * time.Second
)

var start = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

// evenly returns the usual latency of a route whose requests all take the same time.
func evenly(d time.Duration) failover.Percentiles {
	return failover.Percentiles{P10: d, P50: d, P90: d}
}

// A model is a region with a queue, its own clients, and nodes that move requests there. Arrivals are random. Rates are
// in requests per second.
type model struct {
	own, moved, capacity float64

	senders   int           // the default is one
	ranks     []spill.Rank  // drawn at random; the default is Normal
	roundTrip time.Duration // between the regions
	patience  time.Duration
	maxWait   time.Duration // a request that would wait longer fails at once; zero means no bound
	polls     float64       // the share of the moved requests that wait for pollTime, and need no capacity
	pollTime  time.Duration
	usual     failover.Percentiles // of the other requests
	slowCalls float64              // the share of the requests that take slowCallTime longer

	// From the time faultFrom, the region has these faults, whatever its load.
	faultFrom     time.Duration
	faultUntil    time.Duration // zero means for ever
	delay, spread time.Duration
	failures      float64
}

// A record is what has happened to one request.
type record struct {
	at        time.Duration
	isMoved   bool
	rank      spill.Rank
	isRefused bool
	outcome   spill.Signal
	waited    time.Duration // only for the region's own clients
}

type records []record

// share returns the share of the selected requests in a period that meet a condition.
func (all records) share(from, to time.Duration, selects, holds func(record) bool) float64 {
	byTime := func(r record, at time.Duration) int { return cmp.Compare(r.at, at) }
	first, _ := slices.BinarySearchFunc(all, from, byTime)
	end, _ := slices.BinarySearchFunc(all, to, byTime)
	var selected, good float64
	for _, r := range all[first:end] {
		if !selects(r) {
			continue
		}
		selected++
		if holds(r) {
			good++
		}
	}
	return good / selected
}

func isOwn(r record) bool     { return !r.isMoved }
func isMoved(r record) bool   { return r.isMoved }
func isServed(r record) bool  { return r.outcome == spill.Served }
func isRefused(r record) bool { return r.isRefused }

// A response is the pending end of a moved request.
type response struct {
	at     time.Duration
	limit  *spill.Limit
	ticket spill.Ticket
	result spill.Sample
}

// responses is a heap, with the earliest response first.
type responses []response

func (h *responses) Len() int           { return len(*h) }
func (h *responses) Less(i, j int) bool { return (*h)[i].at < (*h)[j].at }
func (h *responses) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *responses) Push(r any)         { *h = append(*h, r.(response)) }

func (h *responses) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// A modelRun is the state of a model while it runs.
type modelRun struct {
	model
	random  *rand.Rand
	freeAt  time.Duration // when the region has worked off its queue
	limits  []spill.Limit
	pending responses
}

func (m model) run(seed uint64, length time.Duration) (all records) {
	r := &modelRun{model: m, random: rand.New(rand.NewPCG(seed, 0)), limits: make([]spill.Limit, max(1, m.senders))}
	rate := m.own + m.moved
	for at := time.Duration(0); at < length; at += seconds(r.random.ExpFloat64() / rate) {
		for len(r.pending) > 0 && r.pending[0].at <= at {
			done := heap.Pop(&r.pending).(response)
			done.limit.Done(start.Add(done.at), done.ticket, done.result)
		}
		if r.random.Float64()*rate < m.own {
			outcome, waited := r.serve(at, 0)
			all = append(all, record{at: at, outcome: outcome, waited: waited})
		} else {
			all = append(all, r.move(at))
		}
	}
	return all
}

func (r *modelRun) move(at time.Duration) record {
	rank := spill.Normal
	if len(r.ranks) > 0 {
		rank = r.ranks[r.random.IntN(len(r.ranks))]
	}
	limit := &r.limits[r.random.IntN(len(r.limits))]
	ticket, ok := limit.Admit(start.Add(at), rank)
	if !ok {
		return record{at: at, isMoved: true, rank: rank, isRefused: true}
	}
	result := spill.Sample{Rank: rank, Outcome: spill.Served, Waited: r.pollTime, Usual: evenly(r.pollTime)}
	if r.polls == 0 || r.random.Float64() >= r.polls {
		result.Outcome, result.Waited = r.serve(at, r.roundTrip)
		result.Usual = cmp.Or(r.usual, evenly(usual))
	}
	heap.Push(&r.pending, response{at: at + result.Waited, limit: limit, ticket: ticket, result: result})
	return record{at: at, isMoved: true, rank: rank, outcome: result.Outcome}
}

// serve puts a request in the queue. The region also works on the requests whose clients have given up.
func (r *modelRun) serve(at, roundTrip time.Duration) (outcome spill.Signal, waited time.Duration) {
	const latency = 20 * time.Millisecond
	queue := max(0, r.freeAt-at)
	if r.maxWait > 0 && queue > r.maxWait {
		return spill.Failed, roundTrip + time.Millisecond
	}
	r.freeAt = at + queue + seconds(1/r.capacity)
	waited = r.freeAt - at + latency + roundTrip
	if r.slowCalls > 0 && r.random.Float64() < r.slowCalls {
		waited += slowCallTime
	}
	outcome = spill.Served
	if at >= r.faultFrom && (r.faultUntil == 0 || at < r.faultUntil) {
		waited += r.delay + seconds(r.random.Float64()*r.spread.Seconds())
		if r.random.Float64() < r.failures {
			outcome = spill.Failed
		}
	}
	if longest := cmp.Or(r.patience, patience); waited > longest {
		return spill.Unanswered, longest
	}
	return outcome, waited
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
