package dataplane

import (
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

// watch does the periodic work until stop is closed: it keeps the state of endpoints up to
// date, looks up their names again, and closes idle connections to them.
func (s *Server) watch(stop <-chan struct{}) {
	tick := time.NewTicker(pause.Interval)
	defer tick.Stop()
	defer s.regions.Close()
	sweptAt := time.Now()
	outliersAt := time.Now()
	tokensSweptAt := time.Now()
	for {
		select {
		case <-stop:
			return
		case now := <-tick.C:
			if s.pauses.Tick(now) {
				continue // first, requests read what has arrived meanwhile
			}
			s.evictor.readLimit()
			if s.regions.RefreshAddresses(now) {
				s.spawn(s.republish)
			}
			table := s.table.Load()
			if now.Sub(sweptAt) >= sweepEvery {
				sweptAt = now
				table.Sweep(now)
			}
			if now.Sub(tokensSweptAt) >= sweepTokensEvery {
				tokensSweptAt = now
				s.tokens.Sweep(s.cfg.Now())
			}
			detectOutliers := now.Sub(outliersAt) >= failover.OutlierInterval
			if detectOutliers {
				outliersAt = now
			}
			s.regions.CheckTable(now, table, detectOutliers)
			s.clients.relays.EnforceStrict(now, s.regions.Mesh.Load())
			s.lookAtOnDemand(now, table)
		}
	}
}
