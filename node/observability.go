package node

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/meshgw/meshgw/internal/sched"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/internal/telemetry/tracing"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/traffic"
)

// observability is what a node records about itself and its requests.
type observability struct {
	registry *prometheus.Registry
	requests *telemetry.Ring
	traffic  *telemetry.Traffic
	reports  *traffic.Reports
	spans    *tracing.Exporter // nil if tracing is off
}

func newObservability(
	self *localNode,
	mesh *meshRef,
	calls *members.Caller,
	report *availability.Report,
) (*observability, error) {
	spans, err := newExporter(&self.Config, self.Build, self.Log)
	if err != nil {
		return nil, err
	}
	o := &observability{
		registry: prometheus.NewRegistry(),
		requests: telemetry.NewRing(self.Config.Requests.Records, self.Config.Requests.Bytes),
		traffic:  telemetry.NewTraffic(),
		spans:    spans,
	}
	o.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	o.traffic.SetYield(sched.Yield)
	o.reports = traffic.New(traffic.Config{
		Node:    self.Config.Node.Name,
		Region:  self.Config.Node.Region,
		Now:     self.Now,
		CPU:     func() float64 { return report.Load().CPU },
		Members: func() int { return len(mesh.Members()) },
		CallAll: calls.CallAll,
		Call:    calls.CallNode,
	}, o.traffic)
	return o, nil
}
