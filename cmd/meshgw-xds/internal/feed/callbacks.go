package feed

import (
	"context"
	"slices"
	"strings"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/server/v3"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/genproto/googleapis/rpc/status"
)

// metrics are what the feed counts.
type metrics struct {
	clients prometheus.Gauge
	refused *prometheus.CounterVec
	unknown prometheus.Counter
}

func newMetrics(registry prometheus.Registerer) *metrics {
	m := &metrics{
		clients: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "meshgw_xds_clients",
			Help: "Clients that are connected.",
		}),
		refused: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_xds_refused_total",
			Help: "xDS responses that a client has rejected, by type. The log has the reasons.",
		}, []string{"type"}),
		unknown: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meshgw_xds_unknown_names_total",
			Help: "Names that clients have asked for, but that match no upstream or host.",
		}),
	}
	registry.MustRegister(m.clients, m.refused, m.unknown)
	return m
}

// Callbacks returns the callbacks through which the xDS server reports to the feed.
func (f *Feed) Callbacks() server.Callbacks {
	opened := func(context.Context, int64, string) error { f.metrics.clients.Inc(); return nil }
	closed := func(context.Context, int64, *core.Node) { f.metrics.clients.Dec() }
	return server.CallbackFuncs{
		StreamOpenFunc:        opened,
		StreamClosedFunc:      closed,
		DeltaStreamOpenFunc:   opened,
		DeltaStreamClosedFunc: closed,
		StreamRequestFunc: func(_ context.Context, _ int64, r *discovery.DiscoveryRequest) error {
			f.noteRefusal(r.GetNode(), r.GetTypeUrl(), r.GetErrorDetail())
			return nil
		},
		StreamDeltaRequestFunc: func(_ context.Context, _ int64, r *discovery.DeltaDiscoveryRequest) error {
			f.noteRefusal(r.GetNode(), r.GetTypeUrl(), r.GetErrorDetail())
			return nil
		},
	}
}

// noteRefusal logs why a client has rejected a response. The client keeps its previous resources.
func (f *Feed) noteRefusal(client *core.Node, typ string, why *status.Status) {
	if why == nil {
		return
	}
	short := typ[strings.LastIndexByte(typ, '.')+1:]
	label := short
	if !slices.Contains(served(), typ) { // clients must not be able to create label values
		label = "other"
	}
	f.metrics.refused.WithLabelValues(label).Inc()
	f.log.Warn().
		Str("client", client.GetId()).
		Str("library", client.GetUserAgentName()+" "+client.GetUserAgentVersion()).
		Str("type", short).
		Str("reason", why.GetMessage()).
		Msg("a client rejected an update, and keeps its previous resources")
}
