package bans

import (
	"context"
	_ "embed"
	"errors"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
)

func openDir(t *testing.T, path string) *datadir.Dir {
	t.Helper()
	dir, err := datadir.Open(path, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(dir.Close)
	return dir
}

// open returns the bans of a node that passes its changes on by push.
func open(t *testing.T, dir *datadir.Dir, push func()) *Bans {
	t.Helper()
	b, err := Open(Config{Node: "a", Now: time.Now, Push: push}, dir, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestABanHoldsAtOtherNodesUntilItEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		client, other := netip.MustParseAddr("192.0.2.7"), open(t, openDir(t, t.TempDir()), func() {})
		var here *Bans
		here = open(t, openDir(t, t.TempDir()), func() {
			data, _ := here.Changes(1 << 16)
			if err := other.Merge(data); err != nil {
				t.Error(err)
			}
		})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { other.Run(ctx) })
		defer running.Wait()
		defer stop()
		if _, err := here.Ban(api.BanRequest{CIDR: "192.0.2.0/24", For: "1m", Reason: "scrapes"}, "ops"); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if all := other.Bans(); !here.Contains(client) || !other.Contains(client) || len(all) != 1 || all[0].By != "ops" || all[0].Node != "a" {
			t.Errorf("the other node has %+v", all)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if other.Contains(client) || other.Count() != 0 {
			t.Errorf("%d bans after their end", other.Count())
		}
	})
}

func TestBansOutliveARestartAndLiftedOnesDoNot(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	dir := openDir(t, path)
	b := open(t, dir, func() {})
	for _, cidr := range []string{"192.0.2.7", "192.0.2.8"} {
		if _, err := b.Ban(api.BanRequest{CIDR: cidr, For: "1h"}, "ops"); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.Unban("192.0.2.8", "ops"); err != nil {
		t.Fatal(err)
	}
	dir.Close()
	again := open(t, openDir(t, path), func() {})
	if all := again.Bans(); len(all) != 1 || all[0].CIDR != "192.0.2.7/32" || !again.Contains(netip.MustParseAddr("192.0.2.7")) {
		t.Errorf("got %+v", all)
	}
}

//go:embed testdata/bans.snapshot.release
var releasedFile []byte

func TestTheFileOfTheLastReleaseIsRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // it is before the file was written
		dir := openDir(t, t.TempDir())
		if err := dir.Write(file, releasedFile); err != nil {
			t.Fatal(err)
		}
		all := open(t, dir, func() {}).Bans()
		if len(all) != 2 || all[0].CIDR != "192.0.2.7/32" || all[0].Reason != "scans" || all[1].CIDR != "198.51.100.0/24" {
			t.Errorf("got %+v", all)
		}
	})
}

func TestABanThatCannotBeIsRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	b := open(t, openDir(t, t.TempDir()), func() { t.Error("sent to the mesh") })
	for _, ask := range []api.BanRequest{{CIDR: "192.0.2", For: "1h"}, {CIDR: "192.0.2.7", For: "soon"}, {CIDR: "192.0.2.7", For: "-1h"}} {
		_, err := b.Ban(ask, "ops")
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != 422 {
			t.Errorf("%+v: %v", ask, err)
		}
	}
	_, err := b.Unban("192.0.2.7", "ops")
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != 404 {
		t.Errorf("no such ban: %v", err)
	}
}
