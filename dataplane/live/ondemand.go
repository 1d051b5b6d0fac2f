package live

import "time"

// requests returns how many requests u has had, and whether some are in progress.
func (u *Upstream) requests() (all uint64, busy bool) {
	t := &u.Shared.Traffic
	all = t.ForwardedIn.Load()
	for p := range t.FromClients {
		all += t.FromClients[p].Load()
	}
	for _, e := range u.Endpoints {
		busy = busy || e.State.Inflight() > 0
	}
	return all, busy
}

// Rest notes that an upstream which is started on demand can be stopped, if it has not been used for idle. Otherwise it
// returns how long ago that was.
func (u *Upstream) Rest(now time.Time, idle time.Duration) (used time.Duration, rests bool) {
	requests, busy := u.requests()
	if used, rests = u.Shared.WaitingRoom.Rest(now, idle, requests, busy); rests {
		u.Suspend(now)
	}
	return used, rests
}

// Suspend makes the requests for an on-demand upstream wait, and closes its idle connections.
func (u *Upstream) Suspend(now time.Time) {
	u.Shared.WaitingRoom.Suspend(now)
	for _, e := range u.Endpoints {
		e.Sweep(now.Add(time.Hour))
	}
}

// LookAtUse notes whether u, which is started on demand, is in use, and whether its endpoints have ended. It is called ten
// times a second.
func (u *Upstream) LookAtUse(now time.Time) {
	requests, busy := u.requests()
	health, _ := u.LocalBalancer.Health()
	u.Shared.WaitingRoom.Look(now, requests, busy, health > 0 || u.Direct)
}

// isAsleep reports whether u is started on demand and not known to run. Planner.ProbeStart then takes the place of its
// health checks.
func (u *Upstream) isAsleep() bool { return u.OnDemand != nil && u.Shared.WaitingRoom.IsClosed() }

// Successor returns the upstream of p that has taken the place of u, or nil if u was removed.
func (p *Table) Successor(u *Upstream) *Upstream {
	if p.Trial != nil && u.Trial != "" {
		if next := p.Trial.Live.UpstreamByName[u.Name]; next != nil {
			return next
		}
	}
	return p.UpstreamByName[u.Name]
}

// Standby returns the state of an upstream that is started on demand.
func (u *Upstream) Standby(now time.Time) WaitingRoomStatus { return u.Shared.WaitingRoom.Status(now) }
