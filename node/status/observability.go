package status

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/internal/telemetry/tracing"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/traffic"
)

// Observability is what a node records about itself and its requests.
type Observability struct {
	Registry *prometheus.Registry
	Requests *telemetry.Ring
	Traffic  *telemetry.Traffic
	Reports  *traffic.Reports
	Spans    *tracing.Exporter // nil if tracing is off
}

// NewObservability returns an Observability. It does not use the mesh yet.
func NewObservability(
	self *local.Node,
	mesh members.Mesh,
	calls *members.Caller,
	report *availability.Report,
) (*Observability, error) {
	spans, err := newExporter(&self.Config, self.Build, self.Log)
	if err != nil {
		return nil, err
	}
	o := &Observability{
		Registry: prometheus.NewRegistry(),
		Requests: telemetry.NewRing(self.Config.Requests.Records, self.Config.Requests.Bytes),
		Traffic:  telemetry.NewTraffic(),
		Spans:    spans,
	}
	o.Registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	o.Reports = traffic.New(traffic.Config{
		Node:    self.Config.Node.Name,
		Region:  self.Config.Node.Region,
		Now:     self.Now,
		CPU:     func() float64 { return report.Load().CPU },
		Members: func() int { return len(mesh.Members()) },
		CallAll: calls.CallAll,
		Call:    calls.CallNode,
	}, o.Traffic)
	return o, nil
}
