package spill_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
)

const (
	length = 2 * time.Minute
	seeds  = 3
)

// uneven gives a service responses that take 0.3 to 1.9 seconds, and gives the senders the matching usual latency.
func uneven(m model) model {
	m.delay = 300 * time.Millisecond
	m.spread = 1600 * time.Millisecond
	m.usual = failover.Percentiles{P10: 488 * time.Millisecond, P50: 1192 * time.Millisecond, P90: 1863 * time.Millisecond}
	return m
}

// withSlowCalls makes a fifth of a service's requests slow, and gives the senders the matching usual latency.
func withSlowCalls(m model) model {
	m.slowCalls = 0.2
	m.usual = failover.Percentiles{P10: usual, P50: usual, P90: 2328 * time.Millisecond}
	return m
}

// withNewSenders takes the usual latency from the senders, as if they had started during the failover.
func withNewSenders(m model) model {
	m.usual = failover.Percentiles{}
	return m
}

func TestARegionKeepsItsOwnClientsAndUsesItsSpareCapacity(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]model{
		"a small service":              {own: 10, moved: 10, capacity: 14},
		"eight senders":                {own: 100, moved: 100, capacity: 140, senders: 8},
		"little spare capacity":        {own: 100, moved: 100, capacity: 115, senders: 8},
		"a distant region":             {own: 100, moved: 100, capacity: 140, roundTrip: 240 * time.Millisecond},
		"four times the load":          {own: 100, moved: 400, capacity: 140, senders: 8},
		"patient clients":              {own: 100, moved: 400, capacity: 120, patience: 30 * time.Second},
		"only sticky sessions":         {own: 100, moved: 100, capacity: 140, senders: 8, ranks: []spill.Rank{spill.Session}},
		"a slower region":              {own: 100, moved: 100, capacity: 140, delay: time.Second},
		"long polls":                   {own: 100, moved: 100, capacity: 140, polls: 0.2, pollTime: 25 * time.Second},
		"a slow service":               {own: 100, moved: 100, capacity: 140, delay: 5 * time.Second, usual: evenly(6 * time.Second), patience: 15 * time.Second},
		"an uneven service":            uneven(model{own: 100, moved: 100, capacity: 140, senders: 4}),
		"a small uneven service":       uneven(model{own: 20, moved: 20, capacity: 28}),
		"new senders":                  withNewSenders(uneven(model{own: 100, moved: 100, capacity: 140, senders: 4})),
		"slow calls":                   withSlowCalls(model{own: 100, moved: 100, capacity: 140, senders: 4}),
		"errors after a long queue":    {own: 100, moved: 100, capacity: 140, senders: 8, maxWait: 500 * time.Millisecond},
		"errors after a short queue":   {own: 100, moved: 100, capacity: 140, maxWait: 150 * time.Millisecond},
		"errors at ten times the load": {own: 100, moved: 1000, capacity: 140, maxWait: 150 * time.Millisecond},
	} {
		for seed := range uint64(seeds) {
			all := m.run(seed, length)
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

// Health checks often wait in the same queue. If three of them time out, the region's own clients move too.
func TestTheFirstQueueDrainsBeforeTheRegionFailsItsHealthCheck(t *testing.T) {
	t.Parallel()
	const period = 10 * time.Second
	m := model{own: 100, moved: 200, capacity: 140, roundTrip: 180 * time.Millisecond}
	timesOut := func(r record) bool { return r.waited > time.Second }
	for seed := range uint64(30) {
		if late := m.run(seed, period).share(0, period, isOwn, timesOut) * period.Seconds(); late > 3 {
			t.Errorf("seed %d: the queue is longer than a second for %.1f seconds, want at most 3", seed, late)
		}
	}
}

func TestARegionWithAmpleCapacityGetsTheRequestsDespiteItsOwnFaults(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		model
		from time.Duration
	}{
		"no fault":                    {model{}, 0},
		"it is slower":                {model{delay: 1200 * ms}, 0},
		"it is unevenly slow":         {model{delay: 300 * ms, spread: 1600 * ms}, 15 * time.Second},
		"it is as uneven as usual":    {uneven(model{}), 0},
		"it has the usual slow calls": {withSlowCalls(model{}), 0},
		"it has a few errors":         {model{failures: 0.03}, 0},
		"it fails a quarter":          {model{failures: 0.25}, time.Minute},
		"it slows down":               {model{delay: 1200 * ms, faultFrom: 10 * time.Second}, time.Minute},
		"it slows down unevenly":      {model{delay: 300 * ms, spread: 1600 * ms, faultFrom: 10 * time.Second}, time.Minute},
		"it fails everything slowly":  {model{failures: 1, roundTrip: 500 * ms}, 0},
		"it fails everything":         {model{failures: 1}, 0},
	} {
		tt.moved = 100
		tt.capacity = 1000
		for seed := range uint64(seeds) {
			if refused := tt.run(seed, length).share(tt.from, length, isMoved, isRefused); refused > 0 {
				t.Errorf("%s, seed %d: %.3f of the requests from %v are refused, want none", name, seed, refused, tt.from)
			}
		}
	}
}

func TestANewSenderWithLittleTrafficLearnsWithinAMinuteThatAServiceIsUneven(t *testing.T) {
	t.Parallel()
	m := withNewSenders(uneven(model{moved: 10, capacity: 1000}))
	for seed := range uint64(40) {
		if refused := m.run(seed, length).share(time.Minute, length, isMoved, isRefused); refused > 0 {
			t.Errorf("seed %d: %.3f of the requests are refused in the second minute, want none", seed, refused)
		}
	}
}

func TestAFewLuckyResultsRarelyHideThatARegionFailsForItsOwnReasons(t *testing.T) {
	t.Parallel()
	const runs = 200
	m := model{moved: 10, capacity: 100, failures: 0.25}
	var throttled int
	for seed := range uint64(runs) {
		if m.run(seed, 90*time.Second).share(time.Minute, 90*time.Second, isMoved, isRefused) > 0.5 {
			throttled++
		}
	}
	if throttled > runs/12 {
		t.Errorf("after a minute, most requests are still refused in %d of %d runs", throttled, runs)
	}
}

func TestLongPollsDoNotKeepALimitLowAfterASlowMoment(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]model{
		"no polls":           {moved: 100},
		"a few polls":        {moved: 100, polls: 0.02, pollTime: 25 * time.Second},
		"many polls":         {moved: 100, polls: 0.2, pollTime: 25 * time.Second},
		"a small service":    {moved: 10, polls: 0.2, pollTime: 25 * time.Second},
		"streams of an hour": {moved: 100, polls: 0.05, pollTime: time.Hour},
	} {
		m.capacity = 1000
		m.delay = 800 * time.Millisecond
		m.faultFrom = 30 * time.Second
		m.faultUntil = 33 * time.Second
		for seed := range uint64(seeds) {
			if refused := m.run(seed, length).share(time.Minute, length, isMoved, isRefused); refused > 0 {
				t.Errorf("%s, seed %d: %.3f of the requests are refused after the region has recovered", name, seed, refused)
			}
		}
	}
}

func TestLowerRanksAreRefusedFirst(t *testing.T) {
	t.Parallel()
	ranks := []spill.Rank{spill.Low, spill.Normal, spill.High, spill.Critical, spill.Session}
	all := model{own: 100, moved: 100, capacity: 150, ranks: ranks}.run(1, length)
	refused := func(rank spill.Rank) float64 {
		return all.share(10*time.Second, length, func(r record) bool { return r.isMoved && r.rank == rank }, isRefused)
	}
	for _, rank := range ranks[1:] {
		if refused(rank) > refused(rank-1) {
			t.Errorf("%.2f of rank %d is refused, but only %.2f of the rank below", refused(rank), rank, refused(rank-1))
		}
	}
	if refused(spill.Low) < 0.9 || refused(spill.Session) > 0.05 {
		t.Errorf("%.2f of the lowest rank and %.2f of the sessions are refused", refused(spill.Low), refused(spill.Session))
	}
}

// The first response from a distant region also waits for a new connection, which takes up to two more round trips.
func TestASlowFirstResponseDoesNotLengthenTheAllowedQueue(t *testing.T) {
	t.Parallel()
	const first = usual + 400*time.Millisecond
	for queue, wantsOpen := range map[time.Duration]bool{150 * time.Millisecond: true, 250 * time.Millisecond: false} {
		l := new(spill.Limit)
		now := start
		waited := first
		for range 5 {
			ticket, _ := l.Admit(now, spill.Normal)
			now = now.Add(waited)
			l.Done(now, ticket, spill.Sample{Rank: spill.Normal, Outcome: spill.Served, Waited: waited, Usual: evenly(usual)})
			waited = first + queue
		}
		if isOpen := l.IsOpen(now); isOpen != wantsOpen {
			t.Errorf("with a queue of %v, IsOpen is %t, want %t", queue, isOpen, wantsOpen)
		}
	}
}

// overloaded returns a limit that a growing queue has lowered, and the time of its last result.
func overloaded(t *testing.T) (*spill.Limit, time.Time) {
	t.Helper()
	l := new(spill.Limit)
	now := start
	for waited := time.Duration(0); l.IsOpen(now); waited += 200 * time.Millisecond {
		if waited > time.Minute {
			t.Fatal("the limit stays open")
		}
		ticket, ok := l.Admit(now, spill.Normal)
		if !ok {
			t.Fatal("an open limit refuses a request")
		}
		now = now.Add(waited)
		l.Done(now, ticket, spill.Sample{Rank: spill.Normal, Outcome: spill.Served, Waited: waited, Usual: evenly(usual)})
	}
	return l, now
}

// admits takes a slot that is never released, and reports whether there was one.
func admits(l *spill.Limit, now time.Time, rank spill.Rank) bool {
	_, ok := l.Admit(now, rank)
	return ok
}

// fill takes all slots.
func fill(l *spill.Limit, now time.Time) {
	for admits(l, now, spill.Session) {
		continue
	}
}

func TestAFullLimitAdmitsProbes(t *testing.T) {
	t.Parallel()
	l, now := overloaded(t)
	fill(l, now)
	if !l.IsFull(now) || !admits(l, now, spill.Probe) {
		t.Errorf("the limit is not full, or refuses a probe")
	}
}

func TestRequestsThatNeverEndCannotKeepAllSlots(t *testing.T) {
	t.Parallel()
	l, now := overloaded(t)
	fill(l, now)
	for range 5 {
		now = now.Add(time.Second)
		if admits(l, now, spill.Normal) {
			return
		}
	}
	t.Error("no request is admitted for five seconds")
}

func TestALimitOpensWhenItIsNoLongerNeeded(t *testing.T) {
	t.Parallel()
	l, now := overloaded(t)
	if !l.IsOpen(now.Add(time.Minute)) {
		t.Error("the limit is closed after a minute without requests")
	}
	for range 300 {
		now = now.Add(100 * time.Millisecond)
		if ticket, ok := l.Admit(now, spill.Normal); ok {
			l.Done(now, ticket, spill.Sample{Rank: spill.Normal, Outcome: spill.Served, Usual: evenly(usual)})
		}
	}
	if !l.IsOpen(now) || l.IsFull(now) {
		t.Error("the limit is closed or full after 30 s of quick responses")
	}
}

func TestAnOutageDoesNotOpenALimitThatAQueueHasLowered(t *testing.T) {
	t.Parallel()
	l, now := overloaded(t)
	l.ForgetFailures()
	if l.IsOpen(now) {
		t.Error("the limit is open")
	}
}
