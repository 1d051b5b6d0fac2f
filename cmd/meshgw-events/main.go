// Command meshgw-events puts a message broker behind HTTP. Clients publish events to Kafka, RabbitMQ or
// NATS JetStream with HTTP requests, and the program delivers events by posting them to a URL. Both
// directions usually pass through routes of the gateway. Any number of replicas may run.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/access"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/publish"
)

func main() {
	cli.Main(func(ctx context.Context, args []string, _, stderr io.Writer) int {
		return cli.Report(stderr, "meshgw-events", run(ctx, args))
	})
}

// run runs the command in args until it ends or ctx ends.
func run(ctx context.Context, args []string) error {
	root := rootCommand()
	return cli.Execute(ctx, root, args, os.Stdout, os.Stderr)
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

	passHeaders []string
}

func rootCommand() *cobra.Command {
	var s settings
	root := &cobra.Command{
		Use:   "meshgw-events",
		Short: "Publish and deliver the events of a message broker over HTTP",
		Long: `meshgw-events puts Kafka, RabbitMQ or NATS JetStream behind HTTP. Clients publish events
with a POST request, and meshgw-events delivers the events of a topic to a URL. You can
run any number of replicas.

` + cli.ExitCodesHelp,
		Example: `  meshgw-events --broker nats://127.0.0.1:4222
  meshgw-events --broker kafka://127.0.0.1:9092 --deliver orders=http://127.0.0.1:8080/orders`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.check(); err != nil {
				return cli.Usage(err)
			}
			return serve(cmd.Context(), &s, slog.New(slog.NewJSONHandler(cmd.ErrOrStderr(), nil)))
		},
	}
	s.addFlags(root.Flags())
	root.AddCommand(lettersCommand())
	return cli.Program(root)
}

func (s *settings) addFlags(flags *pflag.FlagSet) {
	s.broker.add(flags)
	flags.StringVar(&s.listen, "listen", "127.0.0.1:8090", "listen `ADDRESS` for HTTP")
	flags.StringVar(
		&s.access.Tokens,
		"tokens",
		"",
		"`FILE` with the tokens that clients may send (Authorization: Bearer TOKEN), one per line",
	)
	flags.StringVar(&s.access.Cert, "tls-cert", "", "`FILE` with the PEM certificate chain of the HTTP port")
	flags.StringVar(&s.access.Key, "tls-key", "", "`FILE` with the PEM key of --tls-cert")
	flags.StringVar(
		&s.access.ClientCA,
		"tls-client-ca",
		"",
		"`FILE` with the PEM certificates of the CAs that sign client certificates; a client can present such a certificate instead of a token",
	)
	flags.StringVar(
		&s.topics,
		"topics",
		"",
		"`LIST` of the topics that clients may publish to, separated by commas; default: any",
	)
	flags.IntVar(&s.maxSize, "max-size", 1<<20, "maximum body size in `BYTES`; the broker has its own limit")
	flags.Var(&s.deliver, "deliver", "`TOPIC=URL`: post the events of a topic to a URL; may be repeated")
	flags.Var(
		&s.broker.readFrom,
		"read-from",
		"`TOPIC=SOURCE`: deliver a topic's events from an existing Kafka topic, RabbitMQ QUEUE, or NATS STREAM[/FILTER]; may be repeated",
	)
	flags.Var(
		&s.broker.publishTo,
		"publish-to",
		"`TOPIC=TARGET`: publish a topic's events to an existing Kafka topic, RabbitMQ EXCHANGE[/ROUTING_KEY], or NATS subject; may be repeated",
	)
	flags.StringSliceVar(
		&s.passHeaders,
		"pass-header",
		nil,
		"`NAMES` of further headers to pass from clients to the broker and on to services, separated by commas; may be repeated",
	)
	flags.StringVar(
		&s.group,
		"group",
		defaultGroup,
		"consumer group `NAME`; replicas in the same group share the events, and with Kafka each group gets all events",
	)
	flags.IntVar(&s.attempts, "attempts", 8, "`NUMBER` of delivery attempts before an event becomes a dead letter")
	flags.IntVar(&s.atOnce, "at-once", 64, "maximum `NUMBER` of concurrent deliveries per topic in this replica")
	flags.DurationVar(&s.timeout, "timeout", 30*time.Second, "`TIME` to wait for the service's response to an event")
}

// wrongFlag marks an error about the value of a flag as wrong usage. A missing file is not
// marked, because it may appear before the next start.
func wrongFlag(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return cli.Usage(err)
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
		return errors.New("--max-size: must be between 1 and 67108864")
	case s.attempts < 1:
		return errors.New("--attempts: must be at least 1")
	case s.atOnce < 1 || s.atOnce > 10000:
		return errors.New("--at-once: must be between 1 and 10000")
	case s.timeout < time.Millisecond:
		return errors.New("--timeout: must be at least 1ms")
	case s.group != defaultGroup && strings.HasPrefix(s.broker.url, "amqp"):
		return errors.New("--group: RabbitMQ has no groups: all replicas share the events")
	case strings.Contains(s.group, ".") && strings.HasPrefix(s.broker.url, "nats"):
		return errors.New("--group: NATS allows no dots in the names of consumers")
	}
	if err := publish.CheckTopic(s.group); err != nil {
		return fmt.Errorf(
			"--group: %q may only contain letters, digits, underscores, hyphens, and dots between them",
			s.group,
		)
	}
	return s.checkTopology()
}

// publishTimeout is how long a request waits for the broker's acknowledgement.
const publishTimeout = 5 * time.Second

// allowed returns the set of topics in --topics.
func (s *settings) allowed() (map[string]bool, error) {
	topics := map[string]bool{}
	for topic := range strings.SplitSeq(s.topics, ",") {
		topic = strings.TrimSpace(topic)
		if topic == "" {
			continue
		}
		if err := publish.CheckTopic(topic); err != nil {
			return nil, fmt.Errorf("--topics: %w", err)
		}
		topics[topic] = true
	}
	return topics, nil
}
