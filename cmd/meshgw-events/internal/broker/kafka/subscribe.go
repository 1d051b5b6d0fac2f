package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

const (
	// sessionTimeout is how long the partitions of a dead replica wait for another replica: 45 s by default.
	sessionTimeout = 6 * time.Second
	// commitEvery bounds what comes again when a replica dies.
	commitEvery = 200 * time.Millisecond
	// tickEvery is how often the topic and the progress of its partitions are checked.
	tickEvery = time.Second
	// revokeWait is how long a rebalance waits for the requests of a revoked partition.
	revokeWait = 500 * time.Millisecond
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
	id           topicID
	client       *kgo.Client
	window       *window
	joined       atomic.Bool
	committing   sync.Mutex    // keeps an older commit from overtaking the last commit of a revoked partition
	stale        chan struct{} // signals that a leader may have changed

	// Guarded by the window's lock.
	leaders map[int32]leader
	lanes   map[lane]chan struct{}
}

func (k *Kafka) subscribe(ctx context.Context, s *broker.Subscription) error {
	topic := k.source(s.Topic)
	described, err := k.describe(ctx, topic)
	if err != nil {
		return err
	}
	_ = k.check(ctx, topic) // check logs the risks; reading the topic adds nothing to them
	k.prepareLetters(ctx, broker.DeadTopic(s.Topic))
	m := &member{
		kafka:        k,
		subscription: s,
		topic:        topic,
		id:           described.TopicID,
		stale:        make(chan struct{}, 1),
		lanes:        map[lane]chan struct{}{},
	}
	m.window = &window{subscription: s, memory: &k.readAhead, wanted: m.wake, partitions: map[int32]*partition{}}
	// The client outlives ctx, because it has to commit and to leave the group.
	connected, disconnect := context.WithCancel(context.WithoutCancel(ctx))
	defer disconnect()
	if err := m.join(connected); err != nil {
		return err
	}
	defer m.leave(connected, disconnect)
	running, ctx := errgroup.WithContext(ctx)
	defer context.AfterFunc(ctx, m.window.close)()
	m.follow(ctx, running, described)
	running.Go(func() error { return m.watch(ctx, running) })
	running.Go(func() error { return m.groupError(ctx) })
	running.Go(func() error {
		for loop.Pause(ctx, commitEvery) {
			m.commit(ctx, m.client)
		}
		return nil
	})
	return running.Wait()
}

func (m *member) join(ctx context.Context) error {
	var err error
	m.client, err = m.kafka.newClient(
		kgo.WithContext(ctx),
		kgo.ConsumeTopics(m.topic),
		kgo.ConsumerGroup(m.subscription.Group),
		kgo.Balancers(claimingBalancer{kgo.CooperativeStickyBalancer(), m}),
		kgo.SessionTimeout(sessionTimeout),
		kgo.HeartbeatInterval(sessionTimeout/6),
		kgo.RebalanceTimeout(m.subscription.Wait+30*time.Second),
		kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) {
			m.joined.Store(true)
			m.subscription.SetRunning(true)
		}),
		kgo.OnOffsetsFetched(func(_ context.Context, client *kgo.Client, offsets *kmsg.OffsetFetchResponse) error {
			client.PauseFetchTopics(m.topic) // the member fetches the records itself
			return m.assign(ctx, offsets)
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, lost map[string][]int32) {
			m.window.revoke(lost[m.topic])
			for end := time.Now().Add(revokeWait); m.window.draining() && time.Now().Before(end); {
				time.Sleep(revokeWait / 50)
			}
			m.commit(ctx, client)
		}),
		kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) {
			m.joined.Store(false)
			m.window.revoke(m.window.numbers())
			m.window.workers.Wait()
			m.committing.Lock()
			defer m.committing.Unlock()
			m.window.forget()
		}),
	)
	return err
}

// claimingBalancer tells the group that a member still owns the revoked partitions that have requests under way. The
// group then withholds only these partitions from their next owners. If the member waited for the requests before it
// rejoined, it would hold up the rebalance of all partitions and topics in the group.
type claimingBalancer struct {
	kgo.GroupBalancer
	member *member
}

// JoinGroupMetadata implements kgo.GroupBalancer.
func (b claimingBalancer) JoinGroupMetadata(topics []string, owned map[string][]int32, generation int32) []byte {
	if claimed := b.member.window.claim(); len(claimed) > 0 {
		claimed = append(claimed, owned[b.member.topic]...)
		slices.Sort(claimed)
		owned = map[string][]int32{b.member.topic: slices.Compact(claimed)}
	}
	return b.GroupBalancer.JoinGroupMetadata(topics, owned, generation)
}

// assign begins to read the partitions whose committed offsets the group has returned.
func (m *member) assign(ctx context.Context, offsets *kmsg.OffsetFetchResponse) error {
	for _, topic := range offsets.Groups[0].Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("the offset of partition %d: %w", p.Partition, err)
			}
			at := kgo.EpochOffset{Epoch: p.LeaderEpoch, Offset: p.Offset}
			if p.Metadata != nil && !m.id.owns(*p.Metadata) {
				m.kafka.log.warn(
					"the group's offsets are those of an earlier topic; reading from the start",
					"topic",
					m.topic,
				)
				at = noOffset
			}
			m.window.assign(ctx, p.Partition, at)
		}
	}
	return nil
}

// groupError waits until the membership fails or ctx ends.
func (m *member) groupError(ctx context.Context) error {
	for {
		for _, failed := range m.client.PollFetches(ctx).Errors() {
			// The member's own fetches find and report a loss of data.
			if _, lost := errors.AsType[*kgo.ErrDataLoss](failed.Err); !lost {
				return fmt.Errorf("group %s: %w", m.subscription.Group, failed.Err)
			}
		}
	}
}

// watch follows the leaders of the partitions. It returns an error when the topic is gone.
func (m *member) watch(ctx context.Context, running *errgroup.Group) error {
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	for loop.Pause(ctx, retryAfter) {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			m.window.tick()
		case <-m.stale:
		}
		described, err := m.kafka.describe(ctx, m.topic)
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return err
		case err == nil && described.TopicID != m.id:
			return fmt.Errorf("topic %s was deleted and created again", m.topic)
		case err == nil:
			m.follow(ctx, running, described)
		}
		m.subscription.SetRunning(err == nil && m.joined.Load())
	}
	return nil
}

// follow notes the leaders of the partitions, and starts the lanes for new brokers.
func (m *member) follow(ctx context.Context, running *errgroup.Group, topic *kmsg.MetadataResponseTopic) {
	leaders := map[int32]leader{}
	for _, p := range topic.Partitions {
		if p.Leader >= 0 {
			leaders[p.Partition] = leader{p.Leader, p.LeaderEpoch}
		}
	}
	m.window.mu.Lock()
	defer m.window.mu.Unlock()
	if maps.Equal(leaders, m.leaders) {
		return
	}
	m.leaders = leaders
	for _, at := range leaders {
		for _, l := range [...]lane{{at.broker, false}, {at.broker, true}} {
			if m.lanes[l] == nil {
				wake := make(chan struct{}, 1)
				m.lanes[l] = wake
				running.Go(func() error { return m.fetchAll(ctx, l, wake) })
			}
			loop.Wake(m.lanes[l])
		}
	}
}

// leave gives the partitions back in good order, so that other replicas needn't wait for the session to end. It calls
// disconnect if the broker does not answer.
func (m *member) leave(ctx context.Context, disconnect func()) {
	m.subscription.SetRunning(false)
	m.window.close()
	m.window.workers.Wait()
	defer time.AfterFunc(askWait, disconnect).Stop()
	m.commit(ctx, m.client)
	m.client.Close()
}

// commit stores how far the partitions are done, and releases the revoked partitions whose requests have ended.
func (m *member) commit(ctx context.Context, client *kgo.Client) {
	m.committing.Lock()
	defer m.committing.Unlock()
	offsets, drained := m.window.progress()
	if err := m.store(ctx, client, offsets); err != nil {
		if errors.Is(ctx.Err(), context.Canceled) && len(drained) == 0 {
			return // leave commits again
		}
		m.kafka.log.warn("events may come again", "topic", m.topic, "error", err)
		offsets = nil
	}
	if m.window.settle(client.Context(), offsets, drained) {
		client.ForceRebalance()
	}
}

func (m *member) store(ctx context.Context, client *kgo.Client, offsets map[int32]kgo.EpochOffset) (err error) {
	if len(offsets) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	mark := m.id.mark()
	ctx = kgo.PreCommitFnContext(ctx, func(request *kmsg.OffsetCommitRequest) error {
		for _, topic := range request.Topics {
			for i := range topic.Partitions {
				topic.Partitions[i].Metadata = &mark
			}
		}
		return nil
	})
	client.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{m.topic: offsets},
		func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, failed error) {
			if err = failed; err != nil {
				return
			}
			for _, topic := range response.Topics {
				for _, p := range topic.Partitions {
					if p.ErrorCode != 0 {
						err = kerr.ErrorForCode(p.ErrorCode)
					}
				}
			}
		})
	return err
}

// topicID changes when a topic is created again. It is zero with brokers before Kafka 2.8.
type topicID [16]byte

const markPrefix = "topic-id="

// mark returns the metadata for a commit. Kafka 4.1 stores offsets by the topic's name, even if they arrive after
// the topic was created again.
func (id topicID) mark() string {
	if id == (topicID{}) {
		return ""
	}
	return fmt.Sprintf("%s%x", markPrefix, id[:])
}

// owns reports whether a committed offset with the given metadata applies to this topic. Offsets that other programs
// have set carry no mark, and always apply.
func (id topicID) owns(metadata string) bool {
	return !strings.HasPrefix(metadata, markPrefix) || id == topicID{} || metadata == id.mark()
}
