package dataplane

import (
	"context"
	"math"
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
)

// AwaitWanted returns the names of the on-demand upstreams that have to be started because requests wait for them. It
// returns as soon as there is a new one, and then ten times a second. It returns nil if ctx ends first.
func (s *Server) AwaitWanted(ctx context.Context) []string {
	select {
	case all := <-s.wanted:
		return all
	case <-s.regions.StartWanted():
		return needingStart(time.Now(), s.regions.AwakeWithTrial(s.table.Load()))
	case <-ctx.Done():
		return nil
	}
}

// lookAtOnDemand notes which on-demand upstreams are in use, probes the upstreams that are starting or restarting, and
// reports the former to AwaitWanted.
func (s *Server) lookAtOnDemand(now time.Time, table *live.Table) {
	awake := s.regions.AwakeWithTrial(table)
	for _, u := range awake {
		if u.OnDemand != nil {
			u.LookAtUse(now)
		}
		if u.OnDemand != nil || u.RestartWait > 0 {
			s.regions.ProbeStart(now, u, s.draining.Load())
		}
	}
	if wanted := needingStart(now, awake); wanted != nil {
		select {
		case s.wanted <- wanted:
		default: // the next tick reports them
		}
	}
}

func needingStart(now time.Time, upstreams []*live.Upstream) (names []string) {
	for _, u := range upstreams {
		if u.OnDemand != nil && u.Shared.WaitingRoom.NeedsStart(now) {
			names = append(names, u.Name)
		}
	}
	return names
}

// Hold makes all new requests for an on-demand upstream wait until Release, even if its endpoints still answer. It also
// applies to an upstream that a later table adds.
func (s *Server) Hold(upstream string) {
	s.regions.Hold(upstream)
	s.eachOnDemand(upstream, func(u *live.Upstream) { u.Suspend(time.Now()) })
}

// Release ends a Hold, because the upstream is starting. Requests go on as soon as an endpoint passes its probe.
func (s *Server) Release(upstream string) {
	s.regions.Release(upstream)
	now := time.Now()
	s.eachOnDemand(upstream, func(u *live.Upstream) {
		u.Shared.WaitingRoom.Expect(now.Add(max(u.OnDemand.Wait, minLateStart)))
		s.regions.ProbeStart(now, u, s.draining.Load())
	})
}

// Runs reports whether an endpoint of an on-demand upstream passes its probe before ctx ends, even during a Hold.
func (s *Server) Runs(ctx context.Context, upstream string) bool {
	u := s.table.Load().UpstreamByName[upstream]
	return u != nil && s.regions.Runs(ctx, u)
}

// SetCause notes why an upstream that is started on demand does not start; empty = nothing is wrong.
func (s *Server) SetCause(upstream, cause string) {
	s.eachOnDemand(upstream, func(u *live.Upstream) { u.Shared.WaitingRoom.SetCause(cause) })
}

// Rest notes that an upstream which is started on demand can be stopped, if it has not been used for idle. It returns
// the time since the last use. After Rest was successful, the next request waits for the start.
func (s *Server) Rest(upstream string, idle time.Duration) (used time.Duration, rests bool) {
	now := time.Now()
	// These results apply if this node does not know the upstream.
	used = math.MaxInt64
	rests = true
	s.eachOnDemand(upstream, func(u *live.Upstream) {
		usedHere, restsHere := u.Rest(now, idle)
		used = min(used, usedHere)
		rests = rests && restsHere
	})
	return used, rests
}

// eachOnDemand calls do for the upstream of that name, and for the one on trial.
func (s *Server) eachOnDemand(name string, do func(*live.Upstream)) {
	table := s.table.Load()
	if table == nil {
		return // features are prepared before the first table is published
	}
	for _, u := range table.Maintained() {
		if u.Name == name && u.OnDemand != nil {
			do(u)
		}
	}
}

// The states of an upstream that is started on demand.
const (
	Running  = "running"
	Asleep   = "asleep" // it does not run, and no request needs it
	Starting = "starting"
	Failing  = "failing" // it fails to start
)

// OnDemandStatus is the state of an upstream that is started on demand.
type OnDemandStatus struct {
	Upstream string
	State    string
	Since    time.Time // zero = it has always run, as far as is known
	Reason   string    // why it does not start
}

// OnDemand returns the state of all upstreams that are started on demand.
func (s *Server) OnDemand() (all []OnDemandStatus) {
	now := time.Now()
	for _, u := range s.table.Load().Upstreams {
		if u.OnDemand != nil {
			status := onDemandStatus(now, u.Standby(now), max(u.OnDemand.Wait, minLateStart))
			status.Upstream = u.Name
			all = append(all, status)
		}
	}
	return all
}

// minLateStart is the time after which a start seems to have failed, if requests don't wait that long.
const minLateStart = 30 * time.Second

// onDemandStatus judges a gate. An upstream that runs later than late after the call has failed to start.
func onDemandStatus(now time.Time, g live.WaitingRoomStatus, late time.Duration) OnDemandStatus {
	status := OnDemandStatus{State: Starting, Since: g.Since}
	switch {
	case !g.Closed:
		status.State = Running
	case !g.Wanted:
		status.State = Asleep
	case g.Cause != "":
		status.State = Failing
		status.Reason = "the call that starts it failed: " + g.Cause
	case now.Sub(g.Since) > late:
		status.State = Failing
		status.Reason = "it was started, but takes no requests"
	}
	return status
}
