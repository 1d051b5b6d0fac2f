package kafka

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
)

// check returns ErrNoTopic if a Kafka topic is missing, and an ErrUnsafe if its settings delete undelivered events. If
// the settings can't be read, it logs that and returns nil: many users may write to a topic, but not describe it.
func (k *Kafka) check(ctx context.Context, topic string) error {
	all, err := ask(ctx, k, func(ctx context.Context) (kadm.ResourceConfigs, error) {
		return kadm.NewClient(k.client).DescribeTopicConfigs(ctx, topic)
	})
	var config kadm.ResourceConfig
	if err == nil {
		config, err = all.On(topic, func(c *kadm.ResourceConfig) error { return c.Err })
	}
	switch {
	case err == nil:
		for _, c := range config.Configs {
			if n, err := strconv.Atoi(c.MaybeValue()); err == nil && c.Key == "min.insync.replicas" {
				k.outboxes.of(topic).setMinInSync(n)
			}
		}
		return k.settings.Weigh("topic "+topic, risks(config.Configs))
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return broker.ErrNoTopic
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		// Kafka gives this answer for any name, so ask whether the topic exists before its name is remembered.
		if _, err := k.describe(ctx, topic); err != nil {
			return explain(topic, err)
		}
		k.settings.WarnOnce(
			"the settings of a topic are not checked",
			"topic "+topic,
			"the login lacks the DescribeConfigs permission",
		)
	}
	return nil
}

// usualRetention is Kafka's default. Every topic has some retention, so only a shorter one is worth a warning.
const usualRetention = 7 * 24 * time.Hour

func risks(configs []kadm.Config) []broker.Risk {
	var found []broker.Risk
	for _, c := range configs {
		value := c.MaybeValue()
		n, err := strconv.ParseInt(value, 10, 64)
		limited := err == nil && n >= 0 // -1 means unlimited, and 0 deletes at once
		setting := c.Key + "=" + value
		switch {
		case c.Key == "cleanup.policy" && strings.Contains(value, "compact"):
			// The owner of a compacted topic wants only the latest event of a key.
			found = append(found, broker.Risk{
				Setting: setting + " deletes an event when a later event has the same key",
			})
		case c.Key == "retention.bytes" && limited:
			found = append(found, broker.Risk{
				Setting: setting + " deletes the oldest events of a large backlog",
				Severe:  n < broker.EnoughBytes,
			})
		case c.Key == "retention.ms" && limited && n < usualRetention.Milliseconds():
			found = append(found, broker.AgeRisk(c.Key, time.Duration(n)*time.Millisecond))
		case c.Key == "unclean.leader.election.enable" && value == "true":
			found = append(found, broker.Risk{Setting: setting + " lets a replica that lacks events become the leader"})
		}
	}
	return found
}
