package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func TestMistakesInFlagsAreNamed(t *testing.T) {
	for args, want := range map[string]string{
		"--nonsense":                                        "nonsense",
		"--broker nats://127.0.0.1 more":                    `unknown command "more"`,
		"--deliver orders":                                  "TOPIC=URL",
		"--deliver orders=shipping:8080":                    "http://HOST:PORT/PATH",
		"--deliver a/b=http://127.0.0.1":                    "can't be a topic",
		"--deliver orders-dead=http://127.0.0.1":            "dead letters",
		"--deliver a=http://127.0.0.1 --deliver a=http://x": "is given twice",
		"--attempts 0":                                      "--attempts",
		"--attempts=0":                                      "--attempts: must be at least 1",
		"letters drop --all orders 7":                       "--all",
		"--group a/b":                                       "--group",
		"--broker nats://127.0.0.1 --group a.b":             "no dots",
		"--broker amqp://127.0.0.1 --group mine":            "RabbitMQ has no groups",
		"--listen 8090":                                     "is not HOST:PORT",
		"--topics a/b":                                      "--topics",
		"--broker nats://127.0.0.1 --tls-key key.pem":       "go together",
		"--read-from orders":                                "TOPIC=NAME",
		"--read-from orders=queue":                          "has no --deliver",
		"--broker nats://127.0.0.1 --publish-to a=b --deliver a=http://x": "needs --read-from",
		"--broker nats://127.0.0.1 --publish-to a=b.*":                    "without wildcards",
		"--broker nats://127.0.0.1 --kafka-compression gzip":              "not Kafka",
		"--broker kafka://127.0.0.1 --kafka-compression zip":              "is not none, gzip",
		"--pass-header Nats-Rollup":                                       "a meaning to the broker",
		"--pass-header Content-Length":                                    "a single HTTP request",
		"letters show":                                                    "a topic",
		"letters drop orders":                                             "--all",
		"letters drop orders 7 --all":                                     "--all",
	} {
		err := run(t.Context(), strings.Fields(args))
		if !errors.Is(err, cli.ErrUsage) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
	for url, want := range map[string]string{
		"":                       "--broker is missing",
		"redis://127.0.0.1":      "expected kafka://",
		"nats://":                "HOST:PORT",
		"kafka://127.0.0.1/path": "must not have a path",
		"kafka://127.0.0.1:9o92": "is not HOST:PORT",
	} {
		if err := run(t.Context(), []string{"--broker", url}); !errors.Is(err, cli.ErrUsage) || !strings.Contains(err.Error(), want) {
			t.Errorf("--broker %q: got %v, want %s", url, err, want)
		}
	}
}
