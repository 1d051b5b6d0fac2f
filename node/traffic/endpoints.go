package traffic

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members/calls"
)

// This file reports the requests, errors and latency of each endpoint, for one node or for the whole mesh.
//
// It adds no work to a request, because it samples the counters that outlier detection keeps anyway. It adds nothing
// to gossip either: a node asks the other nodes for their counts only when a user wants to see them.

// EndpointService is called by other nodes and answered by EndpointReports.Serve. It takes a query and returns the node's endpointCounts.
const EndpointService = "endpoint-traffic"

const (
	// maxCounts limits the counts from all nodes together, which are then about 3 MB of JSON.
	maxCounts    = 20_000
	minNodeShare = 20 // counts that a node may send, however large the mesh is
)

// Endpoints calls visit for every address of every endpoint of this node. region is empty if the endpoint is in all regions.
type Endpoints func(visit func(upstream, region string, e *failover.Endpoint))

// EndpointConfig is what the reports need of their node.
type EndpointConfig struct {
	Endpoints Endpoints
	Hanging   func() []string // returns the upstreams of the routes whose requests hang at this node; may be nil
	Members   func() int      // returns the number of members of the mesh
	CallAll   calls.Caller
}

// EndpointReports reports the traffic of each endpoint. It is safe for concurrent use.
type EndpointReports struct {
	cfg     EndpointConfig
	counter counter
}

// NewEndpointReports returns reports that are empty until Run runs.
func NewEndpointReports(cfg EndpointConfig) *EndpointReports {
	return &EndpointReports{cfg: cfg, counter: counter{addresses: map[*failover.Endpoint]*samples{}}}
}

// Run samples the endpoints' counters until ctx ends.
func (r *EndpointReports) Run(ctx context.Context) {
	loop.Every(ctx, telemetry.SlotLength, func(time.Time) { r.counter.sample(r.cfg.Endpoints) })
}

// query selects the counts of a node.
type query struct {
	Upstreams []string `json:"upstreams,omitempty"` // if empty, all upstreams
	Most      int      `json:"most"`                // maximum number of endpoints; the busiest are kept
}

// endpointCounts is the response to a query.
type endpointCounts struct {
	Seconds   float64 `json:"seconds"` // length of the window, which is shorter after a start
	Endpoints []count `json:"endpoints"`
	Omitted   int     `json:"omitted,omitzero"` // endpoints beyond query.Most

	Hanging []string `json:"hanging,omitempty"` // see EndpointConfig.Hanging
}

// Serve answers calls of EndpointService.
func (r *EndpointReports) Serve(request []byte) ([]byte, error) {
	var q query
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, err
	}
	return json.Marshal(r.counts(q))
}

func (r *EndpointReports) counts(q query) endpointCounts {
	counts := r.counter.counts(q)
	if r.cfg.Hanging != nil {
		counts.Hanging = r.cfg.Hanging()
	}
	return counts
}

// EndpointTraffic returns the traffic of the endpoints of the given upstreams, or of all upstreams if none is given.
func (r *EndpointReports) EndpointTraffic(
	ctx context.Context,
	mesh bool,
	upstreams []string,
) (api.EndpointTraffic, error) {
	if !mesh {
		return sum([]endpointCounts{r.counts(query{upstreams, maxCounts})}, []api.Unanswered{}), nil
	}
	request, err := json.Marshal(query{upstreams, max(minNodeShare, maxCounts/max(1, r.cfg.Members()))})
	if err != nil {
		return api.EndpointTraffic{}, err
	}
	nodes, unanswered := calls.Values[endpointCounts](r.cfg.CallAll(ctx, EndpointService, request))
	return sum(nodes, unanswered), nil
}

// sum adds the counts of several nodes.
func sum(nodes []endpointCounts, unanswered []api.Unanswered) api.EndpointTraffic {
	t := api.EndpointTraffic{Nodes: len(nodes), Endpoints: []api.EndpointRates{}, Unanswered: unanswered}
	sums := map[key]*meshCount{}
	hangs := map[string]bool{}
	for _, n := range nodes {
		for _, upstream := range n.Hanging {
			hangs[upstream] = true
		}
		t.Seconds = max(t.Seconds, n.Seconds)
		t.Incomplete = t.Incomplete || n.Omitted > 0
		for _, c := range n.Endpoints {
			if sums[c.key] == nil {
				rates := api.EndpointRates{Upstream: c.Upstream, URL: c.URL, Region: c.Region}
				sums[c.key] = &meshCount{EndpointRates: rates}
			}
			sums[c.key].add(c, n.Seconds)
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(sums), key.compare) {
		rates := sums[k].rates()
		if !hangs[k.Upstream] { // a long wait is usual for this upstream
			rates.Hanging = 0
		}
		t.Endpoints = append(t.Endpoints, rates)
	}
	return t
}

// meshCount adds up what the nodes have sent to one endpoint.
type meshCount struct {
	api.EndpointRates
	measured uint64
	latency  time.Duration
}

// add adds the count of a node whose window has the given length. A server error whose body is then cut off counts as
// two errors, so the errors are capped.
func (m *meshCount) add(c count, seconds float64) {
	m.Hanging += c.Unanswered
	m.TotalRequests += c.TotalRequests
	m.TotalErrors += min(c.TotalErrors, c.TotalRequests)
	if seconds < telemetry.SlotLength.Seconds() {
		return
	}
	m.RPS += float64(c.Requests) / seconds
	m.Errors += float64(min(c.Errors, c.Requests)) / seconds
	m.measured += c.Measured
	m.latency += c.Latency
}

func (m *meshCount) rates() api.EndpointRates {
	rates := m.EndpointRates
	if m.measured > 0 {
		rates.Latency = float64(m.latency.Microseconds()) / float64(m.measured) / 1000
	}
	return rates
}
