package issuance

import (
	"maps"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

const (
	// keptAfterEnd is how long records are kept of names that are no longer used, after their
	// certificate has expired or their order has failed.
	keptAfterEnd = 7 * 24 * time.Hour

	// maxAbsence is how long the scope of a node that has gone is kept. It reports it again if it
	// returns.
	maxAbsence = 6 * time.Hour
)

// ends says which records have ended, as of the last call of Clean.
type ends struct {
	now  time.Time
	used []string             // names, sorted
	seen map[string]time.Time // when each node was last seen
}

// Clean drops the records that have ended, and rejects them from now on: of names that no node uses
// any more, and of nodes that have gone. Those of used, which is sorted, stay in any case, since the
// clock may be wrong.
func (s *Store) Clean(now time.Time, used []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node := range s.scopes {
		if _, known := s.seen[node]; !known {
			s.seen[node] = now
		}
	}
	maps.DeleteFunc(s.seen, func(node string, at time.Time) bool {
		_, known := s.scopes[node]
		return !known && now.Sub(at) > 4*maxAbsence // peers have dropped it too
	})
	s.ends.Store(&ends{now: now, used: used, seen: maps.Clone(s.seen)})
	for key, value := range s.records.All() {
		if s.hasEnded(key, value) {
			s.records.Drop(key)
			s.load(key)
		}
	}
	// A Go map never shrinks.
	s.certificates = maps.Collect(maps.All(s.certificates))
	s.orders = maps.Collect(maps.All(s.orders))
	s.agenda = agenda{}
	s.recent.orders = maps.Collect(maps.All(s.recent.orders))
}

// check rejects records that have ended. load ignores what it cannot decode.
func (s *Store) check(key string, value []byte) error {
	if s.hasEnded(key, value) {
		return crdt.ErrEnded
	}
	return nil
}

func (s *Store) hasEnded(key string, value []byte) bool {
	e := s.ends.Load()
	if e == nil {
		return false
	}
	_, rest, _ := strings.Cut(key, "/")
	kind, name, _ := strings.Cut(rest, "/")
	if kind == scopeKind {
		at, known := e.seen[name]
		return known && e.now.Sub(at) > maxAbsence
	}
	if has(e.used, name) {
		return false
	}
	switch kind {
	case certificateKind:
		c, err := decode[Certificate](value)
		return err == nil && e.now.After(c.Until.Add(keptAfterEnd))
	case orderKind:
		_, has := s.records.Get(strings.Replace(key, "/"+orderKind+"/", "/"+certificateKind+"/", 1))
		o, err := decode[Order](value)
		return err == nil && !has && e.now.After(later(later(o.Begun, o.Retry), o.Requested).Add(keptAfterEnd))
	}
	return false
}
