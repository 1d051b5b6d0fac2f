package sim

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/routetable"
)

const (
	drainedServer = 0           // the first of the two servers in eu
	healingTime   = time.Minute // until the nodes agree after a partition
)

func (o *incident) drainedEndpoint() api.EndpointScope {
	return api.EndpointScope{URL: o.servers[drainedServer].endpoint().URL}
}

func (o *incident) drainEndpointAt(node int) (api.EndpointDrainChange, error) {
	ask := api.EndpointDrainRequest{EndpointScope: o.drainedEndpoint()}
	return o.machines[node].process.client.DrainEndpoint(o.t.Context(), ask, false)
}

// deploy applies the upstream from a file that knows of no drain, and changes an unrelated route.
func (o *incident) deploy(node int, withEndpoint bool) {
	var objects routetable.Spec
	u := o.addService(&objects, &service{name: "shop", checked: true, regions: []int{regionEU, regionUS}})
	if !withEndpoint {
		u.Endpoints = u.Endpoints[drainedServer+1:]
	}
	path := fmt.Sprint("/other/", time.Now().UnixNano())
	objects.Routes = append(objects.Routes, routetable.Route{Name: "other", Upstream: "shop", Match: []routetable.Match{{Path: path}}})
	if err := o.applyAt(o.machines[node], &objects, api.ApplyOptions{}); err != nil {
		o.log.fail("the deploy fails: %v", err)
	}
}

func (o *incident) expectDrained(when string) {
	since := time.Now()
	o.load(10, 4*time.Second, regionAP, regionEU)
	o.expect(1, since, "avoid the drained endpoint "+when, func(x *exchange) bool { return succeeds(x) && x.server != drainedServer })
}

func (o *incident) expectInUse(when string) {
	since := time.Now()
	o.load(10, 4*time.Second, regionEU)
	o.expect(0.1, since, "reach the endpoint "+when, func(x *exchange) bool { return succeeds(x) && x.server == drainedServer })
}

func (o *incident) cutOffNode(node int) { o.change(func(t *truth) { t.isolated[node] = true }) }

func TestOnlyUndrainOrItsRemovalEndsTheDrainOfAnEndpoint(t *testing.T) {
	withIncident(t, incidentSettings{}, func(o *incident) {
		operator := o.machines[regionUS].process.client
		o.expectInUse("at first")
		if c, err := o.drainEndpointAt(regionUS); err != nil || len(c.Unconfirmed) > 0 {
			o.log.fail("the drain gives %+v and %v", c, err)
		}
		o.expectDrained("at once")
		o.deploy(regionAP, true)
		o.expectDrained("after a deploy")
		if _, err := operator.Rollback(o.t.Context(), "1", api.ApplyOptions{Wait: "all"}); err != nil {
			o.log.fail("the rollback fails: %v", err)
		}
		o.expectDrained("after a rollback")

		eu := o.machines[regionEU]
		for _, restart := range []func(*machine){o.start, o.startWithEmptyDisk} {
			o.crash(eu, true)
			restart(eu)
			time.Sleep(healingTime)
			o.expectDrained("after a restart")
		}

		if _, err := operator.UndrainEndpoint(o.t.Context(), o.drainedEndpoint()); err != nil {
			o.log.fail("the drain does not end: %v", err)
		}
		time.Sleep(healingTime) // its slow start has then ended
		o.expectInUse("after undrain")

		if _, err := o.drainEndpointAt(regionUS); err != nil {
			o.log.fail("the second drain fails: %v", err)
		}
		o.deploy(regionAP, false)
		o.deploy(regionAP, true)
		time.Sleep(healingTime)
		o.expectInUse("after it was removed and added again")
	})
}

func TestTheDrainOfAnEndpointOutlastsTheDeploysOfACutOffNode(t *testing.T) {
	withIncident(t, incidentSettings{}, func(o *incident) {
		o.deploy(regionUS, false)
		time.Sleep(warmUp)
		o.cutOffNode(regionAP) // its table lacks the endpoint, and gets a higher version than that of the drain
		o.deploy(regionUS, true)
		if c, err := o.drainEndpointAt(regionUS); err != nil || len(c.Unconfirmed) != 1 {
			o.log.fail("the drain gives %+v and %v, want one unconfirmed node", c, err)
		}
		for i := range 5 {
			route := routetable.Route{Name: fmt.Sprint("r", i), Upstream: "shop", Match: []routetable.Match{{Path: fmt.Sprint("/r", i)}}}
			if err := o.applyAt(o.machines[regionAP], &routetable.Spec{Routes: []routetable.Route{route}}, api.ApplyOptions{}); err != nil {
				o.log.fail("the deploy fails: %v", err)
			}
		}
		o.repairNetwork()
		time.Sleep(2 * healingTime)
		o.expectDrained("after the partition")
		for _, m := range o.machines {
			if all, err := m.process.client.EndpointDrains(o.t.Context()); err != nil || len(all) != 1 {
				o.log.fail("%s has the drains %+v and %v, want one", m.name, all, err)
			}
		}
	})
}

func TestNoDrainIsStoredThatAnOlderMemberWouldIgnore(t *testing.T) {
	withIncident(t, incidentSettings{}, func(o *incident) {
		old := o.machines[regionAP]
		o.stop(old)
		old.capability = roster.OldestCapability
		o.start(old)
		time.Sleep(healingTime)
		_, err := o.drainEndpointAt(regionUS)
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusConflict {
			o.log.fail("the drain gives %v, want the status 409", err)
		}
		o.expectInUse("after the refusal")
	})
}
