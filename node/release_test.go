package node

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/routetable/replica"
)

// released is what a node of the last release sent of one state.
func released(t *testing.T, state string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "release", "messages", state))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestReportsOfTheLastReleaseAreRead(t *testing.T) {
	t.Parallel()
	r := roster.New("new", 1)
	if err := r.Merge(released(t, nodesState)); err != nil {
		t.Fatal(err)
	}
	c, ok := r.ByName("c")
	if !ok || c.Region != "us" || c.Zone != "z1" || c.Weight != 100 || c.Phase != roster.Serving || c.Incarnation != 1 || c.Listen.Admin != "127.0.0.1:19302" {
		t.Errorf("got %+v", c)
	}
}

func TestRoutesOfTheLastReleaseAreMerged(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("new")
	if err := s.Merge(released(t, routesState)); err != nil {
		t.Fatal(err)
	}
	spec := s.Spec()
	if len(spec.Upstreams) != 1 || len(spec.Upstreams[0].Endpoints) != 3 || len(spec.Routes) != 2 || len(spec.Limits) != 2 || len(spec.Tenants) != 1 {
		t.Errorf("got %+v", spec)
	}
}

func TestHealthOfTheLastReleaseIsRead(t *testing.T) {
	t.Parallel()
	h := health.New("new", 1, "eu")
	if err := h.Merge(released(t, healthState)); err != nil {
		t.Fatal(err)
	}
	said := h.Of("a7fa4da8-036c-4f75-8862-ee75c2e59f36")
	verdicts := said.Verdicts.Verdicts
	if len(verdicts) != 3 || verdicts[1].URL != "http://127.0.0.1:19102" || verdicts[1].Check != failover.CheckDown || verdicts[1].Reason == "" {
		t.Errorf("got verdicts %+v", verdicts)
	}
	if loads := said.Loads.Loads; len(loads) != 1 || loads[0].Upstream != "orders" || loads[0].Headroom < 4000 {
		t.Errorf("got loads %+v", loads)
	}
}

func TestBansOfTheLastReleaseAreRead(t *testing.T) {
	t.Parallel()
	now := time.Now()
	l := bans.NewList()
	if err := l.Merge(now, released(t, bansState)); err != nil {
		t.Fatal(err)
	}
	checkBan(t, l.All(now))

	snapshot, err := os.ReadFile("testdata/release/data/bans.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	written := time.Date(2026, 12, 23, 14, 35, 0, 0, time.UTC)
	kept := bans.NewList()
	if err := kept.Restore(written, snapshot); err != nil {
		t.Fatal(err)
	}
	checkBan(t, kept.All(written))
}

func checkBan(t *testing.T, all []bans.Ban) {
	t.Helper()
	if len(all) != 1 || all[0].Prefix != netip.MustParsePrefix("203.0.113.7/32") || all[0].Reason != "scrapes" {
		t.Errorf("got %+v", all)
	}
}
