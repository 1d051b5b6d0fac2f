package sim

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// servedIn returns the condition that a request has succeeded in a region.
func (o *incident) servedIn(region int) func(*exchange) bool {
	return func(x *exchange) bool { return succeeds(x) && o.shape.servers[x.server].region == region }
}

func TestADrainedRegionIsTheLastResortOfAllNodes(t *testing.T) {
	for _, via := range []string{"mesh", "direct"} {
		t.Run("via "+via, func(t *testing.T) {
			if via == "direct" {
				skipIfShort(t)
			}
			setVia := func(u *routetable.Upstream) { u.Failover.Via = via }
			withIncident(t, incidentSettings{edit: setVia}, func(o *incident) { o.drainAndUndrainEU() })
		})
	}
}

func (o *incident) drainAndUndrainEU() {
	const takesEffect = 2 * time.Second
	operator := o.machines[regionUS].process.client
	eu := api.RegionScope{Region: "eu"}
	o.load(4, 5*time.Second, regionAP, regionEU)

	drained, err := operator.DrainRegion(o.t.Context(), api.RegionDrainRequest{RegionScope: eu})
	if err != nil || drained.Confirmed != 3 || len(drained.Stranded) > 0 {
		o.log.fail("the drain gives %+v and %v", drained, err)
	}
	since := time.Now()
	o.load(4, 40*time.Second, regionAP, regionEU)
	o.expect(1, since, "succeed during the drain", succeeds)
	o.expect(1, since.Add(takesEffect), "are served in us", o.servedIn(regionUS))

	since = o.set(regionUS, serverRefusing)
	o.load(4, 30*time.Second, regionAP, regionEU)
	o.expect(1, since.Add(20*time.Second), "are served by the last resort", o.servedIn(regionEU))

	since = o.set(regionUS, serverHealthy)
	o.load(4, 90*time.Second, regionAP, regionEU)
	o.expect(1, since.Add(80*time.Second), "are served in us again", o.servedIn(regionUS))

	if _, err := operator.UndrainRegion(o.t.Context(), eu); err != nil {
		o.log.fail("the drain does not end: %v", err)
	}
	since = time.Now()
	o.load(4, 80*time.Second, regionAP, regionEU)
	o.expect(1, since, "succeed after the drain", succeeds)
	o.expect(1, since.Add(70*time.Second), "are at home", o.isAtHome)
}
