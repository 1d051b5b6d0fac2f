package issuance

import (
	"encoding/pem"
	"errors"
	"strings"
	"time"
)

// replacedKind is the kind of the records of Replaced, by name. That without a name is the account's.
const replacedKind = "replaced"

// Replaced is a certificate that is ordered anew because somebody else may have its key, or the
// account. It is replicated as JSON.
type Replaced struct {
	At      time.Time `json:"at"`                // when the operator asked for it
	Ordered time.Time `json:"ordered,omitzero"`  // Life.Ordered of the old certificate
	Until   time.Time `json:"until,omitzero"`    // when the old certificate expires
	Leaf    []byte    `json:"leaf,omitempty"`    // the old certificate, DER
	Key     string    `json:"key,omitempty"`     // its key, PEM; secret. Empty once the authority has answered
	Revoked time.Time `json:"revoked,omitzero"`  // when the authority revoked it, or closed the account
	Problem string    `json:"problem,omitempty"` // why it did not
}

// IsDone reports whether the authority has answered about the old certificate.
func (r Replaced) IsDone() bool { return r.Key == "" }

// ErrTooMany is returned if there is no room to remember the old certificates.
var ErrTooMany = errors.New("there are too many certificates to remember the old ones until they are revoked")

// Replace has all valid certificates ordered anew, and new orders placed with another account. The old
// certificates stay in use until the new ones are there.
func (s *Store) Replace(now time.Time, account string) error {
	change, err := s.PrepareReplace(now, account)
	if err != nil {
		return err
	}
	return s.Merge(change)
}

// PrepareReplace returns a message for Merge that has the effect of Replace, and changes nothing itself. The
// caller can therefore save the change first.
func (s *Store) PrepareReplace(now time.Time, account string) (change []byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	const (
		room  = 2 << 10 // bytes for a certificate without its chain, and its key
		spare = 4096    // records that other nodes may write at the same time
	)
	entries, bytes := s.records.Size()
	hasTooManyEntries := entries+len(s.certificates) > 3*MaxNames-spare
	hasTooManyBytes := bytes+len(s.certificates)*room > maxBytes/10*9
	if hasTooManyEntries || hasTooManyBytes {
		return nil, ErrTooMany
	}
	put := func(kind, name string, value []byte) {
		change = append(change, s.records.PreparePut(s.prefix+kind+"/"+name, 0, value)...)
	}
	now = now.UTC().Round(0)
	for name := range s.certificates {
		c, ok := s.Certificate(name)
		if !ok || now.After(c.Until) {
			continue
		}
		old := Replaced{At: now, Ordered: c.Ordered, Until: c.Until, Key: c.Key}
		if leaf, _ := pem.Decode([]byte(c.Chain)); leaf != nil {
			old.Leaf = leaf.Bytes
		}
		put(replacedKind, name, encode(old))
		c.Renew = now
		put(certificateKind, name, encode(c))
	}
	put(replacedKind, "", encode(Replaced{At: now, Key: s.Account()}))
	put(accountKind, "", []byte(account))
	return change, nil
}

// ReplacedAccount returns the account before the last Replace; false if there was none.
func (s *Store) ReplacedAccount() (r Replaced, ok bool) {
	value, ok := s.records.Get(s.prefix + replacedKind + "/")
	if !ok {
		return r, false
	}
	r, err := decode[Replaced](value)
	return r, err == nil
}

// ReplacedCertificates returns what the last Replace has to replace, by name.
func (s *Store) ReplacedCertificates() map[string]Replaced {
	account, _ := s.ReplacedAccount()
	all := map[string]Replaced{}
	for key, value := range s.records.All() {
		name, is := strings.CutPrefix(key, s.prefix+replacedKind+"/")
		if !is || name == "" {
			continue
		}
		if r, err := decode[Replaced](value); err == nil && r.At.Equal(account.At) {
			all[name] = r
		}
	}
	return all
}

// SetRevoked records the answer of the authority about an old certificate, or about the old account if
// name is empty. problem is empty if it was revoked.
func (s *Store) SetRevoked(now time.Time, name string, r Replaced, problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.Leaf = nil
	r.Key = ""
	r.Problem = problem
	if problem == "" {
		r.Revoked = now.UTC().Round(time.Second)
	}
	s.put(replacedKind, name, encode(r))
}

// ForgetReplaced deletes the records of the last Replace.
func (s *Store) ForgetReplaced() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.records.All() {
		if strings.HasPrefix(key, s.prefix+replacedKind+"/") {
			s.records.Delete(key)
			s.load(key)
		}
	}
}

// OrderingSince reports whether an order that began before t is still in progress.
func (s *Store) OrderingSince(now, t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.orders {
		if o.Running && o.Begun.Before(t) && now.Before(o.Begun.Add(MaxOrderTime)) {
			return true
		}
	}
	return false
}
