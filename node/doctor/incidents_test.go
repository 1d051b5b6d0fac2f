package doctor_test

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/node/doctor"
)

func TestAnOrdinaryDayHasHardlyAnyProblems(t *testing.T) {
	t.Parallel()
	nodes := 1
	if os.Getenv("MESHGW_FULL") != "" {
		nodes = 9
	}
	const day = 24 * 60
	checks := day
	if testing.Short() {
		checks = day / 6
	}
	m := newSimulatedMesh(1, nodes, ordinaryRoutes()...)
	anyRoute := func() *simulatedRoute { return m.routes[m.random.IntN(len(m.routes))] }
	scanned := anyRoute()
	alarms := 0
	for minute := range checks {
		m.load = 0.6 - 0.4*math.Cos(2*math.Pi*float64(minute)/day)
		if minute%180 >= 170 { // a sudden peak
			m.load *= 3
		}
		m.pass(20 * time.Second)
		switch {
		case minute%120 == 60:
			m.change(trend.Change{}, m.routes...)
		case minute%5 == 0:
			m.change(trend.Change{}, anyRoute())
		}
		pause := time.Duration(m.random.IntN(20)) * trend.SlotLength
		m.pass(pause)
		if m.random.IntN(10) == 0 { // a scanner comes or goes
			scanned.scanner = 0
			scanned = anyRoute()
			m.scanner = float64(200 * m.random.IntN(2))
			scanned.scanner = m.scanner
		}
		m.pass(40*time.Second - pause)
		if found := m.problems(); len(found) > 0 {
			alarms++
			t.Logf("minute %d: %s", minute, found[0].What)
		}
	}
	t.Logf("%d of %d checks report a problem", alarms, checks)
	if alarms > checks/100 {
		t.Errorf("%d of %d checks report a problem, want at most 1 %%", alarms, checks)
	}
}

func TestAnIncidentIsOneProblemWithinAMinute(t *testing.T) {
	t.Parallel()
	const undo = "meshgw routes undo 2@a"
	for name, tt := range map[string]struct {
		hasChange  bool
		harm       func(*simulatedRoute)
		what, next string
	}{
		"401 after a change": {true, func(r *simulatedRoute) { r.rejected += 0.3 }, "have been rejected", undo},
		"no route after a change": {true, func(r *simulatedRoute) {
			*r = simulatedRoute{name: r.name, rate: r.rate, changes: r.changes, unrouted: 1}
		}, "have matched no route", undo},
		"a part has no route": {true, func(r *simulatedRoute) { r.unrouted = 0.5 }, "have matched no route", undo},
		"502 after a change":  {true, func(r *simulatedRoute) { r.failed = 1 }, "have failed", undo},
		"a fifth fails":       {false, func(r *simulatedRoute) { r.failed = 0.2 }, "upstream service-", "meshgw requests --route"},
		"it takes 8 s":        {false, func(r *simulatedRoute) { r.wait = 8 * time.Second }, "has become slow", "meshgw requests --upstream"},
		"it is slow after a change": {
			true, func(r *simulatedRoute) { r.wait = 2 * time.Second }, "have waited longer than 500ms", undo,
		},
	} {
		// The routes have 2,500, 290 and 23 requests per second.
		for earlier, indexes := range map[time.Duration][]int{20 * time.Second: {0, 42, 91}, 6 * time.Minute: {91}} {
			for _, index := range indexes {
				t.Run(fmt.Sprint(name, "/", earlier, "/", index), func(t *testing.T) {
					t.Parallel()
					m := newSimulatedMesh(uint64(index), 3, ordinaryRoutes()...)
					m.scanner = 10
					m.pass(earlier)
					if tt.hasChange {
						m.change(trend.Change{}, m.routes[index])
					}
					tt.harm(m.routes[index])
					m.pass(50 * time.Second)
					found := m.problems()
					if len(found) != 1 || !strings.Contains(found[0].What, tt.what) || !strings.HasPrefix(found[0].Next, tt.next) {
						t.Errorf("got %+v, want one problem with %q and %q", found, tt.what, tt.next)
					}
				})
			}
		}
	}
}

// steadyRoute returns a mesh whose only route has worked for two minutes.
func steadyRoute() (*simulatedMesh, *simulatedRoute) {
	r := &simulatedRoute{name: "orders", upstream: "orders", rate: 30}
	m := newSimulatedMesh(1, 3, r)
	m.pass(2 * time.Minute)
	return m, r
}

func wantProblems(t *testing.T, m *simulatedMesh, next ...string) {
	t.Helper()
	found := m.problems()
	if !slices.EqualFunc(found, next, func(f api.Finding, next string) bool { return strings.HasPrefix(f.Next, next) }) {
		t.Errorf("got %+v, want problems with the commands %q", found, next)
	}
}

func TestAChangeIsNotBlamedForTroubleThatBeganAtAnotherTime(t *testing.T) {
	t.Run("later", func(t *testing.T) {
		m, r := steadyRoute()
		m.change(trend.Change{}, r)
		m.pass(6 * time.Second)
		r.failed = 1
		m.pass(30 * time.Second)
		wantProblems(t, m, "meshgw requests")
	})
	t.Run("earlier", func(t *testing.T) {
		m, r := steadyRoute()
		r.failed = 1
		m.pass(4 * time.Second)
		m.change(trend.Change{}, r)
		m.pass(30 * time.Second)
		wantProblems(t, m, "meshgw requests")
	})
	t.Run("a later scanner after one stray rejection", func(t *testing.T) {
		r := &simulatedRoute{name: "quiet", rate: 0.5}
		m := newSimulatedMesh(1, 1, r)
		m.pass(2 * time.Minute)
		m.change(trend.Change{}, r)
		m.pass(trend.SlotLength)
		m.trackers[0].Add(r.name, trend.Slot{Requests: 1, Rejected: 1})
		m.pass(4 * time.Minute)
		r.scanner = 200
		m.pass(30 * time.Second)
		wantProblems(t, m)
	})
	t.Run("a scanner without a route, after a peak", func(t *testing.T) {
		for seed := range uint64(4) {
			m := newSimulatedMesh(seed, 1, ordinaryRoutes()...)
			for _, r := range m.routes {
				r.rate = 5
				r.rejected = 0
			}
			m.load = 3
			m.pass(2 * time.Minute)
			m.load = 1
			m.pass(20 * time.Second)
			m.change(trend.Change{}, m.routes...)
			m.scanner = 200
			m.pass(time.Minute)
			wantProblems(t, m)
		}
	})
	t.Run("a scanner without a route", func(t *testing.T) {
		m, r := steadyRoute()
		m.change(trend.Change{}, r)
		m.scanner = 500
		m.pass(30 * time.Second)
		wantProblems(t, m)
	})
}

// quietRoutes returns 200 routes that each get one request a second.
func quietRoutes() (routes []*simulatedRoute) {
	for i := range 200 {
		name := fmt.Sprint("service-", i)
		routes = append(routes, &simulatedRoute{name: name, upstream: name, rate: 1, failed: 0.002})
	}
	return routes
}

func TestAChangeOfManyQuietRoutesIsBlamedOnlyIfTheyFailAtOnce(t *testing.T) {
	t.Parallel()
	for pause, want := range map[time.Duration]bool{0: true, 10 * time.Second: false, 24 * time.Second: false} {
		for seed := range uint64(3) {
			routes := quietRoutes()
			m := newSimulatedMesh(seed, 6, routes...)
			m.pass(time.Minute)
			m.change(trend.Change{}, routes...)
			m.pass(pause)
			for _, r := range routes {
				r.failed = 0.33
			}
			m.pass(20 * time.Second)
			found := m.problems()
			isBlamed := slices.ContainsFunc(found, func(f api.Finding) bool { return f.Next == "meshgw routes undo 2@a" })
			if len(found) == 0 || isBlamed != want {
				t.Errorf("errors after %v, seed %d: %d problems, and the change is blamed: %t", pause, seed, len(found), isBlamed)
			}
		}
	}
}

func TestTheFirstOfTwoChangesIsNotBlamedForALaterOutageOfQuietRoutes(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]trend.Change{"an edit": {}, "a deletion": {Deletes: true}} {
		for seed := range uint64(40) {
			routes := quietRoutes()
			m := newSimulatedMesh(seed, 6, routes...)
			m.pass(time.Minute)
			m.change(first, routes...)
			if first.Deletes {
				m.load = 0
			}
			m.pass(10 * time.Second)
			m.change(trend.Change{}, routes...)
			m.load = 1
			m.pass(26 * time.Second)
			for _, r := range routes {
				r.failed = 0.33
			}
			m.pass(22 * time.Second)
			for _, f := range m.problems() {
				if f.Code == api.FindingHarmfulChange {
					t.Errorf("after %s, seed %d: %s", name, seed, f.What)
				}
			}
		}
	}
}

func TestOnlyTheLatestOccurrenceOfAMistakeIsBlamed(t *testing.T) {
	m, r := steadyRoute()
	for _, step := range []struct {
		rejected float64
		want     []string
	}{
		{1, []string{"meshgw routes undo 2@a"}},
		{1, []string{"meshgw routes undo 2@a"}}, // an edit that does not help
		{0, nil},
		{1, []string{"meshgw routes undo 5@a"}},
	} {
		m.change(trend.Change{}, r)
		r.rejected = step.rejected
		m.pass(20 * time.Second)
		wantProblems(t, m, step.want...)
	}
}

func TestRejectionsAreAProblemForTenMinutesAndErrorsWhileTheyLast(t *testing.T) {
	m, r := steadyRoute()
	m.change(trend.Change{}, r)
	r.rejected = 0.3
	m.pass(9 * time.Minute)
	wantProblems(t, m, "meshgw routes undo")
	m.pass(2 * time.Minute)
	wantProblems(t, m)
	r.failed = 0.07
	m.pass(3 * time.Hour)
	wantProblems(t, m, "meshgw requests")
}

func TestARiseOfLatencyIsAProblemUntilItEndsOrHasBecomeUsual(t *testing.T) {
	m, r := steadyRoute()
	r.wait = 8 * time.Second
	m.pass(25 * time.Minute)
	wantProblems(t, m, "meshgw requests --upstream orders --slower-than 500ms")
	r.wait = 0
	m.pass(2 * time.Minute)
	wantProblems(t, m)
	r.wait = 8 * time.Second
	m.pass(45 * time.Minute)
	wantProblems(t, m)
}

func TestAQuietRouteWithAShortPastDoesNotGetUsedToBeingSlow(t *testing.T) {
	for seed := range uint64(10) {
		r := &simulatedRoute{name: "reports", upstream: "reports", rate: 3}
		m := newSimulatedMesh(seed, 3, r)
		m.pass(20 * time.Second)
		r.wait = 8 * time.Second
		m.pass(time.Minute)
		wantProblems(t, m, "meshgw requests --upstream reports")
		m.pass(20 * time.Minute)
		wantProblems(t, m, "meshgw requests --upstream reports")
	}
}

func TestIntendedAndUnexplainedRejectionsAreNotes(t *testing.T) {
	for want, harm := range map[string]func(*simulatedMesh, *simulatedRoute){
		"after a change of tenants or their keys": func(m *simulatedMesh, r *simulatedRoute) {
			m.change(trend.Change{OnlyTenants: true}, r)
			r.rejected = 0.5
		},
		"the change has deleted the route": func(m *simulatedMesh, r *simulatedRoute) {
			m.change(trend.Change{Deletes: true}, r)
			r.unrouted = 1
		},
		"are rejected instead of the usual 0 %": func(_ *simulatedMesh, r *simulatedRoute) { r.scanner = 500 },
	} {
		m, r := steadyRoute()
		harm(m, r)
		m.pass(30 * time.Second)
		if d := diagnose(m.survey()); !d.OK || !strings.Contains(fmt.Sprint(d.Checks), want) {
			t.Errorf("got %+v, want only a note with %q", d.Checks, want)
		}
	}
}

func TestAFailingEndpointIsNamedOnce(t *testing.T) {
	r := well()
	a := &r.Answers[0]
	for i := range 6 {
		route := fmt.Sprint("route-", i)
		a.Trends = append(a.Trends, trend.Route{Name: route, Period: trend.Tally{trend.All: 1000, trend.Failed: 100}})
		a.Errors = append(a.Errors, doctor.Failure{
			Route: route, Upstream: fmt.Sprint("shop-", i%2), Error: "500", Count: 100, Last: a.Clock, RequestID: "x",
			Attempted: 100, Endpoint: "http://10.0.0.2", AtEndpoint: 98,
		})
	}
	found := problemsOf(r)
	if len(found) != 1 || !strings.Contains(found[0].What, "600 requests failed with 500") || !strings.Contains(found[0].What, "at http://10.0.0.2") {
		t.Errorf("got %+v, want one problem that names the endpoint", found)
	}
}

func TestAChangeOfVolumeIsANote(t *testing.T) {
	for want, change := range map[string]func(*doctor.Survey){
		"route orders: 1000.0 requests/s, 3.5 times the usual 285.0": func(r *doctor.Survey) { r.Answers[0].Traffic[0].Rate = 800 },
		"route login: 400.0 requests/s, ": func(r *doctor.Survey) {
			flood := doctor.Traffic{Route: "login", Age: time.Hour, Busy: time.Minute, Rate: 400, UsualRate: .1}
			r.Answers[0].Traffic = append(r.Answers[0].Traffic, flood)
		},
		"route orders: 0.0 requests/s instead of the usual 285.0": func(r *doctor.Survey) {
			for i := range r.Answers {
				r.Answers[i].Traffic[0].Rate = 0
			}
		},
	} {
		r := well()
		change(&r)
		d := diagnose(r)
		if notes := d.Checks[6].Notes; !d.OK || len(notes) != 1 || !strings.HasPrefix(notes[0].What, want) {
			t.Errorf("got %+v, want only the note %q", d.Checks[6], want)
		}
	}
}

func TestOnlyANodeThatRefusesConnectionsShouldBeStarted(t *testing.T) {
	for _, refuses := range []bool{false, true} {
		r := well()
		r.Answers = r.Answers[:2]
		member(r, "eu-1", "us-1").Status = api.MemberFailed
		member(r, "eu-2", "us-1").Status = api.MemberFailed
		member(r, "eu-2", "us-1").Refuses = refuses
		found := problemsOf(r)
		if len(found) != 1 || strings.Contains(found[0].What+found[0].Next, "start it") != refuses {
			t.Errorf("if it refuses connections (%t), got %+v", refuses, found)
		}
	}
}

func TestCurlIsNotSuggestedForNamesThatAreNoAddress(t *testing.T) {
	for _, url := range []string{"set+http://orders", "dnssrv+https://_orders._tcp.example.com", "set+tcp://db"} {
		r := well()
		r.Answers[0].Upstreams[0].Bad = []api.Endpoint{{URL: url, Region: "us", State: "unhealthy"}}
		if found := problemsOf(r); len(found) != 1 || found[0].Next != "meshgw status --upstream orders" {
			t.Errorf("%s: got %+v", url, found)
		}
	}
}
