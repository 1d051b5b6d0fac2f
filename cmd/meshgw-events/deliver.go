package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/deliver"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/publish"
)

// targets are the values of --deliver.
type targets []target

type target struct{ topic, url string }

// Type implements pflag.Value.
func (t *targets) Type() string { return "TOPIC=URL" }

// String implements pflag.Value.
func (t *targets) String() string { return "" }

// Set implements pflag.Value.
func (t *targets) Set(value string) error {
	topic, to, ok := strings.Cut(value, "=")
	if !ok {
		return errors.New("expected TOPIC=URL")
	}
	if err := publish.CheckTopic(topic); err != nil {
		return err
	}
	if strings.HasSuffix(topic, broker.DeadSuffix) {
		return fmt.Errorf("topic %s is for dead letters; meshgw-events letters retry publishes them again", topic)
	}
	u, err := url.Parse(to)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Host == "" {
		return fmt.Errorf("%q is not of the form http://HOST:PORT/PATH", to)
	}
	for _, other := range *t {
		if other.topic == topic {
			return fmt.Errorf(
				"topic %s is given twice; with Kafka, a replica with a different --group also gets all its events",
				topic,
			)
		}
	}
	*t = append(*t, target{topic, to})
	return nil
}

// subscribe delivers the events of all --deliver until ctx ends. It calls refuse if a subscription refuses to start.
func (s *settings) subscribe(
	ctx context.Context,
	refuse func(error),
	b broker.Broker,
	running *sync.WaitGroup,
	log *slog.Logger,
) []deliveredTopic {
	var all []deliveredTopic
	for _, t := range s.deliver {
		d := deliver.New(deliver.Settings{
			Topic:       t.topic,
			URL:         t.url,
			AtOnce:      s.atOnce,
			Attempts:    s.attempts,
			Timeout:     s.timeout,
			PassHeaders: s.passHeaders,
			Broker:      b,
			Log:         log,
		})
		subscription := &broker.Subscription{
			Topic:   t.topic,
			Group:   s.group,
			Held:    d.Held(),
			Deliver: d.Deliver,
			Wait:    s.timeout,
		}
		all = append(all, deliveredTopic{Deliverer: d, Subscription: subscription})
		running.Go(func() {
			defer d.Close()
			if err := b.Subscribe(ctx, subscription); err != nil {
				refuse(err)
			}
		})
	}
	return all
}
