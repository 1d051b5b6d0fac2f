package issuance

// DateAccount makes an account without a date count as the oldest, and reports whether that has changed the Store.
// Call it only after the Store has caught up with the mesh, which may have replaced the account.
func (s *Store) DateAccount() (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	record := s.key(accountKind, "")
	changed = s.records.DateAsOldest(record)
	if changed {
		s.load(record)
	}
	return changed
}
