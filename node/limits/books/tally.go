package books

import (
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

const (
	tallyShards = 32

	// maxIdleShard is for how many keys a shard keeps its memory after a second with few keys.
	maxIdleShard = 1024
)

// tally has the counts of the current second. Its maps keep their memory, so a request does not allocate.
type tally [tallyShards]tallyShard

type tallyShard struct {
	mu     sync.Mutex // guards the rest
	byKey  map[quota.Key]count
	widest int // the most keys that byKey has had

	noted    map[quota.Key]uint64 // the hash of each key's latest terms
	newTerms []datedHeading       // for the next seal

	usedUp map[quota.Key]struct{} // the keys of NoteUsedUp
}

// A datedHeading has the time of the first request under its terms. That time orders the rows of a statement, which the
// time of the seal could not do for two rows that begin within one second.
type datedHeading struct {
	statement.Heading
	since time.Time
}

type count struct {
	limit     *quota.Limit
	amount    int64
	estimated int64 // a part of the amount
}

// maxAmount bounds one amount, so that a sum cannot overflow.
const maxAmount = 1 << 40

// Count adds an amount to the use of a key.
func (b *Books) Count(l *quota.Limit, k quota.Key, amount int64) {
	b.tally.add(k, count{limit: l, amount: min(max(amount, -maxAmount), maxAmount)})
}

// CountEstimate says that an amount which Count has got is an estimate.
func (b *Books) CountEstimate(l *quota.Limit, k quota.Key, amount int64) {
	b.tally.add(k, count{limit: l, estimated: min(amount, maxAmount)})
}

func (t *tally) add(k quota.Key, c count) {
	s := &t[k%tallyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[quota.Key]count{}
	}
	earlier := s.byKey[k]
	c.amount += earlier.amount
	c.estimated += earlier.estimated
	s.byKey[k] = c
}

// NoteUsedUp says that a request of a key was rejected until the end of the period.
func (b *Books) NoteUsedUp(k quota.Key) {
	s := &b.tally[k%tallyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.usedUp == nil {
		s.usedUp = map[quota.Key]struct{}{}
	}
	s.usedUp[k] = struct{}{}
}

// takeUsedUp returns the keys that NoteUsedUp has got since the last call.
func (t *tally) takeUsedUp() (keys []quota.Key) {
	for i := range t {
		s := &t[i]
		s.mu.Lock()
		keys = slices.AppendSeq(keys, maps.Keys(s.usedUp))
		s.usedUp = nil
		s.mu.Unlock()
	}
	return keys
}

// amountOf returns what was counted for a key since the last drain.
func (t *tally) amountOf(k quota.Key) int64 {
	s := &t[k%tallyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byKey[k].amount
}

var termsSeed = maphash.MakeSeed()

// Note records the terms under which a key's request is admitted. It allocates only if they are new.
func (b *Books) Note(k quota.Key, terms billing.Terms) {
	hash := maphash.Comparable(termsSeed, terms)
	s := &b.tally[k%tallyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.noted[k] == hash {
		return
	}
	if s.noted == nil {
		s.noted = map[quota.Key]uint64{}
	}
	s.noted[k] = hash
	s.newTerms = append(s.newTerms, datedHeading{statement.Heading{Terms: terms, Key: uint64(k)}, b.wallTime()})
}

// noteAgain makes the terms of a key's next request count as new, so that a new row gets a heading of its own.
func (t *tally) noteAgain(k quota.Key) {
	s := &t[k%tallyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.noted, k)
}

// hasNewTerms reports whether the next seal writes a heading for a key.
func (t *tally) hasNewTerms(k quota.Key) bool {
	s := &t[k%tallyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.newTerms, func(h datedHeading) bool { return h.Key == uint64(k) })
}

// hasNewTermsOf reports whether the next seal writes a heading for a tenant.
func (t *tally) hasNewTermsOf(tenant string) bool {
	for i := range t {
		s := &t[i]
		s.mu.Lock()
		hasSome := slices.ContainsFunc(s.newTerms, func(h datedHeading) bool { return h.Tenant == tenant })
		s.mu.Unlock()
		if hasSome {
			return true
		}
	}
	return false
}

// takeTerms returns the headings for the terms that are new since the last call.
func (t *tally) takeTerms() (headings []datedHeading) {
	for i := range t {
		s := &t[i]
		s.mu.Lock()
		headings = append(headings, s.newTerms...)
		s.newTerms = nil
		s.mu.Unlock()
	}
	return headings
}

// forgetTerms frees the memory of the keys that have expired.
func (t *tally) forgetTerms(hasExpired func(quota.Key) bool) {
	for i := range t {
		s := &t[i]
		s.mu.Lock()
		maps.DeleteFunc(s.noted, func(k quota.Key, _ uint64) bool { return hasExpired(k) })
		s.mu.Unlock()
	}
}

func (t *tally) of(k quota.Key) int64 {
	s := &t[k%tallyShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byKey[k].amount
}

// drain passes all counts to take, and starts again from zero.
func (t *tally) drain(take func(quota.Key, count)) {
	for i := range t {
		t[i].drain(take)
	}
}

func (s *tallyShard) drain(take func(quota.Key, count)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, c := range s.byKey {
		take(k, c)
	}
	s.widest = max(s.widest, len(s.byKey))
	if s.widest > maxIdleShard && len(s.byKey) < s.widest/8 { // a Go map never shrinks
		s.byKey = nil
		s.widest = 0
	}
	clear(s.byKey)
}
