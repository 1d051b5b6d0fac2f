package gossip

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/meshgw/meshgw/gossip/wire"
)

func TestTheAddressIsWrongAfterTwoFailedChecks(t *testing.T) {
	from, now := netip.MustParseAddr("10.0.0.7"), time.Unix(1000, 0)
	var h hintStore
	for i, tt := range []struct {
		after   time.Duration
		reached bool
		wrong   bool
	}{
		{0, false, false}, // that peer may be cut off
		{time.Second, false, true},
		{2 * time.Second, true, false},
		{3 * time.Second, false, false},
		{4 * time.Second, false, false}, // another peer has just reached it
		{2*time.Second + callerExpiry, false, true},
	} {
		if got := h.recordCheck(tt.reached, from, now.Add(tt.after)); got != tt.wrong {
			t.Errorf("check %d, reached %v: wrong = %v", i, tt.reached, got)
		}
	}
	if h.seenByPeers != from {
		t.Errorf("the next address is %v, want %v", h.seenByPeers, from)
	}
}

func TestANodeOfALargeMeshRemembersTheSamePeers(t *testing.T) {
	var k knownPeers
	k.load(nil)
	names := func(at time.Time) (all []string) {
		for i := range 300 {
			k.record(Member{Name: fmt.Sprint(i), Status: serf.StatusAlive.String()}, at)
		}
		k.trim()
		for _, p := range k.all() {
			all = append(all, p.Name)
		}
		return all
	}
	now := time.Unix(1000, 0)
	if first, later := names(now), names(now.Add(time.Second)); len(first) != maxKnownPeers || !slices.Equal(first, later) {
		t.Errorf("got %d peers, and others a second later; want the same %d", len(first), maxKnownPeers)
	}
}

func TestKnownPeersKeepThoseThatMayReturn(t *testing.T) {
	now := time.Unix(1000, 0)
	var k knownPeers
	k.load(nil)
	record := func(name string, status serf.MemberStatus, at time.Time) {
		k.record(Member{Name: name, Addr: "10.0.0.1:7946", Status: status.String()}, at)
	}
	record("left", serf.StatusAlive, now)
	record("left", serf.StatusLeft, now)
	record("leaving", serf.StatusLeaving, now)
	for i := range maxKnownPeers - 1 { // one too many
		record(fmt.Sprint(i), serf.StatusAlive, now.Add(-time.Minute))
	}
	k.trim()
	if k.contains("left") || !k.contains("leaving") || len(k.all()) != maxKnownPeers {
		t.Errorf("got %d peers, want %d without the one that left", len(k.all()), maxKnownPeers)
	}
	record("0", serf.StatusLeft, now)
	record("0", serf.StatusLeft, now.Add(missingWindow))
	if !k.contains("0") {
		t.Error("a peer that left is forgotten too early")
	}
	record("0", serf.StatusLeft, now.Add(missingWindow+1))
	if k.contains("0") {
		t.Error("a peer that left is remembered for ever")
	}
}

func TestACallerIsUnreachableOnceItCallsAfterAFailedCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCallerChecks()
		caller := wire.IdentityRequest{Identity: wire.Identity{Name: "b", RunID: "1"}, Advertised: "172.17.0.1:7946"}
		c.record(caller, "10.0.0.2", time.Now())
		c.setResult(caller, wire.ReachedNo)
		if got := c.unreachable(time.Now()); len(got) != 0 {
			t.Errorf("got %+v: it may have died", got)
		}
		want := UnreachableCaller{Name: "b", Addr: "172.17.0.1:7946", From: "10.0.0.2"}
		for range 3 { // further failed checks change nothing
			time.Sleep(time.Second)
			if reached := c.record(caller, "10.0.0.2", time.Now()); reached != wire.ReachedNo {
				t.Errorf("the caller is told %q", reached)
			}
			time.Sleep(time.Second)
			c.setResult(caller, wire.ReachedNo)
			if got := c.unreachable(time.Now()); len(got) != 1 || got[0] != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
		time.Sleep(callerExpiry)
		if got := c.unreachable(time.Now()); len(got) != 0 || len(c.byName) != 0 {
			t.Errorf("got %+v a minute later", got)
		}
	})
}
