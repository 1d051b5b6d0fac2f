// Package broker defines the interface that meshgw-events needs from a message broker. Its subpackages
// implement the interface for Kafka, RabbitMQ and NATS JetStream. Retries and dead letters are decided
// outside the subpackages, so they work in the same way with all three brokers.
package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"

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

// Retried returns the queue, subject or Kafka topic to which e returns if it is a retried dead letter that was read from
// an existing one. For all other events it returns "".
func Retried(topic string, e *event.Event) string {
	if strings.HasSuffix(topic, DeadSuffix) {
		return ""
	}
	return e.Origin
}

// DeadTopic returns the name of the topic for the dead letters of topic.
func DeadTopic(topic string) string { return topic + DeadSuffix }

// DeadSuffix ends the names of topics for dead letters.
const DeadSuffix = "-dead"

// LettersGroup is the group with which Backlog counts dead letters. With Kafka, releases up to 0.9.0 have marked removed
// letters by committing this group's offsets.
const LettersGroup = "meshgw-events-letters"

// Letterbox gives access to dead letters.
type Letterbox interface {
	// Letters calls see for each dead letter of topic that is there now, and removes those for which it returns true.
	Letters(ctx context.Context, topic string, see func(*event.Event) (remove bool, err error)) error
	// Backlog returns about how many events of topic the group has not acknowledged.
	Backlog(ctx context.Context, topic, group string) (int64, error)
}

// RemovalChecker is a Letterbox that removes letters only after it has shown all of them.
type RemovalChecker interface {
	// CheckRemoval returns an error if the broker won't let Letters remove dead letters of topic. Without this check, a
	// retried letter would be published and stay a dead letter, too.
	CheckRemoval(ctx context.Context, topic string) error
}

// Broker is all of it.
type Broker interface {
	Publisher
	Subscriber
	Letterbox
}

// Errors of Publish. After ErrAway and ErrFull it helps to publish the event again.
var (
	ErrAway     = errors.New("the broker is unavailable")
	ErrFull     = errors.New("too many events wait for the broker")
	ErrTooLarge = errors.New("the event is larger than the broker accepts")
	ErrNoTopic  = errors.New("the broker has no such topic")
	ErrRejected = errors.New("the broker rejects the event")
	ErrDenied   = errors.New("the broker denies access to the topic")
	ErrUnfit    = errors.New("the broker's configuration can't be used")
)

// Classify returns err if it is one of the errors of Publish, and otherwise wraps it in ErrAway.
func Classify(err error) error {
	for _, known := range [...]error{nil, ErrAway, ErrFull, ErrTooLarge, ErrNoTopic, ErrRejected, ErrDenied, ErrUnfit} {
		if errors.Is(err, known) {
			return err
		}
	}
	return fmt.Errorf("%w: %w", ErrAway, err)
}

// Settings are what the connections to all brokers have in common.
type Settings struct {
	Addresses []string    // HOST:PORT
	TLS       *tls.Config // nil without TLS
	LoginFile string      // read again for each connection; may be empty
	User      string      // used if there is no LoginFile; may be empty
	Password  string
	Mechanism string // the SASL mechanism, for Kafka
	Log       *slog.Logger

	// ReadFrom and PublishTo map topics to objects that exist in the broker. Each broker has its own syntax for them.
	ReadFrom, PublishTo map[string]string
	AllowLoss           bool // work under settings of the broker that can delete undelivered events

	warned sync.Map // the warnings that WarnOnce has logged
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
	lines := slices.DeleteFunc(strings.Split(data, "\n"), func(line string) bool {
		return strings.TrimSpace(line) == ""
	})
	user, password, ok := strings.Cut(strings.Join(lines, "\n"), ":")
	if !ok || user == "" || len(lines) > 1 {
		return "", "", fmt.Errorf("%s: is not one line of USER:PASSWORD", s.LoginFile)
	}
	if strings.TrimSpace(user) != user || strings.TrimSpace(password) != password {
		s.WarnOnce(
			"the user or the password begins or ends with a space",
			"file "+s.LoginFile,
			"the space is sent to the broker as part of the login",
		)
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
