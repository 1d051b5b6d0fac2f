package node

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/node/credentials"
	"github.com/meshgw/meshgw/node/internal/ondemand"
)

// newStarter returns what starts and stops upstreams on demand.
func (g *gateway) newStarter() *ondemand.Starter {
	calls := newOnDemandCalls()
	g.registry.MustRegister(calls, onDemandCollector{g.plane})
	return ondemand.New(ondemand.Config{
		Self: g.cfg.Node.Name, Nodes: g.nodesForStarter, Call: g.mesh.Call, Table: g.routes.Table, Upstreams: g.plane,
		CallAll: func(ctx context.Context, service string, request []byte) map[string][]byte {
			answers := map[string][]byte{}
			for _, r := range g.callAll(ctx, service, request) {
				if r.Err == nil {
					answers[r.Node] = r.Data
				}
			}
			return answers
		},
		Post: credentials.NewCaller(g.isForbiddenAddr).Post,
		Called: func(upstream, call string, err error) {
			result := "ok"
			if err != nil {
				result = "failed"
			}
			calls.WithLabelValues(upstream, call, result).Inc()
		},
		Log: g.log,
	})
}

func newOnDemandCalls() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meshgw_on_demand_calls_total", Help: "Calls of this node that start or stop an upstream on demand. The label result is ok or failed.",
	}, []string{"upstream", "call", "result"})
}

// onDemandCollector exports the states of upstreams that are started on demand.
type onDemandCollector struct{ plane *dataplane.Server }

func (onDemandCollector) description() *prometheus.Desc {
	return prometheus.NewDesc("meshgw_on_demand", "State of an upstream that is started on demand: running, asleep, starting or failing; always 1.", []string{"upstream", "state"}, nil)
}

// Describe implements prometheus.Collector.
func (c onDemandCollector) Describe(ch chan<- *prometheus.Desc) { ch <- c.description() }

// Collect implements prometheus.Collector.
func (c onDemandCollector) Collect(ch chan<- prometheus.Metric) {
	for _, s := range c.plane.OnDemand() {
		ch <- prometheus.MustNewConstMetric(c.description(), prometheus.GaugeValue, 1, s.Upstream, s.State)
	}
}

func (g *gateway) nodesForStarter() (all []ondemand.Node) {
	for _, info := range g.members.all() {
		if m := &info.member; m.Node && (m.Status == api.MemberAlive || m.Status == api.MemberFailed) {
			all = append(all, ondemand.Node{Name: m.Name, Alive: m.Status == api.MemberAlive})
		}
	}
	return all
}
