package node

import (
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/bans"
)

func TestBansOfTheLastReleaseAreRead(t *testing.T) {
	t.Parallel()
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
