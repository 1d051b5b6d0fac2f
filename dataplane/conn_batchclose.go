package dataplane

import (
	"sync"
	"time"
)

const (
	acknowledgedAfter = 100 * time.Millisecond // longer than most round trips
	closeBatchEvery   = 20 * time.Millisecond  // a longer pause would make larger batches, which delay requests
)

// finishedConns holds connections whose clients will send nothing more, and only have to acknowledge the last response.
// One timer closes them a little later, which saves a goroutine and a wake-up for each. They stay registered until then,
// so the limits of connections bound the queue. It is safe for concurrent use.
type finishedConns struct {
	mu       sync.Mutex // guards the rest; taken before clientConns.mu
	queue    []finishedConn
	hasTimer bool
}

type finishedConn struct {
	conn *servedConn
	due  time.Time
}

// add takes over a connection whose sending side is closed.
func (f *finishedConns) add(c *servedConn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queue = append(f.queue, finishedConn{c, time.Now().Add(acknowledgedAfter)})
	if !f.hasTimer {
		f.hasTimer = true
		time.AfterFunc(acknowledgedAfter, f.closeDue)
	}
}

// closeAll does not wait until the connections are due. It is for a node that needs their room, and reports whether
// it has made any.
func (f *finishedConns) closeAll() bool { return f.closeUpTo(time.Now().Add(acknowledgedAfter)) }

func (f *finishedConns) closeDue() {
	f.closeUpTo(time.Now())
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hasTimer = len(f.queue) > 0
	if f.hasTimer {
		time.AfterFunc(max(closeBatchEvery, time.Until(f.queue[0].due)), f.closeDue)
	}
}

// closeUpTo ends the connections that are due by the given time, and reports whether it has closed any. It holds the lock
// meanwhile, so that their room is free when a concurrent call returns.
//
// A client that has not acknowledged everything gets a goroutine to wait for it, because the kernel repeats no lost packet
// once further input has reset the connection.
func (f *finishedConns) closeUpTo(due time.Time) (closed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(f.queue) > 0 && !f.queue[0].due.After(due) {
		c := f.queue[0].conn
		f.queue[0] = finishedConn{}
		f.queue = f.queue[1:]
		if !c.tcp.IsFlushed() {
			c.server.spawn(func() { c.finishEnding(true) })
			continue
		}
		c.state.Store(connClosed)
		_ = c.tcp.Close()
		c.unregister()
		closed = true
	}
	return closed
}
