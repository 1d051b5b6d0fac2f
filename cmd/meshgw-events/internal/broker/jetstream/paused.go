package jetstream

import (
	"context"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/internal/loop"
)

// A consumer that an operator has paused keeps sending heartbeats, so only its state shows that it delivers nothing.

// watchPauses reports the subscription as running unless one of its consumers is paused, until ctx ends. The other
// consumers deliver meanwhile. states has the state of each consumer at the start.
func (r *reader) watchPauses(ctx context.Context, stream jetstream.Stream, states []*jetstream.ConsumerInfo) {
	for wasPaused := false; ; {
		i := slices.IndexFunc(states, func(c *jetstream.ConsumerInfo) bool { return c.Paused })
		if i >= 0 && !wasPaused {
			r.settings.Log.Warn("a consumer is paused, so its events wait until it is resumed",
				"topic", r.subscription.Topic, "stream", states[i].Stream, "consumer", states[i].Name)
		}
		wasPaused = i >= 0
		r.subscription.SetRunning(!wasPaused)
		if !loop.Pause(ctx, surveyEvery) {
			return
		}
		refresh(ctx, stream, states)
	}
}

// refresh replaces the states that the server reports, and keeps the rest. A lost consumer ends the reader anyway.
func refresh(ctx context.Context, stream jetstream.Stream, states []*jetstream.ConsumerInfo) {
	ctx, cancel := context.WithTimeout(ctx, surveyEvery)
	defer cancel()
	for i, state := range states {
		if consumer, err := stream.Consumer(ctx, state.Name); err == nil {
			states[i] = consumer.CachedInfo()
		}
	}
}
