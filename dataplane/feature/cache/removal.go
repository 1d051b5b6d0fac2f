package cache

import "math"

// removal is a selection of purges, or else the invalidation of an address.
type removal struct {
	selection selection
	address   address
}

// purge removes the responses that match, and keeps fetches in progress from storing such responses. That
// includes a fetch that begins during the purge and revalidates an entry that the scan has yet to reach.
// Only one purge may run at a time.
func (s *store) purge(selected selection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unfinished = s.removalCount
	s.remember(removal{selection: selected})
	dropped := s.dropIf(func(r *resource, e *entry) bool {
		return selected.matches(&r.place, e)
	})
	s.current.purged += dropped
	s.unfinished = math.MaxUint64
}

// invalidate is like purge, for all responses with one of the addresses.
func (s *store) invalidate(all []address) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range all {
		s.remember(removal{address: a})
		for k := range s.byAddress[a] {
			old := s.peek(k)
			s.current.purged += int64(len(old.variants))
			s.replace(old, nil)
		}
	}
}

func (s *store) remember(r removal) {
	if len(s.removals) < maxRemovals {
		s.removals = append(s.removals, r)
	} else {
		s.removals[s.removalCount%maxRemovals] = r
	}
	s.removalCount++
}

// removedSince reports whether a response may have been purged or invalidated since a lookup. The caller holds s.mu.
func (s *store) removedSince(since uint64, at *place, e *entry) bool {
	if s.removalCount-since > maxRemovals {
		return true
	}
	a := at.address()
	for i := since; i < s.removalCount; i++ {
		if r := s.removals[i%maxRemovals]; (r.selection == nil && r.address == a) || r.selection.matches(at, e) {
			return true
		}
	}
	return false
}

// wasRemoved is removedSince for callers that do not hold s.mu.
func (s *store) wasRemoved(since uint64, at *place, e *entry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.removedSince(since, at, e)
}
