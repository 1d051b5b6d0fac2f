package cache

import (
	"crypto/sha256"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
)

const (
	// maxWait is how long a request waits for the fetches of other requests, before it goes to the upstream itself.
	maxWait = 10 * time.Second
	// maxWaits is for how many fetches a request waits. The first fetch may be for another variant, and the
	// client of the next fetch may read slowly.
	maxWaits = 4
	// maxRefreshes bounds the fetches in the background, which no limit of a route counts.
	maxRefreshes = 256
)

// flight is a fetch that other requests wait for. They never get its response directly. Instead they search the
// store again, so the rules for hits and purges also hold for them.
type flight struct {
	key        flightKey
	background bool
	done       chan struct{}
	failed     bool // the upstream has failed; it is set before done is closed

	mu      sync.Mutex
	waiting int // requests
	// leader watches the client of the request that fetches. It is nil for a background fetch, and after landing.
	leader *exchange.DisconnectWatcher
}

// setLeader makes the flight go on while any request waits, even if the client of leader disconnects. Call it with
// nil before that client's request ends. f may be nil.
func (f *flight) setLeader(leader *exchange.DisconnectWatcher) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.leader != nil {
		f.leader.Postpone(false)
	}
	f.leader = leader
	if leader != nil {
		leader.Postpone(f.waiting > 0)
	}
}

func (f *flight) addWaiting(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.waiting += n
	if f.leader != nil {
		f.leader.Postpone(f.waiting > 0)
	}
}

// isAwaited reports whether any request waits for f, which may be nil.
func (f *flight) isAwaited() bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.waiting > 0
}

// flightKey has the variant too, once an earlier response has shown what the key varies by.
type flightKey struct {
	key     key
	variant [sha256.Size]byte
}

// resolve handles a request for which the lookup has found no fresh response.
func (l lookup) resolve(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	var deadline <-chan time.Time
	for waits := 0; ; l.find(x) {
		use := httpcache.Validate
		if l.entry != nil {
			use = l.entry.policy.Use(&l.asked, l.now)
		}
		switch {
		case use == httpcache.Serve:
			return l.serve(x, hit)
		case use == httpcache.ServeAndRefresh:
			l.refresh(x)
			return l.serve(x, stale)
		case waits == maxWaits, l.asked.Reload, l.resource != nil && l.now.Before(l.resource.passUntil[l.privacy]):
			return nil, l.forward(x, nil)
		}
		// The response to a HEAD or range request is not stored, so other requests do not wait for it.
		mayLead := !x.IsHead() && !l.asked.Range
		f, role := l.route.cache.store.join(l.flightKey(x), l.resource, mayLead, false)
		switch role {
		case lookAgain:
			continue
		case leads, alone:
			return nil, l.forward(x, f)
		case follows:
		}
		waits++
		if deadline == nil {
			deadline = time.After(maxWait)
		}
		switch ended := await(x, f, deadline); {
		case x.Result.Problem != nil:
			return nil, nil
		case !ended:
			waits = maxWaits
		case f.failed:
			l.find(x)
			if l.entry != nil && l.entry.policy.ReplacesError(l.now) {
				return l.serve(x, stale)
			}
			// Stop waiting. In a queue, each request would wait for the failures of all earlier requests.
			waits = maxWaits
		}
	}
}

func (l *lookup) flightKey(x *exchange.Exchange) flightKey {
	k := flightKey{key: l.key}
	if l.resource != nil && len(l.resource.variants) > 0 {
		if vary := l.resource.variants[0].policy.Vary; len(vary) > 0 {
			k.variant = sha256.Sum256(l.route.appendVariant(nil, x, vary))
		}
	}
	return k
}

// await reports whether f has ended before the deadline. It rejects the request if the client leaves.
func await(x *exchange.Exchange, f *flight, deadline <-chan time.Time) (ended bool) {
	began := time.Now()
	x.Disconnect.Start(began)
	defer x.Disconnect.Stop()
	f.addWaiting(1)
	defer f.addWaiting(-1)
	select {
	case <-f.done:
		ended = true
	case <-deadline:
	case <-x.Disconnect.Done:
		x.Result.Reject(exchange.ClientClosed())
	}
	x.Queued += time.Since(began) // the request's own fetch gets the whole timeout
	return ended
}

// role is what a request does about a flight.
type role uint8

const (
	leads     role = iota // the request fetches, and must call land
	follows               // the request waits for another request
	alone                 // there is no flight, and the request cannot start one
	lookAgain             // the store has changed since the lookup
)

// join returns the flight for a key, and starts one if there is none. seen is the result of the request's lookup.
func (s *store) join(k flightKey, seen *resource, mayLead, background bool) (*flight, role) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch f := s.flights[k]; {
	case f != nil:
		return f, follows
	case !mayLead, background && s.refreshes == maxRefreshes:
		return nil, alone
	case s.peek(k.key) != seen:
		return nil, lookAgain
	}
	if background {
		s.refreshes++
	}
	f := &flight{key: k, background: background, done: make(chan struct{})}
	s.flights[k] = f
	return f, leads
}

// land wakes the requests that wait for f. It does nothing if f is nil or has landed.
func (s *store) land(f *flight, failed bool) {
	if f == nil {
		return
	}
	f.setLeader(nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.flights[f.key] != f {
		return
	}
	if f.background {
		s.refreshes--
	}
	delete(s.flights, f.key)
	f.failed = failed
	close(f.done)
}
