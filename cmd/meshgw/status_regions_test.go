package main

import (
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestStatusShowsARegionThatOnlyOtherNodesFindFailing(t *testing.T) {
	upstreams := []api.Upstream{{Name: "shop", Trouble: api.TroubleNone, Endpoints: []api.Endpoint{
		{Region: "eu", Healthy: true, Weight: 1},
		{Region: "us", Healthy: true, Weight: 1},
	}}}
	found := api.Finding{Code: "region_failing", Upstream: "shop", Region: "us"}
	addFailingRegions(upstreams, api.Diagnosis{Checks: []api.Check{{Findings: []api.Finding{found}}}})
	u := upstreams[0]
	if u.Trouble != api.TroubleFailing || u.Endpoints[0].Trouble != "" || u.Endpoints[1].Trouble != api.TroubleFailing {
		t.Errorf("got %+v, want only the endpoint in us to be failing", u)
	}
}
