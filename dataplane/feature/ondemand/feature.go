package ondemand

import (
	"context"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
)

// Plane is the part of on_demand that lives in the data plane, where requests wait for a start.
type Plane interface {
	Upstreams
	// States returns the state of each upstream that is started on demand, by name.
	States() map[string]string
}

// New returns the feature. post calls the URL that starts or stops an upstream.
func New(host *feature.Host, plane Plane, post func(ctx context.Context, url string) error) feature.Feature {
	calls := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meshgw_on_demand_calls_total",
		Help: "Calls that this node made to the start and stop webhooks of on-demand upstreams. The result is ok or failed.",
	}, []string{"upstream", "call", "result"})
	var current, onTrial atomic.Pointer[routetable.Table]
	starter := NewStarter(Config{
		Self:      host.Node,
		Nodes:     host.Mesh.Nodes,
		Call:      host.Mesh.Call,
		CallAll:   host.Mesh.CallAll,
		Table:     current.Load,
		OnTrial:   onTrial.Load,
		Upstreams: plane,
		Post:      post,
		Log:       host.Log,
		Called: func(upstream, call string, err error) {
			result := "ok"
			if err != nil {
				result = "failed"
			}
			calls.WithLabelValues(upstream, call, result).Inc()
		},
	})
	return feature.Feature{
		Name: "on_demand",
		Prepare: func(table, tried *routetable.Table) {
			onTrial.Store(tried)
			starter.tableChanged(current.Swap(table))
		},
		States:   []saved.Row{starter.records.row()},
		Run:      starter.Run,
		Services: map[string]feature.Service{StartService: starter.ServeStart, UseService: starter.ServeUse},
		Metrics:  []prometheus.Collector{calls, stateCollector{plane}},
	}
}

// stateCollector exports the states of upstreams that are started on demand.
type stateCollector struct{ plane Plane }

func (stateCollector) description() *prometheus.Desc {
	return prometheus.NewDesc(
		"meshgw_on_demand",
		"State of an upstream that is started on demand: running, asleep, starting or failing; always 1.",
		[]string{"upstream", "state"},
		nil,
	)
}

// Describe implements prometheus.Collector.
func (c stateCollector) Describe(ch chan<- *prometheus.Desc) { ch <- c.description() }

// Collect implements prometheus.Collector.
func (c stateCollector) Collect(ch chan<- prometheus.Metric) {
	for upstream, state := range c.plane.States() {
		ch <- prometheus.MustNewConstMetric(c.description(), prometheus.GaugeValue, 1, upstream, state)
	}
}
