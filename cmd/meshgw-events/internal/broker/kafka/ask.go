package kafka

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// askWait bounds a request that a healthy broker answers at once.
	askWait = 3 * time.Second
	// hedgeAfter is how long one broker may take before another is asked, too.
	hedgeAfter = 500 * time.Millisecond
)

// ask returns the first answer to a request that any broker can answer. The client sends each call of request to its next
// broker, so a broker that hangs costs only hedgeAfter.
func ask[T any](ctx context.Context, k *Kafka, request func(context.Context) (T, error)) (T, error) {
	type answer struct {
		value T
		err   error
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	answers := make(chan answer)
	var last answer
	for failures := 0; failures < len(k.settings.Addresses); {
		asking.Go(func() {
			value, err := request(ctx)
			select {
			case answers <- answer{value, err}:
			case <-ctx.Done():
			}
		})
		select {
		case last = <-answers:
			if last.err == nil {
				return last.value, nil
			}
			failures++
		case <-time.After(hedgeAfter):
		case <-ctx.Done():
			return last.value, fmt.Errorf("no broker answers: %w", ctx.Err())
		}
	}
	return last.value, last.err
}

// metadata returns the current state of the given topics.
func (k *Kafka) metadata(ctx context.Context, topics ...string) (*kmsg.MetadataResponse, error) {
	response, err := ask(ctx, k, func(ctx context.Context) (*kmsg.MetadataResponse, error) {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics = make([]kmsg.MetadataRequestTopic, len(topics)) // nil would ask for all topics
		for i := range topics {
			request.Topics[i].Topic = &topics[i]
		}
		return request.RequestWith(ctx, k.client)
	})
	if err == nil {
		k.reseed(response.Brokers)
	}
	return response, err
}

// reseed makes the live brokers the seeds of all clients except k.client. A client keeps asking its seeds in turn, and
// waits for seconds whenever it meets a seed that hangs.
func (k *Kafka) reseed(brokers []kmsg.MetadataResponseBroker) {
	alive := make([]string, len(brokers))
	for i, b := range brokers {
		alive[i] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	slices.Sort(alive)
	if old := k.seeds.Load(); len(alive) == 0 || slices.Equal(alive, *old) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.seeds.Store(&alive)
	for _, client := range k.producers {
		_ = client.UpdateSeedBrokers(alive...) // if an address is malformed, the client keeps its seeds
	}
}

// describe returns the ID and the partitions of a Kafka topic.
func (k *Kafka) describe(ctx context.Context, topic string) (*kmsg.MetadataResponseTopic, error) {
	response, err := k.metadata(ctx, topic)
	switch {
	case err != nil:
	case len(response.Topics) != 1:
		err = kerr.UnknownTopicOrPartition
	default:
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", topic, err)
	}
	return &response.Topics[0], nil
}

// Ping returns nil if any broker answers. It also learns which partitions can't store events.
func (k *Kafka) Ping(ctx context.Context) error {
	response, err := k.metadata(ctx, k.outboxes.names()...)
	if err != nil {
		return err
	}
	for i := range response.Topics {
		k.outboxes.update(&response.Topics[i])
	}
	return nil
}
