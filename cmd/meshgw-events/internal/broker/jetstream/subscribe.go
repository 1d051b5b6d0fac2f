package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

const (
	// ackWait is how long the events of a dead copy wait for another one: 30 s by default.
	ackWait = 5 * time.Second
	// progressEvery keeps an event that takes longer.
	progressEvery = ackWait / 4
	// notUnique is the server's code for a second consumer of the same events of a work queue.
	notUnique = 10100
)

// Subscribe reads each part of the topic by a consumer that all copies of the group share.
func (j *JetStream) Subscribe(ctx context.Context, s *broker.Subscription) {
	var parts sync.WaitGroup
	defer parts.Wait()
	read := func(part string, atOnce int) {
		parts.Go(func() {
			broker.Keep(ctx, j.log, s.Topic, func(ctx context.Context) error { return j.read(ctx, s, part, atOnce) })
		})
	}
	read(broker.Unkeyed, s.AtOnce)
	for n := range broker.Partitions {
		// With more than one event under way, what a dead copy had comes after what follows it.
		read(broker.PartName(n), 1)
	}
}

// read delivers the events of a part, atOnce at a time over all copies.
func (j *JetStream) read(ctx context.Context, s *broker.Subscription, part string, atOnce int) error {
	if err := j.declare(ctx, s.Topic); err != nil {
		return err
	}
	consumer, err := j.js.CreateOrUpdateConsumer(ctx, streamName(s.Topic), jetstream.ConsumerConfig{
		Durable:       s.Group + "-" + part,
		FilterSubject: s.Topic + "." + part,
		AckPolicy:     jetstream.AckExplicitPolicy,
		AckWait:       ackWait,
		MaxAckPending: atOnce,
		MaxDeliver:    -1,
	})
	if refused, ok := errors.AsType[*jetstream.APIError](err); ok && refused.ErrorCode == notUnique {
		return fmt.Errorf("a --group other than %s has read stream %s, which gives its events to one only: %w", s.Group, streamName(s.Topic), err)
	}
	if err != nil {
		return err
	}
	messages, err := consumer.Messages(jetstream.PullMaxMessages(atOnce), jetstream.PullExpiry(10*time.Second), jetstream.PullHeartbeat(2*time.Second))
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, messages.Drain)() // what has come already is given back below
	defer messages.Stop()
	var deliveries sync.WaitGroup
	defer deliveries.Wait()
	for {
		msg, err := messages.Next()
		switch {
		case errors.Is(err, jetstream.ErrNoHeartbeat): // it asks again by itself
			continue
		case err != nil:
			return err
		case atOnce == 1:
			deliver(ctx, s, msg)
		default:
			deliveries.Go(func() { deliver(ctx, s, msg) })
		}
	}
}

// deliver hands over a message, and keeps it while that takes.
func deliver(ctx context.Context, s *broker.Subscription, msg jetstream.Msg) {
	var keeping sync.WaitGroup
	done := make(chan struct{})
	keeping.Go(func() {
		tick := time.NewTicker(progressEvery)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				_ = msg.InProgress() // if it fails, the event comes again
			}
		}
	})
	err := ctx.Err()
	if err == nil {
		err = s.Deliver(ctx, received(s.Topic, msg))
	}
	close(done)
	keeping.Wait()
	if err == nil {
		_ = msg.Ack() // if it is lost, the event comes again
	} else {
		_ = msg.Nak() // another copy needn't wait
	}
}

func received(topic string, msg jetstream.Msg) *event.Event {
	about, err := msg.Metadata()
	if err != nil { // no message of a stream is without
		about = &jetstream.MsgMetadata{}
	}
	return read(topic, msg.Headers(), msg.Data(), about.Sequence.Stream, about.Timestamp)
}

// read reads what message has written.
func read(topic string, header nats.Header, data []byte, sequence uint64, published time.Time) *event.Event {
	e := &event.Event{Data: data, Published: published}
	for name, values := range header {
		value := values[0]
		switch name = strings.ToLower(name); name { // others write them as they like
		case "content-type":
			e.ContentType = value
		case "ce-datacontenttype":
			e.ContentType = event.Unescape(value)
		case event.KeyHeader:
			e.Key = event.Unescape(value)
		case event.TraceHeader:
			e.Trace = value
		case event.ReasonHeader:
			e.Reason = event.Unescape(value)
		default:
			if name, ok := strings.CutPrefix(name, "ce-"); ok {
				e.Attributes = append(e.Attributes, event.Attribute{Name: name, Value: event.Unescape(value)})
			}
		}
	}
	return e.Received(topic, strconv.FormatUint(sequence, 10))
}
