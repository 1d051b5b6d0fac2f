package broker

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

const (
	pingEvery = time.Second
	pingWait  = 3 * time.Second
)

// Watch knows whether the broker answers, so that requests needn't find out one by one while it is away.
type Watch struct {
	Ping func(context.Context) error
	Log  *slog.Logger

	up    atomic.Bool
	heard atomic.Bool // the broker has acknowledged an event since the last ping
	why   string      // the broker is away; Check's alone
}

// Up reports whether the broker answered the last time.
func (w *Watch) Up() bool { return w.up.Load() }

// Heard tells that the broker has just acknowledged something.
func (w *Watch) Heard() {
	if !w.heard.Load() {
		w.heard.Store(true)
	}
}

// Run looks after the broker until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	for loop.Pause(ctx, pingEvery) {
		w.Check(ctx)
	}
}

// Check asks the broker once. Only one goroutine may call it at a time.
func (w *Watch) Check(ctx context.Context) {
	ping, cancel := context.WithTimeout(ctx, pingWait)
	defer cancel()
	err := w.Ping(ping)
	if ctx.Err() != nil {
		return
	}
	// A busy broker may answer a ping late, and take events all the same.
	if w.heard.Swap(false) || err == nil {
		if !w.up.Swap(true) {
			w.Log.Info("the broker answers")
		}
		w.why = ""
		return
	}
	w.up.Store(false)
	if why := err.Error(); why != w.why {
		w.why = why
		w.Log.Warn("the broker is away", "error", err)
	}
}
