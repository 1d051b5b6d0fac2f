package main

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// quotaLimiter is package quota: one real engine per node, called as a node calls it.
type quotaLimiter struct {
	sim               *sim
	engines           []*quota.Engine
	incarnations      []uint32
	knownIncarnations [][]uint32      // by node: which incarnation of each other node it knows
	nextPoll          []time.Duration // by engine
	asks              []quota.Cost
	out               quota.Output
}

// never is a time after the end of every run.
const never = time.Duration(1) << 62

func (m *quotaLimiter) start(s *sim) {
	m.sim = s
	l := &quota.Limit{Name: "limit", Rate: s.limit.rate, Burst: s.limit.burst, Hold: quota.HoldAuto, Isolated: 0.5}
	var secret quota.Secret
	// The secret depends on the seed, so that each seed has another home.
	secret[0] = byte(s.seed)
	secret[1] = byte(s.seed >> 8)
	secret[2] = 1
	m.asks = []quota.Cost{{Limit: l, Key: secret.Key(l, nil), Amount: s.cost}}
	m.engines = make([]*quota.Engine, s.nodes)
	m.incarnations = make([]uint32, s.nodes)
	m.nextPoll = make([]time.Duration, s.nodes)
	m.knownIncarnations = make([][]uint32, s.nodes)
	for i := range m.engines {
		m.knownIncarnations[i] = make([]uint32, s.nodes)
		m.startEngine(i, -time.Hour)
	}
	s.onMembership = m.updateMembers
	s.onRestart = m.restart
}

// restart starts a node again in its next incarnation. Each other node learns of that at
// its own time.
func (m *quotaLimiter) restart(node int) {
	m.incarnations[node]++
	inc := m.incarnations[node]
	for i := range m.knownIncarnations {
		if i != node {
			m.sim.at(m.sim.now+m.sim.joinDelay(), func() {
				m.knownIncarnations[i][node] = inc
				m.updateMembers(i)
			})
		}
	}
	m.startEngine(node, m.sim.now)
}

// startEngine gives node i a new engine.
func (m *quotaLimiter) startEngine(i int, at time.Duration) {
	s := m.sim
	m.engines[i] = quota.New(at+s.offset[i], quota.Config{
		Self:         quota.NodeID(i + 1),
		Incarnation:  m.incarnations[i],
		SyncEvery:    s.sync,
		Shards:       1,
		EgressBudget: s.budget,
	})
	m.engines[i].Configure(at+s.offset[i], []*quota.Limit{m.asks[0].Limit})
	m.setMembers(i, at)
	m.nextPoll[i] = never
}

// clock is the time that node i's clock shows.
func (m *quotaLimiter) clock(i int) time.Duration { return m.sim.now + m.sim.offset[i] }

// updateMembers passes a changed membership to the engine of node i.
func (m *quotaLimiter) updateMembers(i int) {
	if m.sim.alive[i] {
		m.setMembers(i, m.sim.now)
		m.poll(i)
	}
}

func (m *quotaLimiter) setMembers(i int, at time.Duration) {
	var ms []quota.Member
	silent := m.engines[i].Silent()
	for j := range m.sim.views[i] {
		if !m.sim.known[i][j] {
			continue
		}
		state := quota.Failed
		if m.sim.views[i][j] {
			state = quota.Alive
		}
		member := quota.Member{ID: quota.NodeID(j + 1), Incarnation: m.knownIncarnations[i][j], State: state}
		if m.sim.refuses[j] && (state == quota.Failed || slices.Contains(silent, member.ID)) {
			member.State = quota.Failed
			member.Refused = true
		}
		ms = append(ms, member)
	}
	m.engines[i].SetMembers(at+m.sim.offset[i], ms)
}

func (m *quotaLimiter) take(i int) bool {
	d := m.engines[i].Take(m.clock(i), m.asks)
	if d.Verdict == quota.Wait {
		m.wake(i, d.Until-m.sim.offset[i])
	}
	if d.Flush {
		m.wake(i, m.sim.now)
	}
	return d.Verdict == quota.Allow
}

// wake schedules a poll of node i, unless an earlier one is scheduled.
func (m *quotaLimiter) wake(i int, at time.Duration) {
	if at >= m.nextPoll[i] {
		return
	}
	m.nextPoll[i] = at
	m.sim.at(at, func() {
		if m.nextPoll[i] == at {
			m.poll(i)
		}
	})
}

func (m *quotaLimiter) poll(i int) {
	s := m.sim
	m.nextPoll[i] = never
	if !s.alive[i] {
		return
	}
	next := m.engines[i].Poll(m.clock(i), &m.out) - s.offset[i]
	for _, d := range m.out.Datagrams {
		to := int(d.To) - 1
		data := append([]byte(nil), d.Data...)
		s.send(i, to, len(data)+2, func() {
			_ = m.engines[to].Receive(m.clock(to), data)
			m.wake(to, s.now)
		})
	}
	for _, r := range m.out.Resolved {
		if r.Decision.Verdict == quota.Allow {
			s.admit(i)
		}
	}
	m.wake(i, max(next, s.now+100*time.Microsecond))
}
