package spill_test

import "math"

// A serverKind says how the model's service schedules its requests. All kinds also work for clients that have given up.
type serverKind int

const (
	plainQueue   serverKind = iota // one queue, which the health check shares
	databasePool                   // the health check and the requests without work bypass the queue
	threaded                       // a worker stays with its connection, as in Puma 5
	shedding                       // a full queue causes instant errors
)

// service is the state of the model's service.
type service struct {
	busy      int
	queue     []*request
	accepting []*request // the requests on connections that a threaded server has not accepted yet
}

func (m *model) hasFreeWorker() bool { return m.workers == 0 || m.busy < m.workers }

func (m *model) serve(r *request) {
	switch {
	case m.server == threaded:
		m.connect(r)
		m.dispatchThreads()
	case r.work == 0 && (!r.isCheck || m.server != plainQueue):
		m.afterWork(r.sleep, func() { r.finish(true) })
	case m.server == shedding && len(m.queue) >= m.workers:
		m.after(0.001, func() { r.finish(false) })
	default:
		m.queue = append(m.queue, r)
		m.dispatch()
	}
}

func (m *model) dispatch() {
	for m.hasFreeWorker() && len(m.queue) > 0 {
		r := m.queue[0]
		m.queue = m.queue[1:]
		m.busy++
		m.afterWork(r.work, func() {
			m.busy--
			m.afterWork(r.sleep, func() { r.finish(true) })
			m.dispatch()
		})
	}
}

// A conn is a connection to a threaded server, whose worker waits 0.2 seconds for the next request.
type conn struct {
	streak int // the requests that the worker has served in a row
	holds  int // counts the waits of the worker
	isHeld bool
}

// connect gives a request a connection, as the connection pool of its node would.
func (m *model) connect(r *request) {
	n := r.via
	if n == nil || len(n.idle) == 0 {
		r.conn = new(conn)
		m.accepting = append(m.accepting, r)
		if n != nil {
			m.after(math.Max(0.25, float64(m.workers)/m.capacity), func() { m.giveWay(r) })
		}
		return
	}
	r.conn = n.popIdle()
	if r.conn.isHeld {
		r.conn.isHeld = false
		m.runThread(r)
		return
	}
	m.queue = append(m.queue, r)
}

func (n *modelNode) popIdle() *conn {
	c := n.idle[len(n.idle)-1]
	n.idle = n.idle[:len(n.idle)-1]
	return c
}

// giveWay closes an idle connection, or else the next one, if the first request of a connection still waits.
func (m *model) giveWay(r *request) {
	switch n := r.via; {
	case r.isEnded:
	case len(n.idle) == 0:
		n.owed++
	default:
		if c := n.popIdle(); c.isHeld {
			c.isHeld = false
			m.freeThread()
		}
	}
}

func (m *model) dispatchThreads() {
	for _, queue := range []*[]*request{&m.queue, &m.accepting} {
		for m.hasFreeWorker() && len(*queue) > 0 {
			r := (*queue)[0]
			*queue = (*queue)[1:]
			m.busy++
			r.conn.streak = 0
			m.runThread(r)
		}
	}
}

func (m *model) freeThread() {
	m.busy--
	m.dispatchThreads()
}

func (m *model) runThread(r *request) {
	const longestStreak = 10
	m.afterWork(r.work, func() {
		c := r.conn
		r.finish(true)
		isPreempted := c.streak >= longestStreak && !m.hasFreeWorker() && len(m.accepting) > 0
		switch {
		case r.isCheck, r.isEnded, isPreempted:
			m.freeThread()
			return
		case r.via.owed > 0:
			r.via.owed--
			m.freeThread()
			return
		}
		r.via.idle = append(r.via.idle, c)
		c.streak++
		if c.streak >= longestStreak && len(m.queue) > 0 {
			m.freeThread()
			return
		}
		m.hold(c)
	})
}

func (m *model) hold(c *conn) {
	c.isHeld = true
	c.holds++
	hold := c.holds
	m.after(0.2, func() {
		if c.isHeld && c.holds == hold {
			c.isHeld = false
			m.freeThread()
		}
	})
}
