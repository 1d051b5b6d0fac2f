package limits

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota"
)

// twoRegions returns a network whose first two nodes are in eu, and whose other three nodes are in us.
func twoRegions(t *testing.T) (net *network, eu, us []*node) {
	t.Helper()
	net = &network{}
	for _, name := range []string{"eu1", "eu2", "us1", "us2", "us3"} {
		net.addIn(t, name[:2], name, openTestDir(t))
	}
	return net, net.nodes[:2], net.nodes[2:]
}

func perMinute(name string, requests float64, regional bool) *quota.Limit {
	return &quota.Limit{Name: name, Rate: requests / 60, Burst: requests, Hold: quota.HoldAuto, Isolated: 0.5, Regional: regional}
}

func slots(name string, count int64, regional bool) *quota.Limit {
	return &quota.Limit{Name: name, Slots: count, Hold: quota.HoldAuto, Isolated: 0.5, Regional: regional}
}

func (n *node) asks(limits ...*quota.Limit) (asks []quota.Cost) {
	for _, l := range limits {
		asks = append(asks, quota.Cost{Limit: l, Key: n.Key(l, nil)})
	}
	return asks
}

// decide sends a request that has several limits, and waits for the decision.
func (n *node) decide(limits ...*quota.Limit) quota.Decision {
	d := n.Take(n.asks(limits...))
	return n.outcome(d, func() bool { return false })
}

// outcome waits for each engine that delays a request.
func (n *node) outcome(d quota.Decision, gone func() bool) quota.Decision {
	for d.Verdict == quota.Wait {
		d = n.Wait(d.Ticket, gone, nil)
	}
	return d
}

// admitted sends twelve requests to the nodes in turn, and returns how many were allowed. They keep their slots.
func admitted(nodes []*node, limits ...*quota.Limit) (count int) {
	for i := range 12 {
		if nodes[i%len(nodes)].decide(limits...).Verdict == quota.Allow {
			count++
		}
		time.Sleep(30 * time.Millisecond)
	}
	return count
}

func TestEachRegionHasItsOwnCount(t *testing.T) {
	for _, l := range []*quota.Limit{perMinute("rate", 4, true), slots("concurrency", 4, true)} {
		synctest.Test(t, func(t *testing.T) {
			net, eu, us := twoRegions(t)
			stop := net.start(l)
			if inEU, inUS := admitted(eu, l), admitted(us, l); inEU != 4 || inUS != 4 {
				t.Errorf("%s: the regions admit %d and %d requests, want 4 each", l.Name, inEU, inUS)
			}
			var sum Sum
			for _, n := range net.nodes {
				sum.Add(n.name, n.Usage([]api.Limit{{Name: l.Name}}, ""))
			}
			var regions []string
			for _, k := range sum.Limits(nil)[0].Keys {
				regions = append(regions, k.Region)
				if k.Admitted != 4 {
					t.Errorf("%s: the status shows %d requests in %s, want 4", l.Name, k.Admitted, k.Region)
				}
			}
			slices.Sort(regions)
			if !slices.Equal(regions, []string{"eu", "us"}) {
				t.Errorf("%s: the status has keys in %q", l.Name, regions)
			}
			stop()
			time.Sleep(time.Second)
			if net.toServices == 0 || net.betweenRegions > 0 {
				t.Errorf("%s: %d of %d datagrams have left their region", l.Name, net.betweenRegions, net.toServices)
			}
		})
	}
}

func TestTheRegionalEngineSendsNothingWithoutARegionalLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, eu, _ := twoRegions(t)
		l := perMinute("mesh", 4, false)
		stop := net.start(l)
		admitted(eu, l)
		stop() // an engine announces that it leaves
		time.Sleep(time.Second)
		if net.toServices > 0 {
			t.Errorf("%d datagrams were sent that older nodes would reject", net.toServices)
		}
	})
}

func TestARequestThatOneScopeRejectsCostsNothingInTheOther(t *testing.T) {
	for _, regional := range []bool{true, false} {
		for _, large := range []*quota.Limit{perMinute("large", 6, regional), slots("large", 6, regional)} {
			synctest.Test(t, func(t *testing.T) {
				net, eu, _ := twoRegions(t)
				small := perMinute("small", 2, !regional)
				defer net.start(large, small)()
				both := admitted(eu, small, large)
				if d := eu[0].decide(large, small); d.Verdict != quota.Deny || d.Limit != small {
					t.Errorf("got %+v, want a rejection by the small limit", d)
				}
				if rest := admitted(eu, large); both != 2 || rest != 4 {
					t.Errorf("%+v: %d requests pass both limits and %d more the large limit, want 2 and 4", large, both, rest)
				}
			})
		}
	}
}

func TestRequestsThatWaitForBothEnginesGetTheirOwnDecisions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, eu, _ := twoRegions(t)
		regional, mesh := slots("regional", 4, true), slots("mesh", 5, false)
		defer net.start(regional, mesh)()
		var requests sync.WaitGroup
		for i := range 4 {
			requests.Go(func() {
				n := eu[i%2]
				if d := n.decide(mesh, regional); d.Verdict != quota.Allow {
					t.Errorf("request %d got %+v", i, d)
				}
				time.Sleep(time.Second)
				n.Release(n.asks(mesh, regional))
			})
		}
		requests.Wait()
		time.Sleep(time.Second)
		if inRegion, inMesh := admitted(eu, regional), admitted(eu, mesh); inRegion != 4 || inMesh != 5 {
			t.Errorf("%d regional slots and %d slots of the mesh are free afterwards, want 4 and 5", inRegion, inMesh)
		}
	})
}

func TestEachWaitOfARequestNamesTheLimitThatHasCausedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, eu, _ := twoRegions(t)
		regional, mesh := perMinute("regional", 4, true), perMinute("mesh", 4, false)
		defer net.start(regional, mesh)()
		var delaying []string
		d := eu[0].Take(eu[0].asks(mesh, regional))
		for d.Verdict == quota.Wait {
			delaying = append(delaying, d.Limit.Name)
			d = eu[0].Wait(d.Ticket, func() bool { return false }, nil)
		}
		if d.Verdict != quota.Allow || !slices.Equal(delaying, []string{"regional", "mesh"}) {
			t.Errorf("got %v after waits for %q, want one wait for each limit", d.Verdict, delaying)
		}
	})
}

func TestAClientThatLeavesAQueueKeepsNoSlotInEitherScope(t *testing.T) {
	for _, regional := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			net, eu, _ := twoRegions(t)
			queue, other := slots("queue", 1, regional), slots("other", 3, !regional)
			queue.Hold = time.Minute
			defer net.start(queue, other)()
			n := eu[0]
			n.decide(queue)
			began := time.Now()
			d := n.outcome(n.Take(n.asks(queue, other)), func() bool { return time.Since(began) > time.Second })
			if d.Verdict != quota.Deny || time.Since(began) > 2*time.Second {
				t.Errorf("got %v after %v, want a rejection soon after the client has left", d.Verdict, time.Since(began))
			}
			if free := admitted(eu, other); free != 3 {
				t.Errorf("%d slots of the other limit are free, want 3", free)
			}
		})
	}
}

func TestAResetAppliesToAllRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, eu, us := twoRegions(t)
		l := perMinute("rate", 4, true)
		defer net.start(l)()
		admitted(eu, l)
		admitted(us, l)
		if _, err := eu[0].Reset(l, eu[0].Key(l, nil)); err != nil {
			t.Fatal(err)
		}
		eu[0].Push()
		time.Sleep(time.Second)
		if inEU, inUS := admitted(eu, l), admitted(us, l); inEU != 4 || inUS != 4 {
			t.Errorf("the regions admit %d and %d requests after the reset, want 4 each", inEU, inUS)
		}
	})
}
