// Package grant keeps track of the running exchanges of tenants and logins, so that a long exchange ends when its
// tenant loses access or its user is logged out. A Grant records what has admitted an exchange, and a Registry checks
// its grants after such a change.
//
// Every request with a tenant or a login enters and leaves the registry, so neither step allocates.
package grant

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// Grace is how long an exchange may continue after its grant was found invalid. Ordinary requests end within that time.
const Grace = 10 * time.Second

// shardCount is large enough that the processors of a node rarely wait for the same lock.
const shardCount = 64

// Key is the API key with which a request was admitted.
type Key struct {
	Tenant *routetable.CompiledTenant // nil if the request has no key
	Sum    [32]byte                   // the SHA-256 of the key
}

// Login is the login with which a request was admitted.
type Login interface {
	// IsLoggedOut reports whether a logout has ended the login. It must not block, and is safe for concurrent use.
	IsLoggedOut() bool
}

// Terms are what has admitted an exchange.
type Terms struct {
	Tenant *routetable.CompiledTenant // nil if the exchange only has a login
	Login  Login                      // nil if the exchange only has a tenant
	Route  *routetable.CompiledRoute
	Key    Key
}

// Aborter ends an exchange.
type Aborter interface {
	// Abort ends the exchange so that neither the client nor the endpoint takes it for complete. It is called at most
	// once, from another goroutine, and never after Grant.End has returned. It must not wait for the exchange.
	Abort()
}

// Grant is the entry of one exchange in a Registry. It can be used again after End.
type Grant struct {
	shard *shard // nil unless the exchange is running; only the exchange reads it

	// The shard's lock guards the rest.
	previous, next *Grant
	terms          Terms
	exchange       Aborter       // nil after the exchange was aborted
	endsAt         time.Duration // after Registry.began; zero while the grant is valid
}

// End takes the grant out of its registry, if it is in one. It reports whether the registry has aborted the exchange.
func (g *Grant) End() (wasAborted bool) {
	s := g.shard
	if s == nil {
		return false
	}
	s.mu.Lock()
	wasAborted = g.exchange == nil
	if g.previous == nil {
		s.first = g.next
	} else {
		g.previous.next = g.next
	}
	if g.next != nil {
		g.next.previous = g.previous
	}
	s.mu.Unlock()
	*g = Grant{}
	return wasAborted
}

type shard struct {
	mu    sync.Mutex
	first *Grant
	_     [48]byte // fills the cache line
}

// Registry has the grants of the running exchanges. The zero value is ready for use.
//
// Its caller counts the changes of tenants and the logouts, and passes that count as the generation.
type Registry struct {
	shards  [shardCount]shard
	isStale atomic.Bool // a grant may have missed the last check

	// Only Check uses these fields.
	began   time.Time     // the time of the first check
	checked uint64        // the generation of the last check
	dueAt   time.Duration // the earliest Grant.endsAt; zero if there is none
}

// Add registers a running exchange. It has to be followed by a call of MarkStale if the generation has changed since
// the exchange looked up its tenant or its login.
func (r *Registry) Add(g *Grant, terms Terms, exchange Aborter) {
	s := &r.shards[rand.N(shardCount)]
	*g = Grant{shard: s, terms: terms, exchange: exchange}
	s.mu.Lock()
	g.next = s.first
	if g.next != nil {
		g.next.previous = g
	}
	s.first = g
	s.mu.Unlock()
}

// MarkStale makes the next Check look at the grants even if the generation is the same.
func (r *Registry) MarkStale() { r.isStale.Store(true) }

// Check aborts the exchanges whose terms have not held for Grace, and returns their number. It does nothing unless
// the generation has changed or such an exchange is due. Only one goroutine may call it.
func (r *Registry) Check(now time.Time, generation uint64, holds func(*Terms) bool) (aborted int) {
	if r.began.IsZero() {
		r.began = now
	}
	elapsed := now.Sub(r.began) // by the monotonic clock
	isDue := r.dueAt != 0 && elapsed >= r.dueAt
	if !r.isStale.Swap(false) && generation == r.checked && !isDue {
		return 0
	}
	r.checked = generation
	r.dueAt = 0
	for i := range r.shards {
		aborted += r.checkShard(&r.shards[i], elapsed, holds)
	}
	return aborted
}

func (r *Registry) checkShard(s *shard, now time.Duration, holds func(*Terms) bool) (aborted int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for g := s.first; g != nil; g = g.next {
		switch {
		case g.exchange == nil:
		case holds(&g.terms):
			g.endsAt = 0
		case g.endsAt == 0:
			g.endsAt = now + Grace
		case now >= g.endsAt:
			g.exchange.Abort()
			g.exchange = nil
			g.endsAt = 0
			aborted++
		}
		if g.endsAt != 0 && (r.dueAt == 0 || g.endsAt < r.dueAt) {
			r.dueAt = g.endsAt
		}
	}
	return aborted
}
