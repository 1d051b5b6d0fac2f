package upstream

import (
	"slices"

	"github.com/meshgw/meshgw/failover"
)

// Rank decides the position of a request in the queue.
type Rank struct {
	Priority failover.Priority
	Tenant   string // empty if unknown
	IsGuest  bool   // the request was moved from another region, and gives way to all others
}

// class returns the index of the rank in queue.classes.
func (p Rank) class() int {
	if p.IsGuest {
		return int(failover.Priorities) + int(p.Priority)
	}
	return int(p.Priority)
}

// Ranked is a request that may have to wait. Rank is called only if it does.
type Ranked interface{ Rank() Rank }

// Rank implements Ranked.
func (p Rank) Rank() Rank { return p }

// waiter is a request in the queue.
type waiter struct {
	rank    Rank
	granted chan error // receives one value: nil with a slot, or an error
}

// flow has the waiting requests of one tenant, oldest first.
type flow struct {
	tenant  string
	waiters []*waiter
}

// next removes and returns the oldest request. Guests wait only briefly, so their newest request goes first.
func (f *flow) next() *waiter {
	if last := len(f.waiters) - 1; f.waiters[last].rank.IsGuest {
		w := f.waiters[last]
		f.waiters = slices.Delete(f.waiters, last, last+1)
		return w
	}
	w := f.waiters[0]
	f.waiters[0] = nil // the array outlives the request
	f.waiters = f.waiters[1:]
	return w
}

// queue is a fair queue for an endpoint's slots. Guests come after all other requests, and otherwise higher priorities
// come first. Within such a class, tenants take turns, so that a tenant with many requests delays only itself.
type queue struct {
	classes [2 * failover.Priorities][]*flow // the flow whose turn it is comes first
	length  int
}

func (q *queue) push(w *waiter) {
	q.length++
	class := &q.classes[w.rank.class()]
	for _, f := range *class {
		if f.tenant == w.rank.Tenant {
			f.waiters = append(f.waiters, w)
			return
		}
	}
	*class = append(*class, &flow{tenant: w.rank.Tenant, waiters: []*waiter{w}})
}

// pop removes and returns the next request, or nil if the queue is empty.
func (q *queue) pop() *waiter {
	for i := range q.classes {
		class := q.classes[i]
		if len(class) == 0 {
			continue
		}
		f := class[0]
		w := f.next()
		q.length--
		class[0] = nil // the array outlives the flow
		q.classes[i] = class[1:]
		if len(f.waiters) > 0 {
			q.classes[i] = append(q.classes[i], f)
		}
		return w
	}
	return nil
}

// remove removes w, and reports whether it was in the queue.
func (q *queue) remove(w *waiter) bool {
	class := &q.classes[w.rank.class()]
	for i, f := range *class {
		at := slices.Index(f.waiters, w)
		if at < 0 {
			continue
		}
		q.length--
		f.waiters = slices.Delete(f.waiters, at, at+1)
		if len(f.waiters) == 0 {
			*class = slices.Delete(*class, i, i+1)
		}
		return true
	}
	return false
}

// displace is called when the queue is full. It removes and returns the request that
// has to give way to a new one of rank p, or nil if there is none. That is the newest
// request of the tenant with the most requests, in the lowest class. It must have a
// lower class than p, or its tenant must have at least two requests more than p's
// tenant.
func (q *queue) displace(p Rank) *waiter {
	for i := len(q.classes) - 1; i >= p.class(); i-- {
		var longest *flow
		own := 0
		for _, f := range q.classes[i] {
			if longest == nil || len(f.waiters) > len(longest.waiters) {
				longest = f
			}
			if f.tenant == p.Tenant {
				own = len(f.waiters)
			}
		}
		if longest == nil {
			continue
		}
		if i == p.class() && len(longest.waiters) <= own+1 {
			return nil
		}
		w := longest.waiters[len(longest.waiters)-1]
		q.remove(w)
		return w
	}
	return nil
}
