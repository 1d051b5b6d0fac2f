package nameserver

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// challengeLifetime removes the values of a node that has crashed during an order. Orders end within nine minutes.
	challengeLifetime = 10 * time.Minute

	// maxChallenges keeps the TXT response below the 4 KiB that Let's Encrypt accepts.
	maxChallenges = 64

	// maxSenders is the number of nodes that a mesh can have.
	maxSenders = 4096

	// digestSize is the size in bytes of the SHA-256 digest that a TXT value encodes.
	digestSize = 32
)

// announcement lists all TXT values that one node needs. It replaces the node's earlier announcements, so it may be
// repeated, and may arrive out of order.
type announcement struct {
	Node    string   `json:"node"`    // the sender's ID
	Version uint64   `json:"version"` // grows with every change, also across restarts
	Values  []string `json:"values"`

	received time.Time
}

// Challenges has the TXT values that a name server serves. The zero value is empty, and it is safe for concurrent use.
type Challenges struct {
	values atomic.Pointer[[]string]

	mu     sync.Mutex
	byNode map[string]announcement
}

// Values returns the current values. The slice is shared and must not be modified.
func (c *Challenges) Values() []string {
	if values := c.values.Load(); values != nil {
		return *values
	}
	return nil
}

// Receive stores a message from a Publisher. When it returns without an error, queries get the new values.
func (c *Challenges) Receive(message []byte, now time.Time) error {
	a := announcement{received: now}
	if err := json.Unmarshal(message, &a); err != nil {
		return fmt.Errorf("decode the challenges: %w", err)
	}
	for _, value := range a.Values {
		if digest, err := base64.RawURLEncoding.DecodeString(value); err != nil || len(digest) != digestSize {
			return errors.New("a value is not that of a DNS-01 challenge")
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	last, known := c.byNode[a.Node]
	if a.Version < last.Version {
		return nil
	}
	if len(c.Values())-len(last.Values)+len(a.Values) > maxChallenges || (!known && len(c.byNode) >= maxSenders) {
		return fmt.Errorf("more than %d challenges would be in progress", maxChallenges)
	}
	if c.byNode == nil {
		c.byNode = map[string]announcement{}
	}
	c.byNode[a.Node] = a
	c.publish()
	return nil
}

// Expire removes the values of the nodes that have been silent for ten minutes.
func (c *Challenges) Expire(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := len(c.byNode)
	maps.DeleteFunc(c.byNode, func(_ string, a announcement) bool { return now.Sub(a.received) >= challengeLifetime })
	if len(c.byNode) != before {
		c.publish()
	}
}

// publish makes the values visible to queries. The caller holds c.mu.
func (c *Challenges) publish() {
	var values []string
	for _, a := range c.byNode {
		values = append(values, a.Values...)
	}
	slices.Sort(values)
	c.values.Store(&values)
}
