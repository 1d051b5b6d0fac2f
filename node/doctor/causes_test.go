package doctor_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/node/doctor"
)

// wantIncidents checks the incidents in their order. Each is given as its state and a part of its text.
func wantIncidents(t *testing.T, s doctor.Survey, want ...[2]string) []api.Incident {
	t.Helper()
	got := diagnose(s).Incidents
	matches := func(incident api.Incident, want [2]string) bool {
		return incident.State == want[0] && strings.Contains(incident.What, want[1]) && incident.Next != ""
	}
	if !slices.EqualFunc(got, want, matches) {
		for _, incident := range got {
			t.Logf("%s: %s", incident.State, incident.What)
		}
		t.Fatalf("got the incidents above, want %q", want)
	}
	return got
}

// steadyServices returns a mesh whose services have worked for two minutes, each with ten requests per second.
func steadyServices(n int) *simulatedMesh {
	var routes []*simulatedRoute
	for i := range n {
		name := fmt.Sprint("app", i)
		routes = append(routes, &simulatedRoute{name: name, upstream: name, rate: 10, failed: 0.001})
	}
	m := newSimulatedMesh(1, 3, routes...)
	m.pass(2 * time.Minute)
	return m
}

// addFailures makes all requests of a service fail at a node.
func addFailures(a *doctor.NodeReport, service, status string, age time.Duration) {
	requests := trend.Tally{trend.All: 210, trend.Failed: 210}
	a.Trends = append(a.Trends, trend.Route{
		Name: service, Upstream: service, Moment: requests, Minute: requests, Period: requests,
		Outage: trend.Outage{Age: age, Failed: 210, Status: status},
	})
}

// addUnhealthy adds services with an unhealthy endpoint in the region us, which has this many endpoints.
func addUnhealthy(a *doctor.NodeReport, services, endpoints int) {
	for i := range services {
		a.Upstreams = append(a.Upstreams, doctor.Upstream{
			Name:  fmt.Sprint("app", i),
			Total: map[string]int{"eu": 1, "us": endpoints},
			Bad:   []api.Endpoint{{URL: "http://10.0.0.1", Region: "us", State: "unhealthy", Since: now.Add(-time.Minute)}},
		})
	}
}

func TestALostRegionIsOneIncident(t *testing.T) {
	r := well()
	r.Answers = r.Answers[:2]
	for i := range r.Answers {
		member(r, r.Answers[i].Node, "us-1").Status = api.MemberFailed
		addUnhealthy(&r.Answers[i], 30, 1)
	}
	lost := wantIncidents(t, r, [2]string{"contained", "region us is lost: us-1 does not respond, and 30 services"})[0]
	if len(lost.Parts) != 31 || lost.Parts[0].Code != "node_failed" {
		t.Errorf("got the parts %+v, want the node and then 30 services", lost.Parts)
	}
	if d := diagnose(r); d.OK || len(d.Checks[1].Findings) != 21 {
		t.Errorf("the check has lost its findings: %+v", d.Checks[1])
	}

	addFailures(&r.Answers[0], "app1", "overloaded", time.Minute)
	wantIncidents(t, r, [2]string{"harming", "10 requests/s fail with overloaded"})

	r.Answers[0].Trends[0].Outage.Status = "500"
	wantIncidents(t, r, [2]string{"harming", "upstream app1"}, [2]string{"contained", "region us is lost"})
}

func TestAnOutageComesBeforeDeadSpareEndpoints(t *testing.T) {
	r := well()
	addUnhealthy(&r.Answers[0], 12, 2)
	addFailures(&r.Answers[0], "checkout", "500", time.Minute)
	wantIncidents(t, r, [2]string{"harming", "checkout"}, [2]string{"contained", "12 services have unhealthy endpoints in us"})
}

func TestServicesThatFailTogetherAreOneIncidentWithItsPlace(t *testing.T) {
	for where, nodes := range map[string][]int{"in us": {2}, "in all regions": {0, 2}} {
		r := well()
		for _, node := range nodes {
			for i := range 30 {
				addFailures(&r.Answers[node], fmt.Sprint("app", i), "500", time.Minute-time.Duration(i)*time.Second)
			}
		}
		addFailures(&r.Answers[2], "older", "503", time.Hour)
		got := wantIncidents(t, r,
			[2]string{"harming", "30 services began to fail together with 500 " + where},
			[2]string{"harming", "upstream older"})[0]
		if got.FailedPerSecond != float64(300*len(nodes)) || !got.Since.Equal(now.Add(-time.Minute)) || len(got.Parts) != 30 {
			t.Errorf("%s: got %v requests per second since %v, in %d parts", where, got.FailedPerSecond, got.Since, len(got.Parts))
		}
	}
}

func TestAnIncidentNamesItsRegionWhileTheOtherRegionsDoNotRespond(t *testing.T) {
	r := well()
	r.Answers = r.Answers[:2]
	r.Silent = []doctor.Unreachable{{Name: "us-1", Region: "us", Reason: "timeout"}}
	addFailures(&r.Answers[0], "checkout", "500", time.Minute)
	if got := diagnose(r).Incidents[0].What; !strings.HasSuffix(got, "requests/s fail in eu") {
		t.Errorf("got %q, want it to name the region", got)
	}
}

func TestAFailingEndpointNamesAllUpstreamsThatShareIt(t *testing.T) {
	r := well()
	a := &r.Answers[0]
	for _, service := range []string{"checkout", "payments"} {
		addFailures(a, service, "500", time.Minute)
		a.Errors = append(a.Errors, doctor.Failure{
			Route: service, Upstream: service, Error: "500", Count: 210, Last: now,
			Attempted: 210, Endpoint: "http://ingress", AtEndpoint: 210,
		})
	}
	got := wantIncidents(t, r, [2]string{"harming", "upstreams checkout, payments: 100 % of the requests"})
	if want := []string{"checkout", "payments"}; !slices.Equal(got[0].Upstreams, want) {
		t.Errorf("got the upstreams %q, want %q", got[0].Upstreams, want)
	}
	if strings.Contains(got[0].Requests, "upstream") {
		t.Errorf("the query %q lists the requests of only one upstream", got[0].Requests)
	}
}

func TestAnIncidentKnowsItsStartAndRateUntilItIsOver(t *testing.T) {
	m := steadyServices(30)
	began := m.now
	for _, r := range m.routes {
		r.failed = 0.5
	}
	for _, d := range []time.Duration{30 * time.Second, 20 * time.Minute} {
		m.pass(d)
		got := wantIncidents(t, m.survey(), [2]string{"harming", "30 services"})[0]
		if got.Since.Sub(began).Abs() > 10*time.Second || math.Abs(got.FailedPerSecond-150) > 20 {
			t.Errorf("got %v requests per second since %v, want about 150 since %v", got.FailedPerSecond, got.Since, began)
		}
	}
	for _, r := range m.routes {
		r.failed = 0.001
	}
	m.pass(24 * time.Second)
	wantIncidents(t, m.survey(), [2]string{"over", "30 services"})
	m.pass(5 * time.Minute)
	wantIncidents(t, m.survey())
}

func TestAnIncidentKeepsItsStartLongAfterTheFailover(t *testing.T) {
	m := steadyServices(30)
	failing := []api.RegionShare{{Region: "eu", Failing: true, Since: m.now}}
	for _, r := range m.routes {
		r.failed = 0.03 // the tests of the failing region
	}
	m.pass(20 * time.Minute)
	s := m.survey()
	for _, r := range m.routes {
		s.Answers[0].Upstreams = append(s.Answers[0].Upstreams, doctor.Upstream{Name: r.upstream, Failing: failing})
	}
	got := wantIncidents(t, s, [2]string{"contained", "30 services"})[0]
	if want := failing[0].Since; got.Since.Sub(want).Abs() > 10*time.Second {
		t.Errorf("the incident began at %v, want %v", got.Since, want)
	}
}

func TestAnOldFailoverDoesNotKeepAServiceOutOfANewIncident(t *testing.T) {
	r := well()
	us := &r.Answers[2]
	failing := []api.RegionShare{{Region: "eu", Failing: true, Since: now.Add(-time.Hour)}}
	us.Upstreams = append(us.Upstreams, doctor.Upstream{Name: "app0", Failing: failing})
	for i := range 4 {
		addFailures(&r.Answers[0], fmt.Sprint("app", i), "500", time.Minute)
		addFailures(us, fmt.Sprint("app", i), "500", time.Minute)
	}
	wantIncidents(t, r, [2]string{"harming", "4 services began to fail together"})
}

func TestARepairedServiceHarmsNoClientsWhileItsBreakersAreStillOpen(t *testing.T) {
	for name, tt := range map[string]struct {
		rate, failed float64
		after        time.Duration
		want         string
	}{
		"repaired":           {10, 0, 24 * time.Second, "contained"},
		"repaired and quiet": {0.2, 0, 64 * time.Second, "contained"},
		"still broken":       {10, 1, time.Minute, "harming"},
		"without requests":   {0, 0, 2 * time.Minute, "harming"},
	} {
		t.Run(name, func(t *testing.T) {
			m := steadyServices(2)
			route := m.routes[0]
			route.failed = 1
			m.pass(time.Minute)
			route.rate = tt.rate
			route.failed = tt.failed
			m.pass(tt.after)
			s := m.survey()
			s.Answers[0].Upstreams = []doctor.Upstream{{
				Name:  route.upstream,
				Total: map[string]int{"eu": 1},
				Bad:   []api.Endpoint{{URL: "http://10.0.0.1", Region: "eu", State: "open"}},
			}}
			wantIncidents(t, s, [2]string{tt.want, "app0 has no healthy endpoint"})
		})
	}
}

func TestErrorsBeforeARestartAreOver(t *testing.T) {
	d := after(rememberedOutage(), time.Minute)
	if d.OK || len(d.Incidents) != 1 || d.Incidents[0].State != api.IncidentOver {
		t.Errorf("got %+v, want one incident that is over", d.Incidents)
	}
}

func rememberedOutage() []doctor.Past {
	return remembered(3, func(r *doctor.Survey, _ int) {
		r.Answers[0].Errors = []doctor.Failure{
			{Route: "shop", Upstream: "shop", Error: "500", Count: 900, Last: now.Add(-20 * time.Second)},
		}
	})
}

func TestAStrayErrorKeepsTheNoteOnAPastOutage(t *testing.T) {
	r := well()
	r.Now = now.Add(time.Hour)
	r.Answers = r.Answers[:1]
	a := &r.Answers[0]
	a.Clock = r.Now
	a.Past = rememberedOutage()
	a.Errors = []doctor.Failure{{Route: "shop", Upstream: "shop", Error: "500", Count: 1, Last: r.Now}}
	if notes := diagnose(r).Checks[4].Notes; !strings.Contains(fmt.Sprint(notes), "900 requests failed") {
		t.Errorf("got the notes %+v, want the outage among them", notes)
	}
}

func TestAChangeIsNotBlamedIfUntouchedRoutesFailWithIt(t *testing.T) {
	m := steadyServices(6)
	m.change(trend.Change{}, m.routes[0])
	for _, r := range m.routes {
		r.failed = 1
	}
	m.pass(20 * time.Second)
	wantIncidents(t, m.survey(), [2]string{"harming", "6 services began to fail together"})
}

func TestAChangeIsBlamedDuringAnEarlierFault(t *testing.T) {
	m := steadyServices(6)
	m.routes[1].failed = 0.2
	m.pass(20 * time.Second)
	m.change(trend.Change{}, m.routes[0])
	m.routes[0].failed = 1
	m.pass(20 * time.Second)
	wantIncidents(t, m.survey(), [2]string{"harming", "since version 2@a"}, [2]string{"harming", "upstream app1"})
}

func TestAnUndoneChangeIsNotBlamedForTheNextOutage(t *testing.T) {
	m := steadyServices(4)
	m.change(trend.Change{}, m.routes[0])
	m.routes[0].failed = 1
	m.pass(50 * time.Second)
	m.change(trend.Change{}, m.routes[0])
	m.routes[0].failed = 0
	m.pass(40 * time.Second)
	for _, r := range m.routes {
		r.failed = 1
	}
	m.pass(20 * time.Second)
	wantIncidents(t, m.survey(), [2]string{"harming", "4 services began to fail together"})
}

func TestAChangeStaysBlamedAfterAChangeThatDoesNotHelp(t *testing.T) {
	m := steadyServices(4)
	m.change(trend.Change{}, m.routes[0])
	m.routes[0].failed = 0.5
	m.pass(50 * time.Second)
	m.change(trend.Change{}, m.routes[0])
	m.pass(20 * time.Second)
	wantIncidents(t, m.survey(), [2]string{"harming", "since version 2@a"})
}

func TestRequestsThatMoveToACatchAllRouteAreTracedToTheChange(t *testing.T) {
	for _, fallbacks := range [][]string{nil, {"app1"}} {
		m := steadyServices(2)
		m.change(trend.Change{Fallbacks: func() []string { return fallbacks }}, m.routes[0])
		m.routes[0].rate = 0
		m.routes[1].scanner = 10
		m.pass(20 * time.Second)
		if fallbacks != nil {
			wantIncidents(t, m.survey(), [2]string{"harming", "on route app0 have gone to route app1"})
		} else {
			wantIncidents(t, m.survey())
		}
	}
}

func TestADenyListIsAProblemOnlyIfItRejectsMostClients(t *testing.T) {
	for name, tt := range map[string]struct {
		blocked   trend.Blocked
		share     float64
		isProblem bool
	}{
		"a busy scraper":       {trend.Blocked{Requests: 200, Clients: 1, Admitted: 40}, 0.9, false},
		"the only client":      {trend.Blocked{Requests: 200, Clients: 1}, 1, true},
		"most of a few":        {trend.Blocked{Requests: 200, Clients: 30, Admitted: 10}, 0.75, true},
		"most of thousands":    {trend.Blocked{Requests: 200, Clients: 198, Admitted: 200}, 0.75, true},
		"a tenth of thousands": {trend.Blocked{Requests: 200, Clients: 200, Admitted: 198}, 0.1, false},
	} {
		m, r := steadyRoute()
		m.change(trend.Change{}, r)
		r.rejected = tt.share
		m.pass(30 * time.Second)
		s := m.survey()
		s.Answers[0].Trends[0].Changes[0].Blocked = tt.blocked
		d := diagnose(s)
		if advisesUndo := strings.Contains(fmt.Sprint(d.Checks), "undo"); d.OK == tt.isProblem || advisesUndo != tt.isProblem {
			t.Errorf("%s: got %+v", name, d.Checks[0])
		}
	}
}

func TestSlownessInOneRegionNamesTheRegion(t *testing.T) {
	r := well()
	for i := range r.Answers {
		requests := trend.Tally{trend.All: 200}
		if r.Answers[i].Region == "us" {
			requests[trend.Slow] = 200
		}
		r.Answers[i].Trends = []trend.Route{{
			Name: "search", Upstream: "search", Moment: requests, Minute: requests, Period: requests,
			UsualWaits: trend.Tally{trend.All: 5000}, SlowFrom: time.Second,
		}}
	}
	wantIncidents(t, r, [2]string{"harming", "upstream search has become slow in us:"})
}

func TestALateVerdictKeepsAServiceInItsIncident(t *testing.T) {
	r := well()
	a := &r.Answers[2]
	addUnhealthy(a, 4, 1)
	a.Upstreams[len(a.Upstreams)-1].Failing = []api.RegionShare{{Region: "us", Failing: true, Since: now}}
	wantIncidents(t, r, [2]string{"contained", "4 services are failing in us"})
}

func TestServicesShareAnIncidentOnlyIfTheyHaveTheSameSymptom(t *testing.T) {
	for name, nodes := range map[string][]int{"in one region": {2}, "in all regions": {0, 2}} {
		t.Run(name, func(t *testing.T) {
			r := well()
			statuses := []string{"500", "503", "INTERNAL", "500", trend.NoResponse, "upstream_timeout", trend.NoResponse}
			for _, node := range nodes {
				for i, status := range statuses {
					addFailures(&r.Answers[node], fmt.Sprint("app", i), status, time.Minute)
				}
			}
			addFailures(&r.Answers[2], "thumbs", "connect_failure", time.Minute)
			wantIncidents(t, r,
				[2]string{"harming", "4 services began to fail together with 500"},
				[2]string{"harming", "3 services began to fail together with no response"},
				[2]string{"harming", "upstream thumbs"})
		})
	}
}

func TestAServiceWithoutRecordsJoinsTheServicesThatFailWithIt(t *testing.T) {
	r := well()
	for i, status := range []string{"", "500", "500"} {
		addFailures(&r.Answers[0], fmt.Sprint("app", i), status, time.Minute)
	}
	wantIncidents(t, r, [2]string{"harming", "3 services began to fail together with 500"})
}

func TestAnIncidentBeginsWithAllItsRegions(t *testing.T) {
	r := well()
	for _, node := range []int{0, 2} {
		a := &r.Answers[node]
		failing := []api.RegionShare{{Region: a.Region, Failing: true, Since: now}}
		a.Upstreams = append(a.Upstreams, doctor.Upstream{Name: "shop", Failing: failing})
	}
	wantIncidents(t, r, [2]string{"contained", "shop has problems in all regions; for example, shop is failing in eu"})
}

func TestServicesBehindOneAddressHaveAnIncidentForEachSymptom(t *testing.T) {
	r := well()
	a := &r.Answers[0]
	for _, failure := range [][2]string{{"checkout", "500"}, {"payments", trend.NoResponse}} {
		service, status := failure[0], failure[1]
		addFailures(a, service, status, time.Minute)
		a.Errors = append(a.Errors, doctor.Failure{
			Route: service, Upstream: service, Error: status, Count: 210, Last: now,
			Attempted: 210, Endpoint: "http://ingress", AtEndpoint: 210,
		})
	}
	wantIncidents(t, r, [2]string{"harming", "500 on route checkout,"}, [2]string{"harming", "no response on route payments,"})
}
