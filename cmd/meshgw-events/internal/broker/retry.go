package broker

import (
	"context"
	"log/slog"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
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
		if !loop.Pause(ctx, again) {
			return
		}
	}
}
