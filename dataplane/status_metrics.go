package dataplane

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// EndMetrics deletes the metrics of routes and upstreams that are no longer in the table. Publish
// calls it when there are such. If requests in flight create them again, the next call deletes them.
func (s *Server) EndMetrics() {
	t := s.table.Load()
	s.requestMetrics.DeleteEnded(
		func(route string) bool { return t.CompiledRoute(route) != nil },
		func(upstream string) bool { return t.CompiledUpstream(upstream) != nil },
	)
}

// registerStatus registers the metrics of what the server knows at the moment.
func (s *Server) registerStatus(reg prometheus.Registerer) {
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "meshgw_inflight_requests",
		Help: "Requests in flight.",
	}, func() float64 { return float64(s.load.Inflight.Load()) }))
	reg.MustRegister(&collector{server: s}, &limitCollector{server: s}, newFailureCollector(s))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "meshgw_memory_budget_bytes",
		Help: "Size of the memory budget for connections and requests.",
	}, func() float64 { return float64(s.load.Memory.Limit()) }))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "meshgw_memory_budget_used_bytes",
		Help: "Bytes of the memory budget that are in use: " +
			"what connections and requests have reserved, plus the measured memory beyond that.",
	}, func() float64 { return float64(s.load.Memory.Used()) }))
}

// collector exports the state of upstreams.
type collector struct {
	server  *Server
	cleaned atomic.Int64 // the moment at which Collect last called EndMetrics
}

// cleanEvery is how often metrics are looked through while no route or upstream ends.
const cleanEvery = 10 * time.Minute

func (c *collector) descriptions() (pending, limit, endpoints, open, away, tcp *prometheus.Desc) {
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("meshgw_"+name, help, labels, nil)
	}
	return describe("upstream_pending", "Requests that wait for a connection.", "upstream"),
		describe("upstream_pending_limit", "Maximum number of requests that wait for a connection.", "upstream"),
		describe("upstream_endpoints", "Endpoints by state.", "upstream", "region", "state"),
		describe("circuit_open", "1 while the circuit breaker of the endpoint is open.", "upstream", "endpoint"),
		describe(
			"failover_ratio",
			"Share of this node's requests that goes to another region, 0 to 1.",
			"upstream", "from", "to",
		),
		describe(
			"tcp_connections",
			"Open connections of TCP routes, including those that other regions have forwarded to this node.",
			"upstream",
		)
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	pending, limit, endpoints, open, away, tcp := c.descriptions()
	for _, d := range []*prometheus.Desc{pending, limit, endpoints, open, away, tcp} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	if now := moment(time.Now()); now-c.cleaned.Load() > int64(cleanEvery) {
		c.cleaned.Store(now)
		c.server.EndMetrics()
	}
	pending, limit, endpoints, open, away, tcp := c.descriptions()
	gauge := func(of *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(of, prometheus.GaugeValue, value, labels...)
	}
	type key struct{ upstream, region, state string }
	type circuit struct{ upstream, endpoint string } // several regions may have the same URL
	counts := map[key]int{}
	circuits := map[circuit]float64{}
	for _, e := range c.server.Upstreams() {
		counts[key{e.Upstream, e.Region, e.State}]++
		value := 0.0
		if e.State == failover.Open.String() {
			value = 1
		}
		at := circuit{e.Upstream, e.Endpoint}
		circuits[at] = max(circuits[at], value)
	}
	for at, value := range circuits {
		gauge(open, value, at.upstream, at.endpoint)
	}
	for k, n := range counts {
		gauge(endpoints, float64(n), k.upstream, k.region, k.state)
	}
	relays := c.server.clients.relays.Counts()
	for _, u := range c.server.table.Load().Upstreams {
		if u.Protocol == routetable.TCP {
			gauge(tcp, float64(relays[u.Name]), u.Name)
		}
		gauge(pending, float64(u.Shared.Pending.Load()), u.Name)
		gauge(limit, float64(u.MaxPending), u.Name)
	}
	for _, d := range c.server.RegionSplits() {
		for _, to := range d.Regions[1:] {
			gauge(away, to.Share, d.Upstream, c.server.cfg.Region, to.Region)
		}
	}
}

// limitCollector exports the rates, decisions and waits of limits.
type limitCollector struct{ server *Server }

func (c *limitCollector) descriptions() (decisions, rate *prometheus.Desc) {
	decisions = prometheus.NewDesc(
		"meshgw_limit_decisions_total",
		"Requests that a limit allowed (allow) or rejected (deny) on this node. "+
			"A limit with shadow counts the requests that it would have rejected as would_deny.",
		[]string{"limit", "decision"},
		nil,
	)
	rate = prometheus.NewDesc(
		"meshgw_limit_rate",
		"Configured rate of a limit, in requests per second for each key.",
		[]string{"limit"},
		nil,
	)
	return decisions, rate
}

func (c *limitCollector) waitDescriptions() (waits, seconds *prometheus.Desc) {
	waits = prometheus.NewDesc(
		"meshgw_limit_waits_total",
		"Requests that waited for the home node of a limit. Requests in a queue are not counted.",
		[]string{"limit"},
		nil,
	)
	seconds = prometheus.NewDesc(
		"meshgw_limit_wait_seconds_total",
		"Time that requests waited for the home node of a limit.",
		[]string{"limit"},
		nil,
	)
	return waits, seconds
}

// Describe implements prometheus.Collector.
func (c *limitCollector) Describe(ch chan<- *prometheus.Desc) {
	decisions, rate := c.descriptions()
	ch <- decisions
	ch <- rate
	waits, seconds := c.waitDescriptions()
	ch <- waits
	ch <- seconds
}

// Collect implements prometheus.Collector.
func (c *limitCollector) Collect(ch chan<- prometheus.Metric) {
	decisions, rate := c.descriptions()
	waits, seconds := c.waitDescriptions()
	for _, l := range c.server.Limits() {
		count := func(n uint64, decision string) {
			ch <- prometheus.MustNewConstMetric(decisions, prometheus.CounterValue, float64(n), l.Name, decision)
		}
		count(l.Allowed, quota.Allow.String())
		count(l.Refused, quota.Deny.String())
		if l.WouldRefuse > 0 {
			count(l.WouldRefuse, "would_deny")
		}
		if l.Waits.Count > 0 {
			ch <- prometheus.MustNewConstMetric(waits, prometheus.CounterValue, float64(l.Waits.Count), l.Name)
			ch <- prometheus.MustNewConstMetric(seconds, prometheus.CounterValue, l.Waits.Total.Seconds(), l.Name)
		}
		if l.Rate > 0 {
			ch <- prometheus.MustNewConstMetric(rate, prometheus.GaugeValue, l.Rate, l.Name)
		}
	}
}
