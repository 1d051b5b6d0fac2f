package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Letters reads from where broker.LettersGroup has got to. Kafka can't remove single events: those that stay are
// published again, and then the group goes to the end.
func (k *Kafka) Letters(ctx context.Context, topic string, see func(*event.Event) (bool, error)) error {
	topic = broker.DeadTopic(topic)
	waiting, err := k.unread(ctx, topic, broker.LettersGroup)
	if err != nil || len(waiting) == 0 {
		return err
	}
	var kept []*event.Event
	removed := 0
	err = k.read(ctx, topic, waiting, func(r *kgo.Record) error {
		e := received(topic, r)
		remove, err := see(e)
		if remove {
			removed++
		} else {
			kept = append(kept, e)
		}
		return err
	})
	if err != nil || removed == 0 {
		return err
	}
	for _, e := range kept {
		if err := k.Publish(ctx, topic, e); err != nil {
			return err
		}
	}
	ends := kadm.Offsets{}
	for n, s := range waiting {
		ends.AddOffset(topic, n, s.end, -1)
	}
	return kadm.NewClient(k.client).CommitAllOffsets(ctx, broker.LettersGroup, ends)
}

// span is what a group has not read of a partition.
type span struct{ begin, end int64 }

// unread returns the partitions of which the group has not read all.
func (k *Kafka) unread(ctx context.Context, topic, group string) (map[int32]span, error) {
	admin := kadm.NewClient(k.client)
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	ends, err := admin.ListCommittedOffsets(ctx, topic) // open transactions can't be read yet
	if err != nil {
		return nil, err
	}
	committed, err := admin.FetchOffsets(ctx, group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, err
	}
	waiting := map[int32]span{}
	for n, end := range ends[topic] {
		if errors.Is(end.Err, kerr.UnknownTopicOrPartition) {
			continue
		}
		if end.Err != nil {
			return nil, fmt.Errorf("partition %d: %w", n, end.Err)
		}
		begin := starts[topic][n].Offset
		if at, ok := committed.Lookup(topic, n); ok {
			begin = max(begin, at.At)
		}
		if begin < end.Offset {
			waiting[n] = span{begin, end.Offset}
		}
	}
	return waiting, nil
}

// read calls see for the records of the given spans.
func (k *Kafka) read(ctx context.Context, topic string, spans map[int32]span, see func(*kgo.Record) error) error {
	options, err := connection(k.settings)
	if err != nil {
		return err
	}
	from := map[int32]kgo.Offset{}
	for n, s := range spans {
		from[n] = kgo.NewOffset().At(s.begin)
	}
	options = append(options,
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
	)
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for left := len(spans); left > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, r := range fetches.Records() {
			end := spans[r.Partition].end
			if r.Offset >= end {
				continue // the record was published after the span was read
			}
			if !r.Attrs.IsControl() {
				if err := see(r); err != nil {
					return err
				}
			}
			if r.Offset == end-1 {
				left--
			}
		}
	}
	return nil
}

// Backlog returns how far the group is behind.
func (k *Kafka) Backlog(ctx context.Context, topic, group string) (int64, error) {
	waiting, err := k.unread(ctx, k.source(topic), group)
	var all int64
	for _, s := range waiting {
		all += s.end - s.begin
	}
	return all, err
}
