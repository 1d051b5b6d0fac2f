package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	drillSlots = 4                  // of a gateway to each endpoint
	drillUS    = 2 * 2 * drillSlots // slots of the two gateways to the two endpoints of us
)

// drillHold is for how long a request holds a slot. Six nodes under the race
// detector have the CPU for a quarter of the requests.
func drillHold() time.Duration {
	if raced {
		return 200 * time.Millisecond
	}
	return 50 * time.Millisecond
}

// drillCapacity is what the endpoints of us could serve, in requests/s, were no
// time lost on the way.
func drillCapacity() int { return int(drillUS * time.Second / drillHold()) }

// slotTime is how long requests held their slots, all together.
type slotTime struct {
	total    float64 // seconds
	requests float64
}

// since is the mean of what came after an earlier count.
func (s slotTime) since(o slotTime) time.Duration {
	return time.Duration((s.total - o.total) / (s.requests - o.requests) * float64(time.Second))
}

// holdSoFar counts by the metrics of nodes, of their own clients' requests.
func holdSoFar(t *testing.T, nodes []*process) slotTime {
	t.Helper()
	const metric = "meshgw_upstream_duration_seconds"
	return slotTime{sumOf(t, nodes, metric+"_sum", ""), sumOf(t, nodes, metric+"_count", "")}
}

// TestDrillRegionOutage takes a region's endpoints away under load and then asks
// for half as much again as the others have room for.
//
//test:http2
func TestDrillRegionOutage(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	endpoints := map[string][]*endpoint{}
	for _, region := range []string{"eu", "us", "apac"} {
		endpoints[region] = []*endpoint{startEndpoint(t, drillHold()), startEndpoint(t, drillHold())}
	}
	file := w.upstreamFile(endpoints, fmt.Sprintf("max_connections: %d", drillSlots), "failover: {regions: [us]}")
	var all []*process
	nodes := map[string][]*process{}
	for _, region := range []string{"eu", "us", "apac"} {
		for i := range 2 {
			name := fmt.Sprintf("%s-%d", region, i+1)
			flags := append(w.secured(name), "--region", region, "--access-log", "off", "--routes", file)
			if len(all) > 0 {
				flags = append(flags, "--join", all[0].listen.Gossip)
			}
			p := w.start(name, flags...)
			all, nodes[region] = append(all, p), append(nodes[region], p)
		}
	}
	allSee(t, all...)
	serve(t, all...)
	haveRoom(t, "us", nodes["eu"]...)

	usLoad := drillCapacity() / 4
	room := drillCapacity() - usLoad
	us := startLoad(t, "GET", "/", usLoad, nodes["us"]...)
	eu := startLoad(t, "GET", "/", room/3, nodes["eu"]...)
	seconds, over := 1, 5*time.Second // the seconds of load before and after the outage, and the length of the measurement
	if full() {                       // which is about latencies, too
		seconds, over = 5, 8*time.Second
	}
	us.awaitMore(t, seconds*usLoad)
	quiet := p99(us.soFar())

	dead := time.Now()
	for _, e := range endpoints["eu"] {
		e.kill()
	}
	movedTo(t, "us", nodes["eu"]...)
	eu.awaitMore(t, seconds*room/3)
	first := eu.stop()
	t.Logf("outage: %d requests of eu, %d failed, all served elsewhere after %v", len(first), count(first, failed), lastFailure(first, dead))
	if late := lastFailure(first, dead); full() && late > time.Second {
		t.Errorf("requests failed until %v after the outage", late)
	}
	if full() { // with so few slots a moment without CPU costs requests
		fewFail(t, first, 5, nodes["eu"]...)
	}

	flood := startLoad(t, "GET", "/", room*3/2, nodes["eu"]...)
	time.Sleep(4 * time.Second) // averages follow in a few seconds
	from, held := time.Now(), holdSoFar(t, nodes["us"])
	time.Sleep(over)
	to, hold := time.Now(), holdSoFar(t, nodes["us"]).since(held)
	flooded, own := flood.stop(), us.soFar()
	within := func(r result) bool { return r.at.After(from) && r.at.Before(to) }
	servedByUS := count(flooded, func(r result) bool { return within(r) && r.status == 200 && r.region == "us" }) +
		count(own, func(r result) bool { return within(r) && r.status == 200 })
	goodput := float64(servedByUS) / over.Seconds()
	busy := p99(slices.DeleteFunc(own, func(r result) bool { return !within(r) }))
	refused := count(flooded, func(r result) bool { return within(r) && r.status == 503 })
	ownFailed := count(own, func(r result) bool { return within(r) && failed(r) })
	capacity := drillUS / hold.Seconds()
	t.Logf("flood: us serves %.0f/s, %.0f %% of the %.0f/s that its slots can take, each held for %v; its own p99 %v, quiet %v; %d of its own failed; %d of eu refused of %d",
		goodput, 100*goodput/capacity, capacity, hold.Round(100*time.Microsecond), busy.Round(time.Millisecond), quiet.Round(time.Millisecond), ownFailed, refused, count(flooded, within))
	t.Logf("flood: answers to eu: %v; to us: %v", byAnswer(flooded, within), byAnswer(own, within))
	// A machine that is short of CPU offers less than it should, and is late with
	// all: the figures are wanted of one that does nothing else. What collapses under a
	// flood serves a small part, wherever.
	asked := float64(count(flooded, within)+count(own, within)) / over.Seconds()
	part := 0.3 // an endpoint that had no CPU for a second is out for half a minute
	if full() {
		part = 0.95
	}
	if want := part * min(asked, capacity); goodput < want {
		t.Errorf("us serves %.0f/s, want at least %.0f/s", goodput, want)
	}
	if full() && busy > 2*quiet {
		t.Errorf("the p99 of us is %v, want at most %v", busy, 2*quiet)
	}
	if refused == 0 && asked > 1.3*capacity {
		t.Error("nothing was refused at eu")
	}
	if !full() {
		return
	}

	for _, e := range endpoints["eu"] {
		e.start()
	}
	back := startLoad(t, "GET", "/", room/3, nodes["eu"]...)
	began := time.Now()
	time.Sleep(90 * time.Second)
	results := withoutStalls(t, back.stop())
	home := make([]float64, 90) // the part served at home, by seconds
	for second := range home {
		at := began.Add(time.Duration(second) * time.Second)
		in := func(r result) bool { return r.at.After(at) && r.at.Before(at.Add(time.Second)) }
		home[second] = float64(count(results, func(r result) bool { return in(r) && r.region == "eu" })) / float64(count(results, in))
		if second%5 == 0 {
			t.Logf("return: after %d s %.0f %% at home", second, 100*home[second])
		}
	}
	above, served := overshoot(home), count(results, func(r result) bool { return r.status == 200 })
	t.Logf("return: at most %.1f %% of the requests more at home than the ramp lets in; %d of %d served", 100*above, served, len(results))
	t.Logf("return: answers: %v", byAnswer(results, func(result) bool { return true }))
	if above > 0.1 {
		t.Errorf("%.1f %% of the requests overshoot the ramp, want at most 10 %%", 100*above)
	}
	last := results[len(results)-100:]
	if n := count(last, func(r result) bool { return r.region != "eu" }); n > 0 {
		t.Errorf("%d of the last 100 requests are still served elsewhere", n)
	}
	if n := count(results, failed); n > len(results)/100 {
		t.Errorf("%d of %d failed on the return", n, len(results))
	}
}

// overshoot is by how much the part of requests served at home exceeds, over any
// five seconds, the ramp of half a minute that begins where the first come home
// after the last second without any.
func overshoot(home []float64) (over float64) {
	const ramp, window = 30.0, 5
	begins := 0
	for second, part := range home {
		if part == 0 {
			begins = second + 1
		}
	}
	for second := begins; second+window <= len(home); second++ {
		mean, due := 0.0, 0.0
		for i := second; i < second+window; i++ {
			mean += home[i] / window
			due += min(1, float64(i+1-begins)/ramp) / window
		}
		over = max(over, mean-due)
	}
	return over
}

// byAnswer counts results by who answered and with what.
func byAnswer(results []result, fits func(result) bool) map[string]int {
	all := map[string]int{}
	for _, r := range results {
		if fits(r) {
			all[strings.TrimSpace(fmt.Sprint(r.status, " ", r.header.Get("x-meshgw-node"), " ", r.header.Get("x-meshgw-error")))]++
		}
	}
	return all
}

func p99(results []result) time.Duration {
	var took []time.Duration
	for _, r := range results {
		if r.status == 200 {
			took = append(took, r.took)
		}
	}
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[len(took)*99/100]
}

// lastFailure is how long after from a request failed for the last time.
func lastFailure(results []result, from time.Time) (after time.Duration) {
	for _, r := range results {
		if failed(r) && r.at.After(from) {
			after = max(after, r.at.Sub(from))
		}
	}
	return after
}
