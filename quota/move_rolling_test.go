package quota_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// rolling is a mesh in several regions whose nodes restart one at a time, while an operator edits a concurrency limit.
// Its tenant uses at most 80 % of the limit.
type rolling struct {
	*mesh
	least    int64          // no edit lowers the limit below this number
	versions []*quota.Limit // by node
	serving  []int
	sees     [][]quota.MemberState // by node: what gossip has told it of the other nodes
	knows    [][]uint32            // by node: their incarnations
	exited   []bool
	timers   map[time.Duration][]func()
	key      quota.Key
	rejected []rejection
}

type rejection struct {
	node     int
	at, took time.Duration
}

func newRolling(t *testing.T, seed uint64) *rolling {
	t.Helper()
	rng := newRand(seed)
	nodes := 3 + rng.IntN(6)
	r := &rolling{least: 5 + rng.Int64N(12), exited: make([]bool, nodes), timers: map[time.Duration][]func(){}}
	first := r.drawLimit(rng)
	r.mesh = newMesh(t, nodes, first)
	r.rng = rng
	r.placeInRegions()
	r.key = ask(first, strconv.FormatUint(seed, 10)).Key
	for i := range nodes {
		r.versions = append(r.versions, first)
		r.serving = append(r.serving, i)
		r.sees = append(r.sees, make([]quota.MemberState, nodes))
		r.knows = append(r.knows, make([]uint32, nodes))
	}
	r.cut = func(from, to int) bool { return r.exited[from] || r.exited[to] }
	r.afterStep = func() {
		for _, do := range r.timers[r.now] {
			do()
		}
		delete(r.timers, r.now)
	}
	for range r.least * 4 / 5 {
		r.after(r.upTo(100*ms), r.request)
	}
	return r
}

func (r *rolling) drawLimit(rng *rand.Rand) *quota.Limit {
	l := slots(r.least * (1 + rng.Int64N(3)))
	l.Hold = []time.Duration{quota.HoldAuto, quota.HoldAuto, 2 * time.Second}[rng.IntN(3)]
	l.Isolated = []float64{0, 0.5, 1}[rng.IntN(3)]
	return l
}

func (r *rolling) upTo(d time.Duration) time.Duration {
	return time.Duration(r.rng.Int64N(int64(d/ms))) * ms
}

func (r *rolling) after(d time.Duration, do func()) {
	at := r.now + max(d, ms)
	r.timers[at] = append(r.timers[at], do)
}

// request sends a request, and the next request after its end. Every few seconds, the clients change between all nodes
// and one node.
func (r *rolling) request() {
	phase := newRand(uint64(r.key) + uint64(r.now/(3*time.Second)))
	if phase.IntN(3) == 0 {
		phase = r.rng
	}
	node := r.serving[phase.IntN(len(r.serving))]
	a := quota.Cost{Limit: r.versions[node], Key: r.key}
	r.await(node, a, r.now, r.take(node, a))
}

func (r *rolling) await(node int, a quota.Cost, began time.Duration, d quota.Decision) {
	switch d.Verdict {
	case quota.Wait:
		r.after(ms, func() {
			if answer, ok := r.answer(node, d.Ticket); ok {
				d = answer
			}
			r.await(node, a, began, d)
		})
	case quota.Allow:
		r.after(r.upTo(4*time.Second), func() {
			r.release(node, a)
			r.after(r.upTo(100*ms), r.request)
		})
	default:
		if slices.Contains(r.serving, node) {
			r.rejected = append(r.rejected, rejection{node, r.now, r.now - began})
		}
		r.after(time.Second, r.request)
	}
}

func (r *rolling) edit() {
	next := r.drawLimit(r.rng)
	r.limits = []*quota.Limit{next}
	for i := range r.engines {
		r.after(r.upTo(100*ms), func() {
			r.versions[i] = next
			r.engines[i].Configure(r.now, r.limits)
			r.next[i] = r.now
		})
	}
	r.run(100 * ms)
}

// tell lets gossip tell a node of the state of another node.
func (r *rolling) tell(node, other int, state quota.MemberState) {
	r.sees[node][other] = state
	r.knows[node][other] = r.incs[other]
	var all []quota.Member
	for j := range r.engines {
		all = append(all, quota.Member{ID: quota.NodeID(j + 1), Incarnation: r.knows[node][j], State: r.sees[node][j]})
	}
	r.engines[node].SetMembers(r.now, all)
	r.next[node] = r.now
}

func (r *rolling) restart(node int) {
	r.serving = slices.DeleteFunc(r.serving, func(i int) bool { return i == node })
	r.engines[node].Retire(r.now)
	r.poll(node)
	for _, other := range r.serving {
		r.after(r.upTo(1500*ms), func() { r.tell(other, node, quota.Left) })
	}
	r.run(6 * time.Second) // its requests end
	r.engines[node].Leave(r.now)
	r.poll(node)
	r.run(100 * ms)
	r.exited[node] = true
	r.run(r.upTo(2 * time.Second))
	r.restartAlone(node)
	r.exited[node] = false
	for _, other := range r.serving {
		r.sees[node][other] = quota.Left
		r.after(3*r.distance(node, other), func() { r.tell(other, node, quota.Alive) })
		r.after(r.upTo(30*ms), func() { r.tell(node, other, quota.Alive) })
	}
	r.run(300 * ms)
	r.serving = append(r.serving, node)
}

func TestAQuietTenantIsNotRejectedDuringEditsAndRestarts(t *testing.T) {
	seeds := []uint64{
		4094,       // the home took its own outdated report for proof that the slots were used up
		3639, 8992, // a lease from the time of the queue said that the slots were used up
	}
	for seed := range draws(100) {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		r := newRolling(t, seed)
		r.run(3 * time.Second)
		for range 4 {
			if r.rng.IntN(2) == 0 {
				r.edit()
				r.run(r.upTo(2 * time.Second))
			}
			r.restart(r.rng.IntN(len(r.engines)))
			r.run(r.upTo(4 * time.Second))
		}
		for _, x := range r.rejected {
			t.Errorf("seed %d: node %d rejects a request at %v, after %v", seed, x.node+1, x.at, x.took)
		}
	}
}
