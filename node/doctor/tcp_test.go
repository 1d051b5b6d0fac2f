package doctor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/doctor"
)

func TestFindingsAboutTCPRoutesCountConnections(t *testing.T) {
	t.Parallel()
	r := well()
	f := &r.Answers[0].Facts
	f.Errors = []doctor.Failure{
		{Route: "db", Error: "connect_failure", TCP: true, Count: 2, Last: now},
		{Route: "orders", Error: "500", Count: 1, Last: now},
	}
	f.Traffic = append(f.Traffic, doctor.Traffic{Route: "db", TCP: true, Age: time.Minute, Rate: 500, UsualRate: 50, Errors: .5})
	f.Upstreams = append(f.Upstreams, doctor.Upstream{Name: "db", TCP: true, Refused: 1})
	got := fmt.Sprint(diagnose(r).Checks)
	for _, want := range []string{
		"2 of 5000 connections and 1 of 18300 requests failed", "2 connections failed with connect_failure on route db",
		"route db: 500.0 connections/s", "db: 100 % of the connections are rejected",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the diagnosis lacks %q:\n%s", want, got)
		}
	}
}
