package quota_test

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// A slowStart says how long an empty node needs for each step.
type slowStart struct {
	alone   time.Duration // from its start until it joins
	limits  time.Duration // from then until it has the limits
	records time.Duration // from then until it has the records too
}

// replaceSlowly stops node i, and starts an empty node in its place. It returns when that node serves.
func (c *cluster) replaceSlowly(i int, start slowStart) {
	c.stop(c.nodes[i])
	c.run(5 * time.Second)
	c.nodes[i].disk = nil
	p := c.startAlone(i)
	p.engine.Configure(c.now, nil)
	p.fetchedAt = c.now + start.alone + start.limits + start.records
	p.isRunning = false // the other nodes can't reach it
	c.run(start.alone)
	p.isRunning = true
	c.join(p)
	c.run(start.limits)
	p.engine.Configure(c.now, c.limits)
	c.run(start.records + time.Second)
}

// keepSending sends requests of random clients to the nodes that have the records, until stop is called. It counts the
// admitted requests of each client.
func (c *cluster) keepSending(clients []quota.Cost, gap time.Duration) (admitted []float64, stop func()) {
	admitted = make([]float64, len(clients))
	isStopped := false
	var send func()
	send = func() {
		if isStopped {
			return
		}
		i := c.rng.IntN(len(clients))
		if p := c.anyNode(); c.now > p.fetchedAt {
			c.take(p, clients[i], func(allowed bool) {
				if allowed {
					admitted[i]++
				}
			})
		}
		c.after(gap, send)
	}
	send()
	return admitted, func() { isStopped = true }
}

func slowStarts() map[string]slowStart {
	return map[string]slowStart{
		"a quick start":             {limits: time.Second, records: time.Second},
		"the limits arrive late":    {limits: 5 * time.Second, records: 10 * time.Second},
		"the records take a minute": {limits: 5 * time.Second, records: time.Minute},
		"the node joins later":      {alone: time.Minute, limits: time.Second, records: 5 * time.Second},
	}
}

// replacingAll returns the event in which every node is replaced in turn.
func replacingAll(start slowStart) func(*cluster) {
	return func(c *cluster) {
		for i := range c.nodes {
			c.replaceSlowly(i, start)
		}
	}
}

// errorsAfter lets 300 clients send about 10,000 requests to five nodes, before and during an event. It returns how many
// requests the counts of l then lack, and how many they add.
func errorsAfter(l *quota.Limit, event func(*cluster)) (missing, extra float64) {
	c := &cluster{rng: rand.New(rand.NewPCG(1, 3)), limits: []*quota.Limit{l}, spansContinents: true}
	for i := range 5 {
		c.start(i)
	}
	c.run(40 * time.Second)
	var clients []quota.Cost
	for i := range 300 {
		a := ask(l, "")
		a.Key = new(quota.Secret).KeyAt(l, []byte(strconv.Itoa(i)), c.wallTime())
		clients = append(clients, a)
	}
	admitted, stop := c.keepSending(clients, 30*ms)
	c.run(3 * time.Minute)
	event(c)
	stop()
	c.run(25 * time.Second)

	for i, a := range clients {
		used := math.Round(c.nodes[0].engine.Used(c.now, c.wallTime(), l, a.Key))
		missing += max(0, admitted[i]-used)
		extra += max(0, used-admitted[i])
	}
	return missing, extra
}

// lostAnswers is how many requests may be counted twice, because an answer was lost just before their key moved.
const lostAnswers = 8

func TestMonthlyCountsStayRightWhileNewNodesStartSlowly(t *testing.T) {
	t.Parallel()
	for name, start := range slowStarts() {
		missing, extra := errorsAfter(monthly("calls", 10_000), replacingAll(start))
		if missing+extra > lostAnswers {
			t.Errorf("%s: the counts lack %v requests and add %v", name, missing, extra)
		}
	}
}

func TestTheCountsOfALongQuotaDoNotGrowWhileNewNodesStartSlowly(t *testing.T) {
	t.Parallel()
	hardlyRefills := rate("calls", 1e-7, 10_000)
	for name, start := range slowStarts() {
		if _, extra := errorsAfter(hardlyRefills, replacingAll(start)); extra > lostAnswers {
			t.Errorf("%s: the counts add %v requests", name, extra)
		}
	}
}

// resume starts node i from its disk. The other nodes' records arrive a second after their handovers.
func (c *cluster) resume(i int) {
	c.start(i)
	c.nodes[i].fetchedAt = c.now + time.Second
	c.run(20 * time.Second)
}

func TestMonthlyCountsStayRightIfANodeWasAwayWhileTheOthersRestarted(t *testing.T) {
	t.Parallel()
	missing, extra := errorsAfter(monthly("calls", 10_000), func(c *cluster) {
		c.stop(c.nodes[0])
		c.run(time.Minute)
		c.resume(0) // its disk gets a record of each key's other home
		c.stop(c.nodes[0])
		c.run(3 * time.Minute)
		for i := 1; i < len(c.nodes); i++ {
			c.stop(c.nodes[i])
			c.run(5 * time.Second)
			c.resume(i)
		}
		c.resume(0)
	})
	if missing+extra > lostAnswers {
		t.Errorf("the counts lack %v requests and add %v", missing, extra)
	}
}
