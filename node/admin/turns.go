package admin

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/meshgw/meshgw/api"
)

// maxWaiting bounds the requests that wait for one large call. Each costs little more than its connection.
const maxWaiting = 1000

// turns lets the requests of a large call run one at a time. Each call has its own turns, so that a slow download of a
// backup does not delay a bill.
type turns struct {
	running chan struct{}
	waiting atomic.Int32
}

func newTurns() *turns { return &turns{running: make(chan struct{}, 1)} }

// take waits for a turn, which the caller has to end. Errors are *api.Problem.
func (t *turns) take(ctx context.Context) error {
	defer t.waiting.Add(-1)
	if t.waiting.Add(1) <= maxWaiting {
		ctx, cancel := context.WithTimeout(ctx, maxWait)
		defer cancel()
		select {
		case t.running <- struct{}{}:
			return nil
		case <-ctx.Done():
		}
	}
	return api.NewProblem(http.StatusServiceUnavailable, "this call runs one at a time, and others are waiting for it")
}

func (t *turns) end() { <-t.running }
