package quota_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/quota"
)

func queue(n int64) *quota.Limit {
	return &quota.Limit{Name: "l", Slots: n, Hold: 30 * time.Second, Isolated: 0.5}
}

// crowd has clients that each send their next request when the last one has ended.
type crowd struct {
	*mesh
	ask  quota.Cost
	task time.Duration // that a request takes

	pause    time.Duration // between a response and the next request of its client
	requests int           // of each client; 0 = no end
	balanced bool          // each request goes to a random node
	lastEnd  time.Duration
	each     func() // runs after each step, if it is set

	now, most int   // requests in progress
	served    []int // by node
	refused   int
	longest   time.Duration // that a request has waited
}

type client struct {
	node    int
	ticket  quota.Ticket // of a waiting request; 0 = it is in progress
	since   time.Duration
	endedAt time.Duration
	sent    int
	nextAt  time.Duration // when it sends the next request, if it has none; 0 = it has one
}

// run lets clients[i] clients send requests to node i for d.
func (c *crowd) run(d time.Duration, clients ...int) {
	var all []*client
	for node, n := range clients {
		for range n {
			all = append(all, &client{node: node})
		}
	}
	for _, cl := range all {
		c.next(cl)
	}
	for end := c.mesh.now + d; c.mesh.now < end; {
		c.step()
		if c.each != nil {
			c.each()
		}
		for _, cl := range all {
			switch answer, ok := c.answer(cl.node, cl.ticket); {
			case cl.nextAt != 0:
			case cl.ticket == 0 && c.mesh.now >= cl.endedAt:
				c.now--
				c.release(cl.node, c.ask)
				c.lastEnd, cl.nextAt = c.mesh.now, c.mesh.now+c.pause
			case cl.ticket != 0 && ok:
				c.decided(cl, answer.Verdict)
			}
			if cl.nextAt == c.mesh.now && cl.sent != c.requests {
				c.next(cl)
			}
		}
	}
	for _, cl := range all {
		if cl.ticket != 0 {
			c.longest = max(c.longest, c.mesh.now-cl.since)
		}
	}
}

func (c *crowd) next(cl *client) {
	cl.since, cl.nextAt = c.mesh.now, 0
	cl.sent++
	if c.balanced {
		cl.node = c.rng.IntN(len(c.engines))
	}
	d := c.take(cl.node, c.ask)
	cl.ticket = d.Ticket
	if d.Verdict != quota.Wait {
		c.decided(cl, d.Verdict)
	}
}

func (c *crowd) decided(cl *client, v quota.Verdict) {
	c.longest = max(c.longest, c.mesh.now-cl.since)
	cl.ticket, cl.endedAt = 0, c.mesh.now+c.task
	if v != quota.Allow {
		c.refused++
		cl.endedAt += time.Hour
		return
	}
	c.now++
	c.most = max(c.most, c.now)
	c.served[cl.node]++
}

func TestRequestsQueueForAConcurrencyLimit(t *testing.T) {
	t.Parallel()
	one := make([]int, 65)
	for i := range 60 {
		one[i] = 1
	}
	tests := []struct {
		slots   int64
		task    time.Duration
		clients []int
		rate    float64       // least part of the possible rate
		longest time.Duration // that a request may wait
	}{
		{10, 20 * ms, []int{20, 20, 20}, .8, time.Second},
		{10, 20 * ms, []int{60, 0, 0}, .8, time.Second},
		{10, 20 * ms, []int{59, 1, 0}, .8, 3 * time.Second},
		{10, 20 * ms, one, .8, 10 * time.Second},
		{10, time.Second, one, .8, 15 * time.Second},
		{1, 20 * ms, []int{2, 2, 2}, .6, 3 * time.Second},
	}
	for _, tt := range tests {
		t.Run(fmt.Sprintf("%d slots, %v, %d nodes", tt.slots, tt.task, len(tt.clients)), func(t *testing.T) {
			t.Parallel()
			l := queue(tt.slots)
			c := crowd{mesh: newMesh(t, len(tt.clients), l), ask: ask(l, "all"), task: tt.task, served: make([]int, len(tt.clients))}
			const d = 10 * time.Second
			c.run(d, tt.clients...)
			served := 0
			for _, n := range c.served {
				served += n
			}
			part := float64(served) / (float64(tt.slots) * d.Seconds() / tt.task.Seconds())
			t.Logf("%.2f of the possible rate, longest wait %v, served %v", part, c.longest, c.served)
			if c.most > int(tt.slots) || c.refused > 0 {
				t.Errorf("%d at once, %d refused", c.most, c.refused)
			}
			if part < tt.rate || c.longest > tt.longest {
				t.Errorf("want at least %.2f of the rate, and at most %v", tt.rate, tt.longest)
			}
		})
	}
}

// With a client or none at each node, slots have to move all the time.
func TestSlotsOfAQueueGoWhereRequestsWait(t *testing.T) {
	t.Parallel()
	const clients, requests, slots, task = 60, 20, 10, 20 * ms
	for _, nodes := range []int{3, 10, 65} {
		for _, balanced := range []bool{false, true} {
			l := queue(slots)
			c := crowd{mesh: newMesh(t, nodes, l), ask: ask(l, "all"), task: task, served: make([]int, nodes), pause: ms, requests: requests, balanced: balanced}
			c.delay = func(*rand.Rand) time.Duration { return ms }
			at := make([]int, nodes)
			for i := range clients {
				at[i%nodes]++
			}
			began, served := c.mesh.now, 0
			c.run(4*time.Second, at...)
			for _, n := range c.served {
				served += n
			}
			part := (time.Duration(served) * task / slots).Seconds() / (c.lastEnd - began).Seconds()
			t.Logf("%d nodes, balanced %v: %.2f of the possible rate, longest wait %v", nodes, balanced, part, c.longest)
			if c.most > slots || served != clients*requests || part < .8 {
				t.Errorf("%d at once, %d served; want %d, %d and 0.8 of the rate", c.most, served, slots, clients*requests)
			}
		}
	}
}

func TestAQueueKeepsItsLimitWhateverIsLostOrLate(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		l := queue(rapid.Int64Range(1, 12).Draw(rt, "slots"))
		l.Isolated = 0 // else a node without answers may use slots besides
		clients := rapid.SliceOfN(rapid.IntRange(0, 5), 2, 8).Draw(rt, "clients")
		c := crowd{
			mesh: newMesh(t, len(clients), l), ask: ask(l, "all"), served: make([]int, len(clients)), balanced: rapid.Bool().Draw(rt, "balanced"),
			task: time.Duration(rapid.IntRange(1, 60).Draw(rt, "task")) * ms, pause: time.Duration(rapid.IntRange(0, 20).Draw(rt, "pause")) * ms,
		}
		longest := rapid.IntRange(1, 150).Draw(rt, "delay")
		c.delay = func(r *rand.Rand) time.Duration { return time.Duration(1+r.IntN(longest)) * ms }
		c.loss = rapid.SampledFrom([]float64{0, 0.2}).Draw(rt, "loss")
		c.run(2*time.Second, clients...)
		if c.most > int(l.Slots) || c.refused > 0 {
			rt.Errorf("%d at once of %d, %d refused", c.most, l.Slots, c.refused)
		}
	})
}

func TestTheQueueOfANodeAlone(t *testing.T) {
	t.Parallel()
	l := queue(2)
	l.Local = true
	c := crowd{mesh: newMesh(t, 2, l), ask: ask(l, "all"), task: 50 * ms, served: make([]int, 2)}
	c.run(2*time.Second, 10, 1)
	if c.most != 3 || c.refused > 0 || c.served[0] < 70 || c.served[1] < 35 {
		t.Errorf("%d at once, %d refused, served %v", c.most, c.refused, c.served)
	}
}

func TestAQueueEndsAfterTheWait(t *testing.T) {
	t.Parallel()
	l := queue(1)
	l.Hold = 2 * time.Second
	m := newMesh(t, 2, l)
	a := ask(l, "all")
	if !m.acquire(0, a) {
		t.Fatal("no slot")
	}
	began := m.now
	if m.acquire(1, a) {
		t.Error("a second slot")
	}
	if took := m.now - began; took < 2*time.Second || took > 2100*ms {
		t.Errorf("refused after %v", took)
	}
}

func TestAQuietNodeGetsItsTurnAtAQueue(t *testing.T) {
	t.Parallel()
	for _, quiet := range []int{0, 1, 2} { // one of the nodes is the home
		l := queue(2)
		c := crowd{mesh: newMesh(t, 3, l), ask: ask(l, "all"), task: 10 * ms, served: make([]int, 3)}
		c.delay = func(*rand.Rand) time.Duration { return ms }
		var ticket quota.Ticket
		var asked time.Duration
		served := 0
		c.each = func() {
			if ticket == 0 && c.mesh.now-asked > 1500*ms {
				ticket, asked = c.take(quiet, c.ask).Ticket, c.mesh.now
			} else if _, ok := c.answer(quiet, ticket); ticket != 0 && ok {
				if waited := c.mesh.now - asked; waited > 600*ms {
					t.Errorf("a request at node %d waited for %v; the others wait for 150 ms", quiet, waited)
				}
				c.release(quiet, c.ask)
				ticket, served = 0, served+1
			}
		}
		busy := make([]int, 3)
		busy[(quiet+1)%3], asked = 30, c.mesh.now
		c.run(8*time.Second, busy...)
		if served < 4 {
			t.Errorf("node %d served %d requests, want at least 4", quiet, served)
		}
	}
}

func TestALoweredLimitAppliesToTheQueueOfOneNode(t *testing.T) {
	before := &quota.Limit{Name: "l", Slots: 4, Hold: 10 * time.Second, Local: true}
	m := newMesh(t, 1, before)
	a := ask(before, "acme")
	for range 8 {
		m.take(0, a)
	}
	after := *before
	after.Slots = 1
	m.change(&after)
	m.run(time.Second)
	for range 4 {
		m.release(0, a)
	}
	m.run(time.Second)
	if len(m.answers) != 1 {
		t.Errorf("%d requests have left the queue, want 1", len(m.answers))
	}
}
