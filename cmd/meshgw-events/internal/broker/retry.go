package broker

import (
	"context"
	"log/slog"
	"time"
)

// Keep calls run again and again until ctx ends: each time it returns, something has broken.
func Keep(ctx context.Context, log *slog.Logger, topic string, run func(context.Context) error) {
	const again = 500 * time.Millisecond
	why := ""
	for {
		err := run(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil && err.Error() != why {
			why = err.Error()
			log.Warn("events don't come; tried again until they do", "topic", topic, "error", err)
		}
		if !Pause(ctx, again) {
			return
		}
	}
}

// Pause waits until d has passed, and reports whether it has: false if ctx has ended first.
func Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
