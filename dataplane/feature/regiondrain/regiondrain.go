// Package regiondrain lets an operator take the endpoints of a region out of use, for all upstreams or for one. A
// drained region is the last resort of failover, so an upstream without another region keeps working.
//
// The drains are a replicated state (store.go), which the admin API changes (calls.go). The data plane reads an
// immutable index of that state whenever it splits the requests of an upstream between regions.
package regiondrain

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
)

const name = "region-drains"

// Topology says where the mesh has nodes and endpoints. Its functions may be called once the node runs.
type Topology struct {
	Regions   func() []string // the regions that have nodes
	Upstreams func() []Upstream
}

// Upstream is an upstream with the regions of its endpoints.
type Upstream struct {
	Name      string
	Regions   []string // the regions that have endpoints; an empty name means an endpoint that serves in every region
	Fallbacks []string // the regions with healthy endpoints that may take over the requests of other regions
}

// New returns the feature.
func New(node *feature.Host, topology Topology) feature.Feature {
	s := newStore(node.Now)
	a := &adminAPI{node: node, store: s, topology: topology}
	connect := sync.OnceFunc(func() {
		s.watch(func() { node.Proxy.AvoidRegions(s.isDrained) })
	})
	return feature.Feature{
		Name:     name,
		Prepare:  func(_, _ *routetable.Table) { connect() },
		States:   []saved.Row{s.row()},
		Services: map[string]feature.Service{confirmService: s.confirm},
		Calls:    a.calls(),
		Status:   func() any { return scopesOf(s.list()) },
		Metrics: []prometheus.Collector{newDrainCollector(s), prometheus.NewGaugeFunc(
			prometheus.GaugeOpts{
				Name: "meshgw_region_drains",
				Help: "Number of drains of regions. A drain applies to all upstreams, or to one.",
			},
			func() float64 { return float64(len(s.list())) },
		)},
	}
}

// EmptyRow returns a replica of the feature's state that belongs to no node, for checking a snapshot.
func EmptyRow(now func() time.Time) saved.Row { return newStore(now).row() }

func (s *store) row() saved.Row {
	return saved.Row{Name: name, State: s.saved, File: s.saved.File, BeforeReady: true, Backup: saved.BackedUp}
}

// scopesOf leaves out the details of drains, to keep the status short. The result is nil if there are no drains.
func scopesOf(drains []api.RegionDrain) (all []api.RegionScope) {
	for _, d := range drains {
		all = append(all, d.RegionScope)
	}
	return all
}
