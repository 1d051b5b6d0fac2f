package endpointsets

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/routetable/endpointset"
)

// leases count the lifetimes of the sets that were written to this node. They exist only in memory, so a renewal costs
// no write and does not depend on the clocks of other nodes.
type leases struct {
	// writing is held for reading by each write of a set, and for writing while expired sets are emptied. An expiry
	// therefore never overwrites newer addresses.
	writing sync.RWMutex

	isComplete atomic.Bool // no set has changed since adopt last ran

	mu     sync.Mutex
	byName map[string]*lease
}

type lease struct {
	end time.Time

	// isValid is false after the end. It is also false for a set from before this node's start, because the machine
	// may have restarted, and the addresses may belong to other services now.
	isValid bool
}

func (l *leases) isValid(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byName[name] != nil && l.byName[name].isValid
}

// Run empties the sets whose lifetime has ended, until ctx ends.
func (s *Sets) Run(ctx context.Context, log zerolog.Logger) {
	loop.Every(ctx, endpointset.MinLifetime, func(time.Time) {
		switch expired, err := s.expire(); {
		case err != nil:
			log.Error().
				Err(err).
				Msg("could not save that endpoint sets have expired; this node no longer uses their addresses")
		case len(expired) > 0:
			log.Warn().
				Int("sets", len(expired)).
				Str("first", slices.Min(expired)).
				Msg("endpoint sets have expired, because their controller did not renew them")
		}
	})
}

// Renew restarts the lifetime of the sets of source that have not expired.
func (s *Sets) Renew(source string) (result api.RenewedEndpointSets) {
	now := s.now()
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	for name, l := range s.leases.byName {
		if p, ok := s.keptPart(name); ok && l.isValid && p.Source == source {
			l.end = now.Add(p.Lifetime)
			result.Renewed++
		}
	}
	return result
}

// keeps reports whether this node counts the lifetime of p.
func (s *Sets) keeps(p endpointset.Part) bool {
	return p.Lifetime > 0 && p.Keeper == s.node && p.Region == s.region
}

func (s *Sets) keptPart(name string) (p endpointset.Part, ok bool) {
	parts := s.sets.Find(name)
	if i := slices.IndexFunc(parts, s.keeps); i >= 0 {
		return parts[i], true
	}
	return p, false
}

// putAndLease writes a part, and starts its lifetime if it has one.
func (s *Sets) putAndLease(name string, p endpointset.Part) error {
	s.leases.writing.RLock()
	defer s.leases.writing.RUnlock()
	if err := s.put(name, p); err != nil || p.Lifetime == 0 {
		return err
	}
	wasValid := s.leases.isValid(name)
	s.leases.mu.Lock()
	s.leases.byName[name] = &lease{end: s.now().Add(p.Lifetime), isValid: true}
	s.leases.mu.Unlock()
	if !wasValid {
		s.changed()
	}
	return nil
}

// expire empties the sets whose lifetime has ended, and returns their names.
func (s *Sets) expire() ([]string, error) {
	s.adopt()
	if len(s.endLeases()) == 0 {
		return nil, nil
	}
	s.changed()

	s.leases.writing.Lock()
	defer s.leases.writing.Unlock()
	expired := s.endLeases() // again, because a set may have been written in between
	var all errgroup.Group
	all.SetLimit(64) // concurrent changes share one write to the disk
	for _, name := range expired {
		all.Go(func() error {
			p, ok := s.keptPart(name)
			if !ok {
				return nil
			}
			return s.put(name, endpointset.Part{Region: p.Region, Source: p.Source})
		})
	}
	return expired, all.Wait()
}

// adopt gives an invalid lease to each set from before this node's start. The set's controller then has one lifetime to
// write the set again, before the other nodes learn that it is empty.
func (s *Sets) adopt() {
	if s.leases.isComplete.Swap(true) {
		return
	}
	for _, name := range s.sets.Names() {
		p, ok := s.keptPart(name)
		s.leases.mu.Lock()
		if ok && s.leases.byName[name] == nil {
			s.leases.byName[name] = &lease{end: s.now().Add(p.Lifetime)}
		}
		s.leases.mu.Unlock()
	}
}

// endLeases invalidates the leases that have ended, and returns the names of their sets. It forgets the leases of sets
// that this node no longer keeps.
func (s *Sets) endLeases() (ended []string) {
	now := s.now()
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	for name, l := range s.leases.byName {
		if _, ok := s.keptPart(name); !ok {
			delete(s.leases.byName, name)
		} else if !now.Before(l.end) {
			l.isValid = false
			ended = append(ended, name)
		}
	}
	return ended
}
