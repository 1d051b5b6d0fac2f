package limits

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// alone is the Mesh of a node without peers, unless a test lists some for the ledger.
type alone struct {
	*Limiter
	id    datadir.Identity
	peers chan []books.Peer // holds the current list
	stop  func()
}

func (a *alone) Members() []Member {
	return []Member{{Name: "a", Member: quota.Member{ID: NodeID(a.id.ID), Incarnation: a.id.Incarnation}}}
}

func (a *alone) Send(string, []byte)                            {}
func (a *alone) RefusesConnection(context.Context, string) bool { return false }
func (a *alone) MayCreateSecret(time.Duration) bool             { return true }
func (a *alone) Push()                                          {}
func (a *alone) KnowsAllNodes() bool                            { return true }

func (a *alone) Call(context.Context, string, string, []byte) ([]byte, error) {
	return nil, context.Canceled
}

func (a *alone) Peers() []books.Peer {
	peers := <-a.peers
	a.peers <- peers
	return append([]books.Peer(nil), peers...)
}

func (a *alone) setPeers(peers ...books.Peer) {
	<-a.peers
	a.peers <- peers
}

func startAlone(t *testing.T, dir *datadir.Dir, incarnation uint32, l *quota.Limit) *alone {
	t.Helper()
	state, err := OpenState(dir, func() time.Time { return noon }, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	a := &alone{id: datadir.Identity{ID: "a", Node: "a", Incarnation: incarnation}, peers: make(chan []books.Peer, 1)}
	a.peers <- nil
	a.Limiter = newLimiter(a.id, a, state)
	a.Configure([]*quota.Limit{l})
	ctx, cancel := context.WithCancel(t.Context())
	go runWithMonitor(ctx, a.Limiter)
	a.stop = func() {
		cancel()
		<-a.ended
	}
	t.Cleanup(a.stop)
	return a
}

func (a *alone) serve(l *quota.Limit, requests int) {
	ask := quota.Cost{Limit: l, Key: a.Key(l, []byte("acme"))}
	for range requests {
		d := a.Take([]quota.Cost{ask})
		if d.Verdict == quota.Wait {
			d = a.Wait(d.Ticket, func() bool { return false })
		}
		if d.Verdict == quota.Allow {
			billing.Add(a, &ask, 1)
		}
	}
}

func (a *alone) wantBill(t *testing.T, l *quota.Limit, want int64, isComplete bool) {
	t.Helper()
	counts := a.CountsOf(billing.MonthAt(noon))
	got := counts.Of(l, a.Key(l, []byte("acme"))).Used
	if gap := counts.Gap(); got != want || (gap == "") != isComplete {
		t.Errorf("got %d and the gap %q, want %d and complete=%v", got, gap, want, isComplete)
	}
}

// asOlderRelease opens the file of limits as a release without a ledger does, and adds some use as its home would.
func asOlderRelease(t *testing.T, dir *datadir.Dir, l *quota.Limit, incarnation uint32, more int64) (found int64) {
	t.Helper()
	s := newState(func() time.Time { return noon })
	if err := s.file.Open(saved.Node{Dir: dir}); err != nil {
		t.Fatal(err)
	}
	key := (*quota.Secret)(s.MeshSecret()).KeyAt(l, []byte("acme"), noon)
	found = s.counts(billing.MonthAt(noon))[key].Used
	r := quota.Record{Key: key, Limit: l.RecordID(), Home: NodeID("a"), Incarnation: incarnation, Monthly: true, At: noon}
	r.Charged = more
	r.Taken = found + more
	s.AddRecords([]quota.Record{r})
	if err := s.file.Save(); err != nil {
		t.Fatal(err)
	}
	return found
}

func TestEachUpgradeAddsTheUseOfTheOlderReleaseOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		dir := openTestDir(t)
		var total int64
		for round := range uint32(3) {
			if found := asOlderRelease(t, dir, l, 3*round+1, 100); found != total {
				t.Fatalf("the older release finds %d requests, want %d", found, total)
			}
			a := startAlone(t, dir, 3*round+2, l)
			a.serve(l, 7)
			time.Sleep(time.Second)
			a.wantBill(t, l, total+107, false)
			time.Sleep(10 * time.Second)
			a.serve(l, 3)
			total += 110
			a.wantBill(t, l, total, true)
			a.stop()

			a = startAlone(t, dir, 3*round+3, l)
			a.wantBill(t, l, total, true)
			if records := a.state.records(); len(records) > 0 {
				t.Errorf("after the opening, the node keeps the records %+v", records)
			}
			a.stop()
		}
	})
}

func TestRequestsThatAreRefundedDuringTheOpeningAreNotBilled(t *testing.T) {
	for refundAfter := 250 * time.Millisecond; refundAfter < 12*time.Second; refundAfter += 500 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			l := monthly(1000)
			l.Refunds = true
			dir := openTestDir(t)
			asOlderRelease(t, dir, l, 1, 100)
			a := startAlone(t, dir, 2, l)
			a.serve(l, 10) // counted in advance
			time.Sleep(refundAfter)
			refund := quota.Cost{Limit: l, Key: a.Key(l, []byte("acme")), Charge: quota.ChargeBack}
			for range 10 {
				billing.Add(a, &refund, -1)
				a.Take([]quota.Cost{refund})
				time.Sleep(400 * time.Millisecond)
			}
			time.Sleep(30 * time.Second)
			counts := a.CountsOf(billing.MonthAt(noon))
			if got := counts.Of(l, refund.Key).Used; got > 100 || got < 90 || counts.Gap() != "" {
				t.Errorf("refund after %v: got %d and the gap %q, want 90 to 100", refundAfter, got, counts.Gap())
			}
		})
	}
}

func TestAnOlderNodeGetsTheCountsAndItsUseIsAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		a := startAlone(t, openTestDir(t), 1, l)
		a.serve(l, 40)
		time.Sleep(2 * time.Second)
		a.setPeers(books.Peer{Name: "old", ID: 2, IsAlive: true, IsOlder: true})
		time.Sleep(time.Minute)
		records := a.state.records()
		if len(records) != 1 || records[0].Taken != 40 || records[0].Charged != 0 {
			t.Fatalf("the older node gets %+v, want 40 requests that it does not add to its own", records)
		}
		theirs := records[0]
		theirs.Home = 2
		theirs.Charged = 25
		theirs.Taken = 65
		older := newState(a.state.now)
		older.AddRecords([]quota.Record{theirs})
		if err := a.state.Merge(older.Snapshot()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		a.wantBill(t, l, 65, false)
		a.setPeers()
		time.Sleep(10 * time.Second)
		a.wantBill(t, l, 65, true)
	})
}

// A home of 0.8.0 would add such requests to its own count of them.
func TestRecordsLeaveOutRequestsThatAnOlderHomeMayNotHaveRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		dir := openTestDir(t)
		a := startAlone(t, dir, 1, l)
		key := a.Key(l, []byte("acme"))
		a.serve(l, 120)
		time.Sleep(time.Minute + openingInterval/2)

		a.Count(l, key, 10) // the older home has charged these before this node knows its release
		time.Sleep(time.Second)
		a.setPeers(books.Peer{Name: "old", ID: 2, IsAlive: true, IsOlder: true})
		time.Sleep(9 * time.Second)
		if got := a.state.counts(billing.MonthAt(noon))[key].Used; got != 120 {
			t.Errorf("the older home first gets %d requests, want 120", got)
		}
		time.Sleep(time.Minute)
		if got := a.state.counts(billing.MonthAt(noon))[key].Used; got != 130 {
			t.Errorf("the older home later gets %d requests, want 130", got)
		}

		a.Count(l, key, 10)
		a.stop()
		if got := asOlderRelease(t, dir, l, 2, 0); got != 130 {
			t.Errorf("the file has %d requests, want 130", got)
		}
	})
}

func TestTokensThatNoRequestHasUsedStayOffTheBillAfterADowngrade(t *testing.T) {
	// The lease of a crashed node and a lost refund have this effect. A large amount also causes a hint.
	for _, lost := range []int64{7, 300, 880} {
		synctest.Test(t, func(t *testing.T) {
			l := monthly(1000)
			a := startAlone(t, openTestDir(t), 1, l)
			a.serve(l, 120)
			time.Sleep(5 * time.Second)
			a.Take([]quota.Cost{{Limit: l, Key: a.Key(l, []byte("acme")), Amount: lost, Charge: quota.ChargeAlways}})
			time.Sleep(5 * time.Second)

			a.setPeers(books.Peer{Name: "old", ID: 2, IsAlive: true, IsOlder: true})
			time.Sleep(5 * time.Second)
			a.serve(l, 5)
			time.Sleep(time.Minute)
			a.wantBill(t, l, 125, false)
			a.setPeers()
			time.Sleep(10 * time.Second)
			a.wantBill(t, l, 125, true)
		})
	}
}
