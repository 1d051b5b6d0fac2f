// Package maintenance answers all requests for a host with 503 and a page, without a change of its routes.
//
// The hosts are a replicated state (store.go), which the admin API changes (api.go). Requests read an immutable
// index of that state (index.go).
package maintenance

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// New returns the feature.
func New(node *feature.Host) feature.Feature {
	s := newStore(node.Now)
	a := &adminAPI{node: node, store: s}
	return feature.Feature{
		Name:      "maintenance",
		Intercept: s.intercept,
		Explain:   s.explain,
		Diverts:   s.diverts,
		ErrorBody: s.page,
		Prepare:   func(table, _ *routetable.Table) { a.table.Store(table) },
		States:    []saved.Row{s.row()},
		Services:  map[string]feature.Service{confirmService: s.confirm},
		Calls:     a.calls(),
		Status:    func() any { return s.index.Load().hosts },
		Metrics: []prometheus.Collector{prometheus.NewGaugeFunc(
			prometheus.GaugeOpts{Name: "meshgw_maintenance_hosts", Help: "Number of hosts in maintenance mode."},
			func() float64 { return float64(len(s.index.Load().hosts)) },
		)},
	}
}

// EmptyRow returns a replica of the feature's state that belongs to no node, for checking a snapshot.
func EmptyRow(now func() time.Time) saved.Row { return newStore(now).row() }

func (s *store) row() saved.Row {
	return saved.Row{
		Name:        "maintenance",
		State:       s.saved,
		File:        s.saved.File,
		BeforeReady: true,
		Backup:      saved.BackedUp,
	}
}

// intercept rejects a request instead of responding to it. The access log and traces then show the reason, and
// gRPC clients get a gRPC status.
func (s *store) intercept(x *exchange.Exchange) *feature.Response {
	e := s.index.Load().find(x.Host)
	if e == nil || canonical.IsClientIn(e.allow, x.Client) {
		return nil
	}
	x.Result.Reject(e.rejection)
	return nil
}

// explain describes what intercept does with a request.
func (s *store) explain(host, _ []byte, client netip.Addr) string {
	e := s.index.Load().find(host)
	if e == nil || canonical.IsClientIn(e.allow, client) {
		return ""
	}
	text := "the request gets 503, because " + e.shown.Host + " is in maintenance mode"
	if len(e.allow) > 0 {
		text += " except for clients in " + strings.Join(e.shown.Allow, ", ")
	}
	return text
}

// diverts reports whether intercept can change the traffic of a rule, or the traffic without a route if rule is nil.
func (s *store) diverts(rule *routetable.CompiledRoute) bool {
	return slices.ContainsFunc(s.index.Load().hosts, func(host string) bool {
		return rule == nil || affects(host, rule.Spec)
	})
}

// page returns the body for a request that intercept has rejected.
func (s *store) page(x *exchange.Exchange) *feature.Response {
	if x.Result.Problem.Code != problem.Maintenance {
		return nil
	}
	if e := s.index.Load().find(x.Host); e != nil {
		return &e.response
	}
	return nil // the maintenance has just ended
}
