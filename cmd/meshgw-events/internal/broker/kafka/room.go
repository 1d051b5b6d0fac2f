package kafka

import (
	"context"
	"sync/atomic"

	"github.com/meshgw/meshgw/internal/loop"
)

// room bounds how many events are held. One goroutine takes, any number give back.
type room struct {
	free  atomic.Int64
	freed chan struct{}
}

func newRoom(n int) *room {
	r := &room{freed: make(chan struct{}, 1)}
	r.free.Store(int64(n))
	return r
}

// wait returns how much is free, at least 1; 0 once ctx has ended.
func (r *room) wait(ctx context.Context) int {
	for ctx.Err() == nil {
		if n := r.free.Load(); n > 0 {
			return int(n)
		}
		select {
		case <-r.freed:
		case <-ctx.Done():
		}
	}
	return 0
}

func (r *room) take(n int) { r.free.Add(int64(-n)) }

func (r *room) give() {
	if r.free.Add(1) == 1 {
		loop.Wake(r.freed)
	}
}
