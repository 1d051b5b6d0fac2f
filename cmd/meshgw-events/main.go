// Command meshgw-events puts a message broker behind HTTP: clients publish events to Kafka, RabbitMQ or NATS JetStream
// through a route of the gateway, and events are delivered to a route. Any number of copies may run.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/access"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/publish"
)

// version is set by the linker.
var version = "development"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := run(ctx, os.Args[1:])
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return
	}
	fmt.Fprintln(os.Stderr, "meshgw-events:", err)
	if errors.As(err, new(usageError)) {
		os.Exit(2) // it helps nobody to start it again
	}
	os.Exit(1)
}

// settings are what the flags say.
type settings struct {
	broker   brokerFlags
	listen   string
	access   access.Settings
	topics   string
	maxSize  int
	deliver  targets
	group    string
	attempts int
	atOnce   int
	timeout  time.Duration
}

func run(ctx context.Context, args []string) error {
	if len(args) > 0 && args[0] == "letters" {
		return letters(ctx, args[1:], os.Stdout)
	}
	var s settings
	flags := newFlags("usage: meshgw-events --broker URL [--deliver TOPIC=URL]... [FLAG]...\n       meshgw-events letters --help\n")
	s.broker.add(flags)
	flags.StringVar(&s.listen, "listen", "127.0.0.1:8090", "`ADDRESS` for HTTP")
	flags.StringVar(&s.access.Tokens, "tokens", "", "`FILE` with the tokens that clients may send (Authorization: Bearer TOKEN), one per line")
	flags.StringVar(&s.access.Cert, "tls-cert", "", "`FILE` with the PEM certificate chain of the HTTP port")
	flags.StringVar(&s.access.Key, "tls-key", "", "`FILE` with the PEM key of --tls-cert")
	flags.StringVar(&s.access.ClientCA, "tls-client-ca", "", "`FILE` with the PEM certificates of the CAs that sign client certificates, which replace tokens")
	flags.StringVar(&s.topics, "topics", "", "`LIST` of the topics that clients may publish to, separated by commas; default: any")
	flags.IntVar(&s.maxSize, "max-size", 1<<20, "largest body in `BYTES`; the broker has a limit of its own")
	flags.Var(&s.deliver, "deliver", "`TOPIC=URL`: post the events of a topic to a URL; may be repeated")
	flags.StringVar(&s.group, "group", defaultGroup, "`NAME`: copies with the same one share the events; with Kafka, each group gets all")
	flags.IntVar(&s.attempts, "attempts", 8, "`NUMBER` of times that an event is posted before it becomes a dead letter")
	flags.IntVar(&s.atOnce, "at-once", 64, "`NUMBER` of events of a topic that are posted at once")
	flags.DurationVar(&s.timeout, "timeout", 30*time.Second, "`TIME` for the response to an event")
	show := flags.Bool("version", false, "print the version")
	words, err := parse(flags, args)
	if err != nil {
		return err
	}
	if *show {
		fmt.Println(version)
		return nil
	}
	if len(words) > 0 {
		return usageError{fmt.Errorf("unexpected argument %q", words[0])}
	}
	if err := s.check(); err != nil {
		return usageError{err}
	}
	return serve(ctx, &s, slog.New(slog.NewJSONHandler(os.Stderr, nil)))
}

const defaultGroup = "meshgw-events"

// largest is the most that all clients of brokers can send at once.
const largest = 64 << 20

// check finds values that no flag refuses by itself.
func (s *settings) check() error {
	switch {
	case !isAddress(s.listen):
		return fmt.Errorf("--listen: %q is not HOST:PORT", s.listen)
	case s.maxSize < 1 || s.maxSize > largest:
		return errors.New("--max-size: is not between 1 and 67108864")
	case s.attempts < 1:
		return errors.New("--attempts: is less than 1")
	case s.atOnce < 1 || s.atOnce > 10000:
		return errors.New("--at-once: is not between 1 and 10000")
	case s.timeout < time.Millisecond:
		return errors.New("--timeout: is less than 1ms")
	case s.group != defaultGroup && strings.HasPrefix(s.broker.url, "amqp"):
		return errors.New("--group: RabbitMQ has no groups: all copies share the events")
	}
	if err := publish.CheckTopic(s.group); err != nil || strings.Contains(s.group, ".") {
		return fmt.Errorf("--group: %q has other characters than letters, digits, underscores and hyphens", s.group)
	}
	return nil
}

// publishTimeout is how long a request waits for the broker's acknowledgement.
const publishTimeout = 5 * time.Second

// allowed returns the set of topics in --topics.
func (s *settings) allowed() (map[string]bool, error) {
	topics := map[string]bool{}
	for topic := range strings.SplitSeq(s.topics, ",") {
		if topic = strings.TrimSpace(topic); topic == "" {
			continue
		}
		if err := publish.CheckTopic(topic); err != nil {
			return nil, fmt.Errorf("--topics: %w", err)
		}
		topics[topic] = true
	}
	return topics, nil
}
