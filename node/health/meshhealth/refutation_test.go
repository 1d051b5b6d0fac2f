package meshhealth

import (
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/members/roster"
)

func TestHowLongAFailedNodeStaysAGateway(t *testing.T) {
	for name, tt := range map[string]struct {
		region, shunned string
		want            time.Duration
	}{
		"it is in another region": {region: "us", want: 3 * time.Second},
		"it is in this region":    {region: "eu"},
		"it has been revoked":     {region: "us", shunned: "a"},
	} {
		failed := member("a", api.MemberFailed)
		failed.Addr = "10.0.0.1:7946"
		failed.Failed = time.Now()
		report := roster.Report{Capability: roster.OldestCapability, Region: tt.region, Listen: roster.Listen{Mesh: "10.0.0.1:7443"}}
		x := Exchange{
			Health:  health.New("id-b", 1, "eu"),
			Members: testMembers(t, map[string]roster.Report{"a": report}, failed, member("b", api.MemberAlive)),
			Self:    func() roster.Report { return roster.Report{Name: "b", Region: "eu"} },
			Trials:  func() map[string]string { return nil },
			Revoked: func() string { return tt.shunned },
		}
		for age := time.Duration(0); age < time.Minute; age += healthInterval {
			x.updateMesh(failed.Failed.Add(age))
			if slices.Contains(x.known.View.ReportsOn(time.Now(), "app", "http://app", tt.region, 0).Checkers, "a") {
				t.Fatalf("%s: after %v, the failed node is still expected to check endpoints", name, age)
			}
			if isGateway := x.known.Links["a"] != ""; isGateway != (age < tt.want) {
				t.Errorf("%s: after %v, being a gateway is %v, but it should last %v", name, age, isGateway, tt.want)
				break
			}
		}
	}
}
