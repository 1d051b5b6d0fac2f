package http2

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
)

// One connection can open a thousand streams at once. While memory is short, a connection therefore gets no
// additional handlers. Its new streams wait without a goroutine, until one of its handlers is free or the
// budget has room. As long as a stream is delayed, the connection has a handler that is busy.

const (
	delayedCost = 1 << 10 // what a delayed stream counts for in the memory budget besides its head, in bytes
	fairShare   = 16      // streams of a connection that may use the room that is kept for small requests
)

// delayedStream is a stream that waits for a handler.
type delayedStream struct {
	stream *Stream
	since  budget.Moment
	cost   int64
}

// startOrDelay serves s, which has just been opened, now or when there is room. It refuses s if there is not
// even room for it to wait. c.mu is held.
func (c *Conn) startOrDelay(s *Stream) {
	memory := c.cfg.Memory
	neverWaits := c.handlers == 0 || c.cfg.NeverDelay
	if neverWaits || (len(c.delayed) == 0 && !memory.IsCrowded()) {
		c.handlers++
		c.startHandler(s)
		return
	}
	d := delayedStream{stream: s, since: memory.Now(), cost: delayedCost + s.Head.size()}
	switch {
	case c.handlers < fairShare || len(c.idle.waiting) > 0:
		memory.Add(d.cost)
	case !memory.TakeForBacklog(d.cost):
		s.reset(RefusedStream)
		s.dropBody()
		return
	}
	c.handlers++
	c.delayed = append(c.delayed, d)
	if len(c.idle.waiting) > 0 {
		c.startHandler(c.takeDelayed())
	} else if !c.pollsMemory {
		c.pollsMemory = true
		time.AfterFunc(budget.Poll, c.startDelayed)
	}
}

// startDelayed starts the delayed streams for which there is room. It runs again if any are left.
//
// If waiting has not helped, it starts one more handler each time. That handler works through the streams that
// are rejected, so the client gets 503 by priority. A client that does not accept its responses gets no handler.
func (c *Conn) startDelayed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	memory := c.cfg.Memory
	for len(c.delayed) > 0 && c.err == nil && !memory.IsCrowded() {
		c.startHandler(c.takeDelayed())
	}
	hasWaitedInVain := len(c.delayed) > 0 && c.err == nil && !memory.ShouldWait(c.delayed[0].since)
	if hasWaitedInVain && !memory.IsExhausted() && !c.hasBlockedWriter() {
		c.startHandler(c.takeDelayed())
	}
	c.pollsMemory = len(c.delayed) > 0 && c.err == nil
	if c.pollsMemory {
		time.AfterFunc(budget.Poll, c.startDelayed)
	}
}

// hasBlockedWriter reports whether a stream waits for the peer to accept data. c.mu is held.
func (c *Conn) hasBlockedWriter() bool {
	for _, s := range c.streams {
		if s.writer != nil {
			return true
		}
	}
	return false
}

// takeDelayed removes and returns the stream that has waited longest. c.mu is held.
func (c *Conn) takeDelayed() *Stream {
	d := c.delayed[0]
	memory := c.cfg.Memory
	c.delayed[0] = delayedStream{}
	c.delayed = c.delayed[1:]
	if len(c.delayed) == 0 {
		c.delayed = nil
	}
	memory.Add(-d.cost)
	d.stream.Surplus = c.handlerRoutines >= fairShare && memory.IsCrowded() && !memory.ShouldWait(d.since)
	return d.stream
}

// size returns about how many bytes h holds.
func (h *Head) size() int64 {
	const perField = 64
	n := len(h.Path) + len(h.Authority)
	for i := range h.Fields {
		n += perField + len(h.Fields[i].Name) + len(h.Fields[i].Value)
	}
	return int64(n)
}
