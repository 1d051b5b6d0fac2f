// Package kafka stores events in Kafka. It does not create topics.
package kafka

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// Kafka is a broker.
type Kafka struct {
	settings *broker.Settings
	client   *kgo.Client // the client for publishing
	checks   broker.Checks

	// Kafka rejects whole batches. The events of a rejected batch are sent again one by one, with a client of their own,
	// so that only the event that caused the rejection fails.
	single     *kgo.Client
	singleBusy chan struct{}
}

const (
	// deliveryTimeout is how long the client tries to write an event.
	deliveryTimeout = 5 * time.Second
	// largestRecord is less than the 100 MiB at which brokers close the connection, and more than --max-size allows.
	largestRecord = 96 << 20
)

// Open connects when the first event comes. compression is none, gzip, snappy, lz4 or zstd.
func Open(s *broker.Settings, compression string) (*Kafka, error) {
	codec, ok := map[string]kgo.CompressionCodec{
		"none":   kgo.NoCompression(),
		"gzip":   kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(),
		"lz4":    kgo.Lz4Compression(),
		"zstd":   kgo.ZstdCompression(),
	}[compression]
	if !ok {
		return nil, fmt.Errorf("--kafka-compression: %q is not none, gzip, snappy, lz4 or zstd", compression)
	}
	options, err := connection(s)
	if err != nil {
		return nil, err
	}
	// That all in-sync replicas have an event, and have it once, is the client's default.
	options = append(options,
		kgo.ProducerLinger(0),                      // a request waits for it: 10 ms by default
		kgo.RecordDeliveryTimeout(deliveryTimeout), // by default the client never gives up
		kgo.ProducerBatchCompression(codec),        // the default is Snappy, which KafkaJS can't read
		kgo.MaxBufferedRecords(8192),
		kgo.UnknownTopicRetries(1),
	)
	k := &Kafka{settings: s, singleBusy: make(chan struct{}, 1)}
	if k.client, err = kgo.NewClient(options...); err != nil {
		return nil, err
	}
	if k.single, err = kgo.NewClient(append(options, kgo.ProducerBatchMaxBytes(largestRecord))...); err != nil {
		k.client.Close()
		return nil, err
	}
	return k, nil
}

// connection returns what all clients have in common.
func connection(s *broker.Settings) ([]kgo.Opt, error) {
	options := []kgo.Opt{
		kgo.ClientID("meshgw-events"),
		kgo.SeedBrokers(s.Addresses...),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }),
		kgo.MetadataMinAge(500 * time.Millisecond), // finding a new leader takes this long; the default is 5 s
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
func (k *Kafka) Close() {
	k.client.Close()
	k.single.Close()
}

// Ping returns nil if any broker answers.
func (k *Kafka) Ping(ctx context.Context) error { return k.client.Ping(ctx) }

// source returns the Kafka topic from which the events of topic are read.
func (k *Kafka) source(topic string) string {
	return cmp.Or(k.settings.ReadFrom[topic], k.settings.PublishTo[topic], topic)
}

// destination returns the Kafka topic to which the events of topic are published.
func (k *Kafka) destination(topic string) string {
	return cmp.Or(k.settings.PublishTo[topic], k.source(topic))
}
