package discovery

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	firstWait     = 500 * time.Millisecond // how long a new table waits for the first lookup of its names
	retryWait     = 2 * time.Second        // pause after a failed lookup
	hurriedWait   = 100 * time.Millisecond // pause between lookups while requests wait for a name
	lookupsAtOnce = 64                     // a table with thousands of names must not flood the DNS servers
)

// names looks up a set of names in the background: each when its last result has expired. If
// a lookup fails, the last good result stays in use, for 30 s if the name does not exist any more. It is safe for concurrent use.
type names[T comparable] struct {
	find    func(name string) (found []T, validFor time.Duration, err error)
	log     func(name string, now result[T], before error, changed bool) // before is the previous lookup's error
	spawn   func(func())                                                 // runs a lookup in the background
	changed func()                                                       // called without any lock after a result has changed

	cancelled <-chan struct{} // closed when no lookup is to begin any more; nil = never

	slots chan struct{}
	mu    sync.Mutex // guards the rest
	known map[string]*result[T]
}

// result is what is known of one name.
type result[T comparable] struct {
	found   []T   // the answer of the last successful lookup; the slice is never modified
	err     error // the error of the last lookup
	absence absence
	gone    bool // the name has not existed for 30 s
	endedAt time.Time
	due     time.Time     // when to look it up again
	pending chan struct{} // closed when the current lookup has ended; nil if there is none
}

func (n *names[T]) init() {
	n.slots = make(chan struct{}, lookupsAtOnce)
	n.known = map[string]*result[T]{}
}

// set sets the names to look up. It waits up to 0.5 s for the results of new ones.
func (n *names[T]) set(wanted map[string]bool) {
	var pending []<-chan struct{}
	n.mu.Lock()
	for name := range wanted {
		if n.known[name] == nil {
			n.known[name] = &result[T]{}
			pending = append(pending, n.start(name))
		}
	}
	maps.DeleteFunc(n.known, func(name string, _ *result[T]) bool { return !wanted[name] })
	n.mu.Unlock()
	timeout := time.After(firstWait)
	for _, done := range pending {
		select {
		case <-done:
		case <-timeout:
			return
		}
	}
}

// Refresh starts the lookups that are due.
func (n *names[T]) Refresh(now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for name, r := range n.known {
		if r.pending == nil && !now.Before(r.due) {
			n.start(name)
		}
	}
}

// Hurry makes the next lookup of a name due within 100 ms, because requests wait for its result to change.
func (n *names[T]) Hurry(name string) { n.refreshWithin(name, hurriedWait) }

// IsAbsent reports whether the name servers say that the name does not exist. Its last results may still be in use.
func (n *names[T]) IsAbsent(name string) bool { return !n.of(name).absence.since.IsZero() }

// refreshWithin shortens the pause after the last lookup of a name.
func (n *names[T]) refreshWithin(name string, pause time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r := n.known[name]; r != nil {
		if soon := r.endedAt.Add(pause); soon.Before(r.due) {
			r.due = soon
		}
	}
}

// of returns what is known of a name.
func (n *names[T]) of(name string) result[T] {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r := n.known[name]; r != nil {
		return *r
	}
	return result[T]{}
}

// start starts a lookup. The caller holds n.mu.
func (n *names[T]) start(name string) <-chan struct{} {
	r := n.known[name]
	done := make(chan struct{})
	r.pending = done
	n.spawn(func() {
		select {
		case n.slots <- struct{}{}:
		case <-n.cancelled:
			return
		}
		found, validFor, err := n.find(name)
		<-n.slots
		if n.store(name, r, found, validFor, err) {
			n.changed()
		}
	})
	return done
}

// store keeps the result of a lookup, and reports whether it is another one than before.
func (n *names[T]) store(name string, r *result[T], found []T, validFor time.Duration, err error) (changed bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before := r.err
	wasGone := r.gone
	r.gone = r.absence.add(time.Now(), err)
	switch r.err = err; {
	case err == nil:
		changed = !slices.Equal(found, r.found)
		r.found = found
	case r.gone:
		r.found = nil
		changed = !wasGone
		fallthrough
	default:
		validFor = retryWait
	}
	r.endedAt = time.Now()
	r.due = r.endedAt.Add(validFor)
	close(r.pending)
	r.pending = nil
	n.log(name, *r, before, changed)
	return changed
}
