package limits

import (
	"context"
	_ "embed"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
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

func (*alone) Region() string { return "" }

func (*alone) SendToService(_, _ string, _ []byte) {}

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
	if err := dir.WriteJSON("identity.json", a.id); err != nil {
		t.Fatal(err)
	}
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
			d = a.Wait(d.Ticket, func() bool { return false }, nil)
		}
		if d.Verdict == quota.Allow {
			billing.Add(a, &ask, 1)
		}
	}
}

func (a *alone) wantBill(t *testing.T, l *quota.Limit, want int64, isComplete bool) {
	t.Helper()
	got := a.Used(l, a.Key(l, []byte("acme")))
	if gap := a.Gap(billing.MonthAt(noon)); got != want || (gap == "") != isComplete {
		t.Errorf("got %d and the gap %q, want %d and complete=%v", got, gap, want, isComplete)
	}
}

// homeRecord returns a record of the tenant acme, as a home of an earlier release has written it.
func homeRecord(a *alone, l *quota.Limit, home quota.NodeID, taken int64) quota.Record {
	key := a.Key(l, []byte("acme"))
	return quota.Record{Key: key, Limit: l.RecordID(), Home: home, Incarnation: 1, Monthly: true, Taken: taken, At: noon}
}

func encodeRecords(records ...quota.Record) (data []byte) {
	for _, r := range records {
		data = crdt.Entry{Key: recordKey(&r), Version: 1, Value: r.Append(nil)}.Append(data)
	}
	return data
}

// storeRecords adds records to the file of a stopped node.
func storeRecords(t *testing.T, dir *datadir.Dir, records ...quota.Record) {
	t.Helper()
	s := newState(time.Now)
	if err := errors.Join(s.file.Open(saved.Node{Dir: dir}), s.restore(encodeRecords(records...)), s.file.Save()); err != nil {
		t.Fatal(err)
	}
}

// readOnly fails the test if a file is written.
type readOnly struct {
	saved.Dir
	t *testing.T
}

func (d readOnly) Write(name string, _ []byte) error {
	d.t.Errorf("%s is written although there is nothing to migrate", name)
	return nil
}

// migrateAndStart migrates a directory, checks that a second run writes nothing, and starts the node.
func migrateAndStart(t *testing.T, dir *datadir.Dir, l *quota.Limit) *alone {
	t.Helper()
	if err := errors.Join(MigrateMonthlyCounts(dir, "a"), MigrateMonthlyCounts(readOnly{dir, t}, "a")); err != nil {
		t.Fatal(err)
	}
	return startAlone(t, dir, 2, l)
}

// stoppedAfter returns a node that has served some requests in its first incarnation, and its directory.
func stoppedAfter(t *testing.T, l *quota.Limit, requests int, messages ...[]byte) (*alone, *datadir.Dir) {
	t.Helper()
	dir := openTestDir(t)
	a := startAlone(t, dir, 1, l)
	a.state.MeshSecret()
	a.serve(l, requests)
	for _, m := range messages {
		if err := a.state.books.Merge(m); err != nil {
			t.Fatal(err)
		}
	}
	a.stop()
	return a, dir
}

// awaitsOpening is the message with which a node of 0.9.0 announces that it has found counts of 0.8.0.
var awaitsOpening = protowire.AppendVarint(protowire.AppendTag(nil, 6, protowire.VarintType), 1)

func TestEachKeyOpensWithItsLargestRecordAndKeepsItsQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(100)
		a, dir := stoppedAfter(t, l, 0)
		storeRecords(t, dir, homeRecord(a, l, 2, 40), homeRecord(a, l, 3, 90), homeRecord(a, l, 4, 60))
		a = migrateAndStart(t, dir, l)
		a.wantBill(t, l, 90, true)
		a.serve(l, 30)
		a.wantBill(t, l, 100, true)
	})
}

func TestAKeyOpensWithItsUseSinceTheLastReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		a, dir := stoppedAfter(t, l, 0)
		void := homeRecord(a, l, 2, 900)
		void.At = noon.Add(-time.Hour)
		reset := quota.Record{Key: void.Key, Limit: void.Limit, Monthly: true, Charged: 1, Taken: -900, At: void.At}
		storeRecords(t, dir, void, reset, homeRecord(a, l, 3, 7))
		migrateAndStart(t, dir, l).wantBill(t, l, 7, true)
	})
}

func TestTheCountsThat090HasCopiedFromItsLedgerAreNotAddedAgain(t *testing.T) {
	for _, losesLedger := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			l := monthly(1000)
			stopped, dir := stoppedAfter(t, l, 40)
			storeRecords(t, dir, homeRecord(stopped, l, ledgerHome, 40))
			if losesLedger {
				dir.Remove("ledger.snapshot")
				dir.Remove("ledger.journal.snapshot")
			}
			a := migrateAndStart(t, dir, l)
			if err := fetch(a.state.books, stopped.state.books); err != nil { // as from a peer
				t.Fatal(err)
			}
			a.wantBill(t, l, 40, true)
		})
	}
}

// Release 0.8.0 saves such a backup after a downgrade.
func TestABackupWithoutALedgerKeepsTheCountsThat090HasCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		stopped, dir := stoppedAfter(t, l, 40)
		storeRecords(t, dir, homeRecord(stopped, l, ledgerHome, 40))
		dir.Remove("ledger.snapshot")
		dir.Remove("ledger.journal.snapshot")
		if err := MigrateMonthlyCounts(dir, ""); err != nil {
			t.Fatal(err)
		}
		migrateAndStart(t, dir, l).wantBill(t, l, 40, true)
	})
}

func TestABillStaysIncompleteAfterAnOlderMemberUntilTheOperatorAcceptsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		dir := openTestDir(t)
		a := startAlone(t, dir, 1, l)
		a.state.MeshSecret()
		upgraded := books.Peer{Name: "older", ID: 3, IsAlive: true}
		older := upgraded
		older.IsOlder = true
		for incarnation := range uint32(2) { // the member returns after the operator has accepted the first gap
			a.setPeers(older)
			time.Sleep(2 * time.Second)
			if lost := a.state.books.LostNodes(a.Peers()); len(lost) > 0 {
				t.Errorf("%v can be removed while it runs the older release", lost)
			}
			a.stop()
			a = startAlone(t, dir, 2+incarnation, l)
			a.setPeers(upgraded)
			a.wantBill(t, l, 0, false)
			if lost := a.state.books.LostNodes(a.Peers()); !slices.Equal(lost, []string{"older"}) {
				t.Errorf("got the lost nodes %v, want the older member", lost)
			}
			a.state.books.EndNode("older", a.Peers())
			a.wantBill(t, l, 0, true)
		}
	})
}

// The records of 0.8.0 include the requests that 0.9.0 has served beside it, and so do the batches of 0.9.0.
func TestABillIsNotCompleteIfADirectoryOf080HasSkipped090InAMeshOf090(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		stopped, dir := stoppedAfter(t, l, 0)
		dir.Remove("ledger.snapshot")
		dir.Remove("ledger.journal.snapshot")
		storeRecords(t, dir, homeRecord(stopped, l, 2, 100))
		a := migrateAndStart(t, dir, l)
		a.wantBill(t, l, 100, true)
		if lost := a.state.books.LostNodes(nil); len(lost) > 0 {
			t.Errorf("got the lost nodes %v, although 0.9.0 has never run", lost)
		}
		if err := a.state.books.Merge(awaitsOpening); err != nil {
			t.Fatal(err)
		}
		a.wantBill(t, l, 100, false)
		a.state.books.EndNode("a", nil)
		a.wantBill(t, l, 100, true)
	})
}

// The ledger of such a directory lacks the batches that its peers have sealed since the downgrade.
func TestABillIsNotCompleteIfADowngradedDirectoryHasSkipped090(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		stopped, dir := stoppedAfter(t, l, 20, awaitsOpening)
		stopped.id.Incarnation++
		if err := dir.WriteJSON("identity.json", stopped.id); err != nil {
			t.Fatal(err)
		}
		storeRecords(t, dir, homeRecord(stopped, l, 2, 55))
		a := migrateAndStart(t, dir, l)
		a.wantBill(t, l, 55, false)
		a.state.books.EndNode("a", nil)
		a.wantBill(t, l, 55, true)
	})
}

func TestTheMonthlyRecordsThat090GossipsAreIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		a := startAlone(t, openTestDir(t), 1, l)
		a.serve(l, 40)
		if err := a.state.Merge(encodeRecords(homeRecord(a, l, ledgerHome, 1000), homeRecord(a, l, 2, 1000))); err != nil {
			t.Errorf("the records are rejected: %v", err)
		}
		time.Sleep(time.Second)
		a.serve(l, 5)
		a.wantBill(t, l, 45, true)
		if records := a.state.records(); len(records) > 0 || a.Stats().Malformed > 0 {
			t.Errorf("got the records %+v and %d malformed datagrams, want none", records, a.Stats().Malformed)
		}
	})
}

func TestTheMigrationFinishesAnOpeningThat090Awaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		a, dir := stoppedAfter(t, l, 7, awaitsOpening)
		storeRecords(t, dir, homeRecord(a, l, 2, 100), homeRecord(a, l, a.self, 107))
		a = migrateAndStart(t, dir, l)
		a.serve(l, 3)
		a.wantBill(t, l, 110, true)
	})
}

func TestTheRecordsThat090HasLeftAfterItsOpeningAreNotBilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		a, dir := stoppedAfter(t, l, 7)
		storeRecords(t, dir, homeRecord(a, l, a.self, 20))
		migrateAndStart(t, dir, l).wantBill(t, l, 7, true)
	})
}

func TestABillIsIncompleteWhileAnEarlierReleaseHoldsCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		a := startAlone(t, openTestDir(t), 1, l)
		a.setPeers(books.Peer{Name: "older", ID: 3, IsAlive: true, IsOlder: true})
		a.wantBill(t, l, 0, false)
		a.setPeers()
		a.wantBill(t, l, 0, true)
	})
}

func TestTheOrderInWhichNodesMigrateTheirCopiesDoesNotMatter(t *testing.T) {
	for _, copies := range [][]int64{{100, 80, 90}, {80, 90, 100}, {90, 100, 80}} {
		synctest.Test(t, func(t *testing.T) {
			l := monthly(1000)
			first, _ := stoppedAfter(t, l, 0)
			var nodes []*alone
			for _, taken := range copies {
				dir := openTestDir(t)
				if err := dir.Write(stateFile, first.state.fileSnapshot()); err != nil {
					t.Fatal(err)
				}
				storeRecords(t, dir, homeRecord(first, l, 2, taken))
				a := migrateAndStart(t, dir, l)
				a.serve(l, 5)
				time.Sleep(2 * time.Second)
				for _, other := range nodes {
					if err := errors.Join(fetch(a.state.books, other.state.books), fetch(other.state.books, a.state.books)); err != nil {
						t.Fatal(err)
					}
				}
				nodes = append(nodes, a)
			}
			for _, a := range nodes {
				a.wantBill(t, l, 115, true)
			}
		})
	}
}

func TestAMigrationThatHasOnlyWrittenTheLedgerCanBeRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		a, dir := stoppedAfter(t, l, 7)
		record := homeRecord(a, l, 2, 107)
		storeRecords(t, dir, record)
		if err := MigrateMonthlyCounts(dir, "a"); err != nil {
			t.Fatal(err)
		}
		storeRecords(t, dir, record)
		migrateAndStart(t, dir, l).wantBill(t, l, 107, true)
	})
}

func TestADamagedLedgerGetsNoOpeningBalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		stopped, dir := stoppedAfter(t, l, 7)
		storeRecords(t, dir, homeRecord(stopped, l, stopped.self, 7))
		dir.Remove("ledger.journal.snapshot")
		if err := dir.Write("ledger.snapshot", nil); err != nil {
			t.Fatal(err)
		}
		a := migrateAndStart(t, dir, l)
		if err := fetch(a.state.books, stopped.state.books); err != nil {
			t.Fatal(err)
		}
		a.wantBill(t, l, 7, false)
	})
}

// In this file, one tenant has used 30 of the 1,000 monthly requests of the limit "calls".
//
//go:embed testdata/limits.snapshot.0.7.0
var releasedMonth []byte

func TestTheMonthlyCountsOfRelease070AreMigrated(t *testing.T) {
	dir := openTestDir(t)
	if err := errors.Join(dir.Write(stateFile, releasedMonth), MigrateMonthlyCounts(dir, "a")); err != nil {
		t.Fatal(err)
	}
	endOfMonth := time.Date(2027, 1, 31, 23, 0, 0, 0, time.UTC)
	s, err := OpenState(dir, func() time.Time { return endOfMonth }, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	limit := (&quota.Limit{Name: "calls", Monthly: true}).RecordID()
	if got := slices.Collect(s.books.InUse); len(got) != 1 || got[0].Limit != limit || got[0].Amount != 30 {
		t.Errorf("got %+v, want 30 requests of the limit calls", got)
	}
}
