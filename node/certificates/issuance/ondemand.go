package issuance

import (
	"errors"
	"fmt"
	"time"
)

// A name on demand is a name that an application has allowed at a handshake. It has no record of its own, so that it
// takes no more room than any other name. Until it has a certificate, its Order says when it was requested.

const (
	// MaxRequests is how many names on demand may be without a certificate.
	MaxRequests = 10_000

	// BudgetWindow is the period for which View.NewNames counts. Let's Encrypt limits the orders of this period.
	BudgetWindow = 3 * time.Hour

	// ordersPerFailure is how many orders the CA counts for a failed validation, because the client tries a second challenge.
	ordersPerFailure = 2

	// maxRefusalWait is the longest time until the application is asked again about a renewal that it has refused.
	maxRefusalWait = 24 * time.Hour

	// forgetLead is how far the version of a forgotten name jumps. The tombstone then beats whatever a node writes
	// while it is cut off. Versions of certificates on demand are Unix times, so this is about eight years.
	forgetLead = 1 << 28
)

// Errors of Request and PrepareForget.
var (
	ErrNoRoom  = errors.New(noRoom)
	ErrBacklog = fmt.Errorf("%d allowed names have no certificate, so no further name is accepted", MaxRequests)
	ErrUnknown = errors.New("the mesh has no certificate and no request for this name")
)

// A Demand is the state of a name on demand.
type Demand struct {
	Name string
	// Life describes the name's certificate. It is zero if there is no certificate.
	Life    Life
	Order   Order // the last order or request
	Pending bool  // it has no certificate, and an order is running or will follow without another handshake
}

// HasCertificate reports whether the name has a certificate, which may have expired.
func (d Demand) HasCertificate() bool { return !d.Life.Until.IsZero() }

// Demand returns the state of one name.
func (s *Store) Demand(now time.Time, name string) Demand {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.demand(now, name)
}

func (s *Store) demand(now time.Time, name string) Demand {
	c, has := s.certificates[name]
	o := s.order(now, name)
	return Demand{Name: name, Life: c, Order: o, Pending: !has && o.isRequested(now) && !o.Parked}
}

// isRequested reports whether a handshake has asked for the first certificate within the last week.
func (o Order) isRequested(now time.Time) bool {
	return !o.Requested.IsZero() && now.Sub(o.Requested) <= keptAfterEnd
}

// EachDemand calls do for each name that has a certificate or a request, in any order. do must not use the Store.
func (s *Store) EachDemand(now time.Time, do func(Demand)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.certificates {
		do(s.demand(now, name))
	}
	for name, o := range s.orders {
		if _, has := s.certificates[name]; !has && o.isRequested(now) {
			do(s.demand(now, name))
		}
	}
}

// Request records that the application has allowed name at a handshake, so that its owner orders a certificate. The
// wait after a failed order stays in force.
func (s *Store) Request(now time.Time, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.demand(now, name)
	if d.HasCertificate() || d.Pending {
		return nil
	}
	if !d.Order.isRequested(now) {
		if s.IsFull() {
			return ErrNoRoom
		}
		if s.hasBacklog(now) {
			return ErrBacklog
		}
	}
	o := d.Order
	o.Requested = now.UTC().Round(0)
	o.Parked = false
	s.put(orderKind, name, encode(o))
	return nil
}

// hasBacklog reports whether MaxRequests names wait for their first certificate. The caller holds s.mu.
func (s *Store) hasBacklog(now time.Time) bool {
	// Each certificate has an order, so no more names than this difference can be waiting.
	if len(s.orders)-len(s.certificates) < MaxRequests {
		return false
	}
	requests := 0
	for name, o := range s.orders {
		if _, has := s.certificates[name]; !has && o.isRequested(now) {
			requests++
		}
	}
	return requests >= MaxRequests
}

// isNew reports whether the next order for name is the first order of a name on demand. The caller holds s.mu.
func (s *Store) isNew(name string) bool {
	_, has := s.certificates[name]
	return !has && !s.orders[name].Requested.IsZero()
}

// budgetUsed returns how many recent orders of new names on demand the record stands for. An order that has not
// reached the CA does not count there either.
func (o Order) budgetUsed(now time.Time) int {
	if o.Requested.IsZero() || now.Sub(o.Begun) >= BudgetWindow || o.Begun.After(now.Add(maxSkew)) {
		return 0
	}
	used := 0
	if o.Running || o.succeeded() {
		used++
	}
	// Only the start of the last order is known. Each earlier failure is older by at least the wait that has followed it.
	age := now.Sub(o.Begun)
	for failure := o.Failures; failure > 0; failure-- {
		if used > 0 {
			age += refusalWait(failure)
		}
		if age >= BudgetWindow {
			break
		}
		used += ordersPerFailure
	}
	return used
}

// IsBudgetSpent reports whether the mesh has placed as many orders for new names on demand as newNames allows.
func (s *Store) IsBudgetSpent(now time.Time, newNames int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.limits(now).isBudgetSpent(newNames)
}

func (l limits) isBudgetSpent(newNames int) bool { return newNames > 0 && l.newNames >= newNames }

// BeginOnDemand is like Begin, for a name on demand. It returns false if the name was forgotten. The order takes back an
// earlier refusal.
func (s *Store) BeginOnDemand(now time.Time, view View, name string) (begun time.Time, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.demand(now, name)
	if !d.HasCertificate() && !d.Pending {
		return time.Time{}, false
	}
	begun, ok = s.begin(now, view, name)
	if c, has := s.Certificate(name); ok && has && c.Refused {
		c.Refused = false
		c.RefusedSince = time.Time{}
		s.put(certificateKind, name, encode(c))
	}
	return begun, ok
}

// SucceedOnDemand is like Succeed, for a name on demand. It discards the certificate and returns false if the name was
// forgotten during the order.
func (s *Store) SucceedOnDemand(self, name string, c Certificate) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, ok := s.orders[name]
	if !ok {
		return false
	}
	c.OnDemand = true
	// The version is a time, so that this certificate beats the refusals and the deletion of an older certificate.
	key := s.key(certificateKind, name)
	s.records.Put(key, unixVersion(c.Ordered), encode(c))
	s.load(key)
	s.put(orderKind, name, encode(Order{Node: self, Begun: c.Ordered, Requested: last.Requested}))
	return true
}

func unixVersion(t time.Time) uint64 { return uint64(max(t.Unix(), 0)) }

// Refuse records that the application no longer allows name. A certificate is still served until it expires, and its
// renewal is due again within a day. A request without a certificate is deleted.
func (s *Store) Refuse(now time.Time, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, ok := s.Certificate(name)
	if !ok {
		s.remove(orderKind, name)
		return
	}
	if c.RefusedSince.IsZero() {
		c.RefusedSince = now.UTC().Round(0)
	}
	c.Refused = true
	c.Renew = now.Add(min(maxRefusalWait, c.Until.Sub(c.From)/6)).UTC().Round(0)
	s.put(certificateKind, name, encode(c))
}

// Expire deletes name if the application has refused it and its certificate has expired. A newer certificate at
// another node is not affected.
func (s *Store) Expire(now time.Time, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.certificates[name]; c.Refused && !now.Before(c.Until) {
		s.remove(certificateKind, name)
		s.remove(orderKind, name)
	}
}

// PrepareForget returns a message for Merge that deletes name, even if a node that is cut off renews it meanwhile. It
// changes nothing itself, so the caller can save the change first.
func (s *Store) PrepareForget(now time.Time, name string) (change []byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := s.demand(now, name); !d.HasCertificate() && !d.Order.isRequested(now) {
		return nil, ErrUnknown
	}
	for _, kind := range []string{certificateKind, orderKind} {
		key := s.key(kind, name)
		version := max(s.records.Version(key), unixVersion(now)) + forgetLead
		change = append(change, s.records.PrepareDelete(key, version)...)
	}
	return change, nil
}

// remove deletes a record on all nodes. The caller holds s.mu.
func (s *Store) remove(kind, name string) {
	key := s.key(kind, name)
	s.records.Delete(key)
	s.load(key)
}
