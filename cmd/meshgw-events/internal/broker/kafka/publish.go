package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

const (
	// deliveryTimeout is how long the client tries to write a record. It ends before the publisher gets its response, so
	// that a refused event is not stored long afterwards.
	deliveryTimeout = 4 * time.Second
	// replicationWait is how long a broker waits for a partition's followers. Meanwhile it reads no further request from
	// the connection, which all its partitions share. The default is 10 s.
	replicationWait = time.Second
	// largestRecord is less than the 100 MiB at which brokers close the connection, and more than --max-size allows.
	largestRecord = 96 << 20
	// anyPartition lets the key or the outbox choose a record's partition.
	anyPartition = -1
)

// codec is a compression at its usual level, and at a level for records that did not fit.
type codec struct {
	name          string
	usual, strong kgo.CompressionCodec
}

var codecs = [...]codec{
	kgo.CodecNone:   {"none", kgo.NoCompression(), kgo.NoCompression()},
	kgo.CodecGzip:   {"gzip", kgo.GzipCompression(), kgo.GzipCompression().WithLevel(9)},
	kgo.CodecSnappy: {"snappy", kgo.SnappyCompression(), kgo.SnappyCompression()},
	kgo.CodecLz4:    {"lz4", kgo.Lz4Compression(), kgo.Lz4Compression().WithLevel(1 << 17)}, // the library's level 9
	kgo.CodecZstd:   {"zstd", kgo.ZstdCompression(), kgo.ZstdCompression().WithLevel(4)},    // the library's best level
}

// producerKind has the settings that franz-go fixes for a whole client.
type producerKind struct {
	codec kgo.CompressionCodecType
	alone bool // each batch has one record, which may be as large as the broker allows
}

// producer returns the client of a kind, and creates it if need be.
func (k *Kafka) producer(kind producerKind) (*kgo.Client, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if client, ok := k.producers[kind]; ok {
		return client, nil
	}
	// That all in-sync replicas have an event, and have it once, is the client's default.
	options := []kgo.Opt{
		kgo.ProducerLinger(0),                      // a request waits for it: 10 ms by default
		kgo.RecordDeliveryTimeout(deliveryTimeout), // by default the client never gives up
		kgo.AllowIdempotentProduceCancellation(),   // or the timeout does not apply to a record that was sent once
		kgo.ProduceRequestTimeout(replicationWait),
		kgo.ProducerBatchCompression(codecs[kind.codec].usual), // the default is Snappy, which KafkaJS can't read
		kgo.MaxBufferedRecords(math.MaxInt32),                  // the outboxes have a bound for each partition
		kgo.RecordPartitioner(kgo.BasicConsistentPartitioner(partitioner)),
		kgo.UnknownTopicRetries(1),
		kgo.ProducerOnDataLossDetected(func(topic string, partition int32) {
			k.log.warn(
				"the broker may have lost events that it had acknowledged",
				"topic",
				topic,
				"partition",
				partition,
			)
		}),
	}
	if kind.alone {
		options = append(options,
			kgo.ProducerBatchMaxBytes(largestRecord),
			kgo.ProducerBatchCompression(codecs[kind.codec].strong),
		)
	}
	client, err := k.newClient(options...)
	if err == nil {
		k.producers[kind] = client
	}
	return client, err
}

// retire makes later events use a new client, and closes the old one when its records are done. To purge a topic from the
// client is not safe: it restarts the topic's sequence numbers under the same producer ID, and a broker acknowledges a
// batch with a number that it has seen without storing it.
func (k *Kafka) retire(kind producerKind, client *kgo.Client) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.producers[kind] != client {
		return
	}
	delete(k.producers, kind)
	k.retiring.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), deliveryTimeout)
		defer cancel()
		_ = client.Flush(ctx) // Close fails the records that are left
		client.Close()
	})
}

// Publish returns when all in-sync replicas have the event.
func (k *Kafka) Publish(ctx context.Context, topic string, e *event.Event) error {
	return k.publish(ctx, cmp.Or(broker.Retried(topic, e), k.destination(topic)), anyPartition, e)
}

// publish writes an event to a Kafka topic.
func (k *Kafka) publish(ctx context.Context, topic string, partition int32, e *event.Event) error {
	if err := k.checks.Do(topic, func() error { return k.check(ctx, topic) }); err != nil {
		return err
	}
	// A record that was compressed may fit into no topic otherwise.
	kind := producerKind{codec: cmp.Or(kgo.CompressionCodecType(e.Compression), k.codec)}
	o := k.outboxes.of(topic)
	t := &ticket{outbox: o, partition: partition}
	err := k.produce(ctx, kind, t, record(topic, e), func() {})
	if !errors.Is(err, broker.ErrTooLarge) && !errors.Is(err, broker.ErrRejected) {
		return err
	}
	// Kafka rejects whole batches. Their events are sent again one by one, so that only the event at fault fails.
	kind.alone = true
	o.mu.Lock()
	t = &ticket{outbox: o, partition: t.partition}
	alone := o.partition(t.partition).alone
	o.mu.Unlock()
	select {
	case alone <- struct{}{}:
		return k.produce(ctx, kind, t, record(topic, e), func() { <-alone })
	case <-ctx.Done():
		return broker.ErrFull
	}
}

// ticket follows a record through the client, which chooses a partition only once it knows the topic. The outbox's lock
// guards it.
type ticket struct {
	outbox    *outbox
	partition int32
	size      int64
	admitted  bool
	refusal   error
}

type ticketKey struct{}

// partitioner hashes keys as the Java client does, and charges each record to its partition. It makes the client fail a
// record that the outbox refuses.
func partitioner(topic string) func(*kgo.Record, int) int {
	byKey := kgo.StickyKeyPartitioner(nil).ForTopic(topic)
	return func(r *kgo.Record, n int) int {
		t, _ := r.Context.Value(ticketKey{}).(*ticket)
		now := time.Now()
		t.outbox.mu.Lock()
		defer t.outbox.mu.Unlock()
		t.size = recordSize(r)
		switch {
		case t.partition != anyPartition:
		case r.Key != nil:
			t.partition = int32(byKey.Partition(r, n))
		default:
			t.partition = t.outbox.pick(int32(n), t.size, now)
		}
		if t.refusal = t.outbox.admit(t.partition, t.size, now); t.refusal != nil {
			return -1
		}
		t.admitted = true
		return int(t.partition)
	}
}

// finish ends a record's charge, and returns the error for its publisher.
func (t *ticket) finish(err error) error {
	t.outbox.mu.Lock()
	defer t.outbox.mu.Unlock()
	if !t.admitted {
		return cmp.Or(t.refusal, err)
	}
	t.outbox.release(t.partition, t.size, err, time.Now())
	if timedOut(err) {
		return fmt.Errorf("%w: %w", t.outbox.blocked(t.partition), err)
	}
	return err
}

// late returns the error for a record that is still under way.
func (t *ticket) late() error {
	t.outbox.mu.Lock()
	defer t.outbox.mu.Unlock()
	if t.admitted {
		return t.outbox.blocked(t.partition)
	}
	return fmt.Errorf("%w: no acknowledgement in time", broker.ErrAway)
}

func timedOut(err error) bool { return errors.Is(err, kgo.ErrRecordTimeout) }

// produce sends a record. It calls finished when the client is done with the record, which may be after ctx has ended.
func (k *Kafka) produce(ctx context.Context, kind producerKind, t *ticket, r *kgo.Record, finished func()) error {
	client, err := k.producer(kind)
	if err != nil {
		finished()
		return broker.Classify(err)
	}
	done := make(chan error, 1)
	// Not with ctx: what is under way can't be taken back, and to cancel one event fails the others that are buffered for
	// its partition.
	client.TryProduce(context.WithValue(context.Background(), ticketKey{}, t), r, func(_ *kgo.Record, err error) {
		err = t.finish(err)
		finished()
		done <- err
	})
	select {
	case err = <-done:
	case <-ctx.Done():
		err = t.late()
	}
	if errors.Is(err, kerr.UnknownTopicID) { // the topic was created again, and the client keeps its old ID
		k.retire(kind, client)
		k.checks.Forget(r.Topic)
	}
	err = explain(r.Topic, err)
	if errors.Is(err, broker.ErrAway) && !errors.Is(ctx.Err(), context.Canceled) {
		k.log.warn("an event was not stored", "topic", r.Topic, "error", err)
	}
	return err
}

func explain(topic string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return broker.ErrTooLarge
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return broker.ErrNoTopic
	case errors.Is(err, kerr.InvalidRecord),
		errors.Is(err, kerr.PolicyViolation),
		errors.Is(err, kerr.UnsupportedCompressionType):
		return fmt.Errorf("%w: %w", broker.ErrRejected, err)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("%w: the login needs the Write permission for topic %s", broker.ErrDenied, topic)
	}
	return broker.Classify(err)
}

// record writes an event as the CloudEvents binding for Kafka wants it.
func record(topic string, e *event.Event) *kgo.Record {
	r := &kgo.Record{Topic: topic, Value: e.Data, Headers: make([]kgo.RecordHeader, 0, len(e.Attributes)+2)}
	if r.Value == nil && !e.Tombstone {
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

// recordSize returns the size of a record before compression.
func recordSize(r *kgo.Record) int64 {
	const headerOverhead = 48
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value) + headerOverhead
	}
	return int64(size)
}

// received reads a record of the Kafka topic with the given ID as an event of topic.
func received(topic string, id topicID, r *kgo.Record) *event.Event {
	e := &event.Event{
		Key:         string(r.Key),
		Data:        r.Value,
		Published:   r.Timestamp,
		Tombstone:   r.Value == nil,
		Compression: r.Attrs.CompressionType(),
	}
	for _, h := range r.Headers {
		e.ReadHeader(h.Key, string(h.Value))
	}
	// Services drop repeats by their ID, and a topic that is created again uses the same offsets.
	return e.Received(topic, fmt.Sprintf("%d-%d-%x", r.Partition, r.Offset, id[:6]), "")
}
