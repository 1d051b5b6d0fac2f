package cache

import (
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
)

const (
	// maxVariants bounds the responses for one key. A lookup compares them one by one.
	maxVariants = 32
	// maxRemovals is how many purges and invalidations the store remembers. A fetch during which there were
	// more is not stored.
	maxRemovals = 4096
	// resourceCost is the memory of a resource and its places in the indexes, without its URL.
	resourceCost = 640
	// scanStep is how many keys a scan examines before it lets requests use the store.
	scanStep = 256
)

// resource is what the store knows about a key. It is immutable, and is replaced by each change.
type resource struct {
	place
	variants []*entry // the newest first
	// passUntil is until when requests of each privacy do not wait for each other, because the last response could
	// not be shared.
	passUntil [httpcache.Authenticated + 1]time.Time
	cost      int64
}

// place is what purges know a resource by.
type place struct {
	key      key
	route    string
	revision revision
	url
}

// store holds the responses, and evicts the least recently used keys. It is safe for concurrent use.
type store struct {
	countMemory func(n int64) // must not block

	mu        sync.Mutex
	resources *simplelru.LRU[key, *resource]
	byAddress map[address]map[key]bool // the keys of each address, for invalidations and scans
	revisions map[revision]bool        // the revisions in use
	flights   map[flightKey]*flight
	refreshes int // flights in the background
	current   usage
	filling   int64 // the part of current.bytes for bodies that are still arriving

	removals     []removal // a ring
	removalCount uint64
	unfinished   uint64 // the index of the first removal that is still being applied, or math.MaxUint64
}

// usage has the figures of a store.
type usage struct{ entries, bytes, capacity, evicted, purged int64 }

func newStore(countMemory func(int64)) *store {
	// NewLRU fails only for a size below 1. The store bounds bytes, not entries.
	resources, _ := simplelru.NewLRU[key, *resource](math.MaxInt, nil)
	return &store{
		countMemory: countMemory,
		resources:   resources,
		byAddress:   map[address]map[key]bool{},
		flights:     map[flightKey]*flight{},
		unfinished:  math.MaxUint64,
	}
}

func (s *store) usage() usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// configure sets the capacity in bytes, and drops the resources of all other revisions.
func (s *store) configure(capacity int64, inUse map[revision]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.revisions
	s.current.capacity = capacity
	s.revisions = inUse
	for r := range old {
		if !inUse[r] {
			s.dropIf(func(res *resource, _ *entry) bool { return !s.revisions[res.revision] })
			return
		}
	}
}

// find returns the resource of a key, or nil. since is the argument of put for a fetch that begins later.
func (s *store) find(k key) (r *resource, since uint64) {
	s.mu.Lock()
	r, exists := s.resources.Get(k)
	since = s.removalCount
	if exists {
		since = min(since, s.unfinished) // a purge that is in progress may not have reached the resource
	}
	s.mu.Unlock()
	return r, since
}

func (s *store) peek(k key) *resource {
	r, _ := s.resources.Peek(k)
	return r
}

// change is what a fetch has learned about a key.
type change struct {
	place
	since    uint64 // the count of removals that find returned before the fetch began
	add      *entry // may be nil
	outdated *entry // may be nil

	// Requests with this privacy or a higher privacy do not wait for each other until passUntil, unless it is zero.
	privacy   httpcache.Privacy
	passUntil time.Time
}

// put applies a change. It does not add a response that was purged while it was being fetched.
func (s *store) put(c change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.revisions[c.revision] {
		return
	}
	if c.add != nil && s.removedSince(c.since, &c.place, c.add) {
		c.add = nil
	}
	old := s.peek(c.key)
	next := resource{place: c.place}
	if c.add != nil {
		next.variants = append(next.variants, c.add)
	}
	if old != nil {
		next.passUntil = old.passUntil
		for _, e := range old.variants {
			if e != c.outdated && !c.add.replaces(e) && len(next.variants) < maxVariants {
				next.variants = append(next.variants, e)
			}
		}
	}
	for p := range httpcache.Authenticated + 1 {
		switch {
		case !c.passUntil.IsZero() && p >= c.privacy:
			next.passUntil[p] = c.passUntil
		case c.add != nil && c.add.policy.Admits(p):
			next.passUntil[p] = time.Time{}
		}
	}
	s.replace(old, &next)
	s.evict()
}

// replaces reports whether e, which may be nil, answers the same requests as old.
func (e *entry) replaces(old *entry) bool {
	return e != nil && e.variant == old.variant && slices.Equal(e.policy.Vary, old.policy.Vary)
}

// replace exchanges the resource of a key. Either argument may be nil. A resource that says nothing is not kept.
func (s *store) replace(old, next *resource) {
	if next != nil && len(next.variants) == 0 && next.passUntil[httpcache.Authenticated].IsZero() {
		next = nil
	}
	if old != nil {
		s.account(-old.cost, -len(old.variants))
	}
	switch {
	case next != nil:
		next.cost = int64(resourceCost + len(next.host) + len(next.target))
		for _, e := range next.variants {
			next.cost += e.cost()
		}
		s.account(next.cost, len(next.variants))
		s.resources.Add(next.key, next)
		a := next.address()
		if s.byAddress[a] == nil {
			s.byAddress[a] = map[key]bool{}
		}
		s.byAddress[a][next.key] = true
	case old != nil:
		s.resources.Remove(old.key)
		a := old.address()
		delete(s.byAddress[a], old.key)
		if len(s.byAddress[a]) == 0 {
			delete(s.byAddress, a)
		}
	}
}

func (s *store) account(bytes int64, entries int) {
	s.current.bytes += bytes
	s.current.entries += int64(entries)
	s.countMemory(bytes)
}

func (s *store) evict() {
	for s.current.bytes > s.current.capacity {
		_, oldest, ok := s.resources.GetOldest()
		if !ok {
			return
		}
		s.current.evicted += int64(len(oldest.variants))
		s.replace(oldest, nil)
	}
}

// reserve makes room for n bytes of a body that is arriving, or gives room back if n is negative. Such bodies may
// take half of the capacity, so that slow downloads cannot empty the cache.
func (s *store) reserve(n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n > 0 && s.filling+n > s.current.capacity/2 {
		return false
	}
	s.filling += n
	s.account(n, 0)
	s.evict()
	return true
}

// dropEnded frees the entries that have reached the longest residence.
func (s *store) dropEnded(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropIf(func(_ *resource, e *entry) bool { return e.policy.HasEnded(now) })
}

// dropIf removes the entries that match, and returns their number. The caller holds s.mu. dropIf releases the lock
// between its steps, and may miss the entries that are added meanwhile.
func (s *store) dropIf(matches func(*resource, *entry) bool) (dropped int64) {
	examined := 0
	for _, keys := range s.byAddress {
		for k := range keys {
			old := s.peek(k)
			isMatch := func(e *entry) bool { return matches(old, e) }
			if slices.ContainsFunc(old.variants, isMatch) {
				next := &resource{place: old.place, variants: slices.DeleteFunc(slices.Clone(old.variants), isMatch)}
				dropped += int64(len(old.variants) - len(next.variants))
				s.replace(old, next)
			}
			examined++
			if examined%scanStep == 0 {
				s.mu.Unlock()
				runtime.Gosched()
				s.mu.Lock()
			}
		}
	}
	return dropped
}
