package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/publish"
)

// existingNames are the values of --read-from or --publish-to: for each topic, the name of an object in the broker.
type existingNames map[string]string

// String implements pflag.Value.
func (n *existingNames) String() string { return "" }

// Type implements pflag.Value.
func (n *existingNames) Type() string { return "TOPIC=NAME" }

// Set implements pflag.Value.
func (n *existingNames) Set(value string) error {
	topic, name, _ := strings.Cut(value, "=")
	if name == "" {
		return errors.New("expected TOPIC=NAME")
	}
	if err := publish.CheckTopic(topic); err != nil {
		return err
	}
	if strings.HasSuffix(topic, broker.DeadSuffix) {
		return fmt.Errorf("topic %s is for dead letters", topic)
	}
	if _, ok := (*n)[topic]; ok {
		return fmt.Errorf("topic %s is given twice", topic)
	}
	if *n == nil {
		*n = existingNames{}
	}
	(*n)[topic] = name
	return nil
}

// checkTopology finds flags that would have no effect, or that would leave events where no subscription reads them.
func (s *settings) checkTopology() error {
	delivered := map[string]bool{}
	for _, t := range s.deliver {
		delivered[t.topic] = true
		_, elsewhere := s.broker.publishTo[t.topic]
		_, read := s.broker.readFrom[t.topic]
		if elsewhere && !read && !strings.HasPrefix(s.broker.url, "kafka") {
			return fmt.Errorf(
				"--deliver: topic %s has --publish-to, so it needs --read-from with the queue or stream that gets its events",
				t.topic,
			)
		}
	}
	for topic := range s.broker.readFrom {
		if !delivered[topic] {
			return fmt.Errorf("--read-from: topic %s has no --deliver", topic)
		}
	}
	for _, name := range s.passHeaders {
		if err := event.CheckPassHeader(name); err != nil {
			return fmt.Errorf("--pass-header: %w", err)
		}
	}
	return nil
}
