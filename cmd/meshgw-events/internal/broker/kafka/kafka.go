// Package kafka stores events in Kafka. It does not create topics.
package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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
	log      *retryLog
	options  []kgo.Opt   // what all clients have in common
	client   *kgo.Client // for questions about topics, and for fetching backlogs
	checks   broker.Checks
	seeds    atomic.Pointer[[]string] // for new clients

	codec    kgo.CompressionCodecType
	outboxes outboxes

	readAhead    readAhead
	decompressor kgo.Decompressor
	decoding     chan struct{} // bounds how many fetched batches are in memory after decompression

	mu        sync.Mutex
	producers map[producerKind]*kgo.Client
	retiring  sync.WaitGroup // closes the producers that were replaced
}

// Open connects when the first event comes. compression is none, gzip, snappy, lz4 or zstd.
func Open(s *broker.Settings, compression string) (*Kafka, error) {
	codec := slices.IndexFunc(codecs[:], func(c codec) bool { return c.name == compression })
	if codec < 0 {
		return nil, fmt.Errorf("--kafka-compression: %q is not none, gzip, snappy, lz4 or zstd", compression)
	}
	k := &Kafka{
		settings:     s,
		log:          &retryLog{log: s.Log, logged: map[string]time.Time{}},
		codec:        kgo.CompressionCodecType(codec),
		outboxes:     outboxes{topics: map[string]*outbox{}},
		decompressor: kgo.DefaultDecompressor(),
		decoding:     make(chan struct{}, 2),
		producers:    map[producerKind]*kgo.Client{},
	}
	k.seeds.Store(&s.Addresses)
	var err error
	if k.options, err = connection(s); err != nil {
		return nil, err
	}
	if k.client, err = k.newClient(); err != nil {
		return nil, err
	}
	return k, nil
}

// newClient returns a client with the common options and the given ones.
func (k *Kafka) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	common := []kgo.Opt{kgo.SeedBrokers(*k.seeds.Load()...), kgo.WithLogger(k.log)}
	return kgo.NewClient(slices.Concat(k.options, common, options)...)
}

// connection returns what all clients have in common.
func connection(s *broker.Settings) ([]kgo.Opt, error) {
	options := []kgo.Opt{
		kgo.ClientID("meshgw-events"),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryAfter }),
		kgo.MetadataMinAge(500 * time.Millisecond), // finding a new leader takes this long; the default is 5 s
		// Until they see added partitions, replicas hash a key differently. The default is 5 minutes.
		kgo.MetadataMaxAge(2 * time.Second),
		kgo.DialTimeout(3 * time.Second),
		kgo.RequestTimeoutOverhead(5 * time.Second), // how long a hanging broker is waited for; the default is 10 s
		kgo.DisableClientMetrics(),                  // closing a client would wait for their last push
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
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, client := range k.producers {
		client.Close()
	}
	k.retiring.Wait()
}

// source returns the Kafka topic from which the events of topic are read.
func (k *Kafka) source(topic string) string {
	return cmp.Or(k.settings.ReadFrom[topic], k.settings.PublishTo[topic], topic)
}

// destination returns the Kafka topic to which the events of topic are published.
func (k *Kafka) destination(topic string) string {
	return cmp.Or(k.settings.PublishTo[topic], k.source(topic))
}
