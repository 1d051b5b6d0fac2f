package live

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// Four slots and 300 ms for each request allow 13 requests/s, which is less than steadyRate.
func TestARegionWhoseQueueHasJustDrainedOffersNoMoreThanItCanServe(t *testing.T) {
	const slots = 4
	u := &Upstream{Service: new(routetable.Service), Shared: new(UpstreamState)}
	u.RegionPlan.Store(&RegionPlan{MaxConcurrent: slots})
	now := time.Unix(1, 0)
	pass := func(d time.Duration, inflight int, pending int64) {
		const step = 300 * time.Millisecond
		for range d / step {
			now = now.Add(step)
			u.Shared.Traffic.ForwardedIn.Add(uint64(inflight))
			u.Shared.Traffic.ForwardedServed.Add(uint64(inflight))
			u.Shared.Traffic.measure(now, inflight, pending)
		}
	}
	pass(6*time.Second, slots, 20)
	pass(2*time.Second, 0, 0)
	if load := u.Load(0, 0); load.Headroom+load.Foreign < 10 || load.Headroom+load.Foreign > 14 {
		t.Errorf("the region reports %+v, want a capacity of about 13 requests/s", load)
	}
}
