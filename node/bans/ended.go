package bans

import "time"

// ended has the versions of the bans that ended here in the last half day or more. A peer that was
// suspended, or has not noticed the end yet, must not bring them back. The zero value is empty.
type ended struct {
	recent, earlier map[string]uint64 // by prefix
	since           time.Time         // when recent began
}

const (
	keepEnded = 12 * time.Hour
	// maxEnded bounds each of the maps recent and earlier.
	maxEnded = 2 * MaxBans
)

func (e *ended) add(now time.Time, key string, version uint64) {
	e.forget(now)
	if e.recent == nil {
		e.recent = map[string]uint64{}
	}
	e.recent[key] = version
}

// forget drops what ended long ago.
func (e *ended) forget(now time.Time) {
	if now.Sub(e.since) >= keepEnded || len(e.recent) >= maxEnded {
		e.earlier = e.recent
		e.recent = nil
		e.since = now
	}
}

// has reports whether this version of a ban, or a newer one, has ended here.
func (e *ended) has(key string, version uint64) bool {
	return version <= e.recent[key] || version <= e.earlier[key]
}
