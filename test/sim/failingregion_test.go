package sim

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// In these scenarios the regions eu and us have servers. The region ap has none, and prefers eu.
const (
	regionAP = iota
	regionEU
	regionUS
)

// An incident is a scenario in which the health checks say nothing true about the servers.
type incident struct {
	*traffic

	mu        sync.Mutex // guards exchanges
	exchanges []*exchange
}

// incidentSettings vary the mesh and the upstream of an incident.
type incidentSettings struct {
	nodesPerRegion int
	isLarge        bool // the nodes exchange only the sums of their regions
	edit           func(*routetable.Upstream)
}

func withIncident(t *testing.T, settings incidentSettings, play func(*incident)) {
	t.Helper()
	const near, far = time.Millisecond / 2, 40 * time.Millisecond
	s := &shape{
		regions: []string{"ap", "eu", "us"}, profile: "wan", largeMesh: 64,
		servers: []place{{regionEU, "10.1.1.1"}, {regionEU, "10.1.1.2"}, {regionUS, "10.1.2.1"}, {regionUS, "10.1.2.2"}},
		latency: [][]time.Duration{{near, far, far}, {far, near, far}, {far, far, near}},
	}
	if settings.isLarge {
		s.largeMesh = 2
	}
	for region := range s.regions {
		for range max(1, settings.nodesPerRegion) {
			s.nodes = append(s.nodes, place{region, fmt.Sprintf("10.0.0.%d", len(s.nodes)+1)})
		}
	}
	withTraffic(t, 1, s, func(tr *traffic) {
		var objects routetable.Spec
		u := tr.addService(&objects, &service{name: "shop", checked: true, regions: []int{regionEU, regionUS}})
		if settings.edit != nil {
			settings.edit(u)
		}
		if err := tr.applyAt(tr.machines[0], &objects, api.ApplyOptions{}); err != nil {
			tr.log.fail("the upstream is not applied: %v", err)
		}
		time.Sleep(3 * warmUp)
		play(&incident{traffic: tr})
	})
}

// set changes the state of all servers of a region, and returns the time.
func (o *incident) set(region int, state serverState) time.Time {
	for _, s := range o.servers {
		if s.region == region {
			s.become(state)
		}
	}
	return time.Now()
}

// load sends requests to the nodes of the given regions in turn, and waits for the responses. Clients wait for 5 s.
func (o *incident) load(perSecond int, duration time.Duration, regions ...int) {
	var nodes []int
	for i, n := range o.shape.nodes {
		if slices.Contains(regions, n.region) {
			nodes = append(nodes, i)
		}
	}
	for i := range perSecond * int(duration/time.Second) {
		o.ask(request{node: nodes[i%len(nodes)], path: "/shop", timeout: 5 * time.Second})
		time.Sleep(time.Second / time.Duration(perSecond))
	}
	o.clients.Wait()
}

// ask sends a request in the background, and keeps the exchange.
func (o *incident) ask(r request) {
	o.clients.Go(func() {
		x := o.send(r)
		o.mu.Lock()
		defer o.mu.Unlock()
		o.exchanges = append(o.exchanges, x)
	})
}

// expect fails the scenario unless at least the given share of the requests since a time meets a condition.
func (o *incident) expect(share float64, since time.Time, what string, holds func(*exchange) bool) {
	var all, good float64
	for _, x := range o.exchanges {
		if x.began.Before(since) {
			continue
		}
		all++
		if holds(x) {
			good++
		}
	}
	o.t.Logf("%.0f of %.0f requests %s", good, all, what)
	if all == 0 || good < share*all {
		o.log.fail("%.0f of %.0f requests %s, want a share of %v", good, all, what, share)
	}
}

func succeeds(x *exchange) bool { return x.status == http.StatusOK }

// isAtHome reports whether a request was served by the region that its node prefers.
func (o *incident) isAtHome(x *exchange) bool {
	return x.server >= 0 && o.shape.servers[x.server].region == max(regionEU, o.shape.nodes[x.node].region)
}

func TestARegionThatAnswers500LosesItsTrafficAndGetsItBack(t *testing.T) {
	direct := func(u *routetable.Upstream) { u.Failover.Via = "direct" }
	for _, tt := range []struct {
		name     string
		settings incidentSettings
		clients  []int
		isSlow   bool
	}{
		{"its own clients and those of a third region", incidentSettings{}, []int{regionAP, regionEU}, false},
		{"three nodes in each region", incidentSettings{nodesPerRegion: 3}, []int{regionAP, regionEU, regionUS}, true},
		{"eight nodes with clients", incidentSettings{nodesPerRegion: 4}, []int{regionAP, regionEU}, true},
		{"only a third region has clients", incidentSettings{nodesPerRegion: 3}, []int{regionAP}, true},
		{"a large mesh", incidentSettings{nodesPerRegion: 3, isLarge: true}, []int{regionAP, regionEU}, true},
		{"via direct", incidentSettings{edit: direct}, []int{regionAP, regionEU}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.isSlow {
				skipIfShort(t)
			}
			withIncident(t, tt.settings, func(o *incident) {
				o.load(10, 5*time.Second, tt.clients...)
				failed := o.set(regionEU, serverErroring)
				o.load(10, time.Minute, tt.clients...)
				o.expect(0.9, failed.Add(15*time.Second), "succeed", succeeds)
				repaired := o.set(regionEU, serverHealthy)
				o.load(10, 130*time.Second, tt.clients...)
				o.expect(1, repaired, "succeed after the repair", succeeds)
				o.expect(1, repaired.Add(2*time.Minute), "are at home", o.isAtHome)
			})
		})
	}
}

// The errors of the last resort make eu a failing region. No request tests it after the repair.
func TestAQuietUpstreamReturnsToARegionWhoseHealthCheckPassesAgain(t *testing.T) {
	for _, via := range []string{"mesh", "direct"} {
		t.Run("via "+via, func(t *testing.T) {
			setVia := func(u *routetable.Upstream) { u.Failover.Via = via }
			withIncident(t, incidentSettings{edit: setVia}, func(o *incident) {
				o.load(10, 5*time.Second, regionAP, regionEU)
				o.set(regionEU, serverFailing)
				o.set(regionUS, serverRefusing)
				o.load(10, 20*time.Second, regionAP, regionEU)
				o.set(regionUS, serverHealthy)
				time.Sleep(recovery)
				repaired := o.set(regionEU, serverHealthy)
				time.Sleep(keyReturn)
				o.load(2, 5*time.Second, regionAP, regionEU)
				o.expect(1, repaired, "are at home", o.isAtHome)
			})
		})
	}
}

func TestABusyRegionThatAnswers500LosesItsTrafficWithinFiveSeconds(t *testing.T) {
	skipIfShort(t)
	for size, isLarge := range map[string]bool{"small": false, "large": true} {
		t.Run("in a "+size+" mesh", func(t *testing.T) {
			withIncident(t, incidentSettings{nodesPerRegion: 4, isLarge: isLarge}, func(o *incident) {
				o.load(1000, time.Second, regionAP, regionEU)
				failed := o.set(regionEU, serverErroring)
				o.load(1000, 9*time.Second, regionAP, regionEU)
				o.expect(0.995, failed.Add(5*time.Second), "succeed", succeeds)
			})
		})
	}
}

// The network does not show that a client has given up, so the requests run into their timeout. The
// breaker is off, because it would then move them first.
func TestARegionThatHangsLosesItsTraffic(t *testing.T) {
	skipIfShort(t)
	shortTimeout := func(u *routetable.Upstream) {
		u.Timeouts = &routetable.Timeouts{Response: new(routetable.Duration(15 * time.Second))}
		u.CircuitBreaker = &routetable.CircuitBreaker{Enabled: new(false)}
	}
	withIncident(t, incidentSettings{edit: shortTimeout}, func(o *incident) {
		o.load(10, 5*time.Second, regionAP, regionEU)
		failed := o.set(regionEU, serverStuck)
		o.load(10, 50*time.Second, regionAP, regionEU)
		o.expect(0.9, failed.Add(35*time.Second), "succeed", succeeds)
		repaired := o.set(regionEU, serverHealthy)
		o.load(10, 125*time.Second, regionAP, regionEU)
		o.expect(1, repaired.Add(2*time.Minute), "are at home", o.isAtHome)
	})
}

func TestAQuietNodeFollowsItsNeighbours(t *testing.T) {
	for size, isLarge := range map[string]bool{"small": false, "large": true} {
		t.Run("in a "+size+" mesh", func(t *testing.T) {
			if isLarge {
				skipIfShort(t)
			}
			withIncident(t, incidentSettings{nodesPerRegion: 3, isLarge: isLarge}, func(o *incident) {
				const quiet, busy, alsoBusy = 3, 4, 5 // the nodes of eu
				load := func(seconds int) {
					for i := range 5 * seconds {
						o.clients.Go(func() { o.send(request{node: busy, path: "/shop"}) })
						o.clients.Go(func() { o.send(request{node: alsoBusy, path: "/shop"}) })
						if i%25 == 0 {
							o.ask(request{node: quiet, path: "/shop"})
						}
						time.Sleep(time.Second / 5)
					}
					o.clients.Wait()
				}
				failed := o.set(regionEU, serverErroring)
				load(90)
				o.expect(1, failed.Add(15*time.Second), "succeed", succeeds)
				repaired := o.set(regionEU, serverHealthy)
				load(110)
				o.expect(1, repaired.Add(90*time.Second), "are at home", o.isAtHome)
			})
		})
	}
}

func TestAWrongCheckInTheOnlyRegionRejectsNoRequest(t *testing.T) {
	onlyEU := func(u *routetable.Upstream) { u.Endpoints = u.Endpoints[:2] }
	withIncident(t, incidentSettings{edit: onlyEU}, func(o *incident) {
		failed := o.set(regionEU, serverMisreporting)
		for range 4 {
			time.Sleep(10 * time.Second) // without requests, whose rate would count as capacity
			o.load(50, time.Second, regionAP, regionEU, regionUS)
		}
		o.expect(1, failed, "succeed", succeeds)
	})
}

func TestAFewErrorsEverywhereMoveNoTraffic(t *testing.T) {
	skipIfShort(t)
	withIncident(t, incidentSettings{}, func(o *incident) {
		began := o.set(regionEU, serverFlaky)
		o.set(regionUS, serverFlaky)
		o.load(20, time.Minute, regionAP, regionEU, regionUS)
		o.expect(1, began, "are at home", o.isAtHome)
	})
}

func TestABadReleaseInAllRegionsLeavesTheTrafficAtHome(t *testing.T) {
	withIncident(t, incidentSettings{}, func(o *incident) {
		failed := o.set(regionEU, serverErroring)
		o.set(regionUS, serverErroring)
		o.load(10, 40*time.Second, regionAP, regionEU) // us learns of its fault only from moved requests
		o.expect(1, failed, "reach a server", func(x *exchange) bool { return x.server >= 0 })
		o.expect(1, failed.Add(25*time.Second), "are at home", o.isAtHome)
	})
}

func TestTheTrafficStaysIfTheErrorPercentageIsZero(t *testing.T) {
	skipIfShort(t)
	off := func(u *routetable.Upstream) { u.Failover.ErrorPercent = new(0) }
	withIncident(t, incidentSettings{edit: off}, func(o *incident) {
		failed := o.set(regionEU, serverErroring)
		o.load(10, 20*time.Second, regionAP, regionEU)
		o.expect(1, failed, "are at home", o.isAtHome)
	})
}

func TestAThirdRegionAvoidsARegionThatAnswers503WhileItsChecksPass(t *testing.T) {
	skipIfShort(t)
	off := func(u *routetable.Upstream) { u.Failover.ErrorPercent = new(0) } // the level alone has to do it
	withIncident(t, incidentSettings{edit: off}, func(o *incident) {
		failed := o.set(regionEU, serverUnavailable)
		o.load(20, 80*time.Second, regionAP, regionEU)
		o.expect(0.95, failed.Add(5*time.Second), "succeed", succeeds)
	})
}
