package sim

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// firstVerdict is how long an edit and the first passed health check take to reach all regions of an incident.
const firstVerdict = 700 * time.Millisecond

// replaceUpstream gives the route an upstream with another name, while the given regions get requests. That is a rename
// if checkPath stays the same. It returns the time of the edit.
func (o *incident) replaceUpstream(checkPath string, clients ...int) time.Time {
	var objects routetable.Spec
	u := o.addService(&objects, &service{name: "shop", checked: true, regions: []int{regionEU, regionUS}})
	u.Name = "store"
	u.HealthCheck.Path = checkPath
	objects.Routes[0].Upstream = u.Name
	edited := time.Now()
	o.clients.Go(func() {
		if err := o.applyAt(o.machines[0], &objects, api.ApplyOptions{Prune: true}); err != nil {
			o.log.fail("the upstream is not applied: %v", err)
		}
	})
	o.load(200, 3*time.Second, clients...)
	return edited
}

func (o *incident) avoids(region int) func(*exchange) bool {
	return func(x *exchange) bool { return succeeds(x) && o.shape.servers[x.server].region != region }
}

func inEachMesh(t *testing.T, play func(*incident)) {
	t.Helper()
	for name, settings := range map[string]incidentSettings{
		"one node in each region":    {},
		"three nodes in each region": {nodesPerRegion: 3},
		"a large mesh":               {nodesPerRegion: 3, isLarge: true},
	} {
		t.Run(name, func(t *testing.T) {
			if settings.nodesPerRegion > 1 {
				skipIfShort(t)
			}
			withIncident(t, settings, play)
		})
	}
}

func TestARenamedUpstreamSendsNothingToAnUnhealthyRegion(t *testing.T) {
	inEachMesh(t, func(o *incident) {
		o.set(regionEU, serverMisreporting) // no retry hides a request that goes there
		time.Sleep(10 * time.Second)
		edited := o.replaceUpstream("/healthz", regionAP, regionEU, regionUS)
		o.expect(1, edited, "avoid the unhealthy region", o.avoids(regionEU))
	})
}

func TestANewUpstreamPrefersItsOwnRegionAndRegionsThatPassedACheck(t *testing.T) {
	inEachMesh(t, func(o *incident) {
		o.set(regionEU, serverMisreporting)
		time.Sleep(10 * time.Second)
		edited := o.replaceUpstream("/healthz?new", regionAP, regionEU, regionUS)
		o.expect(1, edited, "succeed", succeeds)
		o.expect(1, edited, "stay in the healthy region if they arrive there", func(x *exchange) bool {
			return o.shape.nodes[x.node].region != regionUS || o.isAtHome(x)
		})
		o.expect(1, edited.Add(firstVerdict), "avoid the unhealthy region", o.avoids(regionEU))
	})
}

func TestAHealthyNewOrRenamedUpstreamFailsNoRequest(t *testing.T) {
	for name, checkPath := range map[string]string{"renamed": "/healthz", "new": "/healthz?new"} {
		t.Run(name, func(t *testing.T) {
			inEachMesh(t, func(o *incident) {
				edited := o.replaceUpstream(checkPath, regionAP, regionEU, regionUS)
				o.expect(1, edited, "succeed", succeeds)
				o.expect(1, edited.Add(firstVerdict), "are served by the preferred region", o.isAtHome)
			})
		})
	}
}

func TestANewUpstreamWithAWrongHealthCheckFailsNoRequest(t *testing.T) {
	inEachMesh(t, func(o *incident) {
		o.set(regionEU, serverMisreporting)
		o.set(regionUS, serverMisreporting)
		edited := o.replaceUpstream("/healthz?new", regionAP, regionEU, regionUS)
		o.expect(1, edited, "succeed", succeeds)
	})
}
