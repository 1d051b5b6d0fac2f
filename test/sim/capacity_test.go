package sim

import (
	"cmp"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// These scenarios send the same requests to two upstreams whose services have a limited capacity. Errors move the
// requests of only one upstream, and must not make an outage worse than it is for the other upstream.
const (
	withRule    = "/shop"
	withoutRule = "/control"

	nodeRate = 10              // requests per second at each node with clients
	patience = 3 * time.Second // after which a client gives up
	headroom = 1.4             // a region's capacity, as a multiple of the load of one region
)

// A regionOutage is a period in which a region's servers fail their requests, and pass their health checks.
type regionOutage struct {
	region   int
	state    serverState
	from, to time.Duration // since the first request
}

// A comparison is a scenario with both upstreams.
type comparison struct {
	name     string
	settings incidentSettings
	loaded   []int         // the regions with clients
	maxWait  time.Duration // see queue
	outages  []regionOutage
}

// comparisons returns the scenarios. Each takes many seconds, so some run only with MESHGW_FULL.
func comparisons() []comparison {
	const s = time.Second
	both := []int{regionEU, regionUS}
	long := regionOutage{regionEU, serverErroring, 20 * s, 320 * s}
	all := []comparison{
		{name: "an outage", loaded: both, outages: []regionOutage{long}},
		{name: "a receiver that answers the excess with 500", loaded: both, maxWait: s / 2, outages: []regionOutage{long}},
		{name: "a short outage", loaded: both, outages: []regionOutage{{regionEU, serverErroring, 20 * s, 35 * s}}},
		{name: "a standby after a bad release", loaded: []int{regionEU}, outages: []regionOutage{
			{regionEU, serverErroring, 20 * s, 40 * s},
			{regionUS, serverErroring, 20 * s, 40 * s},
			{regionEU, serverErroring, 110 * s, 410 * s},
		}},
		{name: "a shared outage", loaded: both, outages: []regionOutage{
			{regionEU, serverErroring, 20 * s, 60 * s},
			{regionUS, serverErroring, 20 * s, 50 * s},
		}},
		{name: "a shared outage that one region does not recover from", loaded: both, outages: []regionOutage{
			long,
			{regionUS, serverErroring, 20 * s, 50 * s},
		}},
		{name: "two outages in a row", loaded: both, outages: []regionOutage{
			{regionEU, serverErroring, 20 * s, 80 * s},
			{regionEU, serverErroring, 100 * s, 400 * s},
		}},
		{name: "one region after the other", loaded: both, outages: []regionOutage{
			{regionEU, serverErroring, 20 * s, 80 * s},
			{regionUS, serverErroring, 90 * s, 390 * s},
		}},
	}
	if os.Getenv("MESHGW_FULL") == "" {
		return all
	}
	direct := func(u *routetable.Upstream) { u.Failover.Via = "direct" }
	return append(all, []comparison{
		{name: "three nodes in each region", settings: incidentSettings{nodesPerRegion: 3}, loaded: both, outages: []regionOutage{long}},
		{name: "a third region", loaded: []int{regionAP, regionEU, regionUS}, outages: []regionOutage{long}},
		{name: "via direct", settings: incidentSettings{edit: direct}, loaded: both, outages: []regionOutage{long}},
		{name: "a hang", loaded: both, outages: []regionOutage{{regionEU, serverStuck, 20 * s, 320 * s}}},
		{name: "a quarter of an hour", loaded: both, outages: []regionOutage{{regionEU, serverErroring, 20 * s, 920 * s}}},
	}...)
}

func TestFailoverByErrorsMakesNoOutageWorse(t *testing.T) {
	skipIfShort(t)
	for _, c := range comparisons() {
		t.Run(c.name, func(t *testing.T) {
			withIncident(t, c.settings, func(o *incident) {
				r := &comparisonRun{incident: o, comparison: c}
				r.addControl()
				r.limitCapacity()
				r.play()
				for _, region := range []int{regionEU, regionUS} {
					r.expectOwnClientsServed(region)
				}
				for _, out := range c.outages {
					r.expectSpareCapacityUsed(out)
				}
				r.expectTotalKept()
			})
		})
	}
}

// A comparisonRun plays a comparison, and judges its results.
type comparisonRun struct {
	*incident
	comparison

	began  time.Time
	length time.Duration
}

func (r *comparisonRun) addControl() {
	var objects routetable.Spec
	u := r.addService(&objects, &service{name: withoutRule[1:], checked: true, regions: []int{regionEU, regionUS}})
	if r.settings.edit != nil {
		r.settings.edit(u)
	}
	u.Failover.ErrorPercent = new(0)
	if err := r.applyAt(r.machines[0], &objects, api.ApplyOptions{}); err != nil {
		r.log.fail("the control is not applied: %v", err)
	}
	time.Sleep(3 * warmUp)
}

// preferred returns the region that serves a node's requests while all regions are healthy.
func (r *comparisonRun) preferred(node int) int { return max(regionEU, r.shape.nodes[node].region) }

func (r *comparisonRun) hasClients(node int) bool {
	return slices.Contains(r.loaded, r.shape.nodes[node].region)
}

// demand returns the requests per second that a region gets for each upstream while all regions are healthy.
func (r *comparisonRun) demand(region int) (rate float64) {
	for node := range r.shape.nodes {
		if r.hasClients(node) && r.preferred(node) == region {
			rate += nodeRate
		}
	}
	return rate
}

// capacity returns the requests per second that a region can serve. A standby is as large as eu.
func (r *comparisonRun) capacity(region int) float64 {
	return headroom * cmp.Or(r.demand(region), r.demand(regionEU))
}

// limitCapacity gives the servers of each region one queue for each upstream.
func (r *comparisonRun) limitCapacity() {
	for _, region := range []int{regionEU, regionUS} {
		for _, path := range []string{withRule, withoutRule} {
			q := &queue{work: time.Duration(float64(time.Second) / r.capacity(region)), maxWait: r.maxWait}
			for _, s := range r.servers {
				if s.region == region {
					s.queues.Store(path, q)
				}
			}
		}
	}
}

// play sends requests until two minutes after the last outage.
func (r *comparisonRun) play() {
	r.net.ShowHangUps()
	r.began = time.Now()
	for _, out := range r.outages {
		r.length = max(r.length, out.to+2*time.Minute)
	}
	for at := time.Duration(0); at < r.length; at += time.Second / nodeRate {
		for _, out := range r.outages {
			switch at {
			case out.from:
				r.set(out.region, out.state)
			case out.to:
				r.set(out.region, serverHealthy)
			}
		}
		for node := range r.shape.nodes {
			if r.hasClients(node) {
				r.ask(request{node: node, path: withRule, timeout: patience})
				r.ask(request{node: node, path: withoutRule, timeout: patience})
			}
		}
		time.Sleep(time.Second / nodeRate)
	}
	r.clients.Wait()
}

// successes counts the successful requests for a path that began in a period and meet a condition.
func (r *comparisonRun) successes(path string, from, to time.Duration, holds func(*exchange) bool) (count float64) {
	for _, x := range r.exchanges {
		at := x.began.Sub(r.began)
		isInPeriod := at >= from && at < to
		if isInPeriod && x.path == path && succeeds(x) && holds(x) {
			count++
		}
	}
	return count
}

// expectOwnClientsServed checks every minute in which a region is healthy.
func (r *comparisonRun) expectOwnClientsServed(region int) {
	isOwn := func(x *exchange) bool { return r.preferred(x.node) == region }
	worst := 1.0
	for from := time.Duration(0); from+time.Minute <= r.length; from += time.Second {
		to := from + time.Minute
		isBroken := func(out regionOutage) bool { return out.region == region && out.from < to && out.to > from }
		control := r.successes(withoutRule, from, to, isOwn)
		if control > 0 && !slices.ContainsFunc(r.outages, isBroken) {
			worst = min(worst, r.successes(withRule, from, to, isOwn)/control)
		}
	}
	r.expectAtLeast(0.85, worst, "the successes of "+r.shape.regions[region]+" in its worst healthy minute")
}

// expectSpareCapacityUsed checks an outage of five minutes or more.
func (r *comparisonRun) expectSpareCapacityUsed(out regionOutage) {
	length := out.to - out.from
	if length < 5*time.Minute {
		return
	}
	receiver := regionEU + regionUS - out.region
	isMoved := func(x *exchange) bool { return r.preferred(x.node) == out.region && !r.isAtHome(x) }
	spare := (r.capacity(receiver) - r.demand(receiver)) * length.Seconds()
	r.expectAtLeast(1.0/3, r.successes(withRule, out.from, out.to, isMoved)/spare, "the use of the spare capacity")
}

func (r *comparisonRun) expectTotalKept() {
	all := func(*exchange) bool { return true }
	ratio := r.successes(withRule, 0, r.length, all) / r.successes(withoutRule, 0, r.length, all)
	r.expectAtLeast(0.98, ratio, "all successes")
}

func (r *comparisonRun) expectAtLeast(want, got float64, what string) {
	r.t.Logf("%s: %.1f %%", what, 100*got)
	if got < want {
		r.log.fail("%s: got %.1f %%, want at least %.1f %%", what, 100*got, 100*want)
	}
}
