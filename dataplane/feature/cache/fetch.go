package cache

import (
	"crypto/sha256"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// passFor is how long requests do not wait for each other after a response that they could not share.
const passFor = 2 * time.Minute

// fetch is the hook of a request that goes to the upstream.
type fetch struct {
	lookup
	place  place
	flight *flight // nil if no other request waits
	fill   *fill   // nil unless the body is being copied
	loan   *loan   // holds the stale entry; may be nil

	lookedUp     feature.Head // the request without what the route ignores
	validates    bool         // the request has the validators of the stored response
	ownCondition bool         // the cache evaluates the client's conditions, and the upstream does not see them
}

// forward prepares the request for the upstream. f may be nil.
func (l lookup) forward(x *exchange.Exchange, f *flight) *fetch {
	t := l.newFetch(x, f)
	t.lookedUp = feature.HeadOf(x)
	sent := t.lookedUp
	sent.Fields = t.upstreamFields(x.Fields)
	sent.ApplyTo(x)
	f.setLeader(x.Disconnect)
	return t
}

// refresh fetches the response in the background, unless another request is already fetching it.
func (l lookup) refresh(x *exchange.Exchange) {
	f, role := l.route.cache.store.join(l.flightKey(x), l.resource, true, true)
	if role != leads {
		return
	}
	l.asked = httpcache.Request{}
	// The memory of the client's head is reused when its request ends.
	l.client = feature.Head{}
	t := l.newFetch(x, f)
	fields := t.upstreamFields(httpcache.Without(x.Fields, "range", "if-range"))
	l.route.cache.host.Proxy.Background(x, fields, func(own *exchange.Exchange) error {
		defer t.end()
		defer t.loan.end()
		t.receive(own)
		if t.fill == nil {
			return nil
		}
		return t.fill.drain()
	})
}

func (l lookup) newFetch(x *exchange.Exchange, f *flight) *fetch {
	l.resource = nil // a slow client must not keep the other variants in memory
	at := place{l.key, l.route.name, l.route.revision, newURL(x.Host, x.Path, x.Query)}
	return &fetch{lookup: l, place: at, flight: f, loan: l.route.cache.store.lend(l.entry)}
}

// upstreamFields returns the headers for the upstream. The client's conditions are removed if the cache has its own
// validators, or if other requests need the whole response.
func (t *fetch) upstreamFields(client []message.Field) []message.Field {
	var validators []message.Field
	if t.entry != nil && !t.entry.policy.HasEnded(t.now) {
		validators = httpcache.AppendValidators(nil, t.entry.fields)
	}
	t.validates = validators != nil
	t.ownCondition = t.validates || t.flight != nil
	fields := httpcache.Without(client, "accept-encoding")
	if t.ownCondition {
		fields = append(httpcache.Without(fields, "if-none-match", "if-modified-since"), validators...)
	}
	if _, count := message.Named(client, "accept-encoding"); count > 0 {
		fields = message.Append(fields, "accept-encoding", []byte(httpcache.AcceptEncoding(client)))
	}
	return fields
}

// Response implements feature.Hook.
func (t *fetch) Response(x *exchange.Exchange) *feature.Response {
	t.lookedUp.ApplyTo(x)
	own, as := t.receive(x)
	t.client.ApplyTo(x)
	t.route.count(x, as)
	if own != nil {
		return t.adapt(x, own)
	}
	if x.Result.Problem != nil {
		return nil
	}
	r := &x.Attempt.Response
	r.Fields = appendStatus(r.Fields, t.reason()+stored(t.fill != nil))
	if !t.ownCondition || !t.asked.Conditional || !httpcache.IsNotModified(x.Fields, r.Status, r.Fields) {
		return nil
	}
	own = &feature.Response{Status: 304, Fields: httpcache.NotModifiedFields(httpcache.StoredFields(r.Fields, t.now))}
	if t.fill != nil {
		_ = t.fill.drain() // the client does not need the body, and a part of it is not stored
	}
	return own
}

// Salvage implements feature.Salvager. It reads the rest of the body if other requests are waiting for it.
func (t *fetch) Salvage(x *exchange.Exchange) {
	if t.fill != nil && t.fill.entry != nil && t.flight.isAwaited() {
		x.Disconnect.WatchStream(time.Now()) // ends a read when the last of those requests has left
		_ = t.fill.drainWhile(t.flight.isAwaited)
		x.Disconnect.Stop()
	}
	t.end()
}

// Finish implements feature.Hook.
func (t *fetch) Finish(x *exchange.Exchange, _ error) {
	t.client.ApplyTo(x)
	t.end()
	t.loan.end()
}

// end releases the fetch. If the response is incomplete, one of the waiting requests takes over.
func (t *fetch) end() {
	if t.fill != nil {
		t.fill.stop()
	}
	t.route.cache.store.land(t.flight, false)
}

// reason returns why the request was forwarded, as a parameter of Cache-Status.
func (t *fetch) reason() string {
	switch {
	case t.entry != nil && t.asked.Reload:
		return "fwd=request"
	case t.entry != nil:
		return "fwd=stale"
	}
	return "fwd=miss"
}

func stored(is bool) string {
	if is {
		return "; stored"
	}
	return ""
}

// receive updates the cache with the result of forwarding. It returns a stored response if that replaces the result.
func (t *fetch) receive(x *exchange.Exchange) (*feature.Response, result) {
	requested := t.now
	r := &x.Attempt.Response
	store := t.route.cache.store
	t.now = t.route.cache.host.Now()
	hasFailed := x.Result.Problem != nil || x.IsErrorOfGateway() || httpcache.IsError(r.Status)
	if hasFailed || httpcache.IsTemporary(r.Status) {
		if hasFailed &&
			t.entry != nil &&
			t.entry.policy.ReplacesError(t.now) &&
			!store.wasRemoved(t.since, &t.place, t.entry) {
			store.land(t.flight, true)
			return t.entry.response(t.now, "fwd=stale; detail=upstream-error"), stale
		}
		keepsEntry := t.entry != nil && t.entry.policy.IsUsable(t.now) // even if the error may be stored
		if x.Result.Problem != nil || keepsEntry || !t.begin(x, requested) {
			store.land(t.flight, true)
		}
		return nil, miss
	}
	switch {
	case r.Status == 304 && t.validates:
		return t.freshen(x, requested), revalidated
	case x.IsHead(), r.Status == 206, r.Status == 304, r.Status == 416:
		// These responses do not show whether the whole response may be stored.
		if t.validates {
			store.put(change{place: t.place, outdated: t.entry})
		}
		store.land(t.flight, false)
	case !t.begin(x, requested):
		t.pass()
	}
	return nil, miss
}

// begin starts to copy the upstream's response, and reports whether the response can be stored.
func (t *fetch) begin(x *exchange.Exchange, requested time.Time) bool {
	r := &x.Attempt.Response
	if x.IsHead() || r.Length > maxBody || x.Memory.IsTight() {
		return false
	}
	e := t.newEntry(x, r.Status, r.Fields, requested)
	if e == nil {
		return false
	}
	t.fill = newFill(t, e, x.Attempt.Body, r.Length)
	if t.fill == nil {
		return false
	}
	x.Attempt.Body = t.fill
	return true
}

// newEntry returns an entry without a body, or nil if the response must not be stored.
func (t *fetch) newEntry(x *exchange.Exchange, status int, fields []message.Field, requested time.Time) *entry {
	policy, storable := httpcache.Evaluate(status, fields, t.route.settings, requested, t.now)
	if !storable || !policy.Admits(t.privacy) {
		return nil
	}
	if x.Attempt.Private || hasSessionID(x, fields) {
		return nil
	}
	if x.Route.UpstreamErrorPage(status) != nil { // a hit would not get the route's error page
		return nil
	}
	return &entry{
		status:  status,
		fields:  httpcache.StoredFields(fields, t.now),
		policy:  policy,
		tags:    httpcache.Tags(fields),
		variant: sha256.Sum256(t.route.appendVariant(nil, x, policy.Vary)),
	}
}

// freshen handles the 304 with which the upstream confirms the stored response.
func (t *fetch) freshen(x *exchange.Exchange, requested time.Time) *feature.Response {
	old := t.entry
	fields := httpcache.Freshen(old.fields, httpcache.StoredFields(x.Attempt.Response.Fields, t.now))
	parameters := t.reason() + "; fwd-status=" + strconv.Itoa(x.Attempt.Response.Status)
	e := t.newEntry(x, old.status, fields, requested)
	if e == nil { // the 304 may have set a cookie, which only this client gets
		t.pass()
		return &feature.Response{
			Status:       old.status,
			Fields:       appendStatus(fields, parameters),
			Body:         old.body,
			FromUpstream: true,
		}
	}
	e.body = old.body
	e.policy.Narrow(&old.policy)
	t.commit(e)
	return e.response(t.now, parameters)
}

// commit stores a complete response, and wakes the waiting requests.
func (t *fetch) commit(e *entry) {
	c := change{place: t.place, since: t.since, add: e, outdated: t.entry}
	if e.policy.Use(&httpcache.Request{}, t.now) == httpcache.Validate { // each request has to ask the upstream
		c.passUntil = t.now.Add(passFor)
	}
	t.route.cache.store.put(c)
	t.route.cache.store.land(t.flight, false)
}

// pass notes that the response cannot be stored, so that later requests do not queue, and wakes the waiting requests.
func (t *fetch) pass() {
	t.route.cache.store.put(change{
		place:     t.place,
		outdated:  t.entry,
		privacy:   t.privacy,
		passUntil: t.now.Add(passFor),
	})
	t.route.cache.store.land(t.flight, false)
}
