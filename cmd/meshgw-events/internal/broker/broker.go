// Package broker says what meshgw-events needs of a broker. The packages below it provide it with Kafka, RabbitMQ and
// NATS JetStream. Retries and dead letters are not theirs, so they are the same over all three.
package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/files"
)

// Publisher takes events for good.
type Publisher interface {
	// Publish returns nil only once the broker has acknowledged e. An error does not mean that e was not published: it
	// may yet be. e must not change afterwards.
	Publish(ctx context.Context, topic string, e *event.Event) error
	// Ping returns nil if the broker answers.
	Ping(ctx context.Context) error
	// Close waits until all that Open has started has ended.
	Close()
}

// Subscription says which events to deliver.
type Subscription struct {
	Topic  string
	Group  string // copies with the same one share the events
	AtOnce int    // how many events are delivered at once
	// Deliver is called for the events of a key in order. If it returns nil, the event is acknowledged, else it comes
	// again, here or at another copy. It ends soon after its context does.
	Deliver func(context.Context, *event.Event) error
	Wait    time.Duration // what Deliver may take at most after its context has ended
}

// Subscriber hands out events.
type Subscriber interface {
	// Subscribe blocks until ctx has ended and all calls of Deliver with it. It outlives outages of the broker.
	Subscribe(ctx context.Context, s *Subscription)
}

// DeadTopic returns the name of the topic for the dead letters of topic.
func DeadTopic(topic string) string { return topic + DeadSuffix }

// DeadSuffix ends the names of topics for dead letters.
const DeadSuffix = "-dead"

// LettersGroup is the group that reads dead letters.
const LettersGroup = "meshgw-events-letters"

// Letterbox gives access to dead letters.
type Letterbox interface {
	// Letters calls see for each dead letter of topic that is there now, and removes those for which it returns true.
	Letters(ctx context.Context, topic string, see func(*event.Event) (remove bool, err error)) error
	// Backlog returns about how many events of topic the group has not acknowledged.
	Backlog(ctx context.Context, topic, group string) (int64, error)
}

// Broker is all of it.
type Broker interface {
	Publisher
	Subscriber
	Letterbox
}

// Errors of Publish. Any other one is about this event alone.
var (
	ErrAway     = errors.New("the broker is away")
	ErrFull     = errors.New("too many events wait for the broker")
	ErrTooLarge = errors.New("the event is larger than the broker takes")
	ErrNoTopic  = errors.New("the broker has no such topic")
)

// Settings are what the connections to all brokers have in common.
type Settings struct {
	Addresses []string    // HOST:PORT
	TLS       *tls.Config // nil for none
	LoginFile string      // read anew for each connection; "" for none
	User      string      // for want of a LoginFile; "" for none
	Password  string
	Mechanism string // of SASL, for Kafka
	MaxSize   int    // of the data of an event, in bytes
	Log       *slog.Logger
}

// Login returns user and password: those in the file, which is one line of USER:PASSWORD, if there is one.
func (s *Settings) Login() (user, password string, err error) {
	if s.LoginFile == "" {
		return s.User, s.Password, nil
	}
	data, err := files.ReadText(s.LoginFile)
	if err != nil {
		return "", "", fmt.Errorf("--broker-login: %w", err)
	}
	user, password, ok := strings.Cut(strings.TrimRight(data, "\n"), ":")
	if !ok || user == "" || strings.Contains(password, "\n") {
		return "", "", fmt.Errorf("%s: is not one line of USER:PASSWORD", s.LoginFile)
	}
	return user, password, nil
}

// Partitions is into how many parts a topic of RabbitMQ and JetStream is divided for events with a key. All copies must
// agree about it, and a change would mix up the order of events that still wait.
const Partitions = 16

// Unkeyed is the part for events that need no order: those without a key, and dead letters.
const Unkeyed = "any"

// Part returns the part of a topic that an event goes to.
func Part(topic string, e *event.Event) string {
	if e.Key == "" || strings.HasSuffix(topic, DeadSuffix) {
		return Unkeyed
	}
	h := fnv.New32a()
	_, _ = h.Write([]byte(e.Key))
	return PartName(int(h.Sum32() % Partitions))
}

// PartName returns the name of part n of those for events with a key.
func PartName(n int) string { return strconv.Itoa(n) }
