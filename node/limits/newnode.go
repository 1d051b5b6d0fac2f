package limits

import (
	"context"
	"time"
)

// MeshSecret returns the secret of the mesh. It creates the secret if the mesh has none.
func (s *State) MeshSecret() []byte {
	s.createSecret()
	return s.secret.Load()[:]
}

// AwaitRecords returns when the engine has all records that have arrived so far, or when ctx ends. Run must be running.
func (l *Limiter) AwaitRecords(ctx context.Context) {
	// The channel holds one signal. Once the third is accepted, recordsLoop has finished the work for the first.
	for range 3 {
		select {
		case l.state.changed <- struct{}{}:
		case <-l.ended:
		case <-ctx.Done():
		}
	}
}

// NewEmptyState returns a State that has no entries and no disk, for checking a snapshot.
func NewEmptyState(now func() time.Time) *State { return newState(now) }
