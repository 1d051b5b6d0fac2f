package issuance

// SetUndatedAccount stores an account without a date, as releases up to 0.6.0 did.
func (s *Store) SetUndatedAccount(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.put(accountKind, "", []byte(key))
}
