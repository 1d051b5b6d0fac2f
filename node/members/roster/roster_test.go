package roster_test

import (
	"math"
	"reflect"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/node/members/roster"
)

var sample = roster.Report{
	Name: "eu-1", Region: "eu", Zone: "a", Weight: 100, Build: "v1", StartedAt: 1_700_000_000_000, Phase: roster.Serving,
	Listen:    roster.Listen{HTTP: "10.0.0.1:8080", Admin: "127.0.0.1:9901", Gossip: "10.0.0.1:7946", RPC: "127.0.0.1:7373"},
	Listeners: "http,internal", Authority: "https://acme.example.com/directory",
	Load:   roster.Load{CPU: 0.25, Inflight: 12, RequestsPerSecond: 1500},
	Routes: roster.Routes{Version: 7, Digest: "abc", AppliedAt: 1_700_000_000_001, Held: 2, HeldReason: "why", Refused: "an error", Brings: 1, File: "/routes.yaml", SetAside: "8@eu-2"},
}

func send(t *testing.T, from, to *roster.Roster) {
	t.Helper()
	delta, err := from.Delta(to.Digest())
	if err != nil {
		t.Fatal(err)
	}
	if err := to.Merge(delta); err != nil {
		t.Fatal(err)
	}
}

func TestEveryFieldArrivesUnchanged(t *testing.T) {
	a, b := roster.New("id-a", 3), roster.New("id-b", 1)
	a.SetSelf(sample)
	send(t, a, b)
	want := sample
	want.ID, want.Incarnation = "id-a", 3
	if got, ok := b.ByName("eu-1"); !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
	if a.SetSelf(sample) {
		t.Error("the same report again counts as a change")
	}
}

func TestARestartSupersedesEarlierReports(t *testing.T) {
	peer := roster.New("id-b", 1)
	before := roster.New("id-a", 1)
	for i := range 1000 {
		n := sample
		n.Load.Inflight = i
		before.SetSelf(n)
	}
	send(t, before, peer)
	after := roster.New("id-a", 2)
	n := sample
	n.Region = "us"
	after.SetSelf(n)
	send(t, after, peer)
	send(t, before, peer)
	if got, _ := peer.ByName("eu-1"); got.Region != "us" {
		t.Errorf("got region %s, want that of the last incarnation", got.Region)
	}
}

func TestADeletedNodeReturnsOnlyWithItsNextReport(t *testing.T) {
	a, b := roster.New("id-a", 1), roster.New("id-b", 1)
	a.SetSelf(sample)
	send(t, a, b)
	b.Delete("id-a")
	if len(b.Nodes()) != 0 {
		t.Fatal("not deleted")
	}
	send(t, a, b)
	if len(b.Nodes()) != 0 {
		t.Fatal("an old report brought it back")
	}
	n := sample
	n.Weight = 50
	send(t, b, a)
	a.SetSelf(n)
	send(t, a, b)
	if len(b.Nodes()) != 1 {
		t.Error("its next report did not")
	}
}

func TestANodeNoticesThatItsReportWasDeleted(t *testing.T) {
	a, b := roster.New("id-a", 1), roster.New("id-b", 1)
	if a.HasSelf() {
		t.Error("it has not reported yet")
	}
	a.SetSelf(sample)
	send(t, a, b)
	b.Delete("id-a")
	send(t, b, a)
	if a.HasSelf() {
		t.Error("its report was deleted, and it does not notice")
	}
	a.SetSelf(sample)
	send(t, a, b)
	if _, back := b.ByName("eu-1"); !a.HasSelf() || !back {
		t.Error("its report does not bring it back")
	}
}

func TestUnknownFieldsOfNewerNodesAreForwarded(t *testing.T) {
	a, b, c := roster.New("id-a", 1), roster.New("id-b", 1), roster.New("id-c", 1)
	a.SetSelf(sample)
	whole, _ := a.Delta(nil)
	newer := crdt.NewMap(crdt.Bounds{Entries: 10, Key: 64, Value: 4096}, func(string, []byte) error { return nil })
	if _, err := newer.Merge(whole); err != nil {
		t.Fatal(err)
	}
	value, _ := newer.Get("id-a")
	value = protowire.AppendString(protowire.AppendTag(value, 999, protowire.BytesType), "from the future")
	newer.Put("id-a", 0, value)
	said, _ := newer.Delta(nil)
	if err := b.Merge(said); err != nil {
		t.Fatal(err)
	}
	if n, ok := b.ByName("eu-1"); !ok || n.Region != "eu" {
		t.Errorf("the rest of it reads %+v", n)
	}
	if relayed, _ := b.Delta(c.Digest()); string(relayed) != string(said) {
		t.Errorf("forwarded %x, got %x", relayed, said)
	}
}

func FuzzMerge(f *testing.F) {
	r := roster.New("id-a", 1)
	r.SetSelf(sample)
	whole, _ := r.Delta(nil)
	f.Add(whole)
	f.Fuzz(func(t *testing.T, data []byte) {
		r := roster.New("id-b", 1)
		if err := r.Merge(data); err == nil {
			_ = r.Nodes()
			if _, err := r.Delta(r.Digest()); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestEachStartOfANodeIsReportedOnce(t *testing.T) {
	peer, arrived := roster.New("id-b", 1), 0
	peer.Arrived = func() { arrived++ }
	report := func(from *roster.Roster, load, want int) {
		t.Helper()
		n := sample
		n.Load.Inflight = load
		from.SetSelf(n)
		send(t, from, peer)
		if arrived != want {
			t.Errorf("%d arrivals, want %d", arrived, want)
		}
	}
	first, second := roster.New("id-a", 1), roster.New("id-a", 2)
	report(first, 1, 1)
	report(first, 2, 1)
	report(second, 1, 2)
	report(second, 2, 2)
}

func TestEveryEncodedReportIsAccepted(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		text := func() string { return string(rapid.SliceOfN(rapid.Byte(), 0, 3000).Draw(rt, "text")) }
		number := func() float64 {
			return rapid.SampledFrom([]float64{math.NaN(), math.Inf(1), math.Inf(-1), -1, 0.5, math.MaxFloat64}).Draw(rt, "number")
		}
		n := roster.Report{
			Name: "a", Region: text(), Zone: text(), Build: text(), Weight: rapid.Int().Draw(rt, "weight"), Listeners: text(),
			Load:   roster.Load{CPU: number(), RequestsPerSecond: number(), Descriptors: number(), Inflight: rapid.Int().Draw(rt, "inflight")},
			Routes: roster.Routes{HeldReason: text(), Refused: text(), File: text()},
		}
		a, b := roster.New("id-a", 1), roster.New("id-b", 1)
		a.SetSelf(n)
		data, err := a.Delta(nil)
		if err == nil {
			err = b.Merge(data)
		}
		if err != nil || len(b.Nodes()) != 1 {
			rt.Errorf("%d nodes, %v", len(b.Nodes()), err)
		}
	})
}
