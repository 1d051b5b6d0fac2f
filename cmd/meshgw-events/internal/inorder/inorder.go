// Package inorder runs jobs with the same key in order, and all other jobs concurrently.
package inorder

import "sync"

// Queue holds jobs. Whoever adds them bounds how many there are.
type Queue struct {
	workers sync.WaitGroup

	mu   sync.Mutex
	keys map[string][]func() // the keys that have a worker, each with the jobs that wait for it
}

// New returns an empty queue.
func New() *Queue { return &Queue{keys: map[string][]func(){}} }

// Add runs job after all that were added with the same key. Jobs without a key wait for no other.
func (q *Queue) Add(key string, job func()) {
	if key == "" {
		q.workers.Go(job)
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if waiting, ok := q.keys[key]; ok {
		q.keys[key] = append(waiting, job)
		return
	}
	q.keys[key] = nil
	q.workers.Go(func() {
		for next := job; next != nil; next = q.next(key) {
			next()
		}
	})
}

// next returns nil if no job waits: then the key has no worker any more.
func (q *Queue) next(key string) func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := q.keys[key]
	if len(waiting) == 0 {
		delete(q.keys, key)
		return nil
	}
	q.keys[key] = waiting[1:]
	return waiting[0]
}

// Wait returns when all jobs have ended. None may be added any more.
func (q *Queue) Wait() { q.workers.Wait() }
