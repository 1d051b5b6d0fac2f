package main

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/deliver"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/publish"
)

// collector reads the Prometheus metrics when it is asked for them.
type collector struct {
	Broker    broker.Letterbox
	Watch     *broker.Watch
	Group     string
	Publisher *publish.Handler
	Topics    []deliveredTopic
}

// deliveredTopic is a topic whose events are delivered.
type deliveredTopic struct {
	*deliver.Deliverer
	Subscription *broker.Subscription
}

// askWait bounds how long the broker may keep Prometheus waiting.
const askWait = 3 * time.Second

// Describe implements prometheus.Collector. What there is depends on the broker, so it names nothing.
func (c *collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	send := func(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
		names := []string{"topic"}[:len(labels)]
		description := prometheus.NewDesc("meshgw_events_"+name, help, names, nil)
		out <- prometheus.MustNewConstMetric(description, kind, value, labels...)
	}
	const counter, gauge = prometheus.CounterValue, prometheus.GaugeValue
	send(gauge, "broker_up", "1 if the broker answers", oneIf(c.Watch.Up()))
	send(counter, "published_total", "events that the broker has acknowledged", float64(c.Publisher.Published.Load()))
	send(
		counter,
		"unpublished_total",
		"events that clients have to send again, because the broker was unavailable or overloaded",
		float64(c.Publisher.Unpublished.Load()),
	)
	ctx, cancel := context.WithTimeout(context.Background(), askWait)
	defer cancel()
	for _, d := range c.Topics {
		send(
			gauge,
			"subscription_up",
			"1 while this replica receives the events of the topic from the broker",
			oneIf(d.Subscription.Running()),
			d.Topic,
		)
		send(
			counter,
			"delivered_total",
			"events that the service has accepted",
			float64(d.Stats.Delivered.Load()),
			d.Topic,
		)
		send(
			counter,
			"failed_attempts_total",
			"deliveries that were tried again or became dead letters",
			float64(d.Stats.Failures.Load()),
			d.Topic,
		)
		send(counter, "dead_letters_total", "events that became dead letters", float64(d.Stats.Dead.Load()), d.Topic)
		send(
			counter,
			"lost_total",
			"events that Kafka has deleted before they were delivered",
			float64(d.Subscription.Lost.Load()),
			d.Topic,
		)
		send(gauge, "paused", "1 while the service is unavailable or has asked for a pause", oneIf(d.Paused()), d.Topic)
		age := 0.0
		if oldest := d.Stats.Oldest(); !oldest.IsZero() {
			age = max(0, time.Since(oldest).Seconds())
		}
		send(gauge, "oldest_seconds", "age of the oldest event that this replica is delivering", age, d.Topic)
		if !c.Watch.Up() {
			continue
		}
		if n, err := c.Broker.Backlog(ctx, d.Topic, c.Group); err == nil {
			send(
				gauge,
				"waiting",
				"events that are waiting for delivery; all replicas report the same number",
				float64(n),
				d.Topic,
			)
		}
		if n, err := c.Broker.Backlog(ctx, broker.DeadTopic(d.Topic), broker.LettersGroup); err == nil {
			send(
				gauge,
				"dead_letters",
				"dead letters that have not been retried or dropped; all replicas report the same number",
				float64(n),
				d.Topic,
			)
		}
	}
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
