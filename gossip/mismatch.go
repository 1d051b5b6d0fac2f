package gossip

import (
	"sync"
	"time"
)

// Hashes also differ while a change is on its way. A repair is then useless, and for a large State it costs much more than
// the change. Such a State is repaired only when a mismatch lasts.

const (
	mismatchSettleTime = time.Second      // how long a replica must differ without any change arriving
	maxMismatchTime    = 10 * time.Second // after this time, a replica is repaired even if changes keep arriving
)

// A costlyState is a State that says when it is too large to be repaired at every mismatch.
type costlyState interface {
	IsCostlyToRepair() bool
}

// mismatch remembers the comparisons that have failed since a replica last matched a peer. It is safe for concurrent use.
type mismatch struct {
	mu      sync.Mutex // guards the fields below
	began   time.Time  // zero after a match or a repair
	own     uint64     // the hash of the replica at the last comparison
	ownFrom time.Time  // the first comparison with that hash
}

// lasts records a failed comparison of a replica with the hash own, and reports whether a repair is due.
func (m *mismatch) lasts(now time.Time, own uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.began.IsZero() || own != m.own {
		m.own = own
		m.ownFrom = now
	}
	if m.began.IsZero() {
		m.began = now
	}
	if now.Sub(m.ownFrom) < mismatchSettleTime && now.Sub(m.began) < maxMismatchTime {
		return false
	}
	m.began = time.Time{}
	return true
}

func (m *mismatch) end() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.began = time.Time{}
}

// mayPostponeRepair reports whether the State is large, and the replica has been in sync since the node started.
func (r *replica) mayPostponeRepair() bool {
	select {
	case <-r.synced:
		state, ok := r.state.(costlyState)
		return ok && state.IsCostlyToRepair()
	default:
		return false
	}
}
