package discovery

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// familyDelay is how long the addresses of one family wait for those of the other. Some name servers
	// never answer a query for AAAA.
	familyDelay = 250 * time.Millisecond
	// fullNameTimeout limits the queries for each full name, so that a silent search domain leaves time for the next.
	fullNameTimeout = 12 * time.Second
)

var (
	errNoName    = errors.New("no such name")
	errNoRecords = errors.New("the name has no records of this type")
)

// answer is the result of the query for one full name and type.
type answer[T any] struct {
	records  []T
	validFor time.Duration
	noName   bool  // the code is NXDOMAIN
	err      error // not nil if there is no definite answer
}

// search looks for the records of a name in each of its search domains.
type search[T any] struct {
	fullNames []string // in the order of resolv.conf
	types     []uint16
	source    string // the full name that has supplied the caller's records; empty if there is none

	// query must return when ctx ends.
	query func(ctx context.Context, fullName string, recordType uint16) answer[T]
	// progress gets the records of one type if the answer for another type is more than familyDelay behind.
	progress func(finding[T])
}

// run tries the full names in order, and returns the answers of the first that has records. It stops at the source if
// that has no definite answer, because a later full name may belong to another service. It skips the failures of other
// full names, because systemd-resolved always fails some.
func (s *search[T]) run(ctx context.Context) finding[T] {
	var failure error
	absence := errNoName
	for _, fullName := range s.fullNames {
		f, exists := s.try(ctx, fullName)
		switch {
		case f.answers.hasRecords(), f.err != nil && fullName == s.source:
			return f
		case f.err != nil && ctx.Err() != nil:
			return finding[T]{err: f.err}
		case exists:
			absence = errNoRecords
		}
		failure = cmp.Or(failure, f.err)
	}
	if failure != nil && !slices.Contains(s.fullNames, s.source) {
		return finding[T]{err: failure} // the full name that has failed may be the one with the records
	}
	absent := finding[T]{source: s.source, answers: byType[T]{}, err: absence}
	for _, recordType := range s.types {
		absent.answers[recordType] = nil
	}
	return absent
}

// try queries all types of a full name at the same time. exists reports whether an answer had the code NOERROR.
func (s *search[T]) try(ctx context.Context, fullName string) (f finding[T], exists bool) {
	var queries sync.WaitGroup
	defer queries.Wait()
	ctx, cancel := context.WithTimeout(ctx, fullNameTimeout)
	defer cancel()
	type typedAnswer struct {
		answer[T]
		recordType uint16
	}
	arrived := make(chan typedAnswer, len(s.types))
	for _, recordType := range s.types {
		queries.Go(func() { arrived <- typedAnswer{s.query(ctx, fullName, recordType), recordType} })
	}
	f = finding[T]{source: fullName, answers: byType[T]{}}
	var overdue <-chan time.Time
	for missing := len(s.types); missing > 0; {
		select {
		case a := <-arrived:
			missing--
			if a.err != nil {
				f.err = cmp.Or(f.err, a.err)
				continue
			}
			f.answers[a.recordType] = a.records
			f.validFor = a.validFor
			exists = exists || !a.noName
			// Only the first type counts here, because some servers answer NXDOMAIN for AAAA although there is an A record.
			isUnlikely := a.noName && a.recordType == s.types[0] && fullName != s.source
			if len(a.records) > 0 || isUnlikely {
				overdue = time.After(familyDelay)
			}
		case <-overdue:
			if !f.answers.hasRecords() {
				return f, exists // otherwise a server that ignores AAAA would cost a timeout in each search domain
			}
			partial := f
			partial.answers = maps.Clone(f.answers)
			s.progress(partial)
		}
	}
	return f, exists
}
