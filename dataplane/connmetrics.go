package dataplane

import "github.com/prometheus/client_golang/prometheus"

// connMetrics are the metrics of client connections.
type connMetrics struct {
	connsClosed *prometheus.CounterVec // by reason
	h2Errors    *prometheus.CounterVec // by error
}

func newConnMetrics(reg prometheus.Registerer) *connMetrics {
	m := &connMetrics{
		connsClosed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_connections_closed_total",
			Help: "Client connections that the node closed, by reason: idle or slow (to free resources), full (too many connections), per_client (too many from one client) or proxy_header (the PROXY protocol header was missing).",
		}, []string{"reason"}),
		h2Errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_http2_errors_total", Help: "HTTP/2 protocol violations and abuse by clients.",
		}, []string{"error"}),
	}
	reg.MustRegister(m.connsClosed, m.h2Errors)
	for _, reason := range []string{"idle", "slow", "full", "per_client"} { // start at 0, so that rate() sees the first one as an increase
		m.connsClosed.WithLabelValues(reason)
	}
	return m
}

// countEvicted counts connections that were closed to free resources.
func (m *connMetrics) countEvicted(idle, slow int) {
	m.connsClosed.WithLabelValues("idle").Add(float64(idle))
	m.connsClosed.WithLabelValues("slow").Add(float64(slow))
}
