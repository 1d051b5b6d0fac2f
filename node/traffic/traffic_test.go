package traffic

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
)

func TestPercentilesOfTheMeshAreOfAllRequests(t *testing.T) {
	fast, slow := telemetry.NewTraffic(), telemetry.NewTraffic()
	for range 98 {
		fast.Series("r").Add(time.Millisecond, false)
	}
	slow.Series("r").Add(time.Second, false)
	slow.Series("r").Add(time.Second, true)
	fast.Advance(time.Time{})
	slow.Advance(time.Time{})
	got := trafficOf([]nodeCounts{{Node: "a", Routes: fast.Routes()}, {Node: "b", Routes: slow.Routes()}}, []api.Unanswered{{Node: "c"}})
	near := func(got, want float64) bool { return math.Abs(got-want) <= 0.02*want }
	r := got.Routes[0]
	if len(got.Routes) != 1 || !near(r.P50, 1) || !near(r.P90, 1) || !near(r.P99, 1000) || r.RPS != 50 || r.Errors != 0.5 {
		t.Errorf("got %+v", got.Routes)
	}
	if len(got.Nodes) != 2 || !near(got.Nodes[1].P50, 1000) || got.Total != r.TrafficRates || len(got.Unanswered) != 1 {
		t.Errorf("got %+v", got)
	}
}

func FuzzTrafficOfPeers(f *testing.F) {
	f.Add([]byte(`{"node":"a","region":"eu","routes":{"r":{"seconds":10,"requests":5,"errors":1,"latency":{"3":5}}}}`))
	f.Add([]byte(`{"routes":{"r":{"seconds":-1e308,"requests":18446744073709551615,"latency":{"-7":1,"99999":18446744073709551615}}}}`))
	f.Add([]byte(`{"routes":{"r":{"seconds":1e-320,"requests":9}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var c nodeCounts
		if json.Unmarshal(data, &c) != nil {
			return
		}
		if _, err := json.Marshal(trafficOf([]nodeCounts{c, c}, nil)); err != nil {
			t.Errorf("what a peer says cannot be answered: %v", err)
		}
	})
}

func TestTotalsIncludeTheRoutesThatAreLeftOut(t *testing.T) {
	traffic := telemetry.NewTraffic()
	for i := range 5 {
		for range 10 - i {
			traffic.Series(fmt.Sprint("r", i)).Add(time.Second, i == 4)
		}
	}
	traffic.Advance(time.Time{})
	whole := trafficOf([]nodeCounts{{Node: "a", Routes: traffic.Routes()}}, nil)
	c := nodeCounts{Node: "a", Routes: traffic.Routes()}
	c.keepBusiest(2)
	c.pack()
	got := sumOf([]nodeCounts{c}, nil)
	var names []string
	for _, r := range got.Routes {
		names = append(names, r.Route)
	}
	if !slices.Equal(names, []string{"r0", "r1", "r4"}) || got.OtherRoutes != 2 {
		t.Errorf("got %q and %d more, want the 2 busiest and the one with errors", names, got.OtherRoutes)
	}
	if got.Total != whole.Total || got.Nodes[0].TrafficRates != whole.Total {
		t.Errorf("got %+v, want %+v", got.Total, whole.Total)
	}
}
