package http2

import "time"

// waiter is a goroutine that waits for an event on a connection.
type waiter struct {
	woken chan struct{} // receives once
	timer *time.Timer
}

// wait releases c.mu until wake is called for at, or until the time by (zero = never). It reports
// whether it was woken. c.mu is held.
func (c *Conn) wait(at **waiter, by time.Time) (woken bool) {
	var w *waiter
	if n := len(c.waiters); n > 0 {
		w = c.waiters[n-1]
		c.waiters = c.waiters[:n-1]
	} else {
		w = &waiter{woken: make(chan struct{}, 1)}
	}
	*at = w
	c.mu.Unlock()
	if by.IsZero() {
		<-w.woken
		woken = true
	} else {
		woken = w.waitUntil(by)
	}
	c.mu.Lock()
	if !woken {
		if *at == w {
			*at = nil
		} else { // it was woken at the same time
			<-w.woken
			woken = true
		}
	}
	if len(c.waiters) < maxIdleHandlers {
		c.waiters = append(c.waiters, w)
	}
	return woken
}

func (w *waiter) waitUntil(by time.Time) (woken bool) {
	if w.timer == nil {
		w.timer = time.NewTimer(time.Until(by))
	} else {
		w.timer.Reset(time.Until(by))
	}
	defer w.timer.Stop()
	select {
	case <-w.woken:
		return true
	case <-w.timer.C:
		return false
	}
}

// wake wakes the goroutine that waits at at, if there is one. The connection's mu is held.
func wake(at **waiter) {
	if w := *at; w != nil {
		*at = nil
		w.woken <- struct{}{}
	}
}
