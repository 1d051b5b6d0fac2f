package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

// Letters reads all that the dead-letter topic has. Kafka can delete only the beginning of a partition, so a partition
// with a removed letter is deleted up to its end, after the letters that stay were published again.
func (k *Kafka) Letters(ctx context.Context, topic string, see func(*event.Event) (bool, error)) error {
	topic = broker.DeadTopic(topic)
	id, waiting, err := k.unread(ctx, topic, broker.LettersGroup)
	if err != nil || len(waiting) == 0 {
		return err
	}
	kept := map[int32][]*event.Event{}
	ends := map[int32]int64{} // of the partitions with a removed letter
	err = k.read(ctx, topic, waiting, func(r *kgo.Record) error {
		e := letter(topic, id, r)
		remove, err := see(e)
		if remove {
			ends[r.Partition] = waiting[r.Partition].end
		} else {
			kept[r.Partition] = append(kept[r.Partition], e)
		}
		return err
	})
	if err != nil {
		return err
	}
	for n, end := range ends {
		for _, e := range kept[n] {
			if err := k.keep(ctx, topic, n, e); err != nil {
				return err
			}
		}
		if err := k.deleteBefore(ctx, topic, map[int32]int64{n: end}); err != nil {
			return err
		}
	}
	return nil
}

// letter reads a dead letter, which has the time of its first copy.
func letter(topic string, id topicID, r *kgo.Record) *event.Event {
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool {
		if h.Key != event.SinceHeader {
			return false
		}
		if since, err := time.Parse(time.RFC3339, string(h.Value)); err == nil {
			r.Timestamp = since.Local()
		}
		return true
	})
	return received(topic, id, r)
}

// keep publishes a copy of a dead letter. Its time goes into a header, because topics can refuse or replace an old
// timestamp.
func (k *Kafka) keep(ctx context.Context, topic string, partition int32, e *event.Event) error {
	dated := *e
	since := event.Attribute{Name: event.SinceHeader, Value: e.Published.UTC().Format(time.RFC3339)}
	dated.Headers = append(slices.Clip(e.Headers), since)
	err := k.publish(ctx, topic, partition, &dated)
	if errors.Is(err, broker.ErrTooLarge) {
		return k.publish(ctx, topic, partition, e)
	}
	return err
}

// CheckRemoval implements broker.RemovalChecker. It deletes what lies before the first letter of each partition.
func (k *Kafka) CheckRemoval(ctx context.Context, topic string) error {
	topic = broker.DeadTopic(topic)
	_, waiting, err := k.unread(ctx, topic, broker.LettersGroup)
	if err != nil {
		return err
	}
	begins := map[int32]int64{}
	for n, s := range waiting {
		begins[n] = s.begin
	}
	return k.deleteBefore(ctx, topic, begins)
}

// prepareLetters warns if a dead-letter topic can't be used. It also deletes the letters that releases up to 0.9.0 have
// removed: these releases only moved the offsets of broker.LettersGroup, which Kafka forgets after a week.
func (k *Kafka) prepareLetters(ctx context.Context, topic string) {
	if err := k.check(ctx, topic); err != nil {
		k.settings.WarnOnce(
			"dead letters can't be stored, so a failing event will hold up its partition",
			"topic "+topic,
			err.Error(),
		)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	_, spans, err := k.spans(ctx, topic, broker.LettersGroup)
	if err != nil {
		return // the next start or the next removal deletes them
	}
	removed := map[int32]int64{}
	for n, s := range spans {
		if s.begin > s.oldest && s.begin <= s.end {
			removed[n] = s.begin
		}
	}
	if err := k.deleteBefore(ctx, topic, removed); err != nil {
		k.settings.WarnOnce("dead letters that an earlier release has removed can return", "topic "+topic, err.Error())
	}
}

// deleteBefore deletes the records before the given offset of each partition.
func (k *Kafka) deleteBefore(ctx context.Context, topic string, offsets map[int32]int64) error {
	if len(offsets) == 0 {
		return nil
	}
	request := kadm.Offsets{}
	for n, at := range offsets {
		request.AddOffset(topic, n, at, -1)
	}
	deleted, err := kadm.NewClient(k.client).DeleteRecords(ctx, request)
	switch err = cmp.Or(err, deleted.Error()); {
	case err == nil:
		return nil
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("removing dead letters needs the Delete permission for topic %s: %w", topic, err)
	case errors.Is(err, kerr.PolicyViolation):
		return fmt.Errorf("removing dead letters needs cleanup.policy=delete for topic %s: %w", topic, err)
	}
	return fmt.Errorf("remove dead letters from topic %s: %w", topic, err)
}

// span describes a partition: it has the records from oldest to end, and a group has read those before begin.
type span struct{ oldest, begin, end int64 }

// unread returns the partitions of which the group has not read all.
func (k *Kafka) unread(ctx context.Context, topic, group string) (topicID, map[int32]span, error) {
	id, spans, err := k.spans(ctx, topic, group)
	maps.DeleteFunc(spans, func(_ int32, s span) bool { return s.begin >= s.end })
	return id, spans, err
}

// spans returns the partitions that have records. A missing topic has none.
func (k *Kafka) spans(ctx context.Context, topic, group string) (topicID, map[int32]span, error) {
	described, err := k.describe(ctx, topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return topicID{}, nil, nil
	}
	if err != nil {
		return topicID{}, nil, err
	}
	id := topicID(described.TopicID)
	admin := kadm.NewClient(k.client)
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err = cmp.Or(err, starts.Error()); err != nil {
		return id, nil, fmt.Errorf("topic %s: %w", topic, err)
	}
	ends, err := admin.ListCommittedOffsets(ctx, topic) // open transactions can't be read yet
	if err = cmp.Or(err, ends.Error()); err != nil {
		return id, nil, fmt.Errorf("topic %s: %w", topic, err)
	}
	spans := map[int32]span{}
	for n, end := range ends[topic] {
		if oldest := starts[topic][n].Offset; oldest < end.Offset {
			spans[n] = span{oldest, oldest, end.Offset}
		}
	}
	if len(spans) == 0 {
		return id, nil, nil
	}
	committed, err := admin.FetchOffsets(ctx, group)
	// Only those who have used the group with an earlier release have a permission for it.
	unused := group == broker.LettersGroup && errors.Is(err, kerr.GroupAuthorizationFailed)
	if err != nil && !unused && !errors.Is(err, kerr.GroupIDNotFound) {
		return id, nil, fmt.Errorf("group %s: %w", group, err)
	}
	for n, s := range spans {
		if at, ok := committed.Lookup(topic, n); ok && id.owns(at.Metadata) {
			s.begin = max(s.begin, at.At)
			spans[n] = s
		}
	}
	return id, spans, nil
}

// read calls see for the records of the given spans.
func (k *Kafka) read(ctx context.Context, topic string, spans map[int32]span, see func(*kgo.Record) error) error {
	from := map[int32]kgo.Offset{}
	for n, s := range spans {
		from[n] = kgo.NewOffset().At(s.begin)
	}
	client, err := k.newClient(
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
	)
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
	_, waiting, err := k.unread(ctx, k.source(topic), group)
	if err != nil {
		k.log.warn("the metrics lack the number of waiting events or dead letters", "error", err)
	}
	var all int64
	for _, s := range waiting {
		all += s.end - s.begin
	}
	return all, err
}
