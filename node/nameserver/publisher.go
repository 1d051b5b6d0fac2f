package nameserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/members/calls"
)

const (
	// repeatInterval is the pause before values are sent again.
	repeatInterval = time.Second

	// publishTimeout is long enough for gossip to mark a silent name server as failed, also with the profile wan.
	publishTimeout = 2 * time.Minute
)

// Publisher sends the TXT values of this node's ACME orders to the name servers. It is safe for concurrent use.
type Publisher struct {
	node string
	send func(ctx context.Context, message []byte) []calls.Result

	mu      sync.Mutex
	version uint64
	values  []string
}

// NewPublisher returns the publisher of the node with the given ID. send must pass a message to Challenges.Receive at
// every live name server, and return their results.
func NewPublisher(
	node string,
	incarnation uint32,
	send func(ctx context.Context, message []byte) []calls.Result,
) *Publisher {
	return &Publisher{node: node, send: send, version: uint64(incarnation) << 32}
}

// Add publishes a value. It returns when all live name servers serve the value, because the CA may ask any of them.
// The caller must call Remove later, even after an error.
func (p *Publisher) Add(ctx context.Context, value string) error {
	p.change(func(values []string) []string { return append(values, value) })
	deadline := time.Now().Add(publishTimeout)
	for {
		err := p.announce(ctx)
		if err == nil || time.Now().After(deadline) || !loop.Pause(ctx, repeatInterval) {
			return err
		}
	}
}

// Remove withdraws a value. At a name server that cannot be reached, the value expires by itself.
func (p *Publisher) Remove(ctx context.Context, value string) {
	p.change(func(values []string) []string {
		return slices.DeleteFunc(values, func(other string) bool { return other == value })
	})
	_ = p.announce(ctx)
}

// Run repeats the values until ctx ends, so that a name server that starts during an order gets them too.
func (p *Publisher) Run(ctx context.Context) {
	loop.Every(ctx, repeatInterval, func(time.Time) {
		if len(p.current().Values) > 0 {
			_ = p.announce(ctx) // the next round tries again
		}
	})
}

func (p *Publisher) change(edit func([]string) []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.values = edit(slices.Clone(p.values))
	p.version++
}

func (p *Publisher) current() announcement {
	p.mu.Lock()
	defer p.mu.Unlock()
	return announcement{Node: p.node, Version: p.version, Values: p.values}
}

// announce sends the current values, and returns an error unless every live name server has confirmed them.
func (p *Publisher) announce(ctx context.Context) error {
	message, err := json.Marshal(p.current())
	if err != nil {
		return err
	}
	results := p.send(ctx, message)
	if len(results) == 0 {
		return errors.New("no live node is a name server of the zone: set --dns on at least two nodes")
	}
	for _, r := range results {
		if r.Err != nil {
			return fmt.Errorf("send the challenge to the name server %s: %w", r.Node, r.Err)
		}
	}
	return nil
}
