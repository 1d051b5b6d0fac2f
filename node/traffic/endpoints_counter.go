package traffic

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/telemetry"
)

// slots is the number of samples in a window. The window is the same as for the traffic of routes.
const slots = int(telemetry.Window / telemetry.SlotLength)

// key identifies an endpoint on all nodes.
type key struct {
	Upstream string `json:"upstream"`
	URL      string `json:"url"`
	Region   string `json:"region,omitempty"`
}

func (k key) compare(o key) int {
	return cmp.Or(
		cmp.Compare(k.Upstream, o.Upstream),
		cmp.Compare(k.URL, o.URL),
		cmp.Compare(k.Region, o.Region),
	)
}

// count is what one node has sent to an endpoint. All fields but the totals cover the window.
type count struct {
	key
	Requests      uint64        `json:"requests,omitzero"`
	Errors        uint64        `json:"errors,omitzero"`
	Measured      uint64        `json:"measured,omitzero"` // requests that are part of Latency
	Latency       time.Duration `json:"latency,omitzero"`  // the sum
	TotalRequests uint64        `json:"total_requests"`
	TotalErrors   uint64        `json:"total_errors,omitzero"`

	Unanswered int `json:"unanswered,omitzero"` // the waiting requests, if the endpoint has been silent for long
}

// samples are the latest totals of one address of an endpoint, oldest first.
type samples struct {
	key    key
	totals [slots + 1]failover.Totals

	unanswered int // as in count
}

// counter turns the totals of this node's endpoints into counts of the last window. It is safe for concurrent use.
type counter struct {
	mu        sync.Mutex // guards the rest
	rounds    int
	addresses map[*failover.Endpoint]*samples // only those that have had a request
}

// sample records the current totals, and forgets the endpoints that no longer exist.
func (c *counter) sample(endpoints Endpoints) {
	type reading struct {
		key        key
		totals     failover.Totals
		unanswered int
	}
	now := time.Now()
	readings := map[*failover.Endpoint]reading{}
	endpoints(func(upstream, region string, e *failover.Endpoint) {
		unanswered := e.Unanswered(now, telemetry.HangsAfter)
		if totals := e.Totals(); totals.Attempts > 0 || unanswered > 0 {
			readings[e] = reading{key{upstream, e.URL(), region}, totals, unanswered}
		}
	})

	c.mu.Lock()
	defer c.mu.Unlock()
	c.rounds++
	maps.DeleteFunc(c.addresses, func(e *failover.Endpoint, _ *samples) bool {
		_, exists := readings[e]
		return !exists
	})
	for e, r := range readings {
		s := c.addresses[e]
		if s == nil {
			s = new(samples)
			c.addresses[e] = s
		}
		s.key = r.key
		s.unanswered = r.unanswered
		copy(s.totals[:], s.totals[1:])
		s.totals[slots] = r.totals
	}
}

// counts returns the counts of the endpoints that q selects, with the addresses of each host name added up.
func (c *counter) counts(q query) endpointCounts {
	wanted := map[string]bool{}
	for _, name := range q.Upstreams {
		wanted[name] = true
	}
	sums := map[key]count{}
	c.mu.Lock()
	seconds := float64(min(c.rounds, slots)) * telemetry.SlotLength.Seconds()
	for _, s := range c.addresses {
		if len(wanted) == 0 || wanted[s.key.Upstream] {
			sums[s.key] = sums[s.key].add(s)
		}
	}
	c.mu.Unlock()

	busiest := slices.SortedFunc(maps.Values(sums), func(a, b count) int {
		return cmp.Or(cmp.Compare(b.Unanswered, a.Unanswered), cmp.Compare(b.Requests, a.Requests), a.compare(b.key))
	})
	kept := min(len(busiest), max(q.Most, 0))
	return endpointCounts{Seconds: seconds, Endpoints: busiest[:kept], Omitted: len(busiest) - kept}
}

func (c count) add(s *samples) count {
	first := s.totals[0]
	last := s.totals[slots]
	c.key = s.key
	c.Unanswered += s.unanswered
	c.Requests += last.Attempts - first.Attempts
	c.Errors += last.Errors - first.Errors
	c.Measured += last.Measured - first.Measured
	c.Latency += last.Latency - first.Latency
	c.TotalRequests += last.Attempts
	c.TotalErrors += last.Errors
	return c
}
