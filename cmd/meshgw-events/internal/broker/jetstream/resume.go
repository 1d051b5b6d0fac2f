package jetstream

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// resumeWait bounds the wait for unacknowledged messages. They don't come back if a running replica holds them.
const resumeWait = ackWait + 2*time.Second

// resume restores the order of each key after a restart. The server redelivers the messages that the previous reader
// held in any order, and sends later messages meanwhile. Events with a key are therefore collected until all those
// messages are back, and then handed out in the order of the stream. before is the consumer's state before the first pull.
func (r *reader) resume(ctx context.Context, messages jetstream.MessagesContext, before *jetstream.ConsumerInfo) error {
	wait, cancel := context.WithTimeout(ctx, resumeWait)
	defer cancel()
	var keyed []heldMessage // the consumer's MaxAckPending bounds it
	for back := map[uint64]bool{}; len(back) < before.NumAckPending; {
		msg, err := messages.Next(jetstream.NextContext(wait))
		if errors.Is(err, context.DeadlineExceeded) {
			break
		}
		if err != nil {
			for _, m := range keyed {
				r.settle(m, err)
			}
			return err
		}
		m := r.hold(msg)
		if m.sequence <= before.Delivered.Stream {
			back[m.sequence] = true
		}
		if m.event.Key == "" {
			r.deliver(ctx, m)
		} else {
			keyed = append(keyed, m)
		}
	}
	slices.SortFunc(keyed, func(a, b heldMessage) int { return cmp.Compare(a.sequence, b.sequence) })
	for _, m := range keyed {
		r.deliver(ctx, m)
	}
	return nil
}
