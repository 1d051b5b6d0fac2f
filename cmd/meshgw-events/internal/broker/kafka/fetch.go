package kafka

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/meshgw/meshgw/internal/loop"
)

// A member sends its own fetch requests, and uses franz-go's consumer only for the group. That consumer decompresses all
// that a broker returns, and can't read a part of a batch, so no setting bounds its memory for each partition.
const (
	// fetchBytes bounds a response, and partitionBytes what it has of one partition. A broker exceeds both for the first
	// batch of a response.
	fetchBytes     = 2 << 20
	partitionBytes = 1 << 20
	// takeBytes bounds the events that are made from one partition's part of a response.
	takeBytes = 4 << 20
	// backlogPartitions is the most partitions in a request for a backlog. More would rarely fit into the response.
	backlogPartitions = 64
	// pollWait is how long a broker waits for new records.
	pollWait = 500 * time.Millisecond
	// pollAgain is how often a partition is fetched that has caught up while a long poll without it is under way.
	pollAgain = 50 * time.Millisecond
	// retryAfter is the pause after an error.
	retryAfter = 200 * time.Millisecond
)

// lane is a series of fetch requests to one broker. Partitions that have caught up share a long poll. The others use a
// second lane, because they must not wait for that poll to end.
type lane struct {
	broker   int32
	longPoll bool
}

// leader is the broker that serves a partition.
type leader struct{ broker, epoch int32 }

// fetched is one partition's part in a request, and its outcome.
type fetched struct {
	partition *partition
	request   kmsg.FetchRequestTopicPartition
	fresh     bool

	entries  []*entry
	caughtUp bool
	err      error
}

// wake makes the lane for a partition look for work. It requires the window's lock.
func (m *member) wake(p *partition) {
	if l, ok := m.leaders[p.number]; ok {
		loop.Wake(m.lanes[lane{l.broker, p.caughtUp}])
	}
}

// fetchAll runs a lane until ctx ends, or the broker denies access to the topic.
func (m *member) fetchAll(ctx context.Context, l lane, wake <-chan struct{}) error {
	for ctx.Err() == nil {
		parts, later := m.choose(l)
		if len(parts) == 0 {
			var due <-chan time.Time
			if later {
				due = time.After(pollAgain)
			}
			select {
			case <-ctx.Done():
			case <-wake:
			case <-due:
			}
			continue
		}
		if err := m.fetch(ctx, l, parts); err != nil {
			return err
		}
	}
	return nil
}

// choose reserves the partitions for a lane's next request. If later is set, a partition will soon be due.
func (m *member) choose(l lane) (parts []*fetched, later bool) {
	w := m.window
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	var chosen []*partition
	for _, p := range w.partitions {
		switch at, known := m.leaders[p.number]; {
		case !known || at.broker != l.broker || !w.hungry(p):
		case l.longPoll && p.caughtUp, !l.longPoll && !now.Before(p.due):
			chosen = append(chosen, p)
		case !l.longPoll:
			later = true
		}
	}
	// A broker fills its response in the order of the request.
	slices.SortFunc(chosen, func(a, b *partition) int { return a.served.Compare(b.served) })
	if !l.longPoll {
		chosen = chosen[:min(len(chosen), backlogPartitions)]
	}
	for _, p := range chosen {
		p.fetching = true
		r := kmsg.NewFetchRequestTopicPartition()
		r.Partition = p.number
		r.CurrentLeaderEpoch = m.leaders[p.number].epoch
		r.FetchOffset = p.next.Offset
		r.LastFetchedEpoch = p.next.Epoch // lets the broker say that its log has diverged from what was read
		r.PartitionMaxBytes = int32(min(max(w.room(p)/2, 4<<10), partitionBytes))
		parts = append(parts, &fetched{partition: p, request: r, fresh: p.fresh})
	}
	return parts, later
}

// fetch sends one request, and adds the records to the window.
func (m *member) fetch(ctx context.Context, l lane, parts []*fetched) error {
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic = m.topic
	topic.TopicID = m.id
	for _, f := range parts {
		topic.Partitions = append(topic.Partitions, f.request)
	}
	request := kmsg.NewPtrFetchRequest()
	request.Topics = []kmsg.FetchRequestTopic{topic}
	request.IsolationLevel = 1 // without the records of open transactions, and with a list of the aborted ones
	request.MaxBytes = fetchBytes
	client := m.kafka.client // a client has one connection for fetches to each broker
	if l.longPoll {
		client = m.client
		request.MinBytes = 1
		request.MaxWaitMillis = int32(pollWait.Milliseconds())
	}
	from := client.Broker(int(l.broker))
	response, err := request.RequestWith(ctx, from)
	answers := make(map[int32]*kmsg.FetchResponseTopicPartition, len(parts))
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
		if err == nil && response.ThrottleMillis > 0 && len(response.Topics) == 0 {
			err = errors.New("the broker throttles this client, because it has exceeded a quota")
		}
		for _, t := range response.Topics {
			for i := range t.Partitions {
				answers[t.Partitions[i].Partition] = &t.Partitions[i]
			}
		}
	}
	moved := false
	for _, f := range parts {
		if answer, ok := answers[f.request.Partition]; ok && err == nil {
			m.receive(ctx, from, f, answer)
		} else {
			f.err = cmp.Or(err, errors.New("the response lacks the partition"))
		}
		if errors.Is(f.err, kerr.TopicAuthorizationFailed) {
			return fmt.Errorf("read topic %s: %w", m.topic, f.err)
		}
		m.complete(ctx, f)
		moved = moved || len(f.entries) > 0 || f.caughtUp
	}
	if !moved {
		loop.Pause(ctx, pollAgain)
	}
	return nil
}

// complete applies the outcome of a fetch to its partition.
func (m *member) complete(ctx context.Context, f *fetched) {
	p := f.partition
	if f.err != nil && ctx.Err() == nil {
		loop.Wake(m.stale)
		if !errors.Is(f.err, kerr.NotLeaderForPartition) && !errors.Is(f.err, kerr.FencedLeaderEpoch) {
			m.kafka.log.warn(
				"a partition can't be read; retrying",
				"topic",
				m.topic,
				"partition",
				p.number,
				"error",
				f.err,
			)
		}
	}
	w := m.window
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	p.fetching = false
	p.due = now
	if len(f.entries) > 0 {
		p.served = now
	}
	w.add(p, f.entries)
	p.caughtUp = f.caughtUp && w.hungry(p)
	switch {
	case f.err != nil:
		p.due = now.Add(retryAfter)
	case p.caughtUp:
		p.due = now.Add(pollAgain)
	}
	m.wake(p)
}

// receive fills in f from the broker's answer.
func (m *member) receive(ctx context.Context, from *kgo.Broker, f *fetched, answer *kmsg.FetchResponseTopicPartition) {
	asked := f.request.FetchOffset
	switch err := kerr.ErrorForCode(answer.ErrorCode); {
	case errors.Is(err, kerr.OffsetOutOfRange):
		var oldest int64
		if oldest, f.err = m.oldest(ctx, from, f); f.err == nil {
			m.jump(f, oldest)
		}
	case err != nil:
		f.err = err
	case answer.DivergingEpoch.EndOffset >= 0:
		m.jump(f, min(answer.DivergingEpoch.EndOffset, asked))
	default:
		if f.fresh { // with a committed offset, a later loss can be counted
			f.entries = append(f.entries, stepTo(asked))
		}
		next := asked
		if len(answer.RecordBatches) > 0 {
			next = m.decode(f, answer)
		}
		f.caughtUp = f.err == nil && next >= answer.LastStableOffset
	}
}

func stepTo(offset int64) *entry { return &entry{next: kgo.EpochOffset{Epoch: -1, Offset: offset}} }

// jump continues at another offset, because the broker no longer has the requested one, and reports what that means.
func (m *member) jump(f *fetched, to int64) {
	f.entries = []*entry{stepTo(to)}
	from := f.request.FetchOffset
	log := m.kafka.settings.Log.With("topic", m.topic, "partition", f.request.Partition, "from", from, "to", to)
	switch {
	case f.fresh:
	case to > from:
		m.subscription.Lost.Add(uint64(to - from))
		log.Error("the broker has deleted events before they were delivered", "events", to-from)
	default:
		log.Error("the broker has lost the end of a partition; reading continues at an earlier offset")
	}
}

// oldest returns the first offset that the broker has of a partition.
func (m *member) oldest(ctx context.Context, from *kgo.Broker, f *fetched) (int64, error) {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition = f.request.Partition
	p.CurrentLeaderEpoch = f.request.CurrentLeaderEpoch
	p.Timestamp = -2 // the earliest offset
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: m.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
	}
	response, err := request.RequestWith(ctx, from)
	if err != nil {
		return 0, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return 0, errors.New("the list of offsets lacks the partition")
	}
	answer := response.Topics[0].Partitions[0]
	return answer.Offset, kerr.ErrorForCode(answer.ErrorCode)
}

// decode turns as many records into events as the partition has room for, and at least one. The rest is fetched again
// later. It returns the offset for the next fetch.
func (m *member) decode(f *fetched, answer *kmsg.FetchResponseTopicPartition) int64 {
	m.kafka.decoding <- struct{}{}
	defer func() { <-m.kafka.decoding }()
	m.window.mu.Lock()
	room := min(max(m.window.room(f.partition), 1), takeBytes)
	m.window.mu.Unlock()
	decompressor := &boundedDecompressor{Decompressor: m.kafka.decompressor, room: room}
	read, end := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Topic:          m.topic,
		Partition:      f.request.Partition,
		Offset:         f.request.FetchOffset,
		IsolationLevel: kgo.ReadCommitted(),
		// The position after a transaction needs its marker's leader epoch, or a truncated log goes unnoticed.
		KeepControlRecords: true,
	}, answer, decompressor, nil)
	if !decompressor.refused {
		f.err = read.Err
	}
	next := f.request.FetchOffset
	step := stepTo(end)
	for _, r := range read.Records {
		if r.Attrs.IsControl() {
			if r.Offset+1 == end {
				step.next.Epoch = r.LeaderEpoch
			}
			continue
		}
		if room <= 0 {
			return next
		}
		next = r.Offset + 1
		e := received(m.subscription.Topic, m.id, r)
		e.Data = bytes.Clone(e.Data) // otherwise one event keeps the whole batch in memory
		e.Origin = ""
		if m.topic != m.subscription.Topic {
			e.Origin = m.topic
		}
		size := recordSize(r) + eventOverhead
		room -= size
		f.entries = append(f.entries, &entry{e, size, kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: next}})
	}
	if end > next { // the markers of transactions, and aborted or compacted records
		f.entries = append(f.entries, step)
	}
	return end
}

// boundedDecompressor refuses further batches once it has produced room bytes.
type boundedDecompressor struct {
	kgo.Decompressor
	room    int64
	refused bool
}

// Decompress implements kgo.Decompressor.
func (d *boundedDecompressor) Decompress(batch []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if d.room <= 0 {
		d.refused = true
		return nil, errors.New("the partition has no room for another batch")
	}
	records, err := d.Decompressor.Decompress(batch, codec)
	d.room -= int64(len(records))
	return records, err
}
