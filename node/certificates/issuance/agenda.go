package issuance

import (
	"slices"
	"time"
)

// agendaPeriod is how far the agenda looks ahead. All names are examined once in this period.
const agendaPeriod = time.Hour

// agenda has the names that may need an order before its horizon. A change of one name updates only that name.
type agenda struct {
	names   map[string]struct{} // nil until Agenda is called
	horizon time.Time
}

// Agenda returns the sorted names that Plan has to consider: those whose certificate is due soon or has expired, those
// that a handshake has requested, and those of listed that have no certificate.
func (s *Store) Agenda(now time.Time, listed []string) (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if left := s.agenda.horizon.Sub(now); left <= lookInterval || left > agendaPeriod {
		s.agenda = agenda{names: map[string]struct{}{}, horizon: now.Add(agendaPeriod)}
		for name := range s.certificates {
			s.updateAgenda(name)
		}
		for name := range s.orders {
			s.updateAgenda(name)
		}
	}
	for name := range s.agenda.names {
		names = append(names, name)
	}
	for _, name := range listed {
		if _, has := s.certificates[name]; !has {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// updateAgenda adds or removes one name. The caller holds s.mu.
func (s *Store) updateAgenda(name string) {
	if s.agenda.names == nil {
		return
	}
	o := s.orders[name]
	isOpen := !o.Requested.IsZero() && !o.Parked
	if c, has := s.certificates[name]; has {
		isOpen = earlier(c.Renew, c.Until).Before(s.agenda.horizon)
	}
	if isOpen {
		s.agenda.names[name] = struct{}{}
	} else {
		delete(s.agenda.names, name)
	}
}
