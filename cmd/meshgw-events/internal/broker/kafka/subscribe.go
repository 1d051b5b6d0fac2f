package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/inorder"
)

const (
	// sessionTimeout is how long the partitions of a dead replica wait for another replica: 45 s by default.
	sessionTimeout = 6 * time.Second
	// commitEvery bounds what comes again when a replica dies.
	commitEvery = 200 * time.Millisecond
	// tickEvery is how often the topic and the progress of its partitions are checked.
	tickEvery = time.Second
)

// Subscribe joins the group as a member of its own.
func (k *Kafka) Subscribe(ctx context.Context, s *broker.Subscription) error {
	return s.Keep(ctx, k.settings.Log, func(ctx context.Context) error { return k.subscribe(ctx, s) })
}

// member is one membership in a consumer group.
type member struct {
	kafka        *Kafka
	subscription *broker.Subscription
	topic        string // the name of the topic in Kafka
	client       *kgo.Client
	window       *window
	jobs         *inorder.Queue
	joined       atomic.Bool
}

func (k *Kafka) subscribe(ctx context.Context, s *broker.Subscription) error {
	topic := k.source(s.Topic)
	id, err := k.topicID(ctx, topic)
	if err != nil {
		return err
	}
	_ = k.check(ctx, topic) // check logs the risks; reading the topic adds nothing to them
	dead := broker.DeadTopic(s.Topic)
	if err := k.check(ctx, dead); err != nil {
		k.settings.WarnOnce(
			"dead letters can't be stored, so a failing event will hold up its partition",
			"topic "+dead,
			err.Error(),
		)
	}
	m := &member{kafka: k, subscription: s, topic: topic, window: newWindow(topic, s.Held), jobs: inorder.New()}
	if err := m.join(); err != nil {
		return err
	}
	defer m.leave()
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return m.read(ctx) })
	running.Go(func() error { return m.watch(ctx, id) })
	return running.Wait()
}

func (m *member) join() error {
	options, err := connection(m.kafka.settings)
	if err != nil {
		return err
	}
	m.client, err = kgo.NewClient(append(options,
		kgo.ConsumeTopics(m.topic),
		kgo.ConsumerGroup(m.subscription.Group),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), // a new group gets what is there
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),      // by default, records of aborted transactions are read
		kgo.KeepControlRecords(),                          // else the end of a transaction would count as backlog
		kgo.SessionTimeout(sessionTimeout),
		kgo.HeartbeatInterval(sessionTimeout/6),
		kgo.RebalanceTimeout(m.subscription.Wait+30*time.Second),
		kgo.FetchMaxWait(500*time.Millisecond),
		kgo.BlockRebalanceOnPoll(), // else events of a lost partition could be taken for those of a new one
		// By default what was handed out is committed, not what was delivered.
		kgo.AutoCommitMarks(),
		kgo.AutoCommitInterval(commitEvery),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) {
			m.joined.Store(true)
			m.subscription.SetRunning(true)
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, lost map[string][]int32) {
			m.window.drop(lost[m.topic])
			m.commit(ctx, client) // this callback replaces the default callback, which would commit
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
			m.joined.Store(false)
			m.window.drop(lost[m.topic])
		}),
	)...)
	m.window.client = m.client
	return err
}

// read hands out records until ctx ends or the broker reports an error.
func (m *member) read(ctx context.Context) error {
	for {
		free := m.window.room(ctx)
		if free == 0 {
			return nil
		}
		fetches := m.client.PollRecords(ctx, free)
		fetches.EachRecord(func(r *kgo.Record) { m.deliver(ctx, r) })
		m.client.AllowRebalance()
		for _, failed := range fetches.Errors() {
			if _, lost := errors.AsType[*kgo.ErrDataLoss](failed.Err); !lost {
				return failed.Err
			}
			// The client goes on after this error.
			m.kafka.settings.Log.Error("the broker has lost events", "topic", m.topic, "error", failed.Err)
		}
	}
}

func (m *member) deliver(ctx context.Context, r *kgo.Record) {
	position := m.window.add(ctx, r)
	if r.Attrs.IsControl() {
		m.window.deliver(position, func(context.Context) error { return nil })
		return
	}
	e := received(m.subscription.Topic, r)
	e.Origin = ""
	if m.topic != m.subscription.Topic {
		e.Origin = m.topic
	}
	m.jobs.Add(e.Key, func() {
		m.window.deliver(position, func(ctx context.Context) error { return m.subscription.Deliver(ctx, e) })
	})
}

// watch returns an error when the topic with the given ID is gone. The client would keep waiting for that topic.
func (m *member) watch(ctx context.Context, id kadm.TopicID) error {
	for loop.Pause(ctx, tickEvery) {
		m.window.tick()
		now, err := m.kafka.topicID(ctx, m.topic)
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return err
		case err == nil && now != id:
			return fmt.Errorf("topic %s was deleted and created again", m.topic)
		}
		m.subscription.SetRunning(err == nil && m.joined.Load())
	}
	return nil
}

// leave gives the partitions back in good order, so that other replicas needn't wait for the session to end.
func (m *member) leave() {
	m.subscription.SetRunning(false)
	m.jobs.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	m.commit(ctx, m.client)
	m.client.Close()
}

func (m *member) commit(ctx context.Context, client *kgo.Client) {
	if err := client.CommitMarkedOffsets(ctx); err != nil {
		m.kafka.settings.Log.Warn("events may come again", "topic", m.topic, "error", err)
	}
}
