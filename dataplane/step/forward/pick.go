package forward

import (
	"math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"

	"github.com/meshgw/meshgw/routetable"
)

// pickFirst is pick for the first attempt. The errors of one page must not send the requests for other pages to a backup.
func (fw *Forwarder) pickFirst(x *exchange.Exchange, now time.Time) (*endpoint.Endpoint, error) {
	e, err := fw.pick(x, now)
	if err != nil || e.Configured.Backup == 0 || !x.Target.Upstream.ReplaceBackup(now, e, pageOf(x)) {
		return e, err
	}
	e.State.CancelPick(now, now)
	return fw.pick(x, now)
}

// pageOf returns failover.Outcome.Page for a request.
func pageOf(x *exchange.Exchange) uint64 { return xxhash.Sum64(x.Path) }

// pick chooses an endpoint that was not tried yet, or a remote gateway. A request that a
// remote gateway has forwarded stays in this region.
func (fw *Forwarder) pick(x *exchange.Exchange, now time.Time) (*endpoint.Endpoint, error) {
	u := x.Target.Upstream
	if u.OnDemand != nil && x.Forwarded == nil && u.Shared.WaitingRoom.IsClosed() {
		return nil, failover.ErrNoEndpoint // even if something still accepts connections
	}
	if e := fw.pickSticky(x); e != nil {
		return e, nil
	}
	key := fw.hashKey(x)
	tried := excluded(x)
	if x.Forwarded != nil {
		picked, err := u.LocalBalancer.Pick(now, key, tried)
		return u.EndpointOf[picked], err
	}
	plan := u.RegionPlan.Load()
	if e := pickForProbe(x, now); e != nil {
		return e, nil
	}
	var e *endpoint.Endpoint
	if len(x.Scratch.Tried) == 0 {
		e = plan.PickToTestRegion(x.Regions, now, key, clientHash(x.Client))
	}
	x.Attempt.TestsRegion = e != nil
	if e == nil && x.Regions.IsRestricted() {
		return fw.pickWithin(x, "", now)
	}
	if e == nil {
		e = plan.Pick(now, key, tried)
	}
	if e == nil && now.Sub(plan.MadeAt) >= live.StaleAfter {
		plan = fw.Regions.UpdatePlan(now, u)
		e = plan.Pick(now, key, tried)
	}
	if e == nil {
		e = plan.PickOtherRegion(now, key, tried)
	}
	if e == nil {
		e = plan.PickIfMovedAway(now, key, tried)
	}
	if e == nil {
		return nil, failover.ErrNoEndpoint
	}
	return e, nil
}

// excluded returns the endpoints that the next attempt must not use. A balancer goes on to a backup when it has tried
// all other endpoints, so after the first attempt these include the backups that are not needed.
func excluded(x *exchange.Exchange) []*failover.Endpoint {
	if len(x.Scratch.Tried) == 0 {
		return nil
	}
	return x.Target.Upstream.WithIdleBackups(x.Scratch.Tried)
}

// pickForProbe returns an endpoint with a half-open breaker in a region that gets no requests, if this request should
// be its probe. The result is nil for nearly all requests.
func pickForProbe(x *exchange.Exchange, now time.Time) *endpoint.Endpoint {
	u := x.Target.Upstream
	if !u.Shared.TrialWanted.Load() || x.Attempt.Count > 0 {
		return nil
	}
	plan := u.RegionPlan.Load()
	for _, e := range u.Endpoints {
		isReachedDirectly := e.Local || u.Direct
		if !isReachedDirectly || e.Unusable != "" || e.Configured.Weight <= 0 {
			continue
		}
		needsProbe := plan.IsPassedOver(e.State.Region()) && !u.IsIdleBackup(e)
		if needsProbe && mayReceive(x, u, e) && e.State.ClaimRequestProbe(now) {
			return e
		}
	}
	return nil
}

// pickForUnsent chooses the next endpoint for a request that has reached none. It returns nil if all were tried.
func (fw *Forwarder) pickForUnsent(x *exchange.Exchange, f *record) *endpoint.Endpoint {
	u := x.Target.Upstream
	now := time.Now()
	if x.Regions.IsRestricted() {
		return fw.pickUnsentWithin(x, f, now)
	}
	if f.unreachableRegion != "" {
		if e := u.RegionPlan.Load().PickOutside(f.unreachableRegion, now, fw.hashKey(x), excluded(x)); e != nil {
			return e
		}
	}
	if e, err := fw.pick(x, now); err == nil {
		return e
	}
	if x.Forwarded == nil {
		if e := u.RegionPlan.Load().PickLastResort(now, fw.hashKey(x), excluded(x)); e != nil {
			return e
		}
	}
	picked, _ := u.LocalBalancer.PickLastResort(now, fw.hashKey(x), excluded(x)) // nil after an error
	return u.EndpointOf[picked]
}

// pickForRetry chooses an endpoint for a retry after f, in this order:
//
//  1. the endpoint of a sticky session, unless the session has to move, another region after a
//     remote timeout, or the same endpoint if mayHaveDied;
//  2. what pick chooses, if it is not in this region or the policy is consistent_hash;
//  3. the first of up to four local endpoints that is worth a retry;
//  4. another region, if this is the final attempt;
//  5. the first local endpoint of step 3.
func (fw *Forwarder) pickForRetry(x *exchange.Exchange, f *record) (*endpoint.Endpoint, error) {
	if staysInSession(x, f) {
		return fw.retryInSession(x, f)
	}
	u := x.Target.Upstream
	now := time.Now()
	if f.cause() == failover.TimedOut && f.unreachableRegion != "" {
		if e := fw.pickOutside(x, f.unreachableRegion, now); e != nil {
			return e, nil
		}
	}
	if mayHaveDied(x, f) {
		return x.Attempt.Endpoint, nil
	}
	first, err := fw.pick(x, now)
	if err != nil || !first.Local || u.Balance == routetable.ConsistentHash {
		return first, err
	}
	tried := excluded(x)
	most := len(tried) + maxRetryPicks
	for e := first; ; {
		if worthRetrying(x, e, f) {
			return e, nil
		}
		tried = append(tried, e.State)
		if len(tried) > most {
			break
		}
		picked, err := u.LocalBalancer.Pick(now, fw.hashKey(x), tried)
		if err != nil {
			break
		}
		e = u.EndpointOf[picked]
	}
	if x.Forwarded == nil && !x.HasRetryLeft() {
		if other := fw.pickOutside(x, first.State.Region(), now); other != nil {
			return other, nil
		}
	}
	return first, nil
}

// mayHaveDied reports whether an endpoint has reset the connection, and only a backup could replace it in its region. The
// retry goes to the same endpoint then. If that endpoint has died, the retry cannot connect and moves on to the backup.
func mayHaveDied(x *exchange.Exchange, f *record) bool {
	u := x.Target.Upstream
	e := x.Attempt.Endpoint
	if f.retryReason != routetable.RetryReset || !e.Local {
		return false
	}
	return u.LocalBalancer.AnyUsable(x.Scratch.Tried) && !u.LocalBalancer.AnyUsable(excluded(x))
}

// maxRetryPicks is how many local endpoints a retry considers besides the first.
const maxRetryPicks = 3

// worthRetrying reports whether e may do better after f: it is in use and has not just failed other
// requests. After a stall, e must have answered some request since the stalled attempt began.
// If its breaker was half-open, this request may have become its probe.
func worthRetrying(x *exchange.Exchange, e *endpoint.Endpoint, f *record) bool {
	b := e.State.Breaker()
	if !b.OpenedAt.IsZero() {
		return !b.ProbedAt.IsZero()
	}
	if b.Failures != 0 {
		return false
	}
	return f.retryReason != routetable.RetryStalled || e.State.AnsweredSince(time.Now().Add(-x.Attempt.Duration))
}

// hashKey returns the hash of a request for consistent_hash; a random number for other policies.
func (fw *Forwarder) hashKey(x *exchange.Exchange) uint64 {
	u := x.Target.Upstream
	if u.Balance != routetable.ConsistentHash {
		return fw.random()
	}
	var value []byte
	switch h := &u.Hash; {
	case x.Forwarded != nil && x.Forwarded.Hash != 0:
		return x.Forwarded.Hash
	case h.Header != "":
		value, _ = x.Header(h.Header)
		if len(value) == 0 && len(x.QueryKeys) > 0 {
			value = credentials.KeyInPlaceOf(h.Header, x.Route.CompiledRoute, x.QueryKeys)
		}
	case h.Cookie != "":
		value = x.Cookie(h.Cookie)
	case h.ClientIP:
		ip := x.Client.As16()
		return xxhash.Sum64(ip[:])
	case h.Path:
		value = x.Path
	case h.Query != "":
		value, _ = x.Scratch.View.Query(h.Query)
		if len(value) == 0 { // matching has removed the API keys from the query
			value, _ = message.QueryValue(x.QueryKeys, h.Query)
		}
	case h.Claim != "":
		if values := x.Claim(h.Claim); len(values) > 0 {
			value = message.UnsafeBytes(values[0])
		}
	}
	if len(value) == 0 {
		return fw.random()
	}
	x.Attempt.Hash = xxhash.Sum64(value)
	return x.Attempt.Hash
}

func (fw *Forwarder) random() uint64 {
	if fw.Random == nil {
		return rand.Uint64()
	}
	return fw.Random()
}
