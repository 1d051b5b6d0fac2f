package dataplane

import (
	"iter"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// A scan of all connections pauses after each step, so that no request waits for all of it.
const (
	scanStep  = 512 // connections; to ask the kernel about each takes about half a millisecond
	scanPause = time.Millisecond
)

// watchDisconnects checks clients that wait for an endpoint or have stopped reading, until stop is closed.
func (c *clientConns) watchDisconnects(stop <-chan struct{}) {
	scan(stop, exchange.DisconnectPoll, inSteps(&c.mu, c.served), func(conn *servedConn, now time.Time) {
		conn.disconnect.Check(now, conn.waitingState)
		conn.checkDelivery(now)
	})
}

// closeExpired closes connections that have been idle for too long, until stop is closed. Those that are not parked also
// notice it themselves.
func (c *clientConns) closeExpired(stop <-chan struct{}) {
	scan(stop, sweepEvery, inSteps(&c.mu, c.open), trackedConn.expire)
}

func (c *clientConn) expire(now time.Time) {
	since := c.state.Load()
	if since <= 0 || moment(now)-since < int64(c.idleTimeout) {
		return
	}
	if c.server.pauses.Running(timeOf(since)) >= c.idleTimeout && !socket.HasUnread(socket.Raw(socket.Unwrap(c.Conn))) {
		c.closeIfIdle()
	}
}

// scan visits the connections of all steps in each interval, until stop is closed.
func scan[C any](stop <-chan struct{}, interval time.Duration, steps iter.Seq[[]C], visit func(conn C, now time.Time)) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
		}
		for step := range steps {
			now := time.Now()
			for _, conn := range step {
				visit(conn, now)
			}
		}
	}
}

// inSteps yields the connections of a set that mu guards, without holding mu. Those that are added or removed meanwhile may
// be among them or not.
func inSteps[C comparable](mu *sync.Mutex, set map[C]struct{}) iter.Seq[[]C] {
	return func(yield func([]C) bool) {
		var step []C
		mu.Lock()
		for conn := range set {
			step = append(step, conn)
			if len(step) < scanStep {
				continue
			}
			mu.Unlock()
			if !yield(step) {
				return
			}
			step = step[:0]
			time.Sleep(scanPause)
			mu.Lock()
		}
		mu.Unlock()
		yield(step)
	}
}
