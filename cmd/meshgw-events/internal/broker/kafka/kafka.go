// Package kafka keeps events in Kafka. Its topics must exist.
package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Kafka is a broker.
type Kafka struct {
	settings *broker.Settings
	client   *kgo.Client // for publishing
}

// deliveryTimeout is how long the client tries to write an event.
const deliveryTimeout = 5 * time.Second

// Open connects when the first event comes.
func Open(s *broker.Settings) (*Kafka, error) {
	options, err := connection(s)
	if err != nil {
		return nil, err
	}
	// That all in-sync replicas have an event, and have it once, is the client's default.
	options = append(options,
		kgo.ProducerLinger(0),                      // a request waits for it: 10 ms by default
		kgo.RecordDeliveryTimeout(deliveryTimeout), // by default the client never gives up
		kgo.MaxBufferedRecords(8192),
		kgo.UnknownTopicRetries(1),
	)
	if s.MaxSize > 1<<20 { // else the client's default, which brokers take
		options = append(options, kgo.ProducerBatchMaxBytes(int32(s.MaxSize+64<<10)))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	return &Kafka{settings: s, client: client}, nil
}

// connection returns what all clients have in common.
func connection(s *broker.Settings) ([]kgo.Opt, error) {
	options := []kgo.Opt{
		kgo.ClientID("meshgw-events"),
		kgo.SeedBrokers(s.Addresses...),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }),
		kgo.MetadataMinAge(500 * time.Millisecond), // it takes as long to find a new leader: 5 s by default
		kgo.DialTimeout(3 * time.Second),
	}
	if s.TLS != nil {
		options = append(options, kgo.DialTLSConfig(s.TLS))
	}
	if s.LoginFile == "" && s.User == "" {
		return options, nil
	}
	if _, _, err := s.Login(); err != nil {
		return nil, err
	}
	mechanism, err := mechanism(s)
	if err != nil {
		return nil, err
	}
	return append(options, kgo.SASL(mechanism)), nil
}

// mechanism returns the one that the settings name: brokers keep the password of a user for a single one.
func mechanism(s *broker.Settings) (sasl.Mechanism, error) {
	hashed := func(context.Context) (scram.Auth, error) {
		user, password, err := s.Login()
		return scram.Auth{User: user, Pass: password}, err
	}
	switch strings.ToUpper(s.Mechanism) {
	case "PLAIN":
		return plain.Plain(func(context.Context) (plain.Auth, error) {
			user, password, err := s.Login()
			return plain.Auth{User: user, Pass: password}, err
		}), nil
	case "SCRAM-SHA-256":
		return scram.Sha256(hashed), nil
	case "SCRAM-SHA-512":
		return scram.Sha512(hashed), nil
	}
	return nil, fmt.Errorf("--broker-sasl: %q is not PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", s.Mechanism)
}

// Close ends the connections.
func (k *Kafka) Close() { k.client.Close() }

// Ping returns nil if any broker answers.
func (k *Kafka) Ping(ctx context.Context) error { return k.client.Ping(ctx) }

// Publish returns when all in-sync replicas have the event.
func (k *Kafka) Publish(ctx context.Context, topic string, e *event.Event) error {
	done := make(chan error, 1)
	// Not with ctx: what is under way can't be taken back, and to cancel one event fails the others that are buffered for
	// its partition.
	k.client.TryProduce(context.Background(), record(topic, e), func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		return explain(err)
	case <-ctx.Done():
		return fmt.Errorf("%w: no acknowledgement in time", broker.ErrAway)
	}
}

func explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kgo.ErrMaxBuffered):
		return broker.ErrFull
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return broker.ErrTooLarge
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return broker.ErrNoTopic
	}
	return fmt.Errorf("%w: %w", broker.ErrAway, err)
}

// record writes an event as the CloudEvents binding for Kafka wants it.
func record(topic string, e *event.Event) *kgo.Record {
	r := &kgo.Record{Topic: topic, Value: e.Data, Headers: make([]kgo.RecordHeader, 0, len(e.Attributes)+2)}
	if e.Key != "" {
		r.Key = []byte(e.Key)
	}
	if e.ContentType != "" {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: typeHeader, Value: []byte(e.ContentType)})
	}
	if !e.Structured() {
		for _, a := range e.Attributes {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: prefix + a.Name, Value: []byte(a.Value)})
		}
	}
	if e.Trace != "" {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: event.TraceHeader, Value: []byte(e.Trace)})
	}
	if e.Reason != "" {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: event.ReasonHeader, Value: []byte(e.Reason)})
	}
	return r
}

const (
	typeHeader = "content-type"
	prefix     = "ce_"
)
