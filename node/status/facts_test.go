package status

import (
	"testing"

	"github.com/meshgw/meshgw/node/doctor"
)

func TestTheFactsOfALargeTableCountAllUpstreamsAndKeepAnOverloadedOne(t *testing.T) {
	t.Parallel()
	f := doctor.Facts{Upstreams: make([]doctor.Upstream, 300)}
	for i := range f.Upstreams {
		f.Upstreams[i].Total = map[string]int{"eu": 1, "us": 1}
	}
	f.Upstreams[299].Refused = 0.5
	keepWorstUpstreams(&f)
	if f.UpstreamCount != 300 || f.EndpointCount != 600 {
		t.Errorf("counted %d upstreams and %d endpoints, want 300 and 600", f.UpstreamCount, f.EndpointCount)
	}
	if len(f.Upstreams) != maxUpstreams || f.Upstreams[0].Refused == 0 {
		t.Errorf("kept %d upstreams that begin with %+v, want the overloaded one first", len(f.Upstreams), f.Upstreams[0])
	}
}
