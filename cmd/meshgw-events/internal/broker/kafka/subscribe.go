package kafka

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/inorder"
)

const (
	// sessionTimeout is how long the partitions of a dead copy wait for another one: 45 s by default.
	sessionTimeout = 6 * time.Second
	// commitEvery bounds what comes again when a copy dies.
	commitEvery = 200 * time.Millisecond
	// held is how many events are kept for each that is delivered, so that those of a key that waits hold up no others.
	held = 4
)

// Subscribe joins the group as a member of its own.
func (k *Kafka) Subscribe(ctx context.Context, s *broker.Subscription) {
	broker.Keep(ctx, k.settings.Log, s.Topic, func(ctx context.Context) error { return k.subscribe(ctx, s) })
}

func (k *Kafka) subscribe(ctx context.Context, s *broker.Subscription) error {
	options, err := connection(k.settings)
	if err != nil {
		return err
	}
	parts := &partitions{all: map[int32]*partition{}}
	client, err := kgo.NewClient(append(options,
		kgo.ConsumeTopics(s.Topic),
		kgo.ConsumerGroup(s.Group),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), // a new group gets what is there
		kgo.SessionTimeout(sessionTimeout),
		kgo.HeartbeatInterval(sessionTimeout/6),
		kgo.RebalanceTimeout(s.Wait+30*time.Second),
		kgo.FetchMaxWait(500*time.Millisecond),
		kgo.BlockRebalanceOnPoll(), // else events of a lost partition could be taken for those of a new one
		// By default what was handed out is committed, not what was delivered.
		kgo.AutoCommitMarks(),
		kgo.AutoCommitInterval(commitEvery),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, lost map[string][]int32) {
			parts.drop(lost[s.Topic])
			if err := client.CommitMarkedOffsets(ctx); err != nil { // with a function of one's own nobody else does it
				k.settings.Log.Warn("events may come again", "topic", s.Topic, "error", err)
			}
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) { parts.drop(lost[s.Topic]) }),
	)...)
	if err != nil {
		return err
	}
	defer client.Close()
	jobs := inorder.New(s.AtOnce)
	defer jobs.Wait()
	space := newRoom(held * s.AtOnce)
	why := ""
	for {
		free := space.wait(ctx)
		if ctx.Err() != nil {
			return k.leave(client, s.Topic, jobs)
		}
		fetches := client.PollRecords(ctx, free)
		space.take(fetches.NumRecords())
		fetches.EachRecord(func(r *kgo.Record) {
			part := parts.get(ctx, r.Partition)
			e := part.add(r)
			jobs.Add(string(r.Key), func() {
				defer space.give()
				part.deliver(e, func(ctx context.Context) error { return s.Deliver(ctx, received(r)) }, client.MarkCommitRecords)
			})
		})
		client.AllowRebalance()
		fetches.EachError(func(_ string, _ int32, err error) {
			if ctx.Err() == nil && err.Error() != why {
				why = err.Error()
				k.settings.Log.Warn("events don't come; tried again until they do", "topic", s.Topic, "error", err)
			}
		})
	}
}

// leave gives the partitions back in good order, so that others needn't wait for the session to end.
func (k *Kafka) leave(client *kgo.Client, topic string, jobs *inorder.Queue) error {
	jobs.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	if err := client.CommitMarkedOffsets(ctx); err != nil {
		k.settings.Log.Warn("events may come again", "topic", topic, "error", err)
	}
	return nil
}

// received reads what record has written.
func received(r *kgo.Record) *event.Event {
	e := &event.Event{Key: string(r.Key), Data: r.Value, Published: r.Timestamp}
	for _, h := range r.Headers {
		switch h.Key {
		case typeHeader:
			e.ContentType = string(h.Value)
		case event.TraceHeader:
			e.Trace = string(h.Value)
		case event.ReasonHeader:
			e.Reason = string(h.Value)
		default:
			if name, ok := strings.CutPrefix(h.Key, prefix); ok {
				e.Attributes = append(e.Attributes, event.Attribute{Name: strings.ToLower(name), Value: string(h.Value)})
			}
		}
	}
	return e.Received(r.Topic, fmt.Sprintf("%d-%d", r.Partition, r.Offset))
}
