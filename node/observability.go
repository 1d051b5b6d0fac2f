package node

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/meshgw/meshgw/internal/sched/background"
	"github.com/meshgw/meshgw/node/traffic"
	"github.com/meshgw/meshgw/telemetry"
	"github.com/meshgw/meshgw/tracing"
)

// observability is what a node records about itself and its requests.
type observability struct {
	registry *prometheus.Registry
	requests *telemetry.Ring
	traffic  *telemetry.Traffic
	reports  *traffic.Reports
	spans    *tracing.Exporter // nil if tracing is off
}

func newObservability(self *localNode, mesh *meshRef, calls *meshCalls, report *selfReport) (*observability, error) {
	spans, err := newExporter(&self.cfg, self.build, self.log)
	if err != nil {
		return nil, err
	}
	o := &observability{
		registry: prometheus.NewRegistry(),
		requests: telemetry.NewRing(self.cfg.Requests.Records, self.cfg.Requests.Bytes),
		traffic:  telemetry.NewTraffic(),
		spans:    spans,
	}
	o.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	o.traffic.SetYield(background.Yield)
	o.reports = traffic.New(traffic.Config{
		Node: self.cfg.Node.Name, Region: self.cfg.Node.Region, Now: self.now,
		CPU:     func() float64 { return report.Load().CPU },
		Members: func() int { return len(mesh.Members()) },
		CallAll: calls.callAll, Call: calls.callNode,
	}, o.traffic)
	return o, nil
}
