package budget

import (
	"sync/atomic"

	"github.com/meshgw/meshgw/failover"
)

// Account is the memory that one request holds beyond its basic cost. It is safe for concurrent use.
// The zero value has no limit.
type Account struct {
	budget *Budget
	held   atomic.Int64

	advance    int64         // see PayForSockets
	advancedTo *atomic.Int64 // the sum that includes advance; nil if none was paid

	// Surplus means that the client has many other requests in flight, so this request is admitted like a
	// large request. It is set before the request begins.
	Surplus bool
}

// Open makes the account count against b.
func (a *Account) Open(b *Budget) { a.budget = b }

// IsTight reports whether the request should do without optional memory.
func (a *Account) IsTight() bool { return a.budget.IsTight() }

// Take counts n bytes that a request of priority p needs, and reports whether they fit.
func (a *Account) Take(n int64, p failover.Priority) bool {
	return a.note(n, a.budget.take(n, rejectFrom[p]-headroom))
}

// TakeOptional counts n bytes that the request can do without, unless that would make the budget tight.
func (a *Account) TakeOptional(n int64) bool { return a.note(n, a.budget.TakeOptional(n)) }

// Add counts n bytes that are in use whether or not they fit. A negative n gives bytes back.
func (a *Account) Add(n int64) {
	a.budget.Add(n)
	a.held.Add(n)
}

// Close gives everything back.
func (a *Account) Close() {
	a.refundAdvance()
	if a.held.Load() != 0 {
		a.budget.Add(-a.held.Swap(0))
	}
}

// MoveTo makes next, which must be empty, hold what a holds.
func (a *Account) MoveTo(next *Account) {
	next.budget = a.budget
	next.Surplus = a.Surplus
	next.held.Store(a.held.Swap(0))
}

func (a *Account) note(n int64, taken bool) bool {
	if taken {
		a.held.Add(n)
	}
	return taken
}
