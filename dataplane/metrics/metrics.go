// Package metrics counts and measures requests, by route, upstream and region.
package metrics

import (
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/failover"
)

// Requests are the metrics of requests. Those with labels are created at first use: see series.
type Requests struct {
	requests         *prometheus.CounterVec
	duration         *histograms
	upstreamDuration *histograms
	Retries          prometheus.Counter
	Fallbacks        *prometheus.CounterVec // by route and upstream
	Failovers        *prometheus.CounterVec // by upstream and both regions
	RegionFull       *prometheus.CounterVec // by upstream and region
	Forwarded        *prometheus.CounterVec // by upstream and region
	Shed             *prometheus.CounterVec // by priority and reason
	Calls            *prometheus.CounterVec // by route, upstream and gRPC status
	Unanswered       *prometheus.CounterVec // by upstream
	Mirrored         *prometheus.CounterVec // by upstream and outcome
	Denied           AddressDenials
	Unrouted         *Series
	byName           []*prometheus.CounterVec // the counters that have the label route or upstream
}

// AddressDenials counts requests rejected by client address, by the setting that rejected them.
type AddressDenials struct{ Ban, Access, Route prometheus.Counter }

// New registers the metrics of a node in region.
func New(region string, reg prometheus.Registerer) *Requests {
	counters := func(name, help string, labels ...string) *prometheus.CounterVec {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
		reg.MustRegister(c)
		return c
	}
	durations := func(name, help, label string) *histograms {
		h := newHistograms(name, help, label)
		reg.MustRegister(h)
		return h
	}
	m := &Requests{
		requests: counters(
			"meshgw_requests_total",
			"Client requests, by response status.",
			"route", "upstream", "code", "region_served",
		),
		duration: durations(
			"meshgw_request_duration_seconds",
			"Histogram: time from the first byte of a request to the last byte of the response.",
			"route",
		),
		upstreamDuration: durations(
			"meshgw_upstream_duration_seconds",
			"Histogram: time to the response header in the last attempt.",
			"upstream",
		),
		Retries: counters(
			"meshgw_retries_total",
			"Retries, which are all attempts of a request except the first.",
		).WithLabelValues(),
		Fallbacks: counters(
			"meshgw_model_fallbacks_total",
			"Requests of a route with by_model that left this upstream for the next upstream of their model.",
			"route", "upstream",
		),
		Failovers: counters(
			"meshgw_failover_requests_total",
			"Requests sent to another region.",
			"upstream", "from", "to",
		),
		RegionFull: counters(
			"meshgw_region_full_total",
			"Moved requests of this node's clients that a full region had no room for. "+
				"Each went to another region or was rejected.",
			"upstream", "region",
		),
		Forwarded: counters(
			"meshgw_forwarded_requests_total",
			"Requests forwarded to this node by nodes of another region.",
			"upstream", "from",
		),
		Shed: counters(
			"meshgw_shed_total",
			"Requests rejected because the node or an upstream is overloaded, by reason: cpu, "+
				"memory (the memory budget), inflight (--max-inflight), no_room (no region has capacity left), "+
				"pending_full (max_pending), "+
				"descriptors or ports (the machine has run out of file descriptors or local ports).",
			"priority", "reason",
		),
		Calls: counters(
			"meshgw_grpc_calls_total",
			"gRPC calls by status. The status is empty if the response was incomplete or not gRPC.",
			"route", "upstream", "grpc_status",
		),
		Unanswered: counters(
			"meshgw_unanswered_requests_total",
			"Requests that got no response before their clients disconnected. "+
				"A request counts only if it waited far longer than the route usually takes.",
			"upstream",
		),
		Mirrored: counters(
			"meshgw_mirrored_requests_total",
			"Copies of requests to mirrors: sent (any status), failed, or dropped "+
				"(too many at the same time, too little memory, a full region, or a body that is too large or incomplete).",
			"upstream", "outcome",
		),
	}
	m.byName = []*prometheus.CounterVec{
		m.requests, m.Fallbacks, m.Failovers, m.RegionFull, m.Forwarded, m.Calls, m.Unanswered, m.Mirrored,
	}
	denied := counters(
		"meshgw_denied_total",
		"Requests rejected because of the client's address. "+
			"The cause is a ban, a top-level access rule, or the route's allow and deny lists.",
		"by",
	)
	m.Denied = AddressDenials{
		Ban:    denied.WithLabelValues("ban"),
		Access: denied.WithLabelValues("access"),
		Route:  denied.WithLabelValues("route"),
	}
	// The counters start at 0, so that rate() sees the first rejection as an increase.
	for p := range failover.Priority(failover.Priorities) {
		for _, reason := range []string{"cpu", "memory", "inflight", "no_room", "pending_full", "descriptors", "ports"} {
			m.Shed.WithLabelValues(p.String(), reason)
		}
	}
	m.Unrouted = m.Series("", "", region)
	return m
}

// Series are the metrics of the requests of one route to one upstream. Each is created at first
// use, so that a table of ten thousand routes is published fast: most routes see few statuses.
type Series struct {
	metrics  *Requests
	Labels   [3]string                    // route, upstream, region
	classes  [10]atomic.Pointer[statuses] // by the first digit of the status
	observed atomic.Pointer[Durations]
}

// SeriesByRegion has the series of one route to one upstream for each region that may serve it,
// this node's region first.
type SeriesByRegion []*Series

// ForRegion returns the series of a region, or nil.
func (r SeriesByRegion) ForRegion(region string) *Series {
	for _, s := range r {
		if s.Labels[2] == region {
			return s
		}
	}
	return nil
}

// Durations are the histograms of one route and one upstream.
type Durations struct {
	request, Upstream *Histogram
}

type counter struct{ prometheus.Counter }

// statuses are the counters of one class of status.
type statuses [100]atomic.Pointer[counter]

// Series returns the metrics of a route to an upstream, served by region. Names that do not apply are empty.
func (m *Requests) Series(route, upstream, region string) *Series {
	return &Series{metrics: m, Labels: [3]string{route, upstream, region}}
}

// Durations returns the histograms of the series.
func (s *Series) Durations() *Durations {
	d := s.observed.Load()
	if d == nil {
		d = &Durations{
			request:  s.metrics.duration.of(s.Labels[0]),
			Upstream: s.metrics.upstreamDuration.of(s.Labels[1]),
		}
		s.observed.Store(d)
	}
	return d
}

// Observe records the duration of a request. Each bucket gets one exemplar in each second, since an
// exemplar allocates. traceID is nil if the request must not become one.
func (d *Durations) Observe(now time.Time, took time.Duration, traceID, requestID []byte) {
	last := &d.request.exemplars[d.request.Observe(took)]
	if traceID == nil {
		return
	}
	if was := last.Load(); was == nil || was.Timestamp.Unix() != now.Unix() {
		next := &prometheus.Exemplar{Value: took.Seconds(), Labels: exemplar(traceID, requestID), Timestamp: now}
		last.CompareAndSwap(was, next)
	}
}

// exemplar returns labels that identify a request, up to 128 characters as OpenMetrics requires.
func exemplar(traceID, requestID []byte) prometheus.Labels {
	labels := prometheus.Labels{"trace_id": string(traceID)}
	if len("trace_id")+len(traceID)+len("request_id")+len(requestID) <= prometheus.ExemplarMaxRunes {
		labels["request_id"] = string(requestID)
	}
	return labels
}

// Count counts a response. Statuses without a registered name are counted by their class.
func (s *Series) Count(status int) {
	if status < 100 || status >= 100*len(s.classes) {
		return // no response was sent
	}
	class := s.classes[status/100].Load()
	if class == nil {
		s.classes[status/100].CompareAndSwap(nil, new(statuses))
		class = s.classes[status/100].Load()
	}
	c := class[status%100].Load()
	if c == nil {
		code := strconv.Itoa(status)
		if http.StatusText(status) == "" {
			code = code[:1] + "xx"
		}
		c = &counter{s.metrics.requests.WithLabelValues(s.Labels[0], s.Labels[1], code, s.Labels[2])}
		class[status%100].Store(c)
	}
	c.Inc()
}
