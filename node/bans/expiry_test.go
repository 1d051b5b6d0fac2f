package bans_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/bans"
)

const day = 24 * time.Hour

// restartDaily restarts l on each of the days after start. Each process sets a ban for an hour.
func restartDaily(t *testing.T, l *bans.List, days int) (last *bans.List, now time.Time) {
	t.Helper()
	for i := range days {
		now, last = start.Add(time.Duration(i+1)*day), bans.NewList()
		l.Expire(now)
		if err := last.Restore(now, l.Snapshot(now)); err != nil {
			t.Fatal(err)
		}
		put(t, last, now, fmt.Sprintf("10.0.%d.%d", i>>8, i&255), time.Hour)
		l = last
	}
	now = now.Add(time.Hour)
	last.Expire(now)
	return last, now
}

func TestRestartsLeaveNothing(t *testing.T) {
	early, now := restartDaily(t, bans.NewList(), 2)
	late, _ := restartDaily(t, bans.NewList(), 1000)
	if first, last := len(early.Snapshot(now)), len(late.Snapshot(now)); last > first+2 { // the IDs differ in length
		t.Errorf("a snapshot has %d bytes after 2 restarts, and %d bytes after 1,000", first, last)
	}
}

func TestALiftedBanDoesNotComeBackFromASuspendedNode(t *testing.T) {
	for _, days := range []int{2, 10, 11, 400} { // before and after the ban would have ended
		mesh, suspended, newcomer := bans.NewList(), bans.NewList(), bans.NewList()
		put(t, mesh, start, "192.0.2.1", 10*day)
		tell(t, start, mesh, suspended)
		mesh.Remove(start, prefix("192.0.2.1"))
		mesh, now := restartDaily(t, mesh, days)
		tell(t, now, mesh, newcomer)

		stale := suspended.Snapshot(start) // no time has passed for the suspended node
		resumed := bans.NewList()
		for _, l := range []*bans.List{resumed, mesh, newcomer} {
			if err := l.Merge(now, stale); err != nil {
				t.Fatal(err)
			}
		}
		tell(t, now, newcomer, resumed)
		for name, l := range map[string]*bans.List{"the mesh": mesh, "a new node": newcomer, "the suspended node": resumed} {
			if got := names(l, now); got != nil || !bytes.Equal(l.Digest(), mesh.Digest()) {
				t.Errorf("after %d days, %s has the bans %v or another digest", days, name, got)
			}
		}
	}
}

func TestAWrongClockEndsNoBanOfOtherNodes(t *testing.T) {
	wrong, now := restartDaily(t, bans.NewList(), 5) // its clock is five days ahead
	right, other := bans.NewList(), bans.NewList()
	put(t, right, start, "192.0.2.1", time.Hour)
	exchange := func(fromNow time.Time, from *bans.List, toNow time.Time, to *bans.List) {
		delta, err := from.Delta(fromNow, to.Digest())
		if err != nil || to.Merge(toNow, delta) != nil {
			t.Fatal("the exchange has failed")
		}
	}
	for range 2 {
		exchange(start, right, now, wrong)
		exchange(now, wrong, start, right)
		exchange(now, wrong, start, other)
		tell(t, start, right, other)
	}
	for _, l := range []*bans.List{right, other} {
		if got := names(l, start); !slices.Equal(got, []string{"192.0.2.1/32"}) {
			t.Errorf("got %v", got)
		}
	}
}

func TestANodeKeepsItsBansWhenItsClockIsAhead(t *testing.T) {
	right, wrong, now := bans.NewList(), bans.NewList(), start.Add(365*day)
	put(t, right, start, "192.0.2.1", time.Hour)
	if err := wrong.Merge(now, right.Snapshot(start)); err != nil {
		t.Fatal(err)
	}
	put(t, wrong, now, "192.0.2.2", time.Hour)
	if got := names(wrong, now); len(got) != 2 {
		t.Errorf("got %v", got)
	}
}
