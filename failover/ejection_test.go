package failover_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
)

// respond plays n requests with the same outcome.
func respond(now time.Time, e *failover.Endpoint, n int, o failover.Outcome) {
	for range n {
		e.Begin(now)
		e.End(now, o)
	}
}

func TestAnEndpointWithFarMoreServerErrorsIsEjected(t *testing.T) {
	for name, tt := range map[string]struct {
		percent  []int // of errors, by endpoint
		requests int   // to each endpoint in an interval
		want     int
	}{
		"one of three":          {[]int{100, 0, 0}, 100, 1},
		"one of two":            {[]int{100, 0}, 100, 1},
		"a quiet service":       {[]int{100, 0, 0}, 3, 1},
		"every third request":   {[]int{33, 1, 1}, 100, 1},
		"two of four":           {[]int{100, 100, 0, 0}, 100, 2},
		"at most half":          {[]int{100, 100, 0}, 100, 1},
		"all alike":             {[]int{100, 100, 100}, 100, 0},
		"all alike at times":    {[]int{30, 30, 30, 30, 30, 30}, 20, 0},
		"a little more":         {[]int{8, 4, 4}, 1000, 0},
		"the only endpoint":     {[]int{100}, 100, 0},
		"a rare error, quietly": {[]int{10, 0, 0}, 3, 0},
	} {
		t.Run(name, func(t *testing.T) {
			all, rng := old(len(tt.percent)), rand.New(rand.NewPCG(1, 2))
			b := failover.NewBalancer(failover.LeastRequest, candidates(all))
			ejected := 0
			for round := range 3 {
				now := start.Add(time.Duration(round) * failover.OutlierInterval)
				for i, e := range all {
					for range tt.requests {
						respond(now, e, 1, failover.Outcome{ServerError: rng.IntN(100) < tt.percent[i]})
					}
				}
				ejected += len(b.EjectOutliers(now, 50))
			}
			if last := all[len(all)-1]; ejected != tt.want || !last.Usable() {
				t.Errorf("%d ejected, want %d; the best endpoint is %v", ejected, tt.want, last.State(start))
			}
		})
	}
}

func TestFailingFastAttractsNoRequests(t *testing.T) {
	for name, policy := range policies() {
		for _, n := range []int{3, 20} {
			all := old(n)
			respond(start, all[0], 1, failover.Outcome{ServerError: true, Latency: time.Millisecond})
			for _, e := range all[1:] {
				respond(start, e, 1, failover.Outcome{Latency: time.Second})
				e.Begin(start)
			}
			got := picked(t, failover.NewBalancer(policy, candidates(all)), start, 6000)[all[0]]
			if fair := 6000 / n; got > fair*5/4 {
				t.Errorf("%s, %d endpoints: the failing one got %d requests, its share is %d", name, n, got, fair)
			}
		}
	}
}

func TestLeastRequestAvoidsTheBusiestOfAFewEndpoints(t *testing.T) {
	all := old(3)
	all[0].Begin(start)
	all[1].Begin(start)
	if got := picked(t, failover.NewBalancer(failover.LeastRequest, candidates(all)), start, 1000); got[all[2]] != 1000 {
		t.Errorf("the only idle endpoint got %d of 1000 requests", got[all[2]])
	}
}

func TestAHotKeyStaysWithItsEndpoint(t *testing.T) {
	b := failover.NewBalancer(failover.ConsistentHash, candidates(old(5)))
	home, _ := b.Pick(start, 42, nil)
	for n := range 100 {
		home.Begin(start)
		if e, _ := b.Pick(start.Add(time.Duration(n)*time.Second), 42, nil); e != home {
			t.Fatalf("the key moved with %d requests in flight", n+1)
		}
	}
}

func TestThePolicyAppliesWhenAllBreakersAreOpen(t *testing.T) {
	all := old(3)
	hash := failover.NewBalancer(failover.ConsistentHash, candidates(all))
	home, _ := hash.Pick(start, 42, nil)
	for _, e := range all {
		respond(start, e, 5, failover.Outcome{Kind: failover.Unavailable})
		status(t, e, start, failover.Open)
	}
	if e, _ := hash.Pick(start, 42, nil); e != home {
		t.Error("consistent_hash: the key has moved")
	}
	if got := picked(t, failover.NewBalancer(failover.RoundRobin, candidates(all)), start, 30); got[all[0]] != 10 || got[all[1]] != 10 {
		t.Errorf("round_robin: %d and %d of 30 requests, want 10 each", got[all[0]], got[all[1]])
	}
	all[0].Begin(start)
	all[1].Begin(start)
	if got := picked(t, failover.NewBalancer(failover.LeastRequest, candidates(all)), start, 100); got[all[2]] != 100 {
		t.Errorf("least_request: the only idle endpoint got %d of 100 requests", got[all[2]])
	}
}

func TestABusyEndpointOnlyPauses(t *testing.T) {
	all, now := old(2), start
	b, e := failover.NewBalancer(failover.RoundRobin, candidates(all)), all[0]
	pausesFor := func(want time.Duration) {
		t.Helper()
		respond(now, e, 5, failover.Outcome{Kind: failover.Unavailable, Busy: true})
		if health, _ := b.Health(); health != 1 {
			t.Errorf("health %v: requests would go to other regions", health)
		}
		e.EndPause(now.Add(want - time.Millisecond))
		status(t, e, now, failover.Open)
		now = now.Add(want)
		e.EndPause(now)
		if got := picked(t, b, now, 100)[e]; got != 50 {
			t.Errorf("%d of 100 requests after the pause, want 50", got)
		}
	}
	for range 10 { // an overloaded endpoint serves some requests
		pausesFor(time.Second)
		respond(now, e, 1, failover.Outcome{})
	}
	for _, seconds := range []time.Duration{1, 2, 4, 8} { // an endpoint in maintenance serves none
		pausesFor(seconds * time.Second)
	}
	respond(now, e, 5, failover.Outcome{Kind: failover.Unavailable, Busy: true})
	e.EndPause(now.Add(20 * time.Second))
	status(t, e, now.Add(20*time.Second), failover.Open)
}

func TestAPassingCheckClosesABreakerOnlyForWhatItDisproves(t *testing.T) {
	for kind, want := range map[failover.OutcomeKind]failover.Status{
		failover.ConnectFailed: failover.Closed, failover.Unavailable: failover.Closed, failover.TimedOut: failover.Open, failover.Reset: failover.Open,
	} {
		e, later := old(1)[0], start.Add(time.Second)
		respond(start, e, 5, failover.Outcome{Kind: kind})
		e.CheckPassed(later, start.Add(-time.Second)) // it began before the failures
		status(t, e, later, failover.Open)
		e.CheckPassed(later, later)
		status(t, e, later, want)
	}
}

func TestANewEndpointWaitsForItsFirstCheck(t *testing.T) {
	all := old(2)
	b := failover.NewBalancer(failover.Random, candidates(all))
	all[1].AwaitFirstCheck(start)
	if health, _ := b.Health(); health != 1 || picked(t, b, start, 100)[all[1]] != 0 {
		t.Errorf("beside a healthy endpoint it gets requests, or lowers the health of %v", health)
	}
	all[0].ApplyDecision(start, failover.Decision{Checks: true})
	if got := picked(t, b, start, 100)[all[1]]; got != 100 {
		t.Errorf("beside an unhealthy endpoint it gets %d of 100 requests", got)
	}
	all[1].PassFirstCheck(start)
	status(t, all[1], start, failover.Closed)
}

func TestOnlyChecksAndTimeoutsShowThatAnEndpointHangs(t *testing.T) {
	e, later := old(1)[0], start.Add(time.Hour)
	for range 100 {
		e.Begin(start)
	}
	if e.HangsSince(start) || e.ProbeDue(later, failover.ProbeSilent) || !e.Usable() {
		t.Error("waiting requests alone count against the endpoint")
	}
	e.ApplyDecision(later, failover.Decision{Checks: true})
	if !e.HangsSince(start) {
		t.Error("a failed check does not count")
	}
	e.ApplyDecision(later, failover.Decision{})
	respond(later, e, 5, failover.Outcome{Kind: failover.TimedOut})
	if !e.HangsSince(start) || e.HangsSince(later.Add(time.Minute)) {
		t.Error("timeouts should end the wait of earlier requests, but not that of the next probe")
	}
}

func TestARequestTestsAnEndpointThatTimedOut(t *testing.T) {
	e := old(1)[0]
	respond(start, e, 5, failover.Outcome{Kind: failover.TimedOut})
	halfOpen := start.Add(e.Breaker().Rest)
	if e.ClaimRequestProbe(halfOpen.Add(-time.Second)) || e.ProbeDue(halfOpen, failover.ProbeRoutine) {
		t.Fatal("it is tested too early, or by a connection")
	}
	if !e.ClaimRequestProbe(halfOpen) || e.ClaimRequestProbe(halfOpen) {
		t.Fatal("want exactly one request as the probe")
	}
	respond(halfOpen, e, 1, failover.Outcome{})
	status(t, e, halfOpen, failover.Closed)
}

func TestARegionWhoseServiceAppearsGetsItsTrafficAtOnce(t *testing.T) {
	var recoveries map[string]failover.RegionRecovery
	now := start
	share := func(home failover.Region) float64 {
		var split failover.RegionSplit
		now = now.Add(time.Second)
		split, recoveries = failover.SplitByRegion(now, own(10), []failover.Region{home, well("us", 1)}, recoveries)
		return split.Shares[0]
	}
	share(well("eu", 1)) // endpoints count as healthy until requests fail
	share(failover.Region{Name: "eu", Access: failover.FullAccess, New: true})
	if half, all := share(well("eu", 0.5)), share(well("eu", 1)); half != 0.7 || all != 1 {
		t.Errorf("shares %v and %v while the endpoints start, want 0.7 and 1", half, all)
	}
	share(well("eu", 0))
	if got := share(well("eu", 1)); got != 0 {
		t.Errorf("share %v right after an outage, want 0", got)
	}
}

func TestAnEndpointThatDiedUnderLoadIsBackWhenItHasRestarted(t *testing.T) {
	e, died := old(1)[0], start.Add(time.Minute)
	respond(died, e, 5, failover.Outcome{Kind: failover.Reset})
	if n := tries(died, time.Second, e, failover.ProbeRoutine, failover.OK); n != 1 {
		t.Errorf("%d probes of an endpoint that resets requests but accepts connections, want 1", n)
	}
	status(t, e, died, failover.Open)

	e = old(1)[0]
	respond(died, e, 5, failover.Outcome{Kind: failover.Reset})
	tries(died, 2*time.Second, e, failover.ProbeRoutine, failover.ConnectFailed)
	tries(died.Add(2*time.Second), 2*time.Second, e, failover.ProbeRoutine, failover.OK)
	status(t, e, died.Add(4*time.Second), failover.Closed)
}

func TestAnEndpointThatHungIsBackWhenItsCheckRecovers(t *testing.T) {
	e := old(1)[0]
	respond(start, e, 5, failover.Outcome{Kind: failover.TimedOut})
	e.ApplyDecision(start, failover.Decision{Checks: true})
	e.ApplyDecision(start.Add(5*time.Second), failover.Decision{})
	status(t, e, start.Add(5*time.Second), failover.Closed)
}

func TestAnEndpointThatOtherNodesCanConnectToIsALastResort(t *testing.T) {
	for kind, want := range map[failover.OutcomeKind]bool{failover.TimedOut: true, failover.Reset: true, failover.ConnectFailed: false} {
		there, here := old(1)[0], old(1)
		respond(start, there, 5, failover.Outcome{Kind: kind})
		verdict, _ := there.Verdict("up", failover.Check{})
		here[0].ApplyDecision(start, failover.Decide("here", true, []failover.NodeReport{{ID: "there", Open: verdict.Open, Reason: verdict.Reason}}, nil))
		_, err := failover.NewBalancer(failover.RoundRobin, candidates(here)).Pick(start, 0, nil)
		if here[0].Usable() || (err == nil) != want {
			t.Errorf("after %s at another node, the endpoint is %v and Pick returns %v", kind, here[0].State(start), err)
		}
	}
}

func TestAnIdleNodeUsesAnEndpointThatOnlyTheOtherNodeCannotReach(t *testing.T) {
	for ownCheck, isUsable := range map[failover.CheckVerdict]bool{failover.CheckUp: true, failover.CheckUnknown: false} {
		there, here := old(1)[0], old(1)
		respond(start, there, 5, failover.Outcome{Kind: failover.ConnectFailed})
		verdict, _ := there.Verdict("up", failover.Check{})
		reports := []failover.NodeReport{{ID: "there", Open: verdict.Open, Reason: verdict.Reason}, {ID: "here", Check: ownCheck}}
		here[0].ApplyDecision(start, failover.Decide("here", true, reports, nil))
		_, err := failover.NewBalancer(failover.RoundRobin, candidates(here)).Pick(start, 0, nil)
		if here[0].Usable() != isUsable || err != nil {
			t.Errorf("with the own check %v, the endpoint is %v and Pick returns %v", ownCheck, here[0].State(start), err)
		}
	}
}

func TestAFailedProbeKeepsTheStartOfTheOutage(t *testing.T) {
	e := old(1)[0]
	b := failover.NewBalancer(failover.Random, candidates([]*failover.Endpoint{e}))
	probe := func(now time.Time, kind failover.OutcomeKind) {
		picked(t, b, now, 1)
		e.Begin(now)
		e.End(now, failover.Outcome{Kind: kind})
	}
	breakOpen(start, e)
	now := start.Add(time.Minute)
	probe(now, failover.Unavailable)
	if got := e.State(now); got.Status != failover.Open || !got.Since.Equal(start) {
		t.Errorf("after a failed probe: got %+v, want open since %v", got, start)
	}

	probe(start.Add(10*time.Minute), failover.OK)
	now = start.Add(time.Hour)
	breakOpen(now, e)
	if got := e.State(now); !got.Since.Equal(now) {
		t.Errorf("in the next outage: got %+v, want open since %v", got, now)
	}
}
