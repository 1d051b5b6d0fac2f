package sim

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A queue gives a service a limited capacity. Each worker serves one request at a time. Like most real servers, the
// service also works on the requests whose clients have given up.
type queue struct {
	work    time.Duration // the time that one request takes
	maxWait time.Duration // a request that would wait longer gets 500 at once; zero means no bound

	isInstant bool          // responses come at once, so the queue is a token bucket
	delay     time.Duration // added to each response, whatever the load
	failEvery int64         // one in so many requests gets 500, whatever the load; zero means none
	served    atomic.Int64

	extraWorkers int // the workers besides the first

	mu     sync.Mutex  // guards the rest
	random *rand.Rand  // varies the work by up to a half, unless it is nil
	freeAt []time.Time // when each worker is free, in ascending order
}

// serve waits until the request has been served, and returns the status.
func (q *queue) serve() int {
	took, isAdmitted := q.enter()
	if !isAdmitted {
		return http.StatusInternalServerError
	}
	if q.isInstant {
		took = 0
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
	wait := time.Until(q.workers()[0])
	q.mu.Unlock()
	time.Sleep(wait)
}

func (q *queue) enter() (took time.Duration, isAdmitted bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	workers := q.workers()
	wait := max(0, time.Until(workers[0]))
	if q.maxWait > 0 && wait > q.maxWait {
		return 0, false
	}
	work := q.work
	if q.random != nil {
		work = time.Duration(float64(work) * (0.5 + q.random.Float64()))
	}
	workers[0] = time.Now().Add(wait + work)
	slices.SortFunc(workers, time.Time.Compare)
	return wait + work, true
}

// pause delays the requests that arrive from now on, as if all workers had stopped for a time.
func (q *queue) pause(d time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, at := range q.workers() {
		q.freeAt[i] = time.Now().Add(max(0, time.Until(at)) + d)
	}
}

// workers returns freeAt. The caller holds q.mu.
func (q *queue) workers() []time.Time {
	if q.freeAt == nil {
		q.freeAt = make([]time.Time, 1+q.extraWorkers)
	}
	return q.freeAt
}
