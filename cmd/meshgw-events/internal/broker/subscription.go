package broker

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Subscriber hands out events.
type Subscriber interface {
	// Subscribe blocks until ctx has ended and all calls of Deliver with it. It outlives outages of the broker. It returns
	// an error, which is an ErrUnsafe, only if it refuses to start.
	Subscribe(ctx context.Context, s *Subscription) error
}

// Subscription says which events to deliver.
type Subscription struct {
	Topic string
	Group string // replicas in the same group share the events
	Held  int    // about how many events are taken from the broker before the first is acknowledged
	// Deliver is called for the events of a key in order. If it returns nil, the event is acknowledged, else it comes
	// again, here or at another replica. It ends soon after its context does.
	Deliver func(context.Context, *event.Event) error
	Wait    time.Duration // the longest time that Deliver may take after its context has ended

	// Lost counts the events that the broker has deleted before they were delivered. Only Kafka reveals that number.
	Lost atomic.Uint64

	running, started atomic.Bool
}

// Running reports whether the subscription is receiving the topic's events from the broker.
func (s *Subscription) Running() bool { return s.running.Load() }

// Started reports whether the subscription has ever run.
func (s *Subscription) Started() bool { return s.started.Load() }

// SetRunning is called by a Subscriber when the subscription starts or stops receiving events.
func (s *Subscription) SetRunning(running bool) {
	s.running.Store(running)
	if running {
		s.started.Store(true)
	}
}

// Keep calls run again and again until ctx ends: each time it returns, something has broken. Keep gives up only on an
// ErrUnsafe before the subscription has ever run.
func (s *Subscription) Keep(ctx context.Context, log *slog.Logger, run func(context.Context) error) error {
	const again = 500 * time.Millisecond
	why := ""
	for {
		began := time.Now()
		err := run(ctx)
		s.SetRunning(false)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, ErrUnsafe) && !s.Started() {
			return err
		}
		if err != nil && (err.Error() != why || time.Since(began) > time.Minute) {
			why = err.Error()
			log.Warn("the subscription is not running; retrying", "topic", s.Topic, "error", err)
		}
		pause := again
		// Only an operator can change an unsafe setting, and the check is expensive for the broker.
		if errors.Is(err, ErrUnsafe) {
			pause = recheckEvery
		}
		if !loop.Pause(ctx, pause) {
			return nil
		}
	}
}
