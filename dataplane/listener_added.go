package dataplane

import (
	"slices"
	"sync"
	"time"
)

// AddListener serves the clients of ln besides those of Serve, from when that runs until it ends or
// RemoveListener is called. An error of ln is logged, and ends only this listener.
func (s *Server) AddListener(ln *Listener) {
	ln.speedUp()
	a := &s.added
	a.mu.Lock()
	defer a.mu.Unlock()
	a.open = append(a.open, ln)
	if a.serving {
		s.spawn(func() { s.acceptAdded(ln) })
	}
}

// RemoveListener closes ln, and its connections once their requests have ended, after Config.DrainFinish in
// any case. It does not wait for that.
func (s *Server) RemoveListener(ln *Listener) {
	a := &s.added
	a.mu.Lock()
	defer a.mu.Unlock()
	a.open = slices.DeleteFunc(a.open, func(o *Listener) bool { return o == ln })
	_ = ln.Close()
	if a.serving {
		s.spawn(func() { s.clients.finishOf(ln, time.Now().Add(s.settings.Load().DrainFinish)) })
	}
}

// addedListeners are the listeners that come and go while a Server runs.
type addedListeners struct {
	mu      sync.Mutex
	open    []*Listener
	serving bool // Serve runs, and is not about to end
}

// start serves the listeners that were added before.
func (a *addedListeners) start(s *Server) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.serving = true
	for _, ln := range a.open {
		s.spawn(func() { s.acceptAdded(ln) })
	}
}

// stop returns the open listeners. No other is served from now on.
func (a *addedListeners) stop() (open []Listener) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.serving = false
	for _, ln := range a.open {
		open = append(open, *ln)
	}
	return open
}

func (s *Server) acceptAdded(ln *Listener) {
	stop := make(chan struct{})
	defer close(stop)
	if err := s.accept(ln, stop); err != nil {
		s.log.Error().Err(err).Str("listener", ln.Name).Msg("the listener has failed")
	}
}
