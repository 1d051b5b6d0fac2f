package quota_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// changingMesh is a mesh whose nodes leave and return one at a time. Node 0 stays.
type changingMesh struct {
	batch
	isAway [4]bool
}

func (m *changingMesh) gossipAllRecords() {
	for _, from := range m.engines {
		m.gossipRecords(from)
	}
}

// leaveOrReturn stops a node that runs, and starts a node that is away.
func (m *changingMesh) leaveOrReturn(node int) {
	if m.isAway[node] {
		m.restartAlone(node)
		m.engines[node].NewRecords(m.now, m.wallTime(), 0, 1, nil) // sets the wall clock
		for _, r := range m.engines[0].Records(nil) {
			m.engines[node].MergeRecord(m.now, m.wallTime(), r)
		}
	} else {
		m.engines[node].Leave(m.now)
		m.poll(node)
		m.run(100 * ms)
	}
	m.isAway[node] = !m.isAway[node]
	for i, isAway := range m.isAway {
		if isAway {
			continue
		}
		m.members(i, func(j int) quota.MemberState {
			if m.isAway[j] {
				return quota.Left
			}
			return quota.Alive
		})
		m.next[i] = m.now
	}
}

func TestRefundsSurviveASeriesOfDeparturesAndJoins(t *testing.T) {
	l := rate("l", 0.001, 100_000)
	for seed := range draws(300) {
		m := &changingMesh{batch: batch{mesh: newMesh(t, 4, l)}}
		m.rng = newRand(seed)
		m.cut = func(from, to int) bool { return m.isAway[from] || m.isAway[to] }
		m.gossipAllRecords()
		a := ask(l, strconv.FormatUint(seed, 10))
		left := m.charge(0, a, quota.ChargeReservation, 100).Remaining
		m.gossipAllRecords()
		open := 0
		for step := range 16 {
			m.leaveOrReturn(1 + m.rng.IntN(3))
			isIdle := m.rng.IntN(2) == 0
			if isIdle {
				m.run(100 * ms)
				m.gossipAllRecords()
				m.run(4 * time.Second)
			}
			how, cost := quota.ChargeReservation, int64(4000)
			if open > 0 && m.rng.IntN(3) > 0 {
				how, cost = quota.ChargeCallAlways, []int64{-3900, -4000}[m.rng.IntN(2)]
				open--
			} else {
				open++
			}
			left -= cost
			// A refund counts as one token in the records.
			if got := m.charge(0, a, how, cost).Remaining; got > left+1 || got < left-int64(step) {
				t.Errorf("seed %d, step %d: %d tokens are left, want %d", seed, step, got, left)
				break
			}
			m.run(100 * ms)
			if !isIdle {
				m.gossipAllRecords()
			}
			m.run(4 * time.Second)
			if m.rng.IntN(3) == 0 {
				m.gossipAllRecords()
				m.run(30 * time.Second)
			}
		}
	}
}

func TestAKeyThatWasRefundedInFullIsUnusedAtItsNextHome(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	m := &changingMesh{batch: batch{mesh: newMesh(t, 4, l)}}
	for _, cost := range []int64{600, -600} {
		m.charge(0, a, quota.ChargeCallAlways, cost)
		m.gossipAllRecords()
	}
	m.leaveOrReturn(m.home(a))
	if d := m.charge(m.notHome(a), a, quota.ChargeReservation, 1000); d.Verdict != quota.Allow {
		t.Errorf("a reservation of the whole quota got %v", d.Verdict)
	}
}
