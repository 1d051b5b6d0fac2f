package failover

import (
	"math/bits"
	"time"
)

const (
	abandonedPerResponse = 4           // the endpoint is unresponsive only if this many clients gave up for each response
	minClients           = 3           // different clients that must have given up, if the endpoint serves that many
	abandonWindow        = time.Minute // abandoned requests count together if no more than this passes between two
	clientMemory         = 6           // intervals with responses, of OutlierInterval each, after which clients are forgotten
)

// Abandonments counts requests whose clients gave up after waiting much longer than
// usual (TypicalLatency.FarExceeded). It is a plain value, like Breaker. The count of an
// endpoint is only reported to people. The count of a region can move its requests: see RegionJudge.
type Abandonments struct {
	Count       int       // requests
	Since, Last time.Time // time of the first and of the last
	// clients is a bit set of the clients that gave up. See clientBit.
	clients         uint64
	responsesBefore uint64 // responses of the endpoint before the first of these requests
}

// Add adds an abandoned request. before and after are the endpoint's ResponseCount when
// the request began and now. If the endpoint has served others meanwhile, it is not
// unresponsive, and the count starts again.
func (u Abandonments) Add(now time.Time, client, before, after uint64) Abandonments {
	if u.Count == 0 || now.Sub(u.Last) > abandonWindow {
		u = Abandonments{Since: now, responsesBefore: before}
	}
	u.responsesBefore = min(u.responsesBefore, before)
	if abandonedPerResponse*increase(after, u.responsesBefore) > uint64(u.Count+abandonedPerResponse) {
		return Abandonments{}
	}
	u.Count++
	u.Last = now
	u.clients |= clientBit(client)
	return u
}

// increase returns by how much a counter has grown. Readings may be slightly out of
// order, so it may not be negative.
func increase(now, before uint64) uint64 { return now - min(now, before) }

// Conclusive reports whether the endpoint must be unresponsive, rather than the clients
// impatient: as many requests were abandoned as failures open a breaker, with next to
// no responses in between, and by several clients, if the endpoint serves several.
// responses is the ResponseCount now, clients those served recently.
func (u Abandonments) Conclusive(failures int, responses, clients uint64) bool {
	return u.Count >= failures && abandonedPerResponse*increase(responses, u.responsesBefore) <= uint64(u.Count) &&
		bits.OnesCount64(u.clients) >= min(minClients, bits.OnesCount64(clients))
}

// Outlasts reports whether requests have been abandoned for longer than d.
func (u Abandonments) Outlasts(d time.Duration) bool { return u.Last.Sub(u.Since) > d }

// clientBit returns the bit for a client, given the hash of its address.
func clientBit(client uint64) uint64 { return 1 << (scramble(client) >> 58) }

// RequestAbandoned records that a client has disconnected after waiting for a response
// much longer than usual. client is the hash of its address, before the ResponseCount
// when its request began. The outcome of the attempt is Abandoned.
func (e *Endpoint) RequestAbandoned(now time.Time, client, before uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var abandoned Abandonments
	if last := e.abandoned.Load(); last != nil {
		abandoned = *last
	}
	abandoned = abandoned.Add(now, client, before, e.ResponseCount())
	e.abandoned.Store(&abandoned)
}

// Abandonments returns the requests abandoned lately, and whether they prove that the
// endpoint is unresponsive.
func (e *Endpoint) Abandonments(now time.Time) (Abandonments, bool) {
	abandoned := e.abandoned.Load()
	if abandoned == nil || now.Sub(abandoned.Last) > abandonWindow {
		return Abandonments{}, false
	}
	failures := e.settings.Load().Breaker.withDefaults().Failures
	return *abandoned, abandoned.Conclusive(failures, e.ResponseCount(), e.recentClients())
}
