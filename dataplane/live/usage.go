package live

import "time"

// usage is when the upstream was last used. It is found by looking at counters, so that it costs requests nothing.
type usage struct {
	usedAt time.Time
	// requests is the upstream's total number of requests at usedAt.
	requests uint64
}

// look notes how many requests there were in all, and whether some are in progress.
func (u *usage) look(now time.Time, requests uint64, busy bool) {
	if u.usedAt.IsZero() || busy || requests != u.requests {
		u.usedAt = now
		u.requests = requests
	}
}

// Look is called ten times a second with the number of requests so far, whether some are in progress, and whether an
// endpoint runs as far as is known.
func (g *WaitingRoom) Look(now time.Time, requests uint64, busy, runs bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.look(now, requests, busy || g.isWanted(now))
	if !runs && !g.IsClosed() {
		g.probeOnce = true // the endpoints may only be new
		g.close(now)
	}
}

// Rest closes the gate if the upstream has not been used for idle, so that it can be stopped. Otherwise it returns how long
// ago that was.
func (g *WaitingRoom) Rest(
	now time.Time,
	idle time.Duration,
	requests uint64,
	busy bool,
) (used time.Duration, rests bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.look(now, requests, busy || g.isWanted(now))
	used = now.Sub(g.usedAt)
	if used < idle {
		return used, false
	}
	g.close(now)
	return used, true
}
