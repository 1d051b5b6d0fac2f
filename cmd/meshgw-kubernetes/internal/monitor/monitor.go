// Package monitor serves the health probes and the Prometheus metrics of the controller.
package monitor

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// stuckAfter is how long the leader may go without an attempt before it counts as dead. It makes an attempt at least every
// minute, but reading a large cluster for the first time takes longer.
const stuckAfter = 10 * time.Minute

var errStarting = errors.New("the leader has not written to the mesh yet")

// Monitor records what the controller does. It is safe for concurrent use.
type Monitor struct {
	registry                          *prometheus.Registry
	leader, lastSync, routes, refused prometheus.Gauge
	ingresses                         *prometheus.GaugeVec
	syncs, writeErrors                *prometheus.CounterVec
	duration                          prometheus.Histogram

	mu          sync.Mutex
	isLeader    bool
	lastAttempt time.Time
	failure     error // why the mesh may be outdated
}

// Sync describes what the controller has written to the mesh.
type Sync struct {
	Took            time.Duration
	Routes, Refused int
	Ingresses       IngressCounts
}

// IngressCounts counts Ingresses by how they are served compared with ingress-nginx.
type IngressCounts struct{ Same, Different, Closed int }

// New returns the Monitor of a replica that is not the leader.
func New() *Monitor {
	m := &Monitor{registry: prometheus.NewRegistry()}
	m.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	const prefix = "meshgw_kubernetes_"
	add := promauto.With(m.registry)
	gauge := func(name, help string) prometheus.Gauge {
		return add.NewGauge(prometheus.GaugeOpts{Name: prefix + name, Help: help})
	}
	m.leader = gauge("leader", "1 if this replica is the leader, and 0 otherwise.")
	m.lastSync = gauge(
		"last_sync_timestamp_seconds",
		"Unix time at which this replica last brought the mesh up to date.",
	)
	m.routes = gauge("routes", "Routes that the leader has made of the cluster's objects.")
	m.refused = gauge("refused_objects", "Routes, listeners, secrets and endpoint sets that the mesh has refused.")
	m.ingresses = add.NewGaugeVec(prometheus.GaugeOpts{
		Name: prefix + "ingresses",
		Help: "Ingresses, by how they are served compared with ingress-nginx.",
	}, []string{"state"})
	m.syncs = add.NewCounterVec(prometheus.CounterOpts{
		Name: prefix + "syncs_total",
		Help: "Attempts to bring the mesh up to date, by result.",
	}, []string{"result"})
	m.writeErrors = add.NewCounterVec(prometheus.CounterOpts{
		Name: prefix + "cluster_write_errors_total",
		Help: "Rounds in which a Service or a status could not be written.",
	}, []string{"kind"})
	m.duration = add.NewHistogram(prometheus.HistogramOpts{
		Name: prefix + "sync_duration_seconds",
		Help: "Time to translate the cluster's objects and write them to the mesh.",
	})
	m.syncs.WithLabelValues("success")
	m.syncs.WithLabelValues("error")
	m.writeErrors.WithLabelValues("service")
	m.writeErrors.WithLabelValues("status")
	return m
}

// SetLeader records that this replica has become the leader, or is no longer the leader.
func (m *Monitor) SetLeader(is bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isLeader = is
	m.lastAttempt = time.Now()
	m.failure = nil
	m.leader.Set(0)
	m.routes.Set(0)
	m.refused.Set(0)
	m.ingresses.Reset()
	if is {
		m.leader.Set(1)
		m.failure = errStarting
	}
}

// Synced records that the mesh is up to date.
func (m *Monitor) Synced(s Sync) {
	m.attempted(nil)
	m.syncs.WithLabelValues("success").Inc()
	m.lastSync.SetToCurrentTime()
	m.duration.Observe(s.Took.Seconds())
	m.routes.Set(float64(s.Routes))
	m.refused.Set(float64(s.Refused))
	counts := map[string]int{
		"same":      s.Ingresses.Same,
		"different": s.Ingresses.Different,
		"closed":    s.Ingresses.Closed,
	}
	for state, n := range counts {
		m.ingresses.WithLabelValues(state).Set(float64(n))
	}
}

// SyncFailed records that the cluster could not be read, or that the mesh could not be written.
func (m *Monitor) SyncFailed(err error) {
	m.attempted(err)
	m.syncs.WithLabelValues("error").Inc()
}

// ServiceFailed records that a Service could not be written.
func (m *Monitor) ServiceFailed() { m.writeErrors.WithLabelValues("service").Inc() }

// StatusFailed records that a status or an event could not be written.
func (m *Monitor) StatusFailed() { m.writeErrors.WithLabelValues("status").Inc() }

func (m *Monitor) attempted(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastAttempt = time.Now()
	m.failure = err
}

// Handler answers /healthz, /readyz and /metrics.
func (m *Monitor) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{}))
	mux.Handle("GET /healthz", m.probe(func() error {
		if m.isLeader && time.Since(m.lastAttempt) > stuckAfter {
			return fmt.Errorf("the leader has made no attempt to write for %v", stuckAfter)
		}
		return nil
	}))
	mux.Handle("GET /readyz", m.probe(func() error { return m.failure }))
	return mux
}

// probe returns a handler that calls check with the lock held.
func (m *Monitor) probe(check func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		m.mu.Lock()
		err := check()
		m.mu.Unlock()
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprintln(w, "ok")
	}
}

// Serve serves Handler at an address until ctx ends.
func (m *Monitor) Serve(ctx context.Context, address string) error {
	server := &http.Server{
		Addr:         address,
		Handler:      m.Handler(),
		ReadTimeout:  10 * time.Second,
		WriteTimeout: 30 * time.Second,
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve probes and metrics: %w", err)
	}
	return nil
}
