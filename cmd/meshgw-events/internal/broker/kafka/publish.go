package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Publish returns when all in-sync replicas have the event.
func (k *Kafka) Publish(ctx context.Context, topic string, e *event.Event) error {
	name := cmp.Or(broker.Retried(topic, e), k.destination(topic))
	if err := k.checks.Do(name, func() error { return k.check(ctx, name) }); err != nil {
		return err
	}
	err := produce(ctx, k.client, record(name, e), func() {})
	if !errors.Is(err, broker.ErrTooLarge) && !errors.Is(err, broker.ErrRejected) {
		return err
	}
	select {
	case k.singleBusy <- struct{}{}:
		return produce(ctx, k.single, record(name, e), func() { <-k.singleBusy })
	case <-ctx.Done():
		return broker.ErrFull
	}
}

// produce sends a record. It calls finished when the client is done with the record, which may be after ctx has ended.
func produce(ctx context.Context, client *kgo.Client, r *kgo.Record, finished func()) error {
	done := make(chan error, 1)
	// Not with ctx: what is under way can't be taken back, and to cancel one event fails the others that are buffered for
	// its partition.
	client.TryProduce(context.Background(), r, func(_ *kgo.Record, err error) {
		finished()
		done <- err
	})
	select {
	case err := <-done:
		if errors.Is(err, kerr.UnknownTopicID) { // the topic was created again, and the client keeps its old ID
			client.PurgeTopicsFromClient(r.Topic)
		}
		return explain(err)
	case <-ctx.Done():
		return fmt.Errorf("%w: no acknowledgement in time", broker.ErrAway)
	}
}

func explain(err error) error {
	switch {
	case errors.Is(err, kgo.ErrMaxBuffered):
		return broker.ErrFull
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return broker.ErrTooLarge
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return broker.ErrNoTopic
	case errors.Is(err, kerr.InvalidRecord),
		errors.Is(err, kerr.PolicyViolation),
		errors.Is(err, kerr.UnsupportedCompressionType):
		return fmt.Errorf("%w: %w", broker.ErrRejected, err)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return broker.ErrDenied
	}
	return broker.Classify(err)
}

// record writes an event as the CloudEvents binding for Kafka wants it.
func record(topic string, e *event.Event) *kgo.Record {
	r := &kgo.Record{Topic: topic, Value: e.Data, Headers: make([]kgo.RecordHeader, 0, len(e.Attributes)+2)}
	if r.Value == nil {
		r.Value = []byte{} // a null value is a tombstone, which deletes its key
	}
	if e.Key != "" {
		r.Key = []byte(e.Key)
	}
	if e.ContentType != "" {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "content-type", Value: []byte(e.ContentType)})
	}
	if e.Encoding != "" {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: event.EncodingHeader, Value: []byte(e.Encoding)})
	}
	for name, value := range e.MessageHeaders("ce_") {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	return r
}

// received reads a record as an event of topic.
func received(topic string, r *kgo.Record) *event.Event {
	e := &event.Event{Key: string(r.Key), Data: r.Value, Published: r.Timestamp}
	for _, h := range r.Headers {
		e.ReadHeader(h.Key, string(h.Value))
	}
	return e.Received(topic, fmt.Sprintf("%d-%d", r.Partition, r.Offset), "")
}
