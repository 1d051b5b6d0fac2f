package sim

import (
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// The regions of threeContinents.
const (
	asia = iota
	europe
	america
)

// threeContinents has two nodes in each region, with round trips of 80, 160 and 240 ms.
func threeContinents() *shape {
	const near, ms = time.Millisecond / 2, time.Millisecond
	s := &shape{
		regions: []string{asia: "ap", europe: "eu", america: "us"}, profile: "wan", largeMesh: 64,
		latency: [][]time.Duration{{near, 120 * ms, 80 * ms}, {120 * ms, near, 40 * ms}, {80 * ms, 40 * ms, near}},
	}
	for i := range 6 {
		s.nodes = append(s.nodes, place{i / 2, "10.0.0." + strconv.Itoa(i+1)})
	}
	return s
}

// applyUserLimits adds limits that count by X-User, each with a route of its name.
func (tr *traffic) applyUserLimits(limits ...routetable.Limit) {
	var objects routetable.Spec
	for _, l := range limits {
		l.Key = []string{"header:x-user"}
		addLimit(&objects, l, "")
	}
	if err := tr.applyAt(tr.machines[0], &objects, api.ApplyOptions{}); err != nil {
		tr.log.fail("the limits are not applied: %v", err)
	}
	tr.pass(warmUp)
}

// sendIn sends a user's request for the route of a limit to one of the two nodes of a region.
func (tr *traffic) sendIn(region, turn int, limit, user string) *exchange {
	return tr.send(request{node: 2*region + turn%2, path: "/" + limit, headers: []string{"X-User: " + user}})
}

func TestARegionalLimitNeitherWaitsForOtherRegionsNorShrinksWithoutThem(t *testing.T) {
	skipIfShort(t)
	const burst = 10
	withTraffic(t, 1, threeContinents(), func(tr *traffic) {
		tr.applyUserLimits(routetable.Limit{Name: "rate", Rate: per(burst, time.Minute), Burst: new(int64(burst)), Scope: "region"})
		useUp := func(user string) {
			for region, name := range tr.shape.regions {
				admitted := 0
				for turn := range burst + 5 {
					x := tr.sendIn(region, turn, "rate", user)
					if x.status == http.StatusOK {
						admitted++
					}
					if x.took() > 40*time.Millisecond {
						tr.broken("no wait for another region", x, "the limit is regional")
					}
					time.Sleep(30 * time.Millisecond)
				}
				if admitted < burst || admitted > burst+2 {
					tr.log.fail("%s gets %d requests in %s, want %d and at most one more at each node", user, admitted, name, burst)
				}
			}
		}
		for user := range 4 {
			useUp("early-" + strconv.Itoa(user))
		}
		tr.cutRegions(europe, asia)
		tr.cutRegions(europe, america)
		for user := range 16 { // until gossip has marked the other side as failed
			useUp("late-" + strconv.Itoa(user))
			tr.pass(4 * time.Second)
		}
	})
}

func TestLimitsHoldAfterTheFirstMinuteOfOneBrokenLink(t *testing.T) {
	skipIfShort(t)
	const users, quota = 12, 20
	withTraffic(t, 1, threeContinents(), func(tr *traffic) {
		tr.applyUserLimits(
			routetable.Limit{Name: "rate", Rate: per(60, time.Minute), Burst: new(int64(60))},
			routetable.Limit{Name: "monthly", Rate: per(200, routetable.Month)},
			routetable.Limit{Name: "slots", Concurrency: 10},
			routetable.Limit{Name: "daily", Rate: per(quota, 24*time.Hour)},
		)
		tr.cutRegions(europe, asia)
		healedAt := time.Now().Add(time.Minute)
		var judged atomic.Int64
		for user := range users {
			region := []int{europe, asia}[user%2]
			tr.repeat(generator(uint64(user), "client"), 4*time.Second, func(r *rand.Rand) {
				for _, limit := range []string{"rate", "monthly", "slots"} {
					x := tr.sendIn(region, r.IntN(2), limit, strconv.Itoa(user))
					if x.began.Before(healedAt) {
						continue
					}
					judged.Add(1)
					if x.status != http.StatusOK {
						tr.broken("no false rejection: one broken link", x, "the client is modest")
					}
				}
			})
		}
		tr.pass(time.Until(healedAt))
		var greedy sync.WaitGroup
		for user := range users {
			greedy.Go(func() {
				admitted := 0
				for turn := range 3 * quota {
					if tr.sendIn(turn%3, turn/3, "daily", strconv.Itoa(user)).status == http.StatusOK {
						admitted++
					}
				}
				if admitted < quota*8/10 || admitted > quota+len(tr.machines) {
					tr.log.fail("a client in all regions gets %d requests of a quota of %d", admitted, quota)
				}
			})
		}
		greedy.Wait()
		tr.pass(20 * time.Second)
		close(tr.done)
		tr.clients.Wait()
		if judged.Load() < 100 {
			tr.log.fail("only %d responses were judged", judged.Load())
		}
	})
}
