package issuance

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	// lookInterval is how often to plan anew at least, since nodes may come and go.
	lookInterval = 15 * time.Second

	// Takeover is how long a node must be absent before others order in its place.
	Takeover = 2 * time.Minute

	// MaxOrderTime is how long an order may take. Its node must have given up by then.
	MaxOrderTime = 10 * time.Minute

	// settleTime is how long no order begins after a change of the nodes: some may not know of
	// it yet, and would order the same names.
	settleTime = 5 * time.Second

	// maxSkew is how far the clocks of two nodes may be apart.
	maxSkew = 10 * time.Minute
)

// View is what a node knows about the nodes that order certificates.
type View struct {
	Self     string
	Nodes    []string  // Self and all others that are alive or have been absent for less than Takeover
	Since    time.Time // when Nodes or what they order last changed; zero = at the start
	Returned time.Time // when the last absent node came back; zero = none was absent

	// NewNames is how many orders the mesh may place for new names on demand within BudgetWindow. Zero means no limit.
	NewNames int

	// Orders reports whether a node orders certificates for a name; nil = each node for all names.
	Orders func(node, name string) bool

	// Scopes has what the nodes have reported. If it is nil, all nodes reach the CA.
	Scopes map[string]Scope
}

// Owner returns the node that orders the certificate of name (rendezvous hashing): each node
// gets its share, and a change of the nodes moves only the names of the node that came or went.
// It is empty if no node orders it. A node that cannot reach the CA keeps a name only if no other
// node can take it over.
func (v View) Owner(name string) (owner string) {
	owner = v.first(name, func(string) bool { return true })
	if !v.Scopes[owner].Unreachable {
		return owner
	}
	substitute := v.first(name, func(node string) bool {
		return v.Scopes[node].TakesOver && !v.Scopes[node].Unreachable
	})
	return cmp.Or(substitute, owner)
}

// first returns the eligible node with the highest weight for name.
func (v View) first(name string, isEligible func(node string) bool) (owner string) {
	var best uint64
	for _, node := range v.Nodes {
		weight := xxhash.Sum64String(node + "\x00" + name)
		isHeavier := weight > best || (weight == best && node < owner)
		first := owner == "" || isHeavier
		if first && isEligible(node) && (v.Orders == nil || v.Orders(node, name)) {
			owner = node
			best = weight
		}
	}
	return owner
}

// Plan returns the names that view.Self has to order now, those whose certificate ends first
// at the beginning, and when to ask again. New names on demand follow, in the order of their requests.
// Names whose last order the CA has refused come last, those with the fewest failures first.
func (s *Store) Plan(now time.Time, view View, names []string) (due []string, next time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, node := range view.Nodes {
		s.seen[node] = now
	}
	next = now.Add(lookInterval)
	limits := s.limits(now)
	var requested []string
	for _, name := range names {
		at, own := s.due(now, view, name)
		if !own {
			continue
		}
		at = later(at, s.heldUntil(now, view, limits, name))
		if at.After(now) {
			next = earlier(next, at)
			continue
		}
		if s.isNew(name) {
			requested = append(requested, name)
		} else {
			due = append(due, name)
		}
	}
	slices.SortStableFunc(due, func(a, b string) int {
		return s.certificates[a].Until.Compare(s.certificates[b].Until)
	})
	slices.SortFunc(requested, func(a, b string) int { return s.orders[a].Requested.Compare(s.orders[b].Requested) })
	due = append(due, requested...)
	slices.SortStableFunc(due, func(a, b string) int { return cmp.Compare(s.orders[a].Failures, s.orders[b].Failures) })
	return due, next
}

// NextOrder returns the earliest time at which the owner of name begins its next order. If a limit holds the order
// back, why describes that limit.
func (s *Store) NextOrder(now time.Time, view View, name string) (at time.Time, why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	view.Self = view.Owner(name)
	at, _ = s.due(now, view, name)
	at = later(at, now)
	limits := s.limits(now)
	held := s.heldUntil(now, view, limits, name)
	isOverBudget := limits.isBudgetSpent(view.NewNames) && s.isNew(name)
	if isOverBudget {
		held = later(held, s.recent.budgetFreeAt(now, view.NewNames))
	}
	_, known := s.certificates[name]
	switch {
	case !held.After(at):
		return at, ""
	case limits.full && !known:
		return held, noRoom
	case isOverBudget:
		return held, "the mesh has reached --acme-new-names"
	}
	return held, "the CA's rate limit is reached"
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// Between returns t, or the nearer of the two ends if t lies outside of them.
func Between(t, from, until time.Time) time.Time { return earlier(later(t, from), until) }

// valid returns the certificate of a name if it has not expired.
func (s *Store) valid(now time.Time, name string) (Life, bool) {
	c, ok := s.certificates[name]
	return c, ok && now.Before(c.Until)
}

// due returns when view.Self has to order a certificate for name, and false if another node
// has to. The caller holds s.mu.
func (s *Store) due(now time.Time, view View, name string) (at time.Time, own bool) {
	if view.Owner(name) != view.Self {
		return time.Time{}, false
	}
	if !view.Since.IsZero() {
		at = view.Since.Add(settleTime)
	}
	c, ok := s.valid(now, name)
	if ok {
		at = later(at, c.Renew)
	}
	o := s.lastOrder(now, name)
	// The certificate may still be on its way here.
	arriving := o.Running || (o.succeeded() && c.Ordered.Before(o.Begun))
	if arriving && o.Node != view.Self && slices.Contains(view.Nodes, o.Node) {
		at = later(at, o.Begun.Add(MaxOrderTime))
	}
	return later(at, o.retry(view)), true
}

// retry returns when the next order may begin after a failure. The first refusal does not count
// once absent nodes are back: the authority may have asked one of them, which could not ask
// the node that had the answer.
func (o Order) retry(view View) time.Time {
	if o.Unreached > 0 && view.Scopes[o.Node].Unreachable && !view.Scopes[view.Self].Unreachable {
		return time.Time{} // the wait is for the node that has failed, and not for its substitute
	}
	if o.Failures == 1 && o.Limit == NoLimit && o.Begun.Before(view.Returned) {
		return earlier(o.Retry, view.Returned.Add(settleTime))
	}
	return o.Retry
}

// lastOrder returns the last order for name. One that begins in the future does not count: the
// clock of its node was wrong, and others would wait until then.
func (s *Store) lastOrder(now time.Time, name string) Order {
	if o := s.order(now, name); !o.Begun.After(now.Add(maxSkew)) {
		return o
	}
	return Order{}
}

// order returns the record of the last order for name, unless that order has failed and a certificate has made it
// unnecessary. An import, or the order of another node, can bring that certificate before or after the failure is known.
// The caller holds s.mu.
func (s *Store) order(now time.Time, name string) Order {
	o := s.orders[name]
	if c, ok := s.valid(now, name); ok && o.Problem != "" && o.Begun.Before(c.Renew) {
		return Order{}
	}
	return o
}

// heldUntil returns until when limits hold back an order for name. A renewal waits only if the
// certificate lasts longer than the limit.
func (s *Store) heldUntil(now time.Time, view View, l limits, name string) time.Time {
	c, renewal := s.valid(now, name)
	_, known := s.certificates[name]
	switch {
	case l.full && !known, l.isBudgetSpent(view.NewNames) && s.isNew(name):
		return now.Add(lookInterval)
	case !renewal:
		return later(l.account, l.domains[Domain(name)])
	case l.account.Before(c.Until):
		return l.account
	}
	return time.Time{}
}

var noRoom = fmt.Sprintf(
	"the mesh has no room for more certificates than those of %d names, which are kept until they expire",
	MaxNames,
)

// Status is the state of the certificate of a name.
type Status struct {
	Name  string
	Until time.Time // when the certificate expires; zero = there is none that is valid
	Renew time.Time // when it is renewed
	// Node is the node that orders the certificate. It is empty if no node does.
	Node    string
	Problem string    // why the last order failed; empty if it did not
	Retry   time.Time // when the next order is due after a failure
}

// Status returns the state of each name.
func (s *Store) Status(now time.Time, view View, names []string) []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	limits := s.limits(now)
	all := make([]Status, 0, len(names))
	for _, name := range names {
		c, has := s.valid(now, name)
		o := s.lastOrder(now, name)
		one := Status{Name: name, Node: view.Owner(name), Problem: o.Problem, Retry: o.retry(view)}
		if has {
			one.Until = c.Until
			one.Renew = c.Renew
		} else if until := s.heldUntil(now, view, limits, name); o.Problem == "" && until.After(now) {
			one.Problem = "the CA's rate limit is reached"
			one.Retry = until
			if _, known := s.certificates[name]; limits.full && !known {
				one.Problem = noRoom
				one.Retry = time.Time{}
			}
		}
		all = append(all, one)
	}
	return all
}
