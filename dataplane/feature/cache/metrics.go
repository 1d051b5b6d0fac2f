package cache

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/api"
)

// result is what the cache has done with a GET or HEAD request.
type result uint8

const (
	hit         result = iota // answered with a fresh response
	stale                     // answered with a stale response
	revalidated               // answered with a stored response that the upstream has confirmed
	miss                      // answered by the upstream
	bypass                    // not looked up
	results
)

// String returns the name of the result in metrics, logs and traces.
func (r result) String() string {
	return [results]string{"hit", "stale", "revalidated", "miss", "bypass"}[r]
}

type metrics struct {
	all      []prometheus.Collector
	requests *prometheus.CounterVec
	// totals counts the results of all routes, for the status.
	totals [results]atomic.Int64
}

func newMetrics(s *store) *metrics {
	gauge := func(name, help string, value func(usage) int64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			return float64(value(s.usage()))
		})
	}
	counter := func(name, help string, value func(usage) int64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 {
			return float64(value(s.usage()))
		})
	}
	m := &metrics{requests: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meshgw_cache_requests_total",
		Help: "GET and HEAD requests to routes with a cache. The result is hit, stale, revalidated, miss or bypass.",
	}, []string{"route", "result"})}
	m.all = []prometheus.Collector{
		m.requests,
		gauge("meshgw_cache_entries", "Number of responses in the cache.", func(u usage) int64 { return u.entries }),
		gauge(
			"meshgw_cache_bytes",
			"Memory that the cache uses, including responses that are still arriving.",
			func(u usage) int64 { return u.bytes },
		),
		gauge("meshgw_cache_capacity_bytes", "Memory that the cache may use.", func(u usage) int64 {
			return u.capacity
		}),
		counter(
			"meshgw_cache_evictions_total",
			"Responses that were removed from the cache to make room.",
			func(u usage) int64 { return u.evicted },
		),
		counter(
			"meshgw_cache_purged_total",
			"Responses that were removed from the cache by a purge, or by a request that changed their URL.",
			func(u usage) int64 { return u.purged },
		),
	}
	return m
}

func (m *metrics) countersOf(route string) (all [results]prometheus.Counter) {
	for r := range results {
		all[r] = m.requests.WithLabelValues(route, r.String())
	}
	return all
}

func (m *metrics) forget(route string) {
	for r := range results {
		m.requests.DeleteLabelValues(route, r.String())
	}
}

// status returns nil if no route has a cache.
func (c *cache) status() any {
	if len(c.routes.Load().rules) == 0 {
		return nil
	}
	u := c.store.usage()
	totals := &c.metrics.totals
	return api.CacheStatus{
		Hits:        totals[hit].Load() + totals[stale].Load(),
		Revalidated: totals[revalidated].Load(),
		Misses:      totals[miss].Load(),
		Entries:     u.entries,
		Bytes:       u.bytes,
		Capacity:    u.capacity,
	}
}
