package jetstream

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Publish returns when the stream has stored the event.
func (j *JetStream) Publish(ctx context.Context, topic string, e *event.Event) error {
	subject, err := j.existingSubject(topic, e)
	if err != nil {
		return err
	}
	began := time.Now()
	checked := "subject " + subject
	find := func() (jetstream.Stream, error) { return j.streamOf(ctx, subject) }
	if subject == "" {
		subject = topic + "." + broker.Part(topic, e)
		checked = topic
		find = func() (jetstream.Stream, error) { return j.declare(ctx, topic) }
	}
	err = j.checks.Do(checked, func() error {
		stream, err := find()
		if err != nil {
			return err
		}
		return j.weigh(stream)
	})
	if err != nil {
		return cmp.Or(j.denials.since(began, subject, streamName(topic)), broker.Classify(err))
	}
	msg := message(subject, e)
	if !e.Again {
		msg.Header[jetstream.MsgIDHeader] = []string{repeatID(topic, e)}
	}
	_, err = j.js.PublishMsg(ctx, msg, jetstream.WithRetryAttempts(0))
	switch {
	case errors.Is(err, jetstream.ErrNoStreamResponse):
		j.checks.Forget(checked) // the stream was deleted, or it has no leader now
	case errors.Is(err, nats.ErrMaxPayload), hasCode(err, messageTooLarge, headerTooLarge):
		return broker.ErrTooLarge
	case errors.Is(err, context.DeadlineExceeded):
		return cmp.Or(j.denials.since(began, subject, streamName(topic)), broker.Classify(err))
	case errors.Is(err, nats.ErrBadHeaderMsg):
		return fmt.Errorf("%w: %w", broker.ErrRejected, err)
	case hasCode(err, storeFailed): // the stream is full, or smaller than this event
		if stream, findErr := find(); findErr == nil {
			if size := stream.CachedInfo().Config.MaxBytes; size > 0 && int64(msg.Size()) > size {
				return broker.ErrTooLarge
			}
		}
	}
	return broker.Classify(err)
}

// existingSubject returns the subject in another owner's stream to which e is published, or "" if e goes to the topic's
// own stream.
func (j *JetStream) existingSubject(topic string, e *event.Event) (string, error) {
	subject := cmp.Or(broker.Retried(topic, e), j.settings.PublishTo[topic])
	from, ok := j.settings.ReadFrom[topic]
	if subject != "" || !ok {
		return subject, nil
	}
	if _, filter, _ := strings.Cut(from, "/"); validSubject(filter, false) {
		return filter, nil
	}
	return "", fmt.Errorf(
		"%w: topic %s is read from %s; name the subject for its events with --publish-to",
		broker.ErrNoTopic,
		topic,
		from,
	)
}

// repeatID returns the ID by which the server drops a repeated event for two minutes. An event's id is unique only within
// its source. The server compares IDs across the whole stream, which several topics may share.
func repeatID(topic string, e *event.Event) string {
	sum := sha256.Sum256([]byte(topic + "\x00" + e.Attribute("source") + "\x00" + e.Attribute("id")))
	return hex.EncodeToString(sum[:16])
}

// messageID returns the id of a message that has none. Services drop repeats by their id, and a stream that is created
// again uses the same sequence numbers, so the id also has the time at which the message was stored.
func messageID(sequence uint64, stored time.Time) string {
	return fmt.Sprintf("%d-%x", sequence, stored.UnixMilli())
}

// dataTypeHeader has the content type of a binary event. Unlike in HTTP, it is an attribute like the others.
const dataTypeHeader = "ce-datacontenttype"

// message writes an event as the CloudEvents binding for NATS wants it.
func message(subject string, e *event.Event) *nats.Msg {
	h := make(nats.Header, len(e.Attributes)+4)
	for name, value := range e.MessageHeaders("ce-") {
		if name == event.ReasonHeader {
			value = event.Escape(value)
		}
		h.Add(name, event.HeaderValue(value))
	}
	if e.Structured() {
		h.Set("Content-Type", e.ContentType)
	} else if e.ContentType != "" {
		// Version 0.3.0 percent-encodes this header, so read decodes it. A literal % must therefore be escaped.
		h.Set(dataTypeHeader, strings.ReplaceAll(e.ContentType, "%", "%25"))
	}
	if e.Encoding != "" {
		h.Set(event.EncodingHeader, e.Encoding)
	}
	if e.Key != "" {
		h.Set(event.KeyHeader, event.Escape(e.Key))
	}
	return &nats.Msg{Subject: subject, Header: h, Data: e.Data}
}

// read reads what message has written. The caller completes the event with Received.
func read(header nats.Header, data []byte, published time.Time) *event.Event {
	e := &event.Event{Data: data, Published: published}
	for name, values := range header {
		for _, value := range values {
			switch strings.ToLower(name) {
			case dataTypeHeader, event.KeyHeader, event.ReasonHeader:
				value = event.Unescape(value)
			}
			e.ReadHeader(name, value)
		}
	}
	return e
}
