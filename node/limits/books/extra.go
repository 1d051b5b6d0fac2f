package books

import (
	"sync"
	"sync/atomic"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/ledger"
)

// extras has the extra amounts in the form that requests read.
type extras struct {
	current atomic.Pointer[extraAmounts]

	mu     sync.RWMutex // guards raised
	raised map[raise]*quota.Limit
}

// extraAmounts is immutable.
type extraAmounts struct {
	hash  uint64
	byKey map[uint64]int64
}

type raise struct {
	limit  *quota.Limit
	amount int64
}

func (e *extras) update(l *ledger.Ledger) {
	if last := e.current.Load(); last == nil || last.hash != l.ExtrasHash() {
		e.current.Store(&extraAmounts{hash: l.ExtrasHash(), byKey: l.Extras()})
	}
}

// Extra returns what a key may use beyond its quota.
func (b *Books) Extra(k quota.Key) int64 { return b.extras.current.Load().byKey[uint64(k)] }

// SetExtra sets what a key may use beyond its quota, at all nodes. Its errors are ledger.ErrTooManyExtras and
// saved.ErrUnsaved.
func (b *Books) SetExtra(k quota.Key, amount int64) error {
	return b.commit(func(now ledger.Now) ([]byte, error) {
		return b.ledger.ExtraChange(now, MonthOf(k, now.Wall), uint64(k), amount)
	})
}

// LimitOf implements quota.Ledger.
func (b *Books) LimitOf(k quota.Key, l *quota.Limit) *quota.Limit {
	amount := b.Extra(k)
	if amount == 0 {
		return l
	}
	return b.extras.raise(raise{limit: l, amount: amount})
}

func (e *extras) raise(r raise) *quota.Limit {
	e.mu.RLock()
	raised := e.raised[r]
	e.mu.RUnlock()
	if raised != nil {
		return raised
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	// Edits of limits and of amounts leave copies that no key uses.
	if e.raised == nil || len(e.raised) > 2*len(e.current.Load().byKey) {
		e.raised = map[raise]*quota.Limit{}
	}
	if e.raised[r] == nil {
		raised = new(*r.limit)
		raised.Burst += float64(r.amount)
		e.raised[r] = raised
	}
	return e.raised[r]
}
