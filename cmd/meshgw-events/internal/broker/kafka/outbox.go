package kafka

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

const (
	// mostWaiting and mostWaitingBytes bound the records of one partition that wait for the broker.
	mostWaiting      = 4096
	mostWaitingBytes = 32 << 20
	// blockedFor is how long a partition takes only one record at a time after a failure, unless it stores a record.
	blockedFor = 5 * time.Second
	// avoidFor is how long records without a key avoid a partition after a failure.
	avoidFor = time.Minute
	// slowAfter is how long a partition may leave its records unanswered before records without a key avoid it.
	slowAfter = 500 * time.Millisecond
	// stickyBytes is how much goes to one partition before records without a key move on. It makes for larger batches.
	stickyBytes = 64 << 10
)

// outboxes has an outbox for each Kafka topic in use.
type outboxes struct {
	mu     sync.Mutex
	topics map[string]*outbox
}

// outbox accounts for the records of one topic that wait for the broker.
type outbox struct {
	topic string

	mu         sync.Mutex
	partitions map[int32]*outgoing
	minInSync  int   // the topic's min.insync.replicas, or zero if it is not known
	sticky     int32 // the partition for records without a key
	stickyLeft int64
}

// outgoing is the state of one partition. The outbox's lock guards it.
type outgoing struct {
	records          int
	bytes            int64
	progress         time.Time // when the partition last stored a record, or began to wait
	failed           time.Time // when a record last timed out; zero if a record was stored since
	leaderless       bool
	inSync, replicas int

	alone chan struct{} // has an element while a record is sent in a batch of its own
}

func (all *outboxes) of(topic string) *outbox {
	all.mu.Lock()
	defer all.mu.Unlock()
	o, ok := all.topics[topic]
	if !ok {
		o = &outbox{topic: topic, partitions: map[int32]*outgoing{}}
		all.topics[topic] = o
	}
	return o
}

func (all *outboxes) names() []string {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Collect(maps.Keys(all.topics))
}

// update notes the state of a topic's partitions, or forgets a topic that can't be used.
func (all *outboxes) update(topic *kmsg.MetadataResponseTopic) {
	if topic.Topic == nil {
		return
	}
	if err := kerr.ErrorForCode(topic.ErrorCode); err != nil && !errors.Is(err, kerr.LeaderNotAvailable) {
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.topics, *topic.Topic)
		return
	}
	o := all.of(*topic.Topic)
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, state := range topic.Partitions {
		p := o.partition(state.Partition)
		p.leaderless = state.Leader < 0
		p.inSync = len(state.ISR)
		p.replicas = len(state.Replicas)
	}
}

func (o *outbox) setMinInSync(n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.minInSync = n
}

// partition requires o.mu.
func (o *outbox) partition(number int32) *outgoing {
	p, ok := o.partitions[number]
	if !ok {
		p = &outgoing{alone: make(chan struct{}, 1)}
		o.partitions[number] = p
	}
	return p
}

// down reports whether the broker's metadata says that a partition can't store records. It requires o.mu.
func (o *outbox) down(p *outgoing) bool {
	return p.leaderless || p.inSync < min(o.minInSync, p.replicas)
}

// pick returns one of n partitions for a record without a key, and a healthy partition if there is one. It requires o.mu.
func (o *outbox) pick(n int32, size int64, now time.Time) int32 {
	if o.stickyLeft <= 0 || o.sticky >= n {
		o.sticky = rand.Int32N(n)
		o.stickyLeft = stickyBytes
	}
	o.stickyLeft -= size
	for range n {
		p := o.partition(o.sticky)
		slow := p.records > 0 && now.Sub(p.progress) > slowAfter
		if !slow && !o.down(p) && !p.full(size) && now.Sub(p.failed) > avoidFor {
			break
		}
		o.sticky = (o.sticky + 1) % n
	}
	return o.sticky
}

func (p *outgoing) full(size int64) bool {
	return p.records >= mostWaiting || (p.records > 0 && p.bytes+size > mostWaitingBytes)
}

// admit charges a record to a partition, or returns why it has to be refused. A blocked partition takes one record at a
// time, which shows when it works again. It requires o.mu.
func (o *outbox) admit(number int32, size int64, now time.Time) error {
	p := o.partition(number)
	switch {
	case p.records == 0:
		p.progress = now
	case o.down(p) || now.Sub(p.failed) < blockedFor:
		return o.blocked(number)
	case p.full(size):
		return fmt.Errorf("%w: partition %d of topic %s", broker.ErrFull, number, o.topic)
	}
	p.records++
	p.bytes += size
	return nil
}

// release ends the charge for a record. It requires o.mu.
func (o *outbox) release(number int32, size int64, err error, now time.Time) {
	p := o.partition(number)
	p.records--
	p.bytes -= size
	switch {
	case err == nil:
		p.progress = now
		p.failed = time.Time{}
	case timedOut(err):
		p.failed = now
	}
}

// blocked returns the error for a partition that does not store records. It requires o.mu.
func (o *outbox) blocked(number int32) error {
	why := "does not acknowledge events in time"
	switch p := o.partition(number); {
	case p.leaderless:
		why = "has no leader"
	case p.inSync < o.minInSync && p.replicas > 0:
		why = fmt.Sprintf("has %d in-sync replicas, and min.insync.replicas is %d", p.inSync, o.minInSync)
	case p.inSync < p.replicas:
		why += fmt.Sprintf(", and has only %d in-sync replicas of %d", p.inSync, p.replicas)
	}
	return fmt.Errorf("%w: partition %d of topic %s %s", broker.ErrAway, number, o.topic, why)
}
