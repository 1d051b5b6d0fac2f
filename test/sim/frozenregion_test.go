package sim

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// slowResponse delays a response for longer than a health check needs to fail.
const slowResponse = "X-Hold: 12s"

// checkEverySecond makes the health check find a hung endpoint within a few seconds.
func checkEverySecond(u *routetable.Upstream) {
	u.HealthCheck.Interval = routetable.Duration(time.Second)
	u.HealthCheck.Timeout = routetable.Duration(time.Second)
}

// askFromAP sends a request to the first node of ap, which forwards it to a gateway.
func (o *incident) askFromAP(method string, headers ...string) {
	o.ask(request{method: method, path: "/shop", headers: headers})
}

// expectMovedToUS waits for all responses, and expects that us has sent them before any timeout.
func (o *incident) expectMovedToUS(since time.Time) {
	o.clients.Wait()
	o.expect(1, since, "are served in us", o.servedIn(regionUS))
	o.expect(1, since, "take less than 15 s", func(x *exchange) bool { return x.took() < 15*time.Second })
}

func TestForwardedRequestsLeaveAFrozenRegion(t *testing.T) {
	withIncident(t, incidentSettings{nodesPerRegion: 2, edit: checkEverySecond}, func(o *incident) {
		o.load(10, 2*time.Second, regionAP)
		frozen := o.set(regionEU, serverHung)
		for range 40 {
			o.askFromAP(http.MethodGet)
			time.Sleep(50 * time.Millisecond)
		}
		o.expectMovedToUS(frozen)
		breakerOpened := regexp.MustCompile(` n1 .*"breaker opened".*`)
		if line := breakerOpened.FindString(o.log.String()); line != "" {
			o.log.fail("the sending node blames a gateway:%s", line)
		}
	})
}

// When both regions fail their checks, the tenant's last resort is eu. A request that has left eu must not go back.
func TestAForwardedRequestDoesNotReturnToItsFrozenRegion(t *testing.T) {
	withIncident(t, incidentSettings{nodesPerRegion: 2}, func(o *incident) {
		o.addTenants()
		stuck := o.set(regionEU, serverStuck)
		for range 100 {
			o.askFromAP(http.MethodGet, "X-API-Key: eu-and-us")
			time.Sleep(100 * time.Millisecond)
		}
		o.set(regionEU, serverHung)
		for !o.hasResponseSince(stuck) {
			time.Sleep(10 * time.Millisecond)
		}
		o.set(regionUS, serverMisreporting)
		o.clients.Wait()
		o.expect(1, stuck, "are served in us", o.servedIn(regionUS))
	})
}

// hasResponseSince reports whether a request that began at or after the given time has ended.
func (o *incident) hasResponseSince(since time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.exchanges, func(x *exchange) bool { return !x.began.Before(since) })
}

func TestAForwardedRequestOfASessionLeavesAFrozenRegion(t *testing.T) {
	sticky := func(u *routetable.Upstream) {
		checkEverySecond(u)
		u.Balance = &routetable.Balance{Sticky: &routetable.Sticky{}}
	}
	withIncident(t, incidentSettings{edit: sticky}, func(o *incident) {
		first := o.send(request{path: "/shop"})
		cookie, _, _ := strings.Cut(first.header.Get("Set-Cookie"), ";")
		if cookie == "" || !o.servedIn(regionEU)(first) {
			o.log.fail("no session has begun in eu: %v", first)
		}
		frozen := o.set(regionEU, serverHung)
		o.askFromAP(http.MethodGet, "Cookie: "+cookie)
		o.expectMovedToUS(frozen)
	})
}

func TestASlowForwardedRequestStaysInItsRegion(t *testing.T) {
	failChecks := func(o *incident) { o.set(regionEU, serverMisreporting) }
	for _, tt := range []struct {
		name   string
		method string
		key    string
		change func(*incident)
	}{
		{"if it is a POST", http.MethodPost, "anywhere", failChecks},
		{"if its tenant allows no other region", http.MethodGet, "eu-only", failChecks},
		{"if no other region is healthy", http.MethodGet, "anywhere", func(o *incident) {
			o.set(regionUS, serverMisreporting)
			time.Sleep(5 * time.Second)
			failChecks(o)
		}},
		{"if the region is drained", http.MethodGet, "anywhere", func(o *incident) {
			eu := api.RegionDrainRequest{RegionScope: api.RegionScope{Region: "eu"}}
			if _, err := o.machines[regionUS].process.client.DrainRegion(o.t.Context(), eu); err != nil {
				o.log.fail("the region is not drained: %v", err)
			}
		}},
		{"if the region fails with errors", http.MethodGet, "anywhere", func(o *incident) {
			o.set(regionEU, serverUnavailable)
			for range 50 {
				o.send(request{path: "/shop", headers: []string{"X-API-Key: anywhere"}})
			}
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			withIncident(t, incidentSettings{}, func(o *incident) {
				o.addTenants()
				began := time.Now()
				o.askFromAP(tt.method, slowResponse, "X-API-Key: "+tt.key)
				time.Sleep(time.Second)
				tt.change(o)
				o.clients.Wait()
				o.expect(1, began, "are served in eu", o.servedIn(regionEU))
			})
		})
	}
}

// addTenants makes the route require an API key. Each key is the name of its tenant.
func (o *incident) addTenants() {
	identify := func(key string) *routetable.Identify {
		return &routetable.Identify{APIKeySHA256: []string{fmt.Sprintf("%x", sha256.Sum256([]byte(key)))}}
	}
	objects := routetable.Spec{Tenants: []routetable.Tenant{
		{Name: "anywhere", Identify: identify("anywhere")},
		{Name: "eu-and-us", Identify: identify("eu-and-us"), Regions: &[]string{"eu", "us"}},
		{Name: "eu-only", Identify: identify("eu-only"), Regions: &[]string{"eu"}},
	}}
	checkEverySecond(o.addService(&objects, &service{name: "shop", checked: true, regions: []int{regionEU, regionUS}}))
	objects.Routes[0].Auth = []routetable.Auth{{APIKey: &routetable.APIKey{}}}
	if err := o.applyAt(o.machines[0], &objects, api.ApplyOptions{}); err != nil {
		o.log.fail("the tenants are not applied: %v", err)
	}
	time.Sleep(warmUp)
}
