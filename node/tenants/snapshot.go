package tenants

import "github.com/meshgw/meshgw/internal/state/saved"

// BackupSnapshot returns all entries for a backup. Changes wait meanwhile, so that the snapshot has either all entries
// of a change or none. Requests do not wait.
func (s *Store) BackupSnapshot() saved.Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return saved.Snapshot{File: s.File.Name(), Data: s.Values().Snapshot(), Count: new(s.index.tenants)}
}
