package dataplane

import (
	"errors"
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/step/match"
	"github.com/meshgw/meshgw/routetable"
)

// Trial is a route table that some clients get instead of the one in use.
type Trial live.TrialTable

// PreviewHeader is the request header that asks for the table on trial. Like all headers that
// begin with x-meshgw-, endpoints do not get it.
const PreviewHeader = match.PreviewHeader

// Publish makes table the route table of all requests that begin from now on. Endpoints
// that are in both tables keep their connections, breakers and counters. Connections to
// the others are closed as soon as they are idle. It is safe for concurrent use.
// t is the running trial, or nil.
func (s *Server) Publish(table *routetable.Table, t *Trial) {
	s.publishMu.Lock()
	defer s.publishMu.Unlock()
	s.tables.WatchNames(table, (*live.TrialTable)(t))
	s.publish(table, (*live.TrialTable)(t))
	if s.meter != nil {
		s.meter.ObserveNewTable(budget.ReadHeap())
	}
}

// RefreshEndpoints has endpoint sets, drains and secrets read again, within pause.Interval.
func (s *Server) RefreshEndpoints() { s.regions.MarkOutdated() }

// ReloadUpstreamTLS reads the CA files and client certificates of the upstreams again, and replaces the endpoints whose
// files have changed. An upstream with invalid files keeps its endpoints, and is named in the error.
func (s *Server) ReloadUpstreamTLS() error {
	s.publishMu.Lock()
	defer s.publishMu.Unlock()
	table := s.table.Load()
	upstreams := table.Upstreams
	if table.Trial != nil {
		upstreams = slices.Concat(upstreams, table.Trial.Live.Upstreams)
	}
	var errs []error
	isRead := map[*live.Upstream]bool{}
	for _, u := range upstreams {
		if isRead[u] {
			continue // the table on trial shares this upstream
		}
		isRead[u] = true
		if err := s.endpoints.RereadTLSFiles(u.CompiledUpstream, u.Endpoints); err != nil {
			errs = append(errs, fmt.Errorf("upstream %s: %w", u.Name, err))
		}
	}
	s.publish(table.Source())
	return errors.Join(errs...)
}

// republish publishes the current table again, because addresses of endpoints have
// changed.
func (s *Server) republish() {
	s.publishMu.Lock()
	defer s.publishMu.Unlock()
	s.publish(s.table.Load().Source())
}

// publish does the work of Publish. The caller holds s.publishMu.
func (s *Server) publish(t *routetable.Table, onTrial *live.TrialTable) {
	old := s.table.Load()
	next := s.tables.Build(t, onTrial, old)
	if s.cfg.Limiter != nil {
		s.cfg.Limiter.Configure(next.Quotas())
	}
	s.clients.relays.Follow(next, func() { s.table.Store(next) })
	if old == nil {
		return
	}
	if !next.HasTenantsOf(old) {
		s.cfg.TenantChanges.Add(1)
	}
	s.tunnels.RoutesChanged(func(name string) bool { return next.CompiledRoute(name) != nil })
	hasEnded := !old.NamesStayIn(next) // looking up all series would take longer than the rest of an edit
	s.pruneTraffic(next, hasEnded || s.keepsEndedTraffic)
	old.Retire(next)
	if hasEnded {
		s.EndMetrics()
	}
}

// pruneTraffic removes the counts of routes that next lacks, if there may be any. The caller holds s.publishMu.
func (s *Server) pruneTraffic(next *live.Table, mayHaveEnded bool) {
	s.keepsEndedTraffic = false
	s.cfg.Traffic.Prune(func(route string) bool {
		has := !mayHaveEnded || route == "" || next.CompiledRoute(route) != nil
		s.keepsEndedTraffic = s.keepsEndedTraffic || !has
		return has
	})
}

// Unsupported lists the settings of r that the data plane does not support, in the
// words of the route file. A route that has any responds with 503, because serving it
// without them could be wrong.
func Unsupported(r *routetable.CompiledRoute) []string { return live.Unsupported(r) }
