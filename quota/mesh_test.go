package quota_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

const ms = time.Millisecond

// mesh is a small mesh on a simulated network. It calls each engine as a node does.
type mesh struct {
	tb       testing.TB
	now      time.Duration
	rng      *rand.Rand
	loss     float64
	delay    func(r *rand.Rand) time.Duration
	cut      func(from, to int) bool
	engines  []*quota.Engine
	incs     []uint32        // incarnation of each node
	offset   []time.Duration // of each node's clock
	inFlight []packet
	limits   []*quota.Limit
	answers  map[quota.Ticket]quota.Decision // for requests that waited, by node<<32|ticket
	next     []time.Duration                 // when each node polls again

	sentBytes int // by all nodes, with the headers of IP and UDP

	reclaimAfter time.Duration // for the engines that start from now on

	afterStep  func()                           // optional
	distance   func(from, to int) time.Duration // optional; it is added to delay
	hasRegions bool                             // the members name their regions: see spreadOverContinents
}

type packet struct {
	at       time.Duration
	from, to int
	data     []byte
}

func newMesh(tb testing.TB, n int, limits ...*quota.Limit) *mesh {
	tb.Helper()
	return newMeshReclaimingAfter(tb, 0, n, limits...)
}

func newMeshReclaimingAfter(tb testing.TB, reclaimAfter time.Duration, n int, limits ...*quota.Limit) *mesh {
	tb.Helper()
	m := &mesh{
		reclaimAfter: reclaimAfter,
		tb:           tb, rng: rand.New(rand.NewPCG(uint64(n), 7)), limits: limits,
		delay:   func(r *rand.Rand) time.Duration { return ms + time.Duration(r.IntN(9))*ms },
		cut:     func(int, int) bool { return false },
		engines: make([]*quota.Engine, n), incs: make([]uint32, n), offset: make([]time.Duration, n), next: make([]time.Duration, n),
		answers: make(map[quota.Ticket]quota.Decision),
	}
	for i := range n {
		m.boot(i)
	}
	m.run(4 * time.Second) // until the homes count as stable
	return m
}

func (m *mesh) boot(i int) {
	m.newEngine(i)
	m.members(i, func(int) quota.MemberState { return quota.Alive })
	m.next[i] = m.now
}

// restartAlone replaces a node with a new process that knows no other node yet.
func (m *mesh) restartAlone(i int) {
	m.incs[i]++
	m.newEngine(i)
}

// newEngine replaces the engine of a node. It deletes the former engine's answers, because the tickets begin again.
func (m *mesh) newEngine(i int) {
	at := m.now + m.offset[i]
	m.engines[i] = quota.New(at, quota.Config{Self: quota.NodeID(i + 1), Incarnation: m.incs[i], Shards: 4, ReclaimAfter: m.reclaimAfter})
	m.engines[i].Configure(at, m.limits)
	maps.DeleteFunc(m.answers, func(t quota.Ticket, _ quota.Decision) bool { return t>>32 == quota.Ticket(i) })
}

// change replaces the limits at all nodes.
func (m *mesh) change(limits ...*quota.Limit) {
	m.limits = limits
	for i := range m.engines {
		m.engines[i].Configure(m.now+m.offset[i], limits)
	}
}

func (m *mesh) members(i int, state func(j int) quota.MemberState) {
	var all []quota.Member
	for j := range m.engines {
		member := quota.Member{ID: quota.NodeID(j + 1), Incarnation: m.incs[j], State: state(j)}
		if m.hasRegions {
			member.Region = continentOf(j)
		}
		all = append(all, member)
	}
	m.engines[i].SetMembers(m.now+m.offset[i], all)
}

func (m *mesh) take(i int, asks ...quota.Cost) quota.Decision {
	d := m.engines[i].Take(m.now+m.offset[i], asks)
	if d.Flush {
		m.poll(i)
	}
	return d
}

// answer returns the outcome of a waiting request, if there is one.
func (m *mesh) answer(i int, t quota.Ticket) (quota.Decision, bool) {
	d, ok := m.answers[quota.Ticket(i)<<32|t]
	return d, ok
}

func (m *mesh) poll(i int) {
	var out quota.Output
	m.next[i] = m.engines[i].Poll(m.now+m.offset[i], &out) - m.offset[i]
	for _, d := range out.Datagrams {
		to := int(d.To) - 1
		m.sentBytes += len(d.Data) + 30
		if m.cut(i, to) || m.rng.Float64() < m.loss {
			continue
		}
		arrival := m.now + m.delay(m.rng)
		if m.distance != nil {
			arrival += m.distance(i, to)
		}
		m.inFlight = append(m.inFlight, packet{arrival, i, to, slices.Clone(d.Data)})
	}
	for _, r := range out.Resolved {
		m.answers[quota.Ticket(i)<<32|r.Ticket] = r.Decision
	}
}

// step simulates one millisecond.
func (m *mesh) step() {
	m.now += ms
	for i := 0; i < len(m.inFlight); {
		p := m.inFlight[i]
		if p.at > m.now {
			i++
			continue
		}
		m.inFlight = slices.Delete(m.inFlight, i, i+1)
		if err := m.engines[p.to].Receive(m.now+m.offset[p.to], p.data); err != nil {
			m.tb.Fatalf("node %d refuses what node %d sent: %v", p.to, p.from, err)
		}
		m.next[p.to] = m.now
	}
	for i := range m.engines {
		if m.next[i] <= m.now {
			m.poll(i)
		}
	}
	if m.afterStep != nil {
		m.afterStep()
	}
}

func (m *mesh) run(d time.Duration) {
	for end := m.now + d; m.now < end; {
		m.step()
	}
}

// load sends requests at the given rates to all nodes for d. It returns when each
// admitted one was admitted, at once or after waiting.
func (m *mesh) load(d time.Duration, perSecond func(i int) float64, asks ...quota.Cost) (admitted []time.Duration) {
	type held struct {
		node   int
		ticket quota.Ticket
	}
	var waiting []held
	for end := m.now + d; m.now < end; {
		m.step()
		waiting = slices.DeleteFunc(waiting, func(h held) bool {
			d, ok := m.answer(h.node, h.ticket)
			if ok && d.Verdict == quota.Allow {
				admitted = append(admitted, m.now)
			}
			return ok
		})
		for i := range m.engines {
			mean := perSecond(i) / 1000
			for n := m.rng.Float64(); n < mean; n++ {
				switch d := m.take(i, asks...); d.Verdict {
				case quota.Allow:
					admitted = append(admitted, m.now)
				case quota.Wait:
					waiting = append(waiting, held{i, d.Ticket})
				default:
				}
			}
		}
	}
	return admitted
}

// maxInWindow is the largest number of times within any window.
func maxInWindow(times []time.Duration, window time.Duration) (most int) {
	from := 0
	for i, t := range times {
		for times[from] <= t-window {
			from++
		}
		most = max(most, i-from+1)
	}
	return most
}

func rate(name string, perSecond, burst float64) *quota.Limit {
	return &quota.Limit{Name: name, Rate: perSecond, Burst: burst, Hold: quota.HoldAuto, Isolated: 0.5}
}

func ask(l *quota.Limit, subject string) quota.Cost {
	secret := quota.Secret{1, 2, 3}
	return quota.Cost{Limit: l, Key: secret.KeyAt(l, []byte(subject), time.Unix(1e9, 0))}
}

// home finds the home of a, which is where the first node sends its reports.
func (m *mesh) home(a quota.Cost) int {
	var all []quota.Member
	for i := range m.engines {
		all = append(all, quota.Member{ID: quota.NodeID(i + 1)})
	}
	probe := quota.New(0, quota.Config{Self: 1, Shards: 1})
	probe.SetMembers(0, all)
	probe.Take(0, []quota.Cost{{Limit: rate("probe", 1, 1), Key: a.Key}})
	var out quota.Output
	probe.Poll(0, &out)
	if len(out.Datagrams) == 0 {
		return 0
	}
	return int(out.Datagrams[0].To) - 1
}

// notHome returns a node that is not the home of a.
func (m *mesh) notHome(a quota.Cost) int { return (m.home(a) + 1) % len(m.engines) }

func newRand(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 7)) }

// send sends requests at node i with a gap between them, and returns how many were admitted, also after a wait.
func (m *mesh) send(i int, a quota.Cost, requests int, gap time.Duration) (admitted int) {
	return m.sendAt(func(int) int { return i }, a, requests, gap)
}

// sendAt is like send, but nodeFor chooses the node for each request.
func (m *mesh) sendAt(nodeFor func(request int) int, a quota.Cost, requests int, gap time.Duration) (admitted int) {
	tickets := map[int]quota.Ticket{}
	for request := range requests {
		d := m.take(nodeFor(request), a)
		if d.Verdict == quota.Allow {
			admitted++
		}
		if d.Verdict == quota.Wait {
			tickets[request] = d.Ticket
		}
		m.run(gap)
	}
	m.run(600 * ms)
	for request, ticket := range tickets {
		if d, ok := m.answer(nodeFor(request), ticket); ok && d.Verdict == quota.Allow {
			admitted++
		}
	}
	return admitted
}
