package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// withThreeRegions plays a scenario with one node in each of ap, eu and us, and with servers in the given regions.
func withThreeRegions(t *testing.T, seed uint64, servers []int, play func(*spillRun)) {
	t.Helper()
	s := &shape{regions: []string{"ap", "eu", "us"}, profile: "wan", largeMesh: 64}
	for region := range s.regions {
		s.latency = append(s.latency, slices.Repeat([]time.Duration{40 * time.Millisecond}, len(s.regions)))
		s.latency[region][region] = time.Millisecond / 2
		s.nodes = append(s.nodes, place{region, fmt.Sprintf("10.0.0.%d", region+1)})
	}
	for i, region := range servers {
		s.servers = append(s.servers, place{region, fmt.Sprintf("10.1.%d.%d", region, i+1)})
	}
	withTraffic(t, seed, s, func(tr *traffic) {
		var objects routetable.Spec
		tr.addService(&objects, &service{name: "shop", checked: true, regions: []int{regionEU, regionUS, regionAP}})
		if err := tr.applyAt(tr.machines[0], &objects, api.ApplyOptions{}); err != nil {
			tr.log.fail("the upstream is not applied: %v", err)
		}
		time.Sleep(3 * warmUp)
		tr.net.ShowHangUps()
		play(&spillRun{incident: &incident{traffic: tr}, began: time.Now()})
	})
}

// sendFor starts the clients of each region, which send the given requests per second for a time.
func (r *spillRun) sendFor(d time.Duration, seed uint64, rates ...float64) {
	r.spec.cause.returns = d - spillTo - spillSettled
	for region, rate := range rates {
		random := generator(seed, r.shape.regions[region])
		r.clients.Go(func() { r.sendTo(r.machinesIn(region), rate, patience, random) })
	}
}

// A database that all regions share is down for 15 seconds, and eu reconnects first. Each region can serve 1.75 times
// its own load, and answers the excess with 500. If requests arrive in step, only the moved requests fail, so eu refuses
// none of them, and they return only when their regions have passed their tests.
//
//test:seeds
func TestASharedOutageDoesNotOverloadTheFirstRegionToRecover(t *testing.T) {
	skipIfShort(t)
	all := []int{regionAP, regionEU, regionUS}
	for seed := range seeds(t, 4) {
		rate := []float64{15, 30}[seed/2%2]
		lead := time.Duration(6+seed/4%5) * time.Second
		isInStep := seed%2 == 1
		settled := 2 * time.Second
		if isInStep {
			settled = 10 * time.Second
		}
		withThreeRegions(t, seed, all, func(r *spillRun) {
			for _, s := range r.servers {
				work := time.Duration(float64(time.Second) / (1.75 * rate))
				s.queues.Store("/shop", &queue{work: work, maxWait: time.Second / 2, isInstant: true})
			}
			r.spec.isRandom = !isInStep
			repaired := 21*time.Second + lead
			end := repaired + 40*time.Second
			r.sendFor(end, seed, rate, rate, rate)
			time.Sleep(6 * time.Second)
			for _, region := range all {
				r.set(region, serverErroring)
			}
			time.Sleep(15 * time.Second)
			r.set(regionEU, serverHealthy)
			time.Sleep(lead)
			r.set(regionUS, serverHealthy)
			r.set(regionAP, serverHealthy)
			r.clients.Wait()
			served := 0.0
			for _, region := range all {
				served += r.share(region, repaired+settled, end, succeeds) / float64(len(all))
			}
			r.expectAtLeast(0.975, served, "the requests that succeed after the outage")
		})
	}
}

// The first region to recover may be only a little overloaded, which no node notices. The others must not wait for that.
//
//test:seeds
func TestRegionsThatHaveFailedTogetherTakeTheirRequestsBackAtOnce(t *testing.T) {
	skipIfShort(t)
	all := []int{regionAP, regionEU, regionUS}
	for seed := range seeds(t, 1) {
		withThreeRegions(t, seed, all, func(r *spillRun) {
			const repaired, end = 27 * time.Second, 55 * time.Second
			r.sendFor(end, seed, 15, 15, 15)
			time.Sleep(6 * time.Second)
			for _, region := range all {
				r.set(region, serverErroring)
			}
			time.Sleep(15 * time.Second)
			r.set(regionEU, serverHealthy)
			time.Sleep(6 * time.Second)
			r.set(regionUS, serverHealthy)
			r.set(regionAP, serverHealthy)
			r.clients.Wait()
			for _, region := range all {
				atHome := r.share(region, repaired+10*time.Second, end, r.isServedBy(region))
				r.expectAtLeast(0.99, atHome, "the requests that their own region serves after the outage")
			}
		})
	}
}
