package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// A cell of the grid is red by the last ten seconds of one region's clients, however well the others have been served.
func TestTheDoctorAgreesWithTheGrid(t *testing.T) {
	served := func(latest, failed, hanging uint64) trend.Route {
		return trend.Route{
			Name: "orders", Upstream: "orders", Hanging: hanging,
			Latest: trend.Tally{trend.All: latest, trend.Failed: failed},
			Moment: trend.Tally{trend.All: 2 * latest, trend.Failed: failed},
			Minute: trend.Tally{trend.All: 6 * latest, trend.Failed: failed},
			Period: trend.Tally{trend.All: 30 * latest, trend.Failed: failed},
		}
	}
	for name, test := range map[string]struct {
		inUS trend.Route
		want string // empty for no incident
	}{
		"all requests hang":      {served(0, 0, 23), "orders hangs in us: 23 requests are waiting"},
		"a few requests hang":    {served(1000, 0, 23), ""},
		"errors have just begun": {served(100, 20, 0), "20 requests failed"},
		"just above the share":   {served(200, 11, 0), "11 requests failed"},
		"a few errors":           {served(1000, 10, 0), ""},
	} {
		r := well()
		for i := range r.Answers {
			r.Answers[i].Trends = []trend.Route{served(10_000, 0, 0)}
			if r.Answers[i].Region == "us" {
				r.Answers[i].Trends = []trend.Route{test.inUS}
			}
		}
		incidents := diagnose(r).Incidents
		if test.want == "" {
			if len(incidents) > 0 {
				t.Errorf("%s: got %+v, want no incident", name, incidents)
			}
			continue
		}
		if len(incidents) != 1 || incidents[0].State != api.IncidentHarming || !strings.Contains(incidents[0].What, test.want) {
			t.Errorf("%s: got %+v, want harm with %q", name, incidents, test.want)
		}
	}
}

// The requests of a hang count as slow when they end, but the grid is green from then on.
func TestTheHarmOfAHangEndsWithTheHang(t *testing.T) {
	for seed := range uint64(10) {
		r := &simulatedRoute{name: "orders", upstream: "orders", rate: 30, slowWait: 8 * time.Second}
		m := newSimulatedMesh(seed, 3, r)
		m.pass(time.Minute)
		m.load = 0
		m.pass(14 * time.Second)
		m.load, r.slow = 8, 0.9
		m.pass(trend.SlotLength)
		m.load, r.slow = 1, 0
		m.pass(trend.SlotLength)
		wantIncidents(t, m.survey(), [2]string{api.IncidentOver, "upstream orders has become slow"})

		r.slow = 0.5
		m.pass(20 * time.Second)
		for range 30 {
			m.pass(trend.SlotLength)
			wantIncidents(t, m.survey(), [2]string{api.IncidentHarming, "upstream orders has become slow"})
		}
	}
}
