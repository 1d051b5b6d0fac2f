package limits

import (
	"slices"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/quota"
)

// Limits with the scope region have an engine of their own, whose members are the nodes of this node's region. Shares,
// partitions and handovers therefore do not depend on other regions.
//
// A request with limits of both engines takes the regional limits first. If the other engine then rejects the request,
// they are refunded. Each engine that makes the request wait gives it a ticket, so that the caller knows which limit
// has caused each wait.

// regionalTicket marks the tickets of the regional engine, because both engines number their tickets from one.
const regionalTicket quota.Ticket = 1 << 63

func isRegional(a quota.Cost) bool { return a.Limit.Regional }

func (l *Limiter) engines() [2]*quota.Engine { return [...]*quota.Engine{l.engine, l.regional} }

// engineOf returns the engine that counts a limit.
func (l *Limiter) engineOf(limit *quota.Limit) *quota.Engine {
	if limit.Regional {
		return l.regional
	}
	return l.engine
}

// configureEngines gives each engine its limits.
func (l *Limiter) configureEngines(all []*quota.Limit) {
	var inMesh, inRegion []*quota.Limit
	for _, limit := range all {
		if limit.Regional {
			inRegion = append(inRegion, limit)
		} else {
			inMesh = append(inMesh, limit)
		}
	}
	l.hasRegional.Store(len(inRegion) > 0)
	l.engine.Configure(l.now(), inMesh)
	l.regional.Configure(l.now(), inRegion)
}

// appendByScope appends each of asks to regional or to others.
func appendByScope(regional, others, asks []quota.Cost) (_, _ []quota.Cost) {
	for _, a := range asks {
		if isRegional(a) {
			regional = append(regional, a)
		} else {
			others = append(others, a)
		}
	}
	return regional, others
}

// A splitRequest is a waiting request that has limits of both engines.
type splitRequest struct {
	regional, others []quota.Cost
	inRegion         quota.Decision // Wait while the request waits for the regional engine, and Allow afterwards
}

// takeWithRegional decides on a request that has at least one regional limit.
func (l *Limiter) takeWithRegional(asks []quota.Cost) quota.Decision {
	var room [2][quota.MaxAsks]quota.Cost
	regional, others := appendByScope(room[0][:0], room[1][:0], asks)
	inRegion := l.takeFrom(l.regional, regional)
	if inRegion.Verdict == quota.Wait {
		inRegion.Ticket |= regionalTicket
	}
	if len(others) == 0 {
		return inRegion
	}
	return l.takeOthers(regional, others, inRegion)
}

// takeOthers continues with a request that has limits of both engines, after the regional engine has answered.
func (l *Limiter) takeOthers(regional, others []quota.Cost, inRegion quota.Decision) quota.Decision {
	d := inRegion
	if inRegion.Verdict == quota.Allow {
		d = l.conclude(regional, inRegion, l.takeFrom(l.engine, others))
	}
	if d.Verdict == quota.Wait {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.splits[d.Ticket] = splitRequest{slices.Clone(regional), slices.Clone(others), inRegion}
	}
	return d
}

// awaitNext is like await, but continues with a request that has limits of both engines. If that request has waited for
// the regional engine, the verdict can be Wait again.
func (l *Limiter) awaitNext(t quota.Ticket, gone func() bool, wake <-chan struct{}) quota.Decision {
	l.mu.Lock()
	r, isSplit := l.splits[t]
	delete(l.splits, t)
	l.mu.Unlock()
	d := l.await(t, gone, wake)
	switch {
	case !isSplit:
		return d
	case r.inRegion.Verdict == quota.Wait:
		return l.takeOthers(r.regional, r.others, d)
	default:
		return l.conclude(r.regional, r.inRegion, d)
	}
}

// conclude returns the decision on a request that the regional limits have allowed. It refunds these limits if the
// other limits have rejected the request.
func (l *Limiter) conclude(regional []quota.Cost, inRegion, inMesh quota.Decision) quota.Decision {
	if inMesh.Verdict == quota.Deny {
		l.refund(regional)
	}
	d := inMesh
	if inMesh.Verdict == quota.Allow && inRegion.Remaining < inMesh.Remaining {
		d = inRegion
	}
	d.First = inRegion.First || inMesh.First
	return d
}

func (l *Limiter) refund(regional []quota.Cost) {
	for _, a := range regional {
		if a.Limit.Slots == 0 {
			a.Charge = quota.ChargeBack
			l.takeFrom(l.regional, []quota.Cost{a})
		}
	}
	l.releaseAt(l.regional, regional)
}

// Release implements dataplane.Limiter.
func (l *Limiter) Release(asks []quota.Cost) {
	for i := range asks {
		if asks[i].Limit.Slots > 0 {
			l.releaseAt(l.engineOf(asks[i].Limit), asks[i:i+1])
		}
	}
}

func (l *Limiter) releaseAt(e *quota.Engine, asks []quota.Cost) {
	if e.Release(asks) {
		loop.Wake(l.pollNow)
	}
}

func (l *Limiter) cancel(t quota.Ticket) {
	if t&regionalTicket != 0 {
		l.regional.Cancel(t &^ regionalTicket)
	} else {
		l.engine.Cancel(t)
	}
	loop.Wake(l.pollNow)
}
