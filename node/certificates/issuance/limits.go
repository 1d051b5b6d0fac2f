package issuance

import (
	"maps"
	"sort"
	"time"
)

// limitsLifetime is how long computed limits are reused if no order changes. Every waiting handshake asks for them.
const limitsLifetime = time.Second

// limits are the rate limits of the authority that are reached, with their ends.
type limits struct {
	// account is when the limit on all names ends. It is zero if that limit is not reached.
	account time.Time
	// domains has the end of the limit on new names for each domain.
	domains map[string]time.Time
	full    bool // there is no room for further names

	newNames int // orders for new names on demand within BudgetWindow
}

// recentOrders has the orders that are running or may count towards a limit. The limits are computed from them, so
// that the cost does not depend on the number of names.
type recentOrders struct {
	orders   map[string]Order
	limits   limits
	computed time.Time // when limits were computed; zero if an order has changed since
	freeAt   time.Time // the result of budgetFreeAt; zero if it was not asked for since limits were computed
}

func (r *recentOrders) update(name string, o Order) {
	r.computed = time.Time{}
	if !o.Running && o.Limit == NoLimit && o.Requested.IsZero() {
		delete(r.orders, name)
		return
	}
	if r.orders == nil {
		r.orders = map[string]Order{}
	}
	r.orders[name] = o
}

// prune drops the orders that no longer count.
func (r *recentOrders) prune(now time.Time) {
	before := len(r.orders)
	maps.DeleteFunc(r.orders, func(_ string, o Order) bool {
		isLimited := o.Limit != NoLimit && o.Retry.After(now)
		return !o.Running && !isLimited && now.Sub(o.Begun) >= BudgetWindow
	})
	if len(r.orders) < before/2 { // a Go map never shrinks
		r.orders = maps.Collect(maps.All(r.orders))
	}
}

func (r *recentOrders) compute(now time.Time) limits {
	l := limits{domains: map[string]time.Time{}}
	for name, o := range r.orders {
		l.newNames += o.budgetUsed(now)
		if o.Limit == NoLimit || !o.Retry.After(now) || o.Begun.After(now.Add(maxSkew)) {
			continue
		}
		switch o.Limit {
		case NoLimit, NameLimit: // Order.retry has it
		case AccountLimit:
			l.account = later(l.account, o.Retry)
		default:
			domain := Domain(name)
			l.domains[domain] = later(l.domains[domain], o.Retry)
		}
	}
	return l
}

// budgetFreeAt returns when so many orders have left BudgetWindow that newNames allows another order. The caller has
// called Store.limits.
func (r *recentOrders) budgetFreeAt(now time.Time, newNames int) time.Time {
	if !r.freeAt.IsZero() {
		return r.freeAt
	}
	seconds := sort.Search(int(BudgetWindow/time.Second), func(seconds int) bool {
		then := now.Add(time.Duration(seconds) * time.Second)
		used := 0
		for _, o := range r.orders {
			used += o.budgetUsed(then)
		}
		return used < newNames
	})
	r.freeAt = now.Add(time.Duration(seconds) * time.Second)
	return r.freeAt
}

// limits returns the limits that are in force. The caller holds s.mu.
func (s *Store) limits(now time.Time) limits {
	r := &s.recent
	if age := now.Sub(r.computed); age < 0 || age >= limitsLifetime {
		r.prune(now)
		r.limits = r.compute(now)
		r.computed = now
		r.freeAt = time.Time{}
	}
	r.limits.full = s.IsFull()
	return r.limits
}
