package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/inorder"
)

const (
	// ackWait is how long the events of a dead replica wait for another replica: 30 s by default.
	ackWait = 5 * time.Second
	// progressEvery keeps an event that takes longer.
	progressEvery = ackWait / 4
	// watchEvery is how often the connection is checked.
	watchEvery = 200 * time.Millisecond
	// surveyEvery is how often the stream is searched for messages that no consumer reads, and for paused consumers.
	surveyEvery = 5 * time.Second
	// mostPulled is how many messages a replica asks for at a time. It is small so that the replicas share the work.
	mostPulled = 64
)

// part is a set of subjects that one durable consumer reads. All replicas of the group share that consumer.
type part struct {
	consumer string
	filter   string // "" for the whole stream
	// serial means that only one event is under way. Otherwise the events of a dead replica would come after later ones.
	serial bool
}

// parts returns the stream from which topic is read, and its parts.
func (j *JetStream) parts(topic, group string) (stream string, parts []part) {
	if from, ok := j.settings.ReadFrom[topic]; ok {
		stream, filter, _ := strings.Cut(from, "/")
		return stream, []part{{consumer: group + "-topic-" + streamName(topic), filter: filter}}
	}
	parts = []part{{consumer: group + "-" + broker.Unkeyed, filter: topic + "." + broker.Unkeyed}}
	for n := range broker.Partitions {
		name := broker.PartName(n)
		parts = append(parts, part{consumer: group + "-" + name, filter: topic + "." + name, serial: true})
	}
	return streamName(topic), parts
}

// Subscribe reads each part of the topic. After any error it sets up the stream and all consumers again, because the
// server may have lost them.
func (j *JetStream) Subscribe(ctx context.Context, s *broker.Subscription) error {
	return s.Keep(ctx, j.settings.Log, func(ctx context.Context) error {
		r := &reader{JetStream: j, subscription: s, jobs: inorder.New(), reconnects: j.conn.Stats().Reconnects}
		_, r.existing = j.settings.ReadFrom[s.Topic]
		return r.run(ctx)
	})
}

// reader reads a topic for as long as one connection lasts.
type reader struct {
	*JetStream
	subscription *broker.Subscription
	existing     bool // the stream was named with --read-from
	jobs         *inorder.Queue
	reconnects   uint64 // the connection's number of reconnects when the reader began
}

func (r *reader) run(ctx context.Context) error {
	s := r.subscription
	name, parts := r.parts(s.Topic, s.Group)
	stream, err := r.open(ctx, name, parts[0].filter)
	if err != nil {
		return err
	}
	consumers := make([]jetstream.Consumer, len(parts))
	states := make([]*jetstream.ConsumerInfo, len(parts))
	for i, p := range parts {
		if consumers[i], err = r.consumer(ctx, stream, p); err != nil {
			return fmt.Errorf("consumer %s of stream %s: %w", p.consumer, name, err)
		}
		states[i] = consumers[i].CachedInfo()
	}
	if _, err := stream.Info(ctx); err != nil { // refreshes the cached state, because the stream has consumers now
		return err
	}
	_ = r.weigh(stream) // weigh logs the risks; reading the stream adds nothing to them
	r.prepareLetters(ctx)

	defer r.jobs.Wait()
	defer s.SetRunning(false)
	running, ctx := errgroup.WithContext(ctx)
	for i, p := range parts {
		running.Go(func() error { return r.read(ctx, consumers[i], p) })
	}
	running.Go(func() error {
		for loop.Pause(ctx, watchEvery) {
			if r.interrupted() {
				return errors.New("the connection was lost")
			}
		}
		return nil
	})
	running.Go(func() error {
		for ok := !r.existing; ok; ok = loop.Pause(ctx, surveyEvery) {
			r.survey(ctx, stream, parts)
		}
		return nil
	})
	r.watchPauses(ctx, stream, states)
	return running.Wait()
}

// open returns the stream to read.
func (r *reader) open(ctx context.Context, name, filter string) (jetstream.Stream, error) {
	if !r.existing {
		return r.declare(ctx, r.subscription.Topic)
	}
	stream, err := r.js.Stream(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("stream %s: %w", name, err)
	}
	c := stream.CachedInfo().Config
	// A stream that copies or transforms messages can store any subject.
	copies := c.Mirror != nil || len(c.Sources) > 0 || c.SubjectTransform != nil
	if filter != "" && !copies && !slices.ContainsFunc(c.Subjects, func(s string) bool { return overlap(s, filter) }) {
		return nil, fmt.Errorf(
			"the filter %s matches none of the subjects of stream %s: %s",
			filter,
			name,
			strings.Join(c.Subjects, ", "),
		)
	}
	return stream, nil
}

// prepareLetters creates the stream for dead letters, so that a problem with it shows before the first event fails.
func (r *reader) prepareLetters(ctx context.Context) {
	dead := broker.DeadTopic(r.subscription.Topic)
	stream, err := r.declare(ctx, dead)
	if err == nil {
		err = r.weigh(stream)
	}
	if err != nil && ctx.Err() == nil {
		r.settings.WarnOnce(
			"dead letters can't be stored, so a failing event will hold up others",
			"stream "+streamName(dead),
			err.Error(),
		)
	}
}

func (r *reader) consumer(ctx context.Context, stream jetstream.Stream, p part) (jetstream.Consumer, error) {
	config := jetstream.ConsumerConfig{
		Durable:       p.consumer,
		FilterSubject: p.filter,
		AckPolicy:     jetstream.AckExplicitPolicy,
		AckWait:       ackWait,
		MaxAckPending: r.subscription.Held,
		MaxDeliver:    -1,
	}
	if p.serial {
		config.MaxAckPending = 1
	}
	for {
		consumer, err := stream.CreateOrUpdateConsumer(ctx, config)
		switch {
		case hasCode(err, tooManyPending) && config.MaxAckPending > 1: // the account or the stream has a limit
			config.MaxAckPending /= 2
		case hasCode(err, notUnique):
			return nil, fmt.Errorf(
				"the stream is a work queue, and a consumer outside --group %s already reads these messages: %w",
				r.subscription.Group,
				err,
			)
		default:
			return consumer, err
		}
	}
}

// survey warns of messages in the topic's own stream whose subjects belong to no part.
func (r *reader) survey(ctx context.Context, stream jetstream.Stream, parts []part) {
	info, err := stream.Info(ctx)
	if err != nil {
		return
	}
	// With more subjects than parts, some are unread, and listing them could be expensive.
	unread := info.State.NumSubjects > uint64(len(parts))
	if !unread && info.State.NumSubjects > 0 {
		if info, err = stream.Info(ctx, jetstream.WithSubjectFilter(">")); err != nil {
			return
		}
		for subject := range info.State.Subjects {
			unread = unread || !slices.ContainsFunc(parts, func(p part) bool { return p.filter == subject })
		}
	}
	name := info.Config.Name
	if unread {
		r.settings.WarnOnce("the stream has messages with other subjects, which are not delivered", "stream "+name,
			fmt.Sprintf("to deliver all its messages, add --read-from %s=%s", r.subscription.Topic, name))
	}
}

// interrupted reports whether the connection was lost since the reader began.
func (r *reader) interrupted() bool {
	return !r.conn.IsConnected() || r.conn.Stats().Reconnects != r.reconnects
}

// read hands out the messages of a part. The consumer's MaxAckPending bounds how many are held.
func (r *reader) read(ctx context.Context, consumer jetstream.Consumer, p part) error {
	pulled := mostPulled
	if p.serial {
		pulled = 1
	}
	messages, err := consumer.Messages(
		jetstream.PullMaxMessages(pulled),
		jetstream.PullExpiry(10*time.Second),
		jetstream.PullHeartbeat(2*time.Second),
	)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, messages.Stop)()
	defer messages.Stop()
	if r.existing {
		if err := r.resume(ctx, messages, consumer.CachedInfo()); err != nil {
			return fmt.Errorf("consumer %s: %w", p.consumer, err)
		}
	}
	for {
		msg, err := messages.Next()
		if err != nil { // a missing heartbeat is the only sign that the server has lost the consumer
			return fmt.Errorf("consumer %s: %w", p.consumer, err)
		}
		r.deliver(ctx, r.hold(msg))
	}
}

// heldMessage is a message that the server does not redeliver until release is called.
type heldMessage struct {
	msg      jetstream.Msg
	event    *event.Event
	sequence uint64 // the message's number in the stream
	release  func()
}

// deliver hands out a message after the earlier messages with its key.
func (r *reader) deliver(ctx context.Context, m heldMessage) {
	r.jobs.Add(m.event.Key, func() { r.settle(m, r.subscription.Deliver(ctx, m.event)) })
}

// settle acknowledges a message if err is nil, and gives it back otherwise.
func (r *reader) settle(m heldMessage, err error) {
	m.release()
	switch {
	case r.interrupted(): // if the server has lost its data, the sequence number now belongs to another event
	case err == nil:
		_ = m.msg.Ack() // if the acknowledgement is lost, the event comes again
	default:
		_ = m.msg.Nak() // another replica needn't wait
	}
}

// keep stops the server from redelivering a message until release is called.
func keep(msg jetstream.Msg) (release func()) {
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
				_ = msg.InProgress() // if the call fails, the event comes again
			}
		}
	})
	return func() {
		close(done)
		keeping.Wait()
	}
}

func (r *reader) hold(msg jetstream.Msg) heldMessage {
	about, err := msg.Metadata()
	if err != nil { // no message of a stream is without
		about = &jetstream.MsgMetadata{}
	}
	e := read(msg.Headers(), msg.Data(), about.Timestamp)
	e.Origin = ""
	if r.existing {
		e.Origin = msg.Subject()
	}
	e = e.Received(r.subscription.Topic, messageID(about.Sequence.Stream, about.Timestamp), e.Origin)
	return heldMessage{msg: msg, event: e, sequence: about.Sequence.Stream, release: keep(msg)}
}
