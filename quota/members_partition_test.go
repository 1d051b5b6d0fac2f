package quota_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// probeTime is how long a node's probes take to find the unreachable nodes, after one of them has become silent.
const probeTime = 3500 * ms

// overloadDuringCut separates some nodes from the others, and sends twice the limit to each side. A node learns of
// the cut only by its probes. It returns when the requests were admitted.
func (m *mesh) overloadDuringCut(d time.Duration, side []int, a quota.Cost) (admitted []time.Duration) {
	m.cut = func(from, to int) bool { return slices.Contains(side, from) != slices.Contains(side, to) }
	probedAt := map[int]time.Duration{}
	m.afterStep = func() {
		for i, e := range m.engines {
			switch at, isProbing := probedAt[i]; {
			case !isProbing && len(e.Silent()) > 0:
				probedAt[i] = m.now + probeTime
			case isProbing && at == m.now:
				m.members(i, func(j int) quota.MemberState {
					if m.cut(i, j) {
						return quota.Suspect
					}
					return quota.Alive
				})
			}
		}
	}
	return m.load(d, func(int) float64 { return a.Limit.Rate + a.Limit.Burst/2 }, a)
}

func TestACutOffNodeExceedsAConcurrencyLimitByATenthAtMost(t *testing.T) {
	l := &quota.Limit{Name: "l", Slots: 200, Hold: quota.HoldAuto, Isolated: 0.5}
	m := newMesh(t, 4, l)
	a := ask(l, "client")
	home := m.home(a)
	m.cut = func(from, to int) bool { return from == home || to == home }
	// The home fills the limit before it notices the cut.
	inProgress := len(m.load(6*time.Second, func(int) float64 { return 400 }, a))
	if inProgress > 220 || inProgress < 180 {
		t.Errorf("%d requests are in progress, and the limit is 200", inProgress)
	}
}

func TestAPartitionExceedsARateLimitByATenthAtMost(t *testing.T) {
	const nodes = 5
	for _, l := range []*quota.Limit{rate("l", 50, 50), rate("l", 20, 100), rate("l", 10, 100), rate("l", 2, 100), rate("l", 0.01, 100)} {
		for _, before := range []time.Duration{0, 2 * time.Second} {
			for size := 1; size < nodes; size++ {
				name := fmt.Sprintf("rate %v, burst %v, used for %v, %d nodes with the home", l.Rate, l.Burst, before, size)
				t.Run(name, func(t *testing.T) {
					m := newMesh(t, nodes, l)
					a := ask(l, "client")
					side := []int{m.home(a)}
					for len(side) < size {
						side = append(side, (side[0]+len(side))%nodes)
					}
					admitted := m.load(before, func(int) float64 { return l.Rate / 2 / nodes }, a)
					admitted = append(admitted, m.overloadDuringCut(12*time.Second, side, a)...)
					limit := l.Burst + 10*l.Rate
					got := float64(maxInWindow(admitted, 10*time.Second))
					if got > 1.1*limit || got < 0.6*limit {
						t.Errorf("%v requests were admitted in ten seconds, and the limit allows %v", got, limit)
					}
				})
			}
		}
	}
}

func TestTheNewHomeInAPartitionDoesNotGiveOutAUsedBurstAgain(t *testing.T) {
	l := rate("l", 2, 100)
	m := newMesh(t, 2, l)
	a := ask(l, "client")
	home := m.home(a)
	other := m.notHome(a)
	only := func(node int) func(int) float64 {
		return func(i int) float64 {
			if i == node {
				return 100
			}
			return 0
		}
	}
	admitted := m.load(3*time.Second, only(home), a)
	m.cut = func(int, int) bool { return true }
	for i := range m.engines {
		m.members(i, func(int) quota.MemberState { return quota.Failed })
	}
	admitted = append(admitted, m.load(7*time.Second, only(other), a)...)
	if len(admitted) > 132 {
		t.Errorf("%d requests were admitted in ten seconds, and the limit allows 120", len(admitted))
	}
}

func TestANodeThatReturnsOnOneSideOfAPartitionAddsNothingToTheLimit(t *testing.T) {
	const restarted = 0
	for size := 2; size < 5; size++ {
		l := rate("l", 50, 50)
		m := newMeshReclaimingAfter(t, 10*time.Minute, 5, l)
		view := func(i int) {
			m.members(i, func(j int) quota.MemberState {
				switch {
				case j == restarted && i >= size:
					return quota.Left
				case m.cut(i, j):
					return quota.Failed
				default:
					return quota.Alive
				}
			})
		}
		for i := size; i < len(m.engines); i++ {
			view(i)
		}
		m.run(5 * time.Second)
		m.cut = func(from, to int) bool { return from < size != (to < size) }
		for i := range m.engines {
			view(i)
		}
		m.run(3 * time.Minute)
		if got := len(m.load(10*time.Second, func(int) float64 { return 100 }, ask(l, "client"))); got > 550 || got < 400 {
			t.Errorf("%d nodes on its side: %d requests were admitted in ten seconds, and the limit allows 550", size, got)
		}
	}
}

func TestAHandoverDuringAPartitionDoesNotRefillTheBurst(t *testing.T) {
	l := rate("l", 2, 120)
	m := newMesh(t, 4, l)
	a := ask(l, "acme")
	home := m.home(a)
	node := (home + 1) % 4
	lost := (home + 2) % 4
	m.cut = func(from, to int) bool { return from == lost || to == lost }
	m.setState(lost, quota.Failed)
	m.run(4 * time.Second)
	began := m.now
	admitted := len(m.load(2*time.Second, only(node, 500), a))
	m.engines[home].Retire(m.now)
	m.run(time.Second)
	admitted += len(m.load(2*time.Second, only((home+3)%4, 500), a))
	if most := 105 + int(l.Rate*(m.now-began).Seconds()); admitted > most {
		t.Errorf("%d requests are admitted, and this side's part of the limit allows %d", admitted, most)
	}
}

// The stand-in starts in debt and does not answer for a while. The next node must not stand in as well.
func TestOnlyOneNodeStandsInForAHomeThatIsCutOff(t *testing.T) {
	l := rate("l", 10, 100)
	a := ask(l, "client")
	for seed := range uint64(10) {
		m := newMesh(t, 5, l)
		m.rng = newRand(seed)
		admitted := m.load(2*time.Second, func(int) float64 { return 1 }, a)
		admitted = append(admitted, m.overloadDuringCut(12*time.Second, []int{m.home(a)}, a)...)
		if got := maxInWindow(admitted, 10*time.Second); got > 220 {
			t.Errorf("seed %d: %d requests were admitted in ten seconds, and the limit allows 200", seed, got)
		}
	}
}

// The side's part of the burst grows when the node returns. That makes room for more tokens, but adds none.
func TestAHomeThatRestartsDuringAPartitionGetsNoNewTokens(t *testing.T) {
	l := rate("l", 2, 120)
	a := ask(l, "acme")
	m := newMesh(t, 5, l)
	home := m.home(a)
	isCutOff := func(node int) bool { return node == (home+1)%5 }
	setHome := func(state quota.MemberState) {
		for i := range m.engines {
			m.members(i, func(j int) quota.MemberState {
				switch {
				case isCutOff(i) != isCutOff(j):
					return quota.Failed
				case j == home:
					return state
				}
				return quota.Alive
			})
			m.poll(i)
		}
	}
	m.cut = func(from, to int) bool { return isCutOff(from) != isCutOff(to) }
	m.engines[home].Leave(m.now)
	m.poll(home)
	m.run(time.Second)
	setHome(quota.Left)
	m.run(15 * time.Second)
	node := (home + 2) % 5
	m.send(node, a, 600, 50*ms)
	m.restartAlone(home)
	began := m.now
	setHome(quota.Alive)
	got := m.send(node, a, 100, 50*ms)
	if most := int(l.Rate*(m.now-began).Seconds()) + 2; got > most {
		t.Errorf("%d requests for a used-up key are admitted, want at most %d", got, most)
	}
}
