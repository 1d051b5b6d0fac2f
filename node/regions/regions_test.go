package regions_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/routetable"
)

func TestEachRegionWithoutNodesIsReportedOncePerObject(t *testing.T) {
	t.Parallel()
	endpoints := []routetable.Endpoint{{}, {Region: "eu-west"}, {Region: "us-eats"}, {Region: "us-eats"}}
	warnings := regions.Known{"eu-west": {}, "us-east": {}}.Warnings(&routetable.Spec{
		Upstreams: []routetable.Upstream{
			{Name: "mesh", Endpoints: endpoints, Failover: &routetable.Failover{Regions: []string{"us-eats", "asia"}}},
			{Name: "direct", Endpoints: endpoints, Failover: &routetable.Failover{Via: "direct", Regions: []string{"us-eats", "asia"}}},
			{Name: "off", Endpoints: endpoints, Failover: &routetable.Failover{Via: "direct", Enabled: new(false)}},
		},
		Listeners: []routetable.Listener{{Name: "all"}, {Name: "here", Region: "us-east"}, {Name: "nowhere", Region: "EU-west"}},
	})
	var paths []string
	for _, w := range warnings {
		paths = append(paths, w.Path)
	}
	want := []string{
		"upstreams[0].endpoints[2].region", "upstreams[0].failover.regions[1]", "upstreams[1].failover.regions[1]",
		"upstreams[2].endpoints[2].region", "listeners[2].region",
	}
	if !slices.Equal(paths, want) {
		t.Fatalf("got %v, want %v", paths, want)
	}
	if got := warnings[0].Message; !strings.HasSuffix(got, `--region eu-west, us-east, did you mean "us-east"?`) {
		t.Errorf("got %q, want the regions and the likely typo", got)
	}
}
