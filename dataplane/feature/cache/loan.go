package cache

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
)

// smallBody is the size of a body that the basic cost of a request covers, in bytes.
const smallBody = 8 << 10

// downloadBody is the size above which a body can fill a slow client's socket, so that it needs room in the budget.
const downloadBody = 64 << 10

// loan counts a stored body against the node's memory budget while a request uses it. A slow client keeps the body
// in memory even after the store has evicted it. The body counts once, however many requests use it.
type loan struct {
	store *store
	entry *entry
}

// lend returns nil if e is nil or has a small body.
func (s *store) lend(e *entry) *loan {
	if e == nil || cap(e.body) <= smallBody {
		return nil
	}
	if e.loans.Add(1) == 1 {
		s.countMemory(int64(cap(e.body)))
	}
	return &loan{s, e}
}

// end must be called once. l may be nil.
func (l *loan) end() {
	if l != nil && l.entry.loans.Add(-1) == 0 {
		l.store.countMemory(-int64(cap(l.entry.body)))
	}
}

// Response implements feature.Hook.
func (*loan) Response(*exchange.Exchange) *feature.Response { return nil }

// Finish implements feature.Hook.
func (l *loan) Finish(*exchange.Exchange, error) { l.end() }
