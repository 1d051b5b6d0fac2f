package issuance

import (
	"fmt"
	"time"
)

// PrepareImport returns a message for Merge that stores certificates by name, and the names that it stores. A name
// keeps its certificate unless isBetter prefers the new one. PrepareImport changes nothing itself, so the caller can save
// the change first. The error is ErrNoRoom if the certificates do not fit.
func (s *Store) PrepareImport(
	now time.Time,
	certificates map[string]Certificate,
	isBetter func(now time.Time, c, old Certificate) bool,
) (change []byte, stored []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entries, bytes := s.records.Size()
	for name, c := range certificates {
		old, has := s.Certificate(name)
		if has && !isBetter(now, c, old) {
			continue
		}
		value := encode(c)
		if len(value) > maxCertificate {
			return nil, nil, fmt.Errorf(
				"the certificate of %s has %d bytes, and at most %d are allowed",
				name,
				len(value),
				maxCertificate,
			)
		}
		if !has {
			entries += 2
			bytes += len(value)
		}
		if !has && (entries > 2*MaxNames || bytes > maxBytes/10*9) {
			return nil, nil, ErrNoRoom
		}
		// The version is a time, as in SucceedOnDemand. The empty order ends the waits after earlier failures.
		change = append(change, s.records.PreparePut(s.key(certificateKind, name), unixVersion(now), value)...)
		change = append(change, s.records.PreparePut(s.key(orderKind, name), 0, encode(Order{}))...)
		stored = append(stored, name)
	}
	return change, stored, nil
}
