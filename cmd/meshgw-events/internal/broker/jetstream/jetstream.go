// Package jetstream keeps events in NATS JetStream. A topic is a stream, and its parts are subjects.
package jetstream

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// JetStream is a broker.
type JetStream struct {
	conn     *nats.Conn
	js       jetstream.JetStream
	log      *slog.Logger
	declared sync.Map // topics whose stream exists
}

// Open connects in the background, again and again if need be.
func Open(s *broker.Settings) (*JetStream, error) {
	options := []nats.Option{
		nats.Name("meshgw-events"),
		nats.RetryOnFailedConnect(true),
		nats.MaxReconnects(-1), // after 60 attempts it would give up for good
		nats.ReconnectWait(200 * time.Millisecond),
		nats.IgnoreAuthErrorAbort(),        // it would give up after two, though the file with the login may change
		nats.ReconnectBufSize(-1),          // it would keep events while it is disconnected, and send them after their clients got an error
		nats.PingInterval(2 * time.Second), // a server that vanishes would be noticed after minutes
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { s.Log.Error("nats", "error", err) }),
	}
	if s.TLS != nil {
		options = append(options, nats.Secure(s.TLS))
	}
	if s.LoginFile != "" || s.User != "" {
		login, err := login(s)
		if err != nil {
			return nil, err
		}
		options = append(options, login)
	}
	conn, err := nats.Connect("nats://"+strings.Join(s.Addresses, ",nats://"), options...)
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &JetStream{conn: conn, js: js, log: s.Log}, nil
}

// login knows two kinds of files: the credentials that nsc writes, and USER:PASSWORD.
func login(s *broker.Settings) (nats.Option, error) {
	if data, _ := os.ReadFile(s.LoginFile); bytes.Contains(data, []byte("BEGIN NATS USER JWT")) { // Login has the error
		return nats.UserCredentials(s.LoginFile), nil
	}
	if _, _, err := s.Login(); err != nil {
		return nil, err
	}
	return nats.UserInfoHandler(func() (string, string) {
		user, password, err := s.Login()
		if err != nil {
			s.Log.Error("read the login", "error", err)
		}
		return user, password
	}), nil
}

// Close ends the connection, once the last acknowledgements are out.
func (j *JetStream) Close() {
	_ = j.conn.FlushTimeout(time.Second) // else these events come again
	j.conn.Close()
}

// Ping asks JetStream, since the server may answer while its streams don't.
func (j *JetStream) Ping(ctx context.Context) error {
	if !j.conn.IsConnected() {
		if err := j.conn.LastError(); err != nil {
			return err
		}
		return fmt.Errorf("no connection to %s", strings.Join(j.conn.Servers(), " or "))
	}
	_, err := j.js.AccountInfo(ctx)
	return err
}

// Publish returns when the stream has stored the event.
func (j *JetStream) Publish(ctx context.Context, topic string, e *event.Event) error {
	if err := j.declare(ctx, topic); err != nil {
		return fmt.Errorf("%w: %w", broker.ErrAway, err)
	}
	msg := message(topic+"."+broker.Part(topic, e), e)
	if !e.Again {
		msg.Header[jetstream.MsgIDHeader] = []string{repeatID(e)}
	}
	_, err := j.js.PublishMsg(ctx, msg, jetstream.WithRetryAttempts(0))
	return j.explain(topic, err)
}

// repeatID is what the server knows a repeated event by, for two minutes. An id alone is unique only within its source:
// an event of another source would be dropped, and acknowledged.
func repeatID(e *event.Event) string {
	sum := sha256.Sum256([]byte(e.Attribute("source") + "\x00" + e.Attribute("id")))
	return hex.EncodeToString(sum[:16])
}

func (j *JetStream) explain(topic string, err error) error {
	var api *jetstream.APIError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, nats.ErrMaxPayload), errors.As(err, &api) && api.ErrorCode == tooLarge:
		return broker.ErrTooLarge
	case errors.Is(err, jetstream.ErrNoStreamResponse):
		j.declared.Delete(topic) // somebody has deleted the stream, or it has no leader now
	}
	return fmt.Errorf("%w: %w", broker.ErrAway, err)
}

const tooLarge = 10054 // the server's code for a message that is larger than the stream takes

// declare sees to it that topic has a stream. One that exists stays as its owner has set it up.
func (j *JetStream) declare(ctx context.Context, topic string) error {
	if _, ok := j.declared.Load(topic); ok {
		return nil
	}
	if !j.conn.IsConnected() {
		return nats.ErrDisconnected
	}
	name := streamName(topic)
	stream, err := j.js.Stream(ctx, name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		stream, err = j.js.CreateStream(ctx, jetstream.StreamConfig{
			Name:       name,
			Subjects:   []string{topic + ".*"},
			Retention:  jetstream.WorkQueuePolicy, // until it is delivered
			Discard:    jetstream.DiscardNew,      // the default drops the oldest events, which nobody may have got yet
			Duplicates: 2 * time.Minute,
			Replicas:   j.replicas(),
		})
		if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) { // another copy was faster
			stream, err = j.js.Stream(ctx, name)
		}
	}
	if err != nil {
		return fmt.Errorf("stream %s: %w", name, err)
	}
	for _, subject := range stream.CachedInfo().Config.Subjects {
		if subject == topic+".*" || subject == topic+".>" || subject == ">" {
			j.declared.Store(topic, true)
			return nil
		}
	}
	return fmt.Errorf("stream %s exists and doesn't have the subjects %s.*", name, topic)
}

// streamName returns the name of a topic's stream, which can have no dots.
func streamName(topic string) string { return strings.ReplaceAll(topic, ".", "_") }

// replicas is 3 if there are servers for it.
func (j *JetStream) replicas() int {
	if j.conn.ConnectedClusterName() != "" {
		return 3
	}
	return 1
}

// message writes an event as the CloudEvents binding for NATS wants it.
func message(subject string, e *event.Event) *nats.Msg {
	h := make(nats.Header, len(e.Attributes)+4)
	if e.Structured() {
		h[typeHeader] = []string{e.ContentType}
	} else {
		for _, a := range e.Attributes {
			h["ce-"+a.Name] = []string{event.Escape(a.Value)}
		}
		if e.ContentType != "" { // unlike in HTTP, an attribute like the others
			h["ce-datacontenttype"] = []string{event.Escape(e.ContentType)}
		}
	}
	if e.Key != "" {
		h[event.KeyHeader] = []string{event.Escape(e.Key)}
	}
	if e.Trace != "" {
		h[event.TraceHeader] = []string{e.Trace}
	}
	if e.Reason != "" {
		h[event.ReasonHeader] = []string{event.Escape(e.Reason)}
	}
	return &nats.Msg{Subject: subject, Header: h, Data: e.Data}
}

const typeHeader = "Content-Type"
