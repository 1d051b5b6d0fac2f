package sim

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A queue gives a service a limited capacity. The service works on one request at a time. Like most real servers, it
// also works on the requests whose clients have given up.
type queue struct {
	work    time.Duration // the time that one request takes
	maxWait time.Duration // a request that would wait longer gets 500 at once; zero means no bound

	delay     time.Duration // added to each response, whatever the load
	failEvery int64         // one in so many requests gets 500, whatever the load; zero means none
	served    atomic.Int64

	mu     sync.Mutex // guards freeAt
	freeAt time.Time
}

// serve waits until the request has been served, and returns the status.
func (q *queue) serve() int {
	took, isAdmitted := q.enter()
	if !isAdmitted {
		return http.StatusInternalServerError
	}
	time.Sleep(took + q.delay)
	if q.failEvery > 0 && q.served.Add(1)%q.failEvery == 0 {
		return http.StatusInternalServerError
	}
	return http.StatusOK
}

// await waits behind the requests that are in the queue, as a health check does that needs a worker.
func (q *queue) await() {
	q.mu.Lock()
	wait := time.Until(q.freeAt)
	q.mu.Unlock()
	time.Sleep(wait)
}

func (q *queue) enter() (took time.Duration, isAdmitted bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	wait := max(0, time.Until(q.freeAt))
	if q.maxWait > 0 && wait > q.maxWait {
		return 0, false
	}
	q.freeAt = time.Now().Add(wait + q.work)
	return wait + q.work, true
}
