package status_test

import (
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/status"
)

func TestAnEndpointIsInTroubleOnlyIfItShouldBeHealthy(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		endpoint api.Endpoint
		want     string
	}{
		{api.Endpoint{State: "closed", Weight: 1, Healthy: true}, ""},
		{api.Endpoint{State: "asleep", Weight: 1}, ""},
		{api.Endpoint{State: "starting", Weight: 1}, ""},
		{api.Endpoint{State: "standby", Weight: 1}, ""},
		{api.Endpoint{State: "failing", Weight: 1}, api.TroubleOutOfService},
		{api.Endpoint{State: "open", Weight: 1}, api.TroubleOutOfService},
		{api.Endpoint{State: "open"}, api.TroubleWhileDrained},
	} {
		u := api.Upstream{Endpoints: []api.Endpoint{test.endpoint}}
		status.MarkTrouble(&u)
		if got := u.Endpoints[0].Trouble; got != test.want {
			t.Errorf("%s with the weight %d: got %q, want %q", test.endpoint.State, test.endpoint.Weight, got, test.want)
		}
	}
}

func TestAnUpstreamReportsItsWorstTrouble(t *testing.T) {
	t.Parallel()
	up, down := api.Endpoint{Weight: 1, Healthy: true}, api.Endpoint{Weight: 1}
	failing := []api.RegionShare{{Failing: true}}
	for want, u := range map[string]api.Upstream{
		api.TroubleOutOfService:  {Endpoints: []api.Endpoint{down, {Healthy: true}}, Regions: failing, Refused: 1},
		api.TroubleRejecting:     {Endpoints: []api.Endpoint{up, down}, Regions: failing, Refused: 0.1},
		api.TroubleFailingRegion: {Endpoints: []api.Endpoint{up, down}, Regions: failing},
		api.TroubleImpaired:      {Endpoints: []api.Endpoint{up, down}},
		api.TroubleNone:          {Endpoints: []api.Endpoint{up, {State: "open"}}},
	} {
		if status.MarkTrouble(&u); u.Trouble != want {
			t.Errorf("got %q, want %q", u.Trouble, want)
		}
	}
}
