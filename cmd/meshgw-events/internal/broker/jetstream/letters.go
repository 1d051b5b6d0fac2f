package jetstream

import (
	"context"
	"errors"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Letters reads the stream without a consumer, so that all stay in it but those that see removes.
func (j *JetStream) Letters(ctx context.Context, topic string, see func(*event.Event) (bool, error)) error {
	topic = broker.DeadTopic(topic)
	stream, err := j.js.Stream(ctx, streamName(topic))
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	state := stream.CachedInfo().State
	for next := state.FirstSeq; next <= state.LastSeq; {
		msg, err := stream.GetMsg(ctx, next, jetstream.WithGetMsgSubject(topic+"."+broker.Unkeyed))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		letter := read(msg.Header, msg.Data, msg.Time).Received(topic, messageID(msg.Sequence, msg.Time), "")
		remove, err := see(letter)
		if err != nil {
			return err
		}
		if remove {
			if err := stream.DeleteMsg(ctx, msg.Sequence); err != nil {
				return err
			}
		}
		next = msg.Sequence + 1
	}
	return nil
}

// Backlog adds up what the consumers of the group have to do. Without any, all that the stream has waits.
func (j *JetStream) Backlog(ctx context.Context, topic, group string) (int64, error) {
	name, parts := j.parts(topic, group)
	stream, err := j.js.Stream(ctx, name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var waiting uint64
	found := false
	consumers := stream.ListConsumers(ctx)
	for c := range consumers.Info() {
		if slices.ContainsFunc(parts, func(p part) bool { return p.consumer == c.Name }) {
			found = true
			waiting += c.NumPending + uint64(c.NumAckPending)
		}
	}
	if !found {
		waiting = stream.CachedInfo().State.Msgs
	}
	return int64(waiting), consumers.Err()
}
