package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// Error codes of the server.
const (
	// noPeers means that the cluster has fewer usable servers than the stream has replicas.
	noPeers               jetstream.ErrorCode = 10005
	insufficientResources jetstream.ErrorCode = 10023
	messageTooLarge       jetstream.ErrorCode = 10054
	subjectsOverlap       jetstream.ErrorCode = 10065
	notClustered          jetstream.ErrorCode = 10074
	storeFailed           jetstream.ErrorCode = 10077
	headerTooLarge        jetstream.ErrorCode = 10097
	notUnique             jetstream.ErrorCode = 10100 // a second consumer for the same messages of a work queue
	maxBytesRequired      jetstream.ErrorCode = 10113
	noTier                jetstream.ErrorCode = 10120 // the account has no limits for that number of replicas
	tooManyPending        jetstream.ErrorCode = 10121
)

func hasCode(err error, codes ...jetstream.ErrorCode) bool {
	api, ok := errors.AsType[*jetstream.APIError](err)
	return ok && slices.Contains(codes, api.ErrorCode)
}

// streamName returns the name of a topic's stream, which can have no dots.
func streamName(topic string) string { return strings.ReplaceAll(topic, ".", "_") }

// declare returns the topic's own stream, and creates it if need be. An existing stream stays as its owner has set it up.
func (j *JetStream) declare(ctx context.Context, topic string) (jetstream.Stream, error) {
	if !j.conn.IsConnected() {
		return nil, nats.ErrDisconnected
	}
	const hint = "name an existing stream with --read-from, and an existing subject with --publish-to"
	name := streamName(topic)
	stream, err := j.js.Stream(ctx, name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		stream, err = j.create(ctx, topic)
		if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) { // another replica was faster
			stream, err = j.js.Stream(ctx, name)
		}
	}
	if hasCode(err, subjectsOverlap) {
		return nil, fmt.Errorf("%w: another stream has some of the subjects %s.*; %s", broker.ErrUnfit, topic, hint)
	}
	if err != nil {
		return nil, fmt.Errorf("stream %s: %w", name, err)
	}
	for _, subject := range stream.CachedInfo().Config.Subjects {
		if subject == topic+".*" || subject == topic+".>" || subject == ">" {
			return stream, nil
		}
	}
	return nil, fmt.Errorf(
		"%w: stream %s exists and doesn't have the subjects %s.*; %s",
		broker.ErrUnfit,
		name,
		topic,
		hint,
	)
}

// create makes a stream with as many replicas as the servers allow, up to three. Only trying shows how many that is: a
// leaf node reports a cluster name although it is alone, or none although its streams are in the hub's cluster.
func (j *JetStream) create(ctx context.Context, topic string) (jetstream.Stream, error) {
	config := jetstream.StreamConfig{
		Name:       streamName(topic),
		Subjects:   []string{topic + ".*"},
		Retention:  jetstream.WorkQueuePolicy, // keeps an event until it is delivered
		Discard:    jetstream.DiscardNew,      // the default drops the oldest events, which nobody may have got yet
		Duplicates: 2 * time.Minute,
		Replicas:   3,
		MaxBytes:   j.options.MaxBytes,
	}
	for {
		stream, err := j.js.CreateStream(ctx, config)
		switch {
		case hasCode(err, maxBytesRequired) && config.MaxBytes == 0:
			account, err := j.js.AccountInfo(ctx)
			if err != nil {
				return nil, err
			}
			config.MaxBytes = defaultMaxBytes(account)
		case hasCode(err, notClustered, noPeers, insufficientResources, noTier) && config.Replicas > 1:
			config.Replicas--
		case err != nil:
			return nil, err
		default:
			cluster := stream.CachedInfo().Cluster
			if config.Replicas < 3 && cluster != nil && cluster.RaftGroup != "" {
				j.settings.Log.Warn(
					"the cluster has too few servers for three replicas",
					"stream", config.Name,
					"replicas", config.Replicas,
				)
			}
			j.settings.Log.Info(
				"created a stream",
				"stream", config.Name,
				"replicas", config.Replicas,
				"max_bytes", config.MaxBytes,
			)
			return stream, nil
		}
	}
}

// defaultMaxBytes returns a stream size that fits the account. The server reserves that size for each replica, so a
// stream takes only a small share of the account's storage.
func defaultMaxBytes(account *jetstream.AccountInfo) int64 {
	const most, share = 256 << 20, 16
	size := int64(most)
	limits := []jetstream.AccountLimits{account.Limits}
	for _, tier := range account.Tiers {
		limits = append(limits, tier.Limits)
	}
	for _, l := range limits {
		if l.StoreMaxStreamBytes > 0 {
			size = min(size, l.StoreMaxStreamBytes)
		}
		if l.MaxStore >= share {
			size = min(size, l.MaxStore/share)
		}
	}
	return size
}

// streamOf returns the stream that stores a subject.
func (j *JetStream) streamOf(ctx context.Context, subject string) (jetstream.Stream, error) {
	name, err := j.js.StreamNameBySubject(ctx, subject)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, fmt.Errorf("%w: no stream stores the subject %s", broker.ErrNoTopic, subject)
	}
	if err != nil {
		return nil, err
	}
	return j.js.Stream(ctx, name)
}

// weigh returns an error if events must not be published to a stream, and logs the stream's risks.
func (j *JetStream) weigh(stream jetstream.Stream) error {
	info := stream.CachedInfo()
	c := &info.Config
	if c.NoAck || c.Sealed {
		return fmt.Errorf("%w: stream %s is sealed or has no_ack, so it acknowledges no event", broker.ErrUnfit, c.Name)
	}
	var risks []broker.Risk
	limit := func(setting string, value, enough int64, rejectsNew bool) {
		if value > 0 && !rejectsNew {
			risks = append(risks, broker.Risk{
				Setting: fmt.Sprintf("the limit %s=%d discards the oldest events", setting, value),
				Severe:  value < enough,
			})
		}
	}
	limit("max_msgs", c.MaxMsgs, broker.EnoughEvents, c.Discard == jetstream.DiscardNew)
	limit("max_bytes", c.MaxBytes, broker.EnoughBytes, c.Discard == jetstream.DiscardNew)
	limit("max_msgs_per_subject", c.MaxMsgsPerSubject, broker.EnoughEvents, c.DiscardNewPerSubject)
	if c.MaxAge > 0 {
		risks = append(risks, broker.AgeRisk("the limit max_age", c.MaxAge))
	}
	if c.Retention == jetstream.InterestPolicy && info.State.Consumers == 0 {
		risks = append(risks, broker.Risk{
			Setting: "interest retention deletes events at once while the stream has no consumer",
			Severe:  true,
		})
	}
	if c.Storage == jetstream.MemoryStorage {
		risks = append(risks, broker.Risk{Setting: "memory storage loses events when the servers restart"})
	}
	return j.settings.Weigh("stream "+c.Name, risks)
}
