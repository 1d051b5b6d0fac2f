package issuance

import "time"

// Account returns the PEM key of the mesh's account at the authority; empty if there is none.
func (s *Store) Account() string {
	key, _ := s.records.Get(s.key(accountKind, ""))
	return string(key)
}

// SetAccount sets the key of the account, unless another node has set a key meanwhile. It returns the key to use.
// If two nodes create an account before they meet, the older account wins.
func (s *Store) SetAccount(now time.Time, key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	record := s.key(accountKind, "")
	s.records.PutDated(record, now, []byte(key))
	s.load(record)
	return s.Account()
}
