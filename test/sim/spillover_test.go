package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// In these scenarios eu loses its service, and its requests move to regions with a limited capacity.
const (
	spillFrom = 10 * time.Second
	spillTo   = 80 * time.Second

	// spillSettled is how long the traffic has to stay at home after its return.
	spillSettled = 20 * time.Second

	// ample is a capacity at which one region can easily serve the requests of eu too.
	ample = 6
)

// A spillScenario is one way in which requests move. The regions are ap, eu, us and perhaps sa. ap has no servers.
type spillScenario struct {
	cause     spillCause
	isDirect  bool
	rates     []float64 // the requests per second that eu, us and perhaps sa serve while all are healthy
	capacity  float64   // of each region, as a multiple of its rate
	nodes     int       // in each region
	roundTrip time.Duration

	isRandom     bool          // requests arrive at random, instead of at even intervals
	checksQueue  bool          // health checks wait in the same queue as requests
	receiverLag  time.Duration // by how much the other regions are slower than eu
	failureEvery int64         // see queue.failEvery; it applies to the other regions
}

func (s spillScenario) String() string {
	return fmt.Sprintf("%s, direct %t, rates %.0f, capacity %.2f, %d nodes, round trip %v, random %t, checks queue %t, lag %v, failure every %d",
		s.cause.name, s.isDirect, s.rates, s.capacity, s.nodes, s.roundTrip, s.isRandom, s.checksQueue, s.receiverLag, s.failureEvery)
}

// Each cause is tried with one of the twelve variants, or with all of them under MESHGW_FULL.
func TestMovedRequestsOverloadNoRegion(t *testing.T) {
	skipIfShort(t)
	var variants []spillScenario
	for _, capacity := range []float64{1.4, 1.2, ample} {
		for _, rates := range [][]float64{{nodeRate, nodeRate}, {nodeRate, nodeRate, nodeRate}} {
			for _, isDirect := range []bool{false, true} {
				s := spillScenario{isDirect: isDirect, rates: rates, capacity: capacity, nodes: 1, roundTrip: 80 * time.Millisecond}
				variants = append(variants, s)
			}
		}
	}
	for i, cause := range spillCauses() {
		for j, s := range variants {
			if os.Getenv("MESHGW_FULL") == "" && j != i%8 {
				continue
			}
			s.cause = cause
			name := fmt.Sprintf("%s/capacity %v, %d regions, direct %t", cause.name, s.capacity, len(s.rates), s.isDirect)
			t.Run(name, func(t *testing.T) { s.play(t, 1) })
		}
	}
}

//test:seeds
func TestSpilloverSeeds(t *testing.T) {
	skipIfShort(t)
	for seed := range seeds(t, 3) {
		drawSpill(seed).play(t, seed)
	}
}

// drawSpill returns the scenario of a seed. Its services are larger than the bound for small services in the reference.
func drawSpill(seed uint64) spillScenario {
	r := generator(seed, "spillover")
	causes := spillCauses()
	s := spillScenario{
		cause:       causes[seed%uint64(len(causes))],
		isDirect:    r.IntN(3) == 0,
		capacity:    1.3 + 0.4*r.Float64(),
		nodes:       1 + r.IntN(3),
		roundTrip:   time.Duration(80+r.IntN(161)) * time.Millisecond,
		isRandom:    true,
		checksQueue: r.IntN(2) == 0,
	}
	for range 2 + r.IntN(2) {
		s.rates = append(s.rates, 25+25*r.Float64())
	}
	if r.IntN(4) == 0 {
		s.capacity = ample
	}
	switch r.IntN(4) {
	case 0:
		s.receiverLag = time.Duration(300+r.IntN(500)) * time.Millisecond
	case 1:
		s.failureEvery = 30
	}
	return s
}

// fewConnections returns a low max_connections that still lets the servers work at their capacity.
func (s spillScenario) fewConnections() int {
	held := s.receiverLag
	if s.isDirect {
		held += s.roundTrip
	}
	return 3 + int(s.capacity*slices.Max(s.rates)*held.Seconds())
}

func (s spillScenario) shape() *shape {
	all := &shape{regions: []string{"ap", "eu", "us", "sa"}[:len(s.rates)+1], profile: "wan", largeMesh: 64}
	for region := range all.regions {
		all.latency = append(all.latency, slices.Repeat([]time.Duration{s.roundTrip / 2}, len(all.regions)))
		all.latency[region][region] = time.Millisecond / 2
		if region != regionAP {
			all.servers = append(all.servers, place{region, fmt.Sprintf("10.1.%d.1", region)})
		}
		count := s.nodes
		if region == regionAP && !s.cause.losesNodes {
			count = 1
		}
		for range count {
			all.nodes = append(all.nodes, place{region, fmt.Sprintf("10.0.0.%d", len(all.nodes)+1)})
		}
	}
	return all
}

// A spillRun plays a scenario, and judges its results.
type spillRun struct {
	*incident
	spec spillScenario

	began time.Time
}

func (s spillScenario) play(t *testing.T, seed uint64) {
	t.Helper()
	withTraffic(t, seed, s.shape(), func(tr *traffic) {
		tr.t.Log(s)
		r := &spillRun{incident: &incident{traffic: tr}, spec: s}
		r.addUpstream()
		r.limitCapacity()
		time.Sleep(3 * warmUp)
		r.sendRequests(seed)
		r.expectOwnClientsServed()
		r.expectSpareCapacityUsed()
		r.expectQuickErrors()
		r.expectReturn()
	})
}

func (r *spillRun) addUpstream() {
	shop := &service{name: "shop", checked: true, direct: r.spec.isDirect}
	for _, s := range r.servers {
		shop.regions = append(shop.regions, s.region)
	}
	var objects routetable.Spec
	u := r.addService(&objects, shop)
	if r.spec.cause.edit != nil {
		r.spec.cause.edit(u)
	}
	if r.spec.cause.hasQueue {
		u.MaxConnections = r.spec.fewConnections()
	}
	if r.spec.cause.usesSet {
		u.Endpoints = []routetable.Endpoint{{URL: "set+http://shop"}}
		for _, s := range r.servers {
			r.putSet(s)
		}
	}
	if err := r.applyAt(r.machines[0], &objects, api.ApplyOptions{}); err != nil {
		r.log.fail("the upstream is not applied: %v", err)
	}
}

func (r *spillRun) limitCapacity() {
	for i, s := range r.servers {
		q := &queue{work: time.Duration(float64(time.Second) / (r.spec.capacity * r.spec.rates[i]))}
		if s.region != regionEU {
			q.delay = r.spec.receiverLag
			q.failEvery = r.spec.failureEvery
		}
		s.queues.Store("/shop", q)
		if r.spec.checksQueue {
			s.checkQueue.Store(q)
		}
	}
}

// sender returns the region whose clients eu serves.
func (r *spillRun) sender() int {
	if r.spec.cause.losesNodes {
		return regionAP
	}
	return regionEU
}

// returnedAt returns when the traffic has to be back at home.
func (r *spillRun) returnedAt() time.Duration { return spillTo + r.spec.cause.returns }

func (r *spillRun) endsAt() time.Duration { return r.returnedAt() + spillSettled }

// sendRequests sends the requests of all regions, from before the fault until after the return.
func (r *spillRun) sendRequests(seed uint64) {
	r.net.ShowHangUps()
	r.began = time.Now()
	for i, rate := range r.spec.rates {
		region := regionEU + i
		if region == regionEU {
			region = r.sender()
		}
		nodes := r.machinesIn(region)
		random := generator(seed, r.shape.regions[region])
		timeout := patience
		if r.spec.cause.isPatient && region == r.sender() {
			timeout = time.Minute
		}
		r.clients.Go(func() { r.sendTo(nodes, rate, timeout, random) })
	}
	time.Sleep(spillFrom)
	r.spec.cause.strike(r)
	time.Sleep(spillTo - time.Since(r.began))
	r.spec.cause.repair(r)
	r.clients.Wait()
}

func (r *spillRun) sendTo(nodes []*machine, rate float64, timeout time.Duration, random *rand.Rand) {
	for time.Since(r.began) < r.endsAt() {
		r.ask(request{node: nodes[random.IntN(len(nodes))].index, path: "/shop", timeout: timeout})
		pause := float64(time.Second) / rate
		if r.spec.isRandom {
			pause *= random.ExpFloat64()
		}
		time.Sleep(time.Duration(pause))
	}
}

// share returns the share of the requests that meet a condition, of those that a region's clients sent in a period.
func (r *spillRun) share(region int, from, to time.Duration, holds func(*exchange) bool) float64 {
	var all, good float64
	for _, x := range r.exchanges {
		at := x.began.Sub(r.began)
		if r.shape.nodes[x.node].region != region || at < from || at >= to {
			continue
		}
		all++
		if holds(x) {
			good++
		}
	}
	return good / max(1, all)
}

// movedShare is like share, for the moved requests from when the fault is noticed until the repair.
func (r *spillRun) movedShare(holds func(*exchange) bool) float64 {
	return r.share(r.sender(), spillFrom+r.spec.cause.noticed, spillTo, holds)
}

func (r *spillRun) isServedBy(region int) func(*exchange) bool {
	return func(x *exchange) bool { return succeeds(x) && r.shape.servers[x.server].region == region }
}

func (r *spillRun) expectAtLeast(want, got float64, what string) {
	r.t.Logf("%s: %.1f %%", what, 100*got)
	if got < want {
		r.log.fail("%s: got %.1f %%, want at least %.1f %%", what, 100*got, 100*want)
	}
}

func (r *spillRun) expectOwnClientsServed() {
	worst := 1.0
	for region := regionUS; region < len(r.shape.regions); region++ {
		for from := time.Duration(0); from+time.Minute <= r.endsAt(); from += 2 * time.Second {
			worst = min(worst, r.share(region, from, from+time.Minute, succeeds))
		}
	}
	r.expectAtLeast(0.85, worst, "the successes of the healthy regions in their worst minute")
}

// expectSpareCapacityUsed checks each region if requests are left over, and the sum of the regions otherwise.
func (r *spillRun) expectSpareCapacityUsed() {
	isAdmitted := func(x *exchange) bool { return x.header.Get("X-Meshgw-Error") != "overloaded" }
	if r.spec.capacity == ample {
		r.expectAtLeast(1, r.movedShare(isAdmitted), "the moved requests that are not rejected")
	}
	spare := map[int]float64{} // by region, as a share of the moved requests
	total := 0.0
	for i, rate := range r.spec.rates[1:] {
		spare[regionUS+i] = (r.spec.capacity - 1) * rate / r.spec.rates[0]
		total += spare[regionUS+i]
	}
	if total >= 1 {
		// If the room is barely enough, the moved requests get most of it, but not all.
		r.expectAtLeast(min(0.75, total/2), r.movedShare(succeeds), "the moved requests that succeed")
		return
	}
	for region, room := range spare {
		r.expectAtLeast(1.0/3, r.movedShare(r.isServedBy(region))/room, "the use of the spare capacity of "+r.shape.regions[region])
	}
}

// expectQuickErrors leaves room for the requests that test a hung region.
func (r *spillRun) expectQuickErrors() {
	isAnswered := func(x *exchange) bool {
		isQuickError := x.status >= http.StatusInternalServerError && x.took() < time.Second
		return succeeds(x) || isQuickError
	}
	r.expectAtLeast(0.9, r.movedShare(isAnswered), "the moved requests that succeed or fail within a second")
}

func (r *spillRun) expectReturn() {
	atHome := r.share(r.sender(), r.returnedAt(), r.endsAt(), r.isServedBy(regionEU))
	r.expectAtLeast(1, atHome, "the requests that eu serves after the return")
}
