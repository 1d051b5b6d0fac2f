package dataplane

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/protocol/http3"
)

// connMetrics are the metrics of client connections.
type connMetrics struct {
	connsClosed  *prometheus.CounterVec // by reason
	h2Errors     *prometheus.CounterVec // by error
	h3Handshakes *prometheus.CounterVec // by result

	http1, http2, http3 protocol
}

func newConnMetrics(reg prometheus.Registerer) *connMetrics {
	m := &connMetrics{
		connsClosed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_connections_closed_total",
			Help: "Client connections that the node closed, by reason: idle or slow (to free resources), " +
				"full (too many connections), per_client (too many from one client), " +
				"unresponsive (an HTTP/3 connection that made room for another connection of its client) " +
				"or proxy_header (the PROXY protocol header was missing).",
		}, []string{"reason"}),
		h2Errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_http2_errors_total",
			Help: "HTTP/2 protocol violations and abuse by clients.",
		}, []string{"error"}),
		h3Handshakes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_http3_handshakes_total",
			Help: "QUIC handshakes of clients, by result: completed, failed (a TLS error or a timeout) " +
				"or refused (because of a limit, or because the port is closing).",
		}, []string{"result"}),
	}
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meshgw_client_requests_total",
		Help: "Requests received from clients, by protocol: HTTP/1.1 (which includes HTTP/1.0), HTTP/2 or HTTP/3.",
	}, []string{"protocol"})
	named := func(name string) protocol { return protocol{name: name, requests: requests.WithLabelValues(name)} }
	m.http1 = named("HTTP/1.1")
	m.http2 = named("HTTP/2")
	m.http3 = named("HTTP/3")
	reg.MustRegister(m.connsClosed, m.h2Errors, m.h3Handshakes, requests)
	for _, result := range []http3.HandshakeResult{http3.Completed, http3.Failed, http3.Refused} {
		m.h3Handshakes.WithLabelValues(string(result))
	}
	for _, reason := range []string{"idle", "slow", "full", "per_client", "unresponsive"} { // start at 0, so that rate() sees the first one as an increase
		m.connsClosed.WithLabelValues(reason)
	}
	return m
}

// countEvicted counts connections that were closed to free resources.
func (m *connMetrics) countEvicted(idle, slow int) {
	m.connsClosed.WithLabelValues("idle").Add(float64(idle))
	m.connsClosed.WithLabelValues("slow").Add(float64(slow))
}

func (m *connMetrics) countHandshake(result http3.HandshakeResult) {
	m.h3Handshakes.WithLabelValues(string(result)).Inc()
}
