package ondemand

import (
	"context"
	"slices"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

const (
	// maxShutdown is how long a service may go on answering after the call that stops it has returned. Many schedulers
	// only accept the order, and a request that reached the service meanwhile would die with it.
	maxShutdown = 5 * time.Second

	shutdownProbe = 500 * time.Millisecond // a probe that takes longer counts as failed
	shutdownPause = 100 * time.Millisecond // between two probes
)

// stop runs one round at the responsible node: it stops the upstream if it runs and no node uses it.
func (s *Starter) stop(ctx context.Context, upstream string, d *routetable.CompiledOnDemand) {
	pause := s.stopIfIdle(ctx, upstream, d)
	s.updateStop(upstream, func(st *stop) { st.endRound(time.Now().Add(pause)) })
}

// stopIfIdle does the work of a round, and returns the time until the next round.
func (s *Starter) stopIfIdle(ctx context.Context, upstream string, d *routetable.CompiledOnDemand) time.Duration {
	retry := min(d.Idle, askUseAgain)
	look := min(d.Idle/2, lookAgain)
	var runsAgain bool
	s.updateStop(upstream, func(st *stop) { runsAgain = st.runsAgain })
	if s.records.find(upstream).isStopped() && !runsAgain {
		if !s.cfg.Upstreams.Runs(ctx, upstream) {
			return look
		}
		s.updateStop(upstream, func(st *stop) { st.runsAgain = true })
		return d.Idle
	}
	all, complete := s.askUse(ctx, useQuestion{Upstream: upstream, IdleMS: never.Milliseconds()})
	if left := untilIdle(all, d.Idle); left > 0 {
		return left
	}
	if !complete {
		return retry
	}
	id, ok := s.holdEverywhere(ctx, upstream, d.Idle)
	if !ok {
		return retry
	}
	err := s.callStop(ctx, upstream, d, record{ID: id, By: s.cfg.Self})
	s.updateStop(upstream, func(st *stop) { st.runsAgain = err != nil })
	if err != nil {
		s.cfg.Log.Warn().Err(err).Str("upstream", upstream).Msg("could not stop the upstream; trying again later")
		return retry
	}
	return look
}

// holdEverywhere has all nodes hold their requests, and returns the ID of the stop. It returns false if the upstream
// is in use after all.
func (s *Starter) holdEverywhere(ctx context.Context, upstream string, idle time.Duration) (id uint64, ok bool) {
	s.updateStop(upstream, func(st *stop) {
		if last := s.starts[upstream]; last == nil || !last.isCalling {
			st.isStopping = true
			ok = true
			delete(s.starts, upstream) // the next question calls the start URL, however recent the last call was
		}
	})
	if !ok {
		return 0, false
	}
	// The clock keeps IDs growing even if the records were lost.
	now := uint64(max(0, time.Now().UnixMilli()))
	id = max(now, s.holds.of(upstream).id+1, s.records.find(upstream).ID+1)
	q := useQuestion{Upstream: upstream, IdleMS: idle.Milliseconds(), Stop: id, By: s.cfg.Self}
	all, complete := s.askUse(ctx, q)
	ok = complete && ctx.Err() == nil && !slices.ContainsFunc(all, func(u use) bool { return !u.Rests })
	s.updateStop(upstream, func(st *stop) { ok = ok && !st.isWanted })
	return id, ok
}

// callStop records the stop, calls the URL, and waits until the service has gone.
func (s *Starter) callStop(ctx context.Context, upstream string, d *routetable.CompiledOnDemand, r record) error {
	s.records.write(upstream, r)
	s.records.save()
	s.cfg.Log.Info().Str("upstream", upstream).Dur("for_ms", d.Idle).Msg("stopping an upstream that nobody uses")
	err := s.post(ctx, d.Stop)
	s.cfg.Called(upstream, "stop", err)
	if err != nil {
		return err
	}
	limit := maxShutdown
	if d.Wait > 0 {
		limit = min(limit, d.Wait/2) // requests that wait need the other half for the start
	}
	if s.awaitDown(ctx, upstream, limit) && s.records.find(upstream) == r {
		r.Down = true
		s.records.write(upstream, r)
	}
	return nil
}

// awaitDown reports whether all endpoints of an upstream fail their probes within limit.
func (s *Starter) awaitDown(ctx context.Context, upstream string, limit time.Duration) bool {
	for end := time.Now().Add(limit); ; time.Sleep(shutdownPause) {
		probe, cancel := context.WithTimeout(ctx, shutdownProbe)
		runs := s.cfg.Upstreams.Runs(probe, upstream)
		cancel()
		if ctx.Err() != nil || (runs && !time.Now().Before(end)) {
			return false
		}
		if !runs {
			return true
		}
	}
}

// updateStop calls do with the state of an upstream's round, while s.mu is held.
func (s *Starter) updateStop(upstream string, do func(*stop)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do(s.stops[upstream])
}
