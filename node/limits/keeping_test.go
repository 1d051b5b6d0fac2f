package limits

import (
	_ "embed"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/quota"
)

var noon = time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)

func daily() *quota.Limit {
	return &quota.Limit{Name: "day", Rate: 100.0 / 86400, Burst: 100, Hold: quota.HoldAuto, Isolated: 0.5}
}

// stateOf returns a State that knows l. Its clock is *now.
func stateOf(now *time.Time, l *quota.Limit) *State {
	s := newState(func() time.Time { return *now })
	s.SetQuotas([]*quota.Limit{l})
	return s
}

func usageOf(l *quota.Limit, key, taken int, at time.Time) quota.Record {
	return quota.Record{Key: quota.Key(key), Limit: l.RecordID(), Home: 1, Incarnation: 1, Charged: int64(taken), Taken: int64(taken), At: at}
}

func TestUsageThatHasRefilledIsDroppedAndRefused(t *testing.T) {
	now, l := noon, daily()
	a, b := stateOf(&now, l), stateOf(&now, l)
	a.AddRecords([]quota.Record{usageOf(l, 1, 1, now), usageOf(l, 2, 100, now)})
	if err := b.Merge(a.Snapshot()); err != nil {
		t.Fatal(err)
	}
	now = now.Add(time.Hour) // one token refills in 14 minutes
	a.Sweep()
	if left := a.records(); len(left) != 1 || left[0].Key != 2 {
		t.Errorf("kept %+v", left)
	}
	if err := a.Merge(b.Snapshot()); err != nil || len(a.records()) != 1 {
		t.Errorf("a late peer brought back what has ended: %+v, %v", a.records(), err)
	}
	now = now.Add(24 * time.Hour)
	a.Sweep()
	if len(a.records()) != 0 || len(a.Snapshot()) != 0 {
		t.Errorf("after a day there is still %+v, %d bytes", a.records(), len(a.Snapshot()))
	}
}

func TestUsageOfAnUnknownLimitIsKeptForADay(t *testing.T) {
	now, l := noon, daily()
	a := stateOf(&now, &quota.Limit{Name: "other", Rate: 1, Burst: 1000})
	a.AddRecords([]quota.Record{usageOf(l, 1, 1, now)})
	now = now.Add(24 * time.Hour)
	a.Sweep()
	if len(a.records()) != 1 {
		t.Error("dropped too early")
	}
	now = now.Add(2 * time.Hour)
	a.Sweep()
	if len(a.records()) != 0 {
		t.Error("kept for ever")
	}
}

func TestWhoIsNearestToTheLimitIsKeptLongest(t *testing.T) {
	now, l := noon, daily()
	a := stateOf(&now, l)
	records := []quota.Record{usageOf(l, 1, 99, now)}
	for i := range maxRecords {
		records = append(records, usageOf(l, 2+i, 1+i%50, now))
	}
	a.AddRecords(records)
	dropped := a.Sweep()
	left, least := 0, int64(100)
	for _, r := range a.records() {
		least = min(least, r.Taken)
		left++
		if r.Key == 1 {
			records = nil
		}
	}
	if records != nil || left > maxRecords || left+len(dropped) != maxRecords+1 {
		t.Errorf("%d left, %d dropped, the heaviest user is gone: %v", left, len(dropped), records != nil)
	}
	for _, r := range dropped {
		if r.Taken > least {
			t.Fatalf("a user of %d was dropped and one of %d kept", r.Taken, least)
		}
	}
	limiter := &Limiter{state: a}
	if keys, most := limiter.Remembered(); keys != most {
		t.Errorf("%d of %d keys: nobody is told that there was no room", keys, most)
	}
	if again := a.Sweep(); again != nil {
		t.Errorf("%d more were dropped", len(again))
	}
}

//go:embed testdata/limits.snapshot.release
var releasedFile []byte

func TestTheFileOfTheLastReleaseIsRead(t *testing.T) {
	written := time.Date(2026, 12, 24, 11, 55, 0, 0, time.UTC)
	for after, want := range map[time.Duration]int{0: 4, 5 * time.Hour: 3, 26 * time.Hour: 0} { // three used 30 of 100/d, one 40 of 10/h
		now := written.Add(after)
		dir := openTestDir(t)
		if err := dir.Write(stateFile, releasedFile); err != nil {
			t.Fatal(err)
		}
		s, err := OpenState(dir, func() time.Time { return now }, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		s.SetQuotas([]*quota.Limit{daily(), {Name: "long", Rate: 10.0 / 3600, Burst: 1000}})
		s.Sweep()
		if got := s.records(); len(got) != want {
			t.Errorf("after %v: %+v, want %d", after, got, want)
		}
		if !s.secretKnown {
			t.Error("the secret is lost, and with it all usage")
		}
	}
}

func TestNothingIsLeftOfARush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, l := &network{}, &quota.Limit{Name: "hour", Rate: 100.0 / 3600, Burst: 100, Hold: quota.HoldAuto, Isolated: 0.5}
		a := net.add(t, "a", openTestDir(t))
		stop := net.start(l)
		defer stop()
		for i := range 20_000 {
			asks := []quota.Cost{{Limit: l, Key: a.Key(l, fmt.Append(nil, i))}}
			if d := a.Take(asks); d.Verdict == quota.Wait {
				a.Wait(d.Ticket, func() bool { return false }, nil)
			}
		}
		time.Sleep(2 * recordsInterval)
		if n := len(a.state.records()); n < 19_000 {
			t.Fatalf("only %d users were recorded", n)
		}
		time.Sleep(2 * endInterval)
		if n := len(a.state.records()) + len(a.engine.Records(nil)); n > 0 {
			t.Errorf("%d records are left", n)
		}
	})
}

func TestAChangeOfALargeTableIsPushedByItself(t *testing.T) {
	now, l := noon, daily()
	a := stateOf(&now, l)
	for i := range 60_001 {
		a.AddRecords([]quota.Record{usageOf(l, i, 1, now)})
	}
	a.SkipChanges(0)
	a.AddRecords([]quota.Record{usageOf(l, 7, 2, now)})
	data, oversized := a.Changes(1000)
	b := stateOf(&now, l)
	if err := b.Merge(data); err != nil || oversized || len(b.records()) != 1 {
		t.Errorf("got %+v, oversized %v, error %v; want the changed record", b.records(), oversized, err)
	}
}

func TestAResetOutlastsTheRecordsThatItHasMadeVoid(t *testing.T) {
	now, l := noon, daily()
	a := stateOf(&now, l)
	a.AddRecords([]quota.Record{usageOf(l, 1, 200, now), {Key: 1, Limit: l.RecordID(), Charged: 1, Taken: -200, At: now}})
	now = now.Add(47 * time.Hour)
	a.Sweep()
	if len(a.records()) != 2 {
		t.Errorf("kept %+v, want the record and the reset", a.records())
	}
	now = now.Add(2 * time.Hour)
	if dropped := a.Sweep(); len(dropped) != 1 || len(a.records()) != 0 {
		t.Errorf("dropped %+v and kept %+v, want the reset to be dropped", dropped, a.records())
	}
}

func TestATenthOfAQuotaIsSentEarlyInAtMostTwoPushesASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, l := &network{}, daily()
		a := net.add(t, "a", openTestDir(t))
		defer net.start(l)()
		// The key's own turn would add a record, so the requests begin just after it.
		turn := time.Duration(uint64(a.Key(l, nil))%recordsTurns) * (recordsInterval / recordsTurns)
		time.Sleep(recordsInterval - settledAfter + turn + time.Millisecond)
		var taken []int64 // by each record that was sent
		for range 100 {
			a.offer(l)
			time.Sleep(20 * time.Millisecond)
			for _, r := range a.state.records() {
				taken = append(taken, r.Taken)
			}
		}
		taken = slices.Compact(taken)
		if len(taken) != 4 || taken[0] < 10 || taken[0] > 12 {
			t.Errorf("the records of two seconds show %v, want four, of which the first shows a tenth", taken)
		}
	})
}

// BenchmarkPushOfTwentyRecords measures the work of the sender and of one receiver. The size of the table should hardly
// matter.
func BenchmarkPushOfTwentyRecords(b *testing.B) {
	for _, keys := range []int{1000, maxRecords} {
		b.Run(fmt.Sprint(keys, " keys"), func(b *testing.B) {
			now, l := noon, daily()
			sender, receiver := stateOf(&now, l), stateOf(&now, l)
			for _, s := range []*State{sender, receiver} {
				for i := range keys {
					s.AddRecords([]quota.Record{usageOf(l, i, 1, now)})
				}
				s.SkipChanges(0)
				s.Digest()
			}
			b.ReportAllocs()
			sent := 0
			for used := 2; b.Loop(); used++ {
				for i := range 20 {
					sender.AddRecords([]quota.Record{usageOf(l, (used*20+i)%keys, used, now)})
				}
				data, _ := sender.Changes(4096)
				if err := receiver.Merge(data); err != nil {
					b.Fatal(err)
				}
				receiver.takeFresh()
				receiver.SkipChanges(0)
				sent = len(data)
			}
			b.ReportMetric(float64(sent), "bytes/push")
		})
	}
}

func TestRecordsOfModestClientsDoNotMakeReplicasDiffer(t *testing.T) {
	now := noon
	l := &quota.Limit{Name: "hour", Rate: 5000.0 / 3600, Burst: 5000}
	a, b := stateOf(&now, l), stateOf(&now, l)
	for charged, taken := range []int{0, 1, 0} {
		r := usageOf(l, 1, taken, now)
		r.Charged = int64(charged + 1)
		a.AddRecords([]quota.Record{r})
		if err := b.Merge(a.Snapshot()); err != nil || !slices.Equal(a.Digest(), b.Digest()) {
			t.Errorf("after %+v, the home has %+v and its peer %+v (error: %v)", r, a.records(), b.records(), err)
		}
		now = now.Add(recordsInterval)
	}
}

func TestARefundReplacesTheRecordOfItsReservation(t *testing.T) {
	now, l := noon, daily()
	s := stateOf(&now, l)
	s.AddRecords([]quota.Record{usageOf(l, 1, 50, now), usageOf(l, 1, 0, now)})
	if got := s.records(); len(got) != 1 || got[0].Taken != 0 {
		t.Errorf("got %+v, want a record without use", got)
	}
}
