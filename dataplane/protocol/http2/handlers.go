package http2

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/sched"
)

// A goroutine that has served a request waits a moment for the next one: a new goroutine would have
// to grow its stack first, which takes a tenth of the work for a small request.
const (
	handlerIdle     = time.Second // a handler that was not needed for this long ends, and its stack is free
	maxIdleHandlers = 64          // per connection; few clients send more requests at once
)

// idleHandlers are the handlers of a connection that wait for a request, guarded by its mu. One timer
// serves all of them: to set one for each wait would cost more than the rest of a small request.
type idleHandlers struct {
	waiting []*idleHandler // the last one gets the next request
	unused  int            // the first ones of waiting, which were not needed since the timer was set
	timer   *time.Timer    // runs endUnusedHandlers while a handler waits; nil = none has waited yet
	streams []*Stream      // ended streams, kept for reuse: they would be most of a request's garbage
}

// keepStream keeps the memory of a stream whose handler has returned. It keeps only a stream that had no body and
// has ended well, because no other goroutine has waited for such a stream.
func (i *idleHandlers) keepStream(s *Stream) {
	endedWell := s.err == nil && s.peerDone
	if endedWell && s.received == 0 && len(i.streams) < maxIdleHandlers {
		fields := s.Head.Fields[:0]
		*s = Stream{}
		s.Head.Fields = fields
		i.streams = append(i.streams, s)
	}
}

// takeStream returns a stream that is zero, but for the capacity of its fields.
func (i *idleHandlers) takeStream() *Stream {
	n := len(i.streams) - 1
	if n < 0 {
		return new(Stream)
	}
	s := i.streams[n]
	i.streams[n] = nil
	i.streams = i.streams[:n]
	return s
}

// idleHandler is a handler that waits for a request.
type idleHandler struct {
	woken *waiter
	next  *Stream // set before it is woken; nil = it is to end
}

// startHandler serves s with an idle handler or a new handler, c.mu held.
func (c *Conn) startHandler(s *Stream) {
	if n := len(c.idle.waiting) - 1; n >= 0 {
		h := c.idle.waiting[n]
		c.idle.waiting = c.idle.waiting[:n]
		c.idle.unused = min(c.idle.unused, n)
		h.next = s
		wake(&h.woken)
		return
	}
	c.handlerRoutines++
	c.cfg.Memory.Add(handlerCost + startCost)
	s.prepaid = true
	go c.runHandler(s)
}

// runHandler serves s, and then other streams as long as they come in time.
func (c *Conn) runHandler(s *Stream) {
	sched.GrowStack()
	var h idleHandler
	for s != nil {
		c.serve(s)
		s = c.awaitStream(&h, s)
	}
}

// awaitStream returns the stream to serve after last; nil if the handler is to end.
func (c *Conn) awaitStream(h *idleHandler, last *Stream) *Stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handlers--
	if len(c.delayed) > 0 {
		return c.takeDelayed()
	}
	if c.err == nil && len(c.idle.waiting) < maxIdleHandlers {
		h.next = nil
		c.idle.keepStream(last)
		c.idle.waiting = append(c.idle.waiting, h)
		if c.idle.timer == nil {
			c.idle.timer = time.AfterFunc(handlerIdle, c.endUnusedHandlers)
		}
		c.wait(&h.woken, time.Time{})
		if h.next != nil {
			return h.next
		}
	}
	c.cfg.Memory.Add(-handlerCost)
	c.handlerRoutines--
	if c.handlerRoutines == 0 {
		wake(&c.noHandlers)
	}
	return nil
}

// endUnusedHandlers ends the handlers that were not needed since it last ran.
func (c *Conn) endUnusedHandlers() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endIdleHandlers(c.idle.unused)
	c.idle.unused = len(c.idle.waiting)
	if c.idle.unused > 0 {
		c.idle.timer.Reset(handlerIdle)
	} else {
		c.idle.timer = nil
		c.releaseMemory()
	}
}

// releaseMemory drops what is kept for the next request, c.mu held.
func (c *Conn) releaseMemory() {
	c.idle.streams = nil
	if len(c.streams) == 0 && !c.out.writing && len(c.out.buf) == 0 {
		c.out.buf = nil
		c.out.spare = nil
		c.waiters = nil
	}
}

// endIdleHandlers ends the first n handlers that wait, c.mu held.
func (c *Conn) endIdleHandlers(n int) {
	for _, h := range c.idle.waiting[:n] {
		wake(&h.woken)
	}
	c.idle.waiting = slices.Delete(c.idle.waiting, 0, n)
	c.idle.unused = max(0, c.idle.unused-n)
}

// Wait waits until all handlers have returned, after Run.
func (c *Conn) Wait() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.handlerRoutines > 0 {
		c.wait(&c.noHandlers, time.Time{})
	}
}
