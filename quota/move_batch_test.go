package quota_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// batch is a mesh in which several nodes join or leave at almost the same time. The first two nodes stay.
type batch struct {
	*mesh
	joining, leaving []int
	changesAt        []time.Duration   // by node
	knowsAt          [][]time.Duration // when gossip tells a node of the change of another node
	gossipTime       time.Duration     // the longest time that this takes for a join
	recordTime       time.Duration     // how much later the records of a node arrive
}

const (
	stayingNodes = 2
	batchBegins  = 12 * time.Second
)

func newBatch(t *testing.T, l *quota.Limit, joins, departures int, seed uint64) *batch {
	t.Helper()
	b := &batch{mesh: newMesh(t, stayingNodes+joins+departures, l), recordTime: 100 * ms}
	b.rng = newRand(seed)
	b.distance = func(from, to int) time.Duration { return time.Duration((from+to)%2*int(seed%2)) * 30 * ms }
	upTo := func(d time.Duration) time.Duration { return time.Duration(b.rng.Int64N(int64(d/ms))) * ms }
	spread := []time.Duration{ms, 30 * ms, 300 * ms}[seed%3]
	b.gossipTime = []time.Duration{50 * ms, 120 * ms}[seed/6%2]
	for i := range b.engines {
		b.changesAt = append(b.changesAt, batchBegins+upTo(spread))
		if i >= stayingNodes+joins {
			b.leaving = append(b.leaving, i)
		} else if i >= stayingNodes {
			b.joining = append(b.joining, i)
		}
	}
	b.knowsAt = make([][]time.Duration, len(b.engines))
	for i := range b.engines {
		for j := range b.engines {
			at := b.changesAt[j] + ms + upTo(b.gossipTime)
			if slices.Contains(b.leaving, j) {
				at += 300 * ms
			}
			b.knowsAt[i] = append(b.knowsAt[i], at)
		}
	}
	b.cut = func(from, to int) bool { return !b.isRunning(from) || !b.isRunning(to) }
	for i := range b.engines {
		b.updateMembers(i)
	}
	b.afterStep = b.applyChanges
	b.run(4 * time.Second)
	return b
}

func (b *batch) isRunning(i int) bool {
	if slices.Contains(b.joining, i) {
		return b.now >= b.changesAt[i]
	}
	return i < stayingNodes || b.now < b.changesAt[i]+time.Second
}

func (b *batch) wallTime() time.Time { return time.Unix(1e9, 0).Add(b.now) }

func (b *batch) updateMembers(i int) {
	b.members(i, func(j int) quota.MemberState {
		isKnown := b.now >= b.knowsAt[i][j]
		if (slices.Contains(b.joining, j) && !isKnown) || (slices.Contains(b.leaving, j) && isKnown) {
			return quota.Left
		}
		return quota.Alive
	})
	b.next[i] = b.now
}

func (b *batch) applyChanges() {
	for i := range b.engines {
		isDue := b.now == b.changesAt[i]
		if isDue && slices.Contains(b.joining, i) {
			b.restartAlone(i)
			b.engines[i].NewRecords(b.now, b.wallTime(), 0, 1, nil) // sets the wall clock
		}
		if isDue && slices.Contains(b.leaving, i) {
			b.engines[i].Retire(b.now)
		}
		if isDue || slices.Contains(b.knowsAt[i], b.now) {
			b.updateMembers(i)
		}
		hasSeenJoin := slices.ContainsFunc(b.joining, func(j int) bool { return b.now == b.knowsAt[i][j]+b.recordTime })
		if hasSeenJoin || b.now%(7*time.Second) == 0 {
			b.gossipRecords(b.engines[i])
		}
	}
}

// gossipRecords sends the records of long quotas to all nodes, as a node does regularly and after each join.
func (b *batch) gossipRecords(from *quota.Engine) {
	from.NewRecords(b.now, b.wallTime(), 0, 1, nil)
	for _, r := range from.Records(nil) {
		for _, to := range b.engines {
			to.MergeRecord(b.now, b.wallTime(), r)
		}
	}
}

// checkCountDuringBatch uses half of a burst before the change, and then behaves as a client that the seed chooses.
func checkCountDuringBatch(t *testing.T, b *batch, l *quota.Limit, seed uint64) {
	t.Helper()
	a := ask(l, strconv.FormatUint(seed, 10))
	began := b.now
	allowed := func() int { return int(l.Burst + l.Rate*(b.now-began).Seconds()) }
	excess := int(6 * l.Rate)
	if l.Name == "per day" { // each node may admit one request ahead
		excess = stayingNodes
	}
	admitted := b.send(0, a, 20, ms)
	client := []struct {
		name       string
		requests   int
		delay, gap time.Duration
	}{
		{"idle", 0, 0, 0},
		{"quiet", 10, 0, 40 * ms},
		{"greedy", 200, 0, 2 * ms},
		{"bursty", 60, time.Duration(b.rng.IntN(100)) * ms, 0},
	}[b.rng.IntN(4)]
	first := b.rng.IntN(stayingNodes)
	perNode := []int{1, 20, 200}[b.rng.IntN(3)] // requests before the client turns to the next node
	nodeFor := func(request int) int { return (first + request/perNode) % stayingNodes }
	b.run(batchBegins + client.delay - b.now)
	during := b.sendAt(nodeFor, a, client.requests, client.gap)
	admitted += during
	if (client.name == "quiet" && during < client.requests) || admitted > allowed()+excess {
		t.Errorf("seed %d: %d requests of a %s client are admitted during the change", seed, during, client.name)
	}
	b.run(4 * time.Second)
	admitted += b.spend(0, a)
	lost := 2
	switch {
	case l.Name == "per day": // a long quota may count the requests twice that arrive during the move
		lost = client.requests
	case client.requests > 0: // both homes may charge the requests of one round trip
		lost = max(lost, during)
	}
	if admitted < allowed()-lost || admitted > allowed()+excess {
		t.Errorf("seed %d: %d requests of a %s client are admitted in all, want %d", seed, admitted, client.name, allowed())
	}
}

func TestCountsMoveExactlyOnceWhenSeveralNodesJoinAndLeaveTogether(t *testing.T) {
	for _, l := range []*quota.Limit{rate("per minute", 0.7, 40), rate("per day", 40.0/86400, 40)} {
		for _, change := range []struct{ joins, departures int }{{4, 0}, {0, 2}, {0, 4}, {1, 1}, {2, 2}} {
			t.Run(fmt.Sprintf("%s, %+v", l.Name, change), func(t *testing.T) {
				t.Parallel()
				for seed := range draws(1000) {
					checkCountDuringBatch(t, newBatch(t, l, change.joins, change.departures, seed), l, seed)
				}
			})
		}
	}
}

func TestDrainingNodesKeepTheirSlotsWhenSeveralNodesLeaveTogether(t *testing.T) {
	l := slots(8)
	for seed := range uint64(100) {
		b := newBatch(t, l, 0, 4, seed)
		a := ask(l, strconv.FormatUint(seed, 10))
		b.fill(b.leaving[0], a, 4)
		b.fill(b.leaving[1], a, 4)
		b.run(batchBegins - b.now)
		if got := b.send(0, a, 100, 4*ms); got != 0 {
			t.Errorf("seed %d: %d slots are given out although the draining nodes use all of them", seed, got)
		}
	}
}

func TestANewHomeDoesNotWaitForANodeThatHasExited(t *testing.T) {
	l := slots(8)
	m := newMesh(t, 4, l)
	a := ask(l, "acme")
	home := m.home(a)
	exited := (home + 1) % 4
	m.engines[exited].Retire(m.now)
	m.poll(exited)
	m.cut = func(from, _ int) bool { return from == exited }
	m.run(time.Second)
	m.engines[home].Retire(m.now)
	m.poll(home)
	m.run(20 * ms)
	began := m.now
	if !m.acquire((home+2)%4, a) || m.now-began > 150*ms {
		t.Errorf("the request was not admitted within 150ms, but decided after %v", m.now-began)
	}
}

func TestANewKeyIsAdmittedWhileADistantNodeJoinsOrLeaves(t *testing.T) {
	l := rate("l", 0.5, 30)
	for joins := range 2 {
		for seed := range uint64(600) {
			b := newBatch(t, l, joins, 1-joins, seed)
			b.distance = func(int, int) time.Duration { return (500*ms - b.gossipTime) / 7 } // three round trips fit into the wait
			b.run(b.changesAt[stayingNodes] - 80*ms + time.Duration(b.rng.IntN(200))*ms - b.now)
			if !b.acquire(0, ask(l, strconv.FormatUint(seed, 10))) {
				t.Errorf("seed %d, %d joins: the first request is rejected", seed, joins)
			}
		}
	}
}
