package sim

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
)

// followForEnvoy plays a meshgw-xds whose Envoy acknowledges each state at once, unless it hangs.
func followForEnvoy(ctx context.Context, node *api.Client, hangs *atomic.Bool) {
	opened := time.Now()
	stream := api.EnvoyStream{Stream: "1", ID: "edge", Address: "192.0.2.1"}
	loop.Every(ctx, time.Second/2, func(now time.Time) {
		stream.OpenMillis = now.Sub(opened).Milliseconds()
		answer, err := node.ReportEnvoys(ctx, api.EnvoyReport{Streams: []api.EnvoyStream{stream}})
		if err == nil && !hangs.Load() {
			stream.Mark = answer.Mark
		}
	})
}

func TestChangesWaitForTheEnvoysOfOtherNodes(t *testing.T) {
	withIncident(t, incidentSettings{}, func(o *incident) {
		var replica sync.WaitGroup
		defer replica.Wait()
		ctx, stop := context.WithCancel(o.t.Context())
		defer stop()
		var hangs atomic.Bool
		replica.Go(func() { followForEnvoy(ctx, o.machines[regionEU].process.client, &hangs) })
		time.Sleep(2 * time.Second)

		operator := o.machines[regionUS].process.client
		all := api.WaitOptions{Wait: "all", Timeout: 5 * time.Second}
		for _, isHanging := range []bool{false, true, false} {
			hangs.Store(isHanging)
			expect := func(what string, late []string, err error) {
				if err != nil || slices.ContainsFunc(late, api.NamesEnvoy) != isHanging {
					o.log.fail("%s gives %q and %v, while Envoy hangs: %v", what, late, err, isHanging)
				}
			}
			routes, err := operator.WaitForRoutes(ctx, 1, all)
			expect("the wait for routes", routes.LateEnvoys, err)
			ban, err := operator.WithWait(all).Ban(ctx, api.BanRequest{CIDR: "198.51.100.1", For: "1m"})
			if err != nil {
				o.log.fail("the ban fails: %v", err)
				return
			}
			expect("a ban", ban.Wait.Late, nil)
			if routes.Done() == isHanging || ban.Wait.Done() == isHanging {
				o.log.fail("the waits count %+v and %+v", routes, ban.Wait)
			}
			maintenance, err := operator.BeginMaintenance(ctx, api.MaintenanceRequest{Host: "other.test"})
			expect("maintenance mode", maintenance.Unconfirmed, err)
			region, err := operator.DrainRegion(ctx, api.RegionDrainRequest{RegionScope: api.RegionScope{Region: "us"}})
			expect("the drain of a region", region.Unconfirmed, err)
			drain, err := o.drainEndpointAt(regionUS)
			expect("the drain of an endpoint", drain.Unconfirmed, err)
			use, err := operator.EndpointUse(ctx, o.drainedEndpoint().URL)
			expect("the use of the endpoint", use.LateEnvoys, err)

			diagnosis, err := operator.Doctor(ctx)
			var findings []string
			for _, c := range diagnosis.Checks {
				for _, f := range c.Findings {
					findings = append(findings, f.What)
				}
			}
			expect("the doctor", findings, err)
		}
	})
}

func TestEnvoysStayKnownWhileTheirNodeRestarts(t *testing.T) {
	withIncident(t, incidentSettings{}, func(o *incident) {
		eu := o.machines[regionEU]
		follow := func() (stop func()) {
			var replica sync.WaitGroup
			ctx, cancel := context.WithCancel(o.t.Context())
			replica.Go(func() { followForEnvoy(ctx, eu.process.client, new(atomic.Bool)) })
			time.Sleep(2 * time.Second)
			return func() { cancel(); replica.Wait() }
		}
		expect := func(when string, late int) {
			all := api.WaitOptions{Wait: "all", Timeout: 5 * time.Second}
			w, err := o.machines[regionUS].process.client.WaitForRoutes(o.t.Context(), 1, all)
			if err != nil || len(w.LateEnvoys) != late || w.Done() != (late == 0) {
				o.log.fail("%s, the wait gives %+v and %v, want %d late Envoys", when, w, err, late)
			}
		}
		follow()()
		eu.stop()
		expect("after the node has stopped", 1)
		o.world.restart(eu)
		time.Sleep(5 * time.Second)
		expect("while only the node is back", 1)
		defer follow()()
		expect("once the Envoy is reported again", 0)
	})
}

func TestEnvoysStayKnownAfterTheirNodeCrashes(t *testing.T) {
	withIncident(t, incidentSettings{}, func(o *incident) {
		eu := o.machines[regionEU]
		var replica sync.WaitGroup
		ctx, stop := context.WithCancel(o.t.Context())
		replica.Go(func() { followForEnvoy(ctx, eu.process.client, new(atomic.Bool)) })
		time.Sleep(2 * time.Second)
		stop()
		replica.Wait()
		eu.crash()
		o.world.restart(eu)
		time.Sleep(5 * time.Second)

		all := api.WaitOptions{Wait: "all", Timeout: 5 * time.Second}
		w, err := o.machines[regionUS].process.client.WaitForRoutes(o.t.Context(), 1, all)
		if err != nil || len(w.LateEnvoys) != 1 || w.Done() {
			o.log.fail("the wait gives %+v and %v, want one late Envoy", w, err)
		}
	})
}
