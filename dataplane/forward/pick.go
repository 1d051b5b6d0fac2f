package forward

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/dataplane/endpoint"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// chooseSticky finds the endpoint of the client's cookie, which also decides between the upstreams
// of a split.
func (fw *Forwarder) chooseSticky(x *exchange.Exchange) {
	for _, t := range x.Rule.Targets {
		if t.Upstream.Sticky == nil {
			continue
		}
		if e := fw.Sticky.Cookies(t.Upstream).Endpoints[string(x.StickyCookie(t.Upstream.Sticky.Cookie))]; e != nil {
			x.Target, x.StickyEndpoint = t, e
			return
		}
	}
}

// pick chooses an endpoint that was not tried yet, or a remote gateway. A request that a
// remote gateway has forwarded stays in this region.
func (fw *Forwarder) pick(x *exchange.Exchange, now time.Time) (*endpoint.Endpoint, error) {
	if e := pickSticky(x); e != nil {
		return e, nil
	}
	u := x.Target.Upstream
	key := hashKey(x)
	if x.Forwarded != nil {
		picked, err := u.LocalBalancer.Pick(now, key, x.Scratch.Tried)
		return u.EndpointOf[picked], err
	}
	plan := u.RegionPlan.Load()
	if e := pickForProbe(x, now); e != nil {
		return e, nil
	}
	e := plan.Pick(now, key, x.Scratch.Tried)
	if e == nil && now.Sub(plan.MadeAt) >= live.StaleAfter {
		plan = fw.Regions.UpdatePlan(now, u)
		e = plan.Pick(now, key, x.Scratch.Tried)
	}
	if e == nil {
		e = plan.PickOtherRegion(now, key, x.Scratch.Tried)
	}
	if e == nil {
		return nil, failover.ErrNoEndpoint
	}
	return e, nil
}

// pickSticky returns the endpoint of the client's cookie or private connection, or a gateway of its
// region; nil if it cannot take the request.
func pickSticky(x *exchange.Exchange) *endpoint.Endpoint {
	e := x.StickyEndpoint
	if e == nil {
		e = x.Private.EndpointOf(x.Target.Upstream)
	}
	switch {
	case e == nil, slices.Contains(x.Scratch.Tried, e.State), e.Address.Weight == 0:
	case e.Local, x.Target.Upstream.Direct:
		if e.Unusable == "" && e.State.Answers() {
			return e
		}
	case x.Forwarded == nil:
		d := x.Target.Upstream.RegionPlan.Load()
		for i := range d.Regions {
			if d.Regions[i].Available && d.Regions[i].Region == e.Address.Region {
				return d.Regions[i].Pick(time.Now(), hashKey(x), x.Scratch.Tried)
			}
		}
	}
	return nil
}

// pickForProbe returns an endpoint that responds to health checks but did not to
// requests, if this request should be the probe that finds out whether it does again. The request must be one
// that is usually answered quickly, and can be retried in another region. The result is nil
// for nearly all requests.
func pickForProbe(x *exchange.Exchange, now time.Time) *endpoint.Endpoint {
	u := x.Target.Upstream
	if !u.Shared.TrialWanted.Load() || x.Attempt.Count > 0 || x.Forwarded != nil ||
		!mayRetryStall(x) || expect(x) == failover.MaybeSlow || !u.RegionPlan.Load().HasOtherRegion() {
		return nil
	}
	for _, e := range u.Endpoints {
		if (e.Local || u.Direct) && e.Unusable == "" && e.Address.Weight > 0 && e.State.ClaimRequestProbe(now) {
			return e
		}
	}
	return nil
}

// pickForRetry chooses an endpoint for a retry after f, in this order:
//
//  1. another region, if the previous remote gateway could not reach the endpoints of its region;
//  2. what pick chooses, if it is not in this region;
//  3. the first of up to four local endpoints that is worth a retry;
//  4. another region, if this is the final attempt;
//  5. the first local endpoint of step 3.
func (fw *Forwarder) pickForRetry(x *exchange.Exchange, f *attemptError) (*endpoint.Endpoint, error) {
	u := x.Target.Upstream
	if f.unreachableRegion != "" {
		if e := u.RegionPlan.Load().PickOutside(f.unreachableRegion, time.Now(), hashKey(x), x.Scratch.Tried); e != nil {
			return e, nil
		}
	}
	now := time.Now()
	first, err := fw.pick(x, now)
	if err != nil || !first.Local {
		return first, err
	}
	tried := x.Scratch.Tried
	for e := first; ; {
		if worthRetrying(x, e, f) {
			return e, nil
		}
		if tried = append(tried, e.State); len(tried) > len(x.Scratch.Tried)+maxRetryPicks {
			break
		}
		picked, err := u.LocalBalancer.Pick(now, hashKey(x), tried)
		if err != nil {
			break
		}
		e = u.EndpointOf[picked]
	}
	if x.Forwarded == nil && x.Attempt.Count+1 >= x.Target.Retries.Attempts {
		if other := u.RegionPlan.Load().PickOtherRegion(now, hashKey(x), x.Scratch.Tried); other != nil {
			return other, nil
		}
	}
	return first, nil
}

// maxRetryPicks is how many local endpoints a retry considers besides the first.
const maxRetryPicks = 3

// worthRetrying reports whether e may do better after f: it is in use and has not just failed other
// requests. After a stall, e must have answered some request since the stalled attempt began.
// If its breaker was half-open, this request may have become its probe.
func worthRetrying(x *exchange.Exchange, e *endpoint.Endpoint, f *attemptError) bool {
	b := e.State.Breaker()
	if !b.OpenedAt.IsZero() {
		return !b.ProbedAt.IsZero()
	}
	return b.Failures == 0 && (f.retryReason != routetable.RetryStalled || e.State.AnsweredSince(time.Now().Add(-x.Attempt.Duration)))
}

// hashKey returns the hash of a request for consistent_hash; a random number for other policies.
func hashKey(x *exchange.Exchange) uint64 {
	u := x.Target.Upstream
	if u.Balance != routetable.ConsistentHash {
		return rand.Uint64()
	}
	var value []byte
	switch h := &u.Hash; {
	case h.Header != "":
		value, _ = x.Header(h.Header)
	case h.Cookie != "":
		value = x.Cookie(h.Cookie)
	case h.ClientIP:
		ip := x.Client.As16()
		return xxhash.Sum64(ip[:])
	case h.Path:
		value = x.Path
	}
	if len(value) == 0 {
		return rand.Uint64()
	}
	return xxhash.Sum64(value)
}
