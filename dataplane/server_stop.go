package dataplane

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
)

const (
	drainPoll = 20 * time.Millisecond // between looks at whether the last requests have ended
	// doorClosed is the longest time that new clients wait while a stopping node lets its last requests end.
	doorClosed = 500 * time.Millisecond
	// lastRequests divides Config.DrainFinish: its last sixth is for the requests that arrived during the stop.
	lastRequests = 6
)

// FinishRequests waits for the requests in progress, and makes their clients use other connections. Until
// the context of Serve ends, clients are still accepted. Its time is part of Config.DrainFinish.
func (s *Server) FinishRequests() {
	s.SetDraining(true)
	s.finishBy.CompareAndSwap(0, moment(time.Now().Add(s.settings.Load().DrainFinish)))
	s.clients.finish(s.lastRequestsFrom(), false)
}

// lastRequestsFrom returns when a stopping node no longer accepts clients in any case.
func (s *Server) lastRequestsFrom() time.Time {
	return timeOf(s.finishBy.Load()).Add(-s.settings.Load().DrainFinish / lastRequests)
}

// stopAccepting closes the listeners at a moment when no request is in progress. Such a moment comes soon, unless long
// requests keep arriving: then it comes shortly before Config.DrainFinish is over. The result is the end of
// Config.DrainFinish.
func (s *Server) stopAccepting(lns []Listener) (by time.Time) {
	awaitDeferred := stopDeferring(lns)
	for {
		s.FinishRequests()
		awaitDeferred()
		by = timeOf(s.finishBy.Load())
		closed := time.Now()
		setAccepting(lns, false)
		s.http3.isRefusing.Store(true) // QUIC has no queue, so these clients use TCP
		wait := closed.Add(doorClosed)
		if !closed.Before(s.lastRequestsFrom()) {
			wait = by
		}
		if s.clients.finish(wait, false) || !time.Now().Before(by) {
			break
		}
		setAccepting(lns, true) // a request that arrived meanwhile takes long
		s.http3.isRefusing.Store(false)
	}
	earlier := s.clients.all()
	if left := slices.DeleteFunc(slices.Clone(lns), func(ln Listener) bool { return ln.Kept }); len(left) > 0 {
		setAccepting(left, true) // closing these listeners now would disconnect the waiting clients
		time.Sleep(2 * drainPoll)
	}
	for _, ln := range lns {
		_ = ln.Close()
	}
	if least := time.Now().Add(doorClosed); by.Before(least) { // long requests have left no time for the last clients
		finishAll(s.clients.openedSince(earlier), least, true)
	}
	return by
}

// stopDeferring makes the kernel pass on new clients before they have sent anything. The function that it returns waits
// for the earlier clients that are still silent, for as long as clientConn.leave waits for an accepted client.
func stopDeferring(lns []Listener) (await func()) {
	var closing []*socket.Listener
	for _, ln := range lns {
		if l, ok := ln.Listener.(*socket.Listener); ok {
			l.StopDeferring()
			if !ln.Kept {
				closing = append(closing, l)
			}
		}
	}
	by := time.Now().Add(doorClosed)
	return func() {
		for time.Now().Before(by) && slices.ContainsFunc(closing, (*socket.Listener).HasDeferred) {
			time.Sleep(drainPoll)
		}
	}
}

// setAccepting lets clients wait in the queues of the listeners, or accepts them again.
func setAccepting(lns []Listener, on bool) {
	var deadline time.Time
	if !on {
		deadline = time.Unix(1, 0)
	}
	for _, ln := range lns {
		if l, ok := ln.Listener.(interface{ SetDeadline(t time.Time) error }); ok {
			_ = l.SetDeadline(deadline) // an error shows in Accept
		}
	}
}
