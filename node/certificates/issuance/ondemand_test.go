package issuance_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/certificates/issuance"
)

var updateSample = flag.Bool("update", false, "write the sample of names on demand")

const packet = 1250 // bytes that gossip has for changes

// issue requests and orders name at the given time.
func issue(t *testing.T, s *issuance.Store, now time.Time, name string) {
	t.Helper()
	if err := s.Request(now, name); err != nil {
		t.Fatal(err)
	}
	begun, ok := s.BeginOnDemand(now, alone(), name)
	if !ok {
		t.Fatalf("the order for %s does not begin", name)
	}
	c := certificate(begun)
	c.Chain = strings.Repeat(name, 3000/len(name))
	s.SucceedOnDemand("a", name, c)
}

func exchange(t *testing.T, a, b *issuance.Store) {
	t.Helper()
	if err := errors.Join(a.Merge(b.Snapshot()), b.Merge(a.Snapshot())); err != nil {
		t.Fatal(err)
	}
}

func TestRenewalsGoBeforeNewNamesWhichStayWithinTheirBudget(t *testing.T) {
	t.Parallel()
	s := newStore()
	view := alone()
	view.NewNames = 2
	issue(t, s, noon.AddDate(0, 0, -61), "old.example")
	names := []string{"c.example", "b.example", "a.example"}
	for i, name := range names {
		if err := s.Request(noon.Add(time.Duration(i-10)*time.Second), name); err != nil {
			t.Fatal(err)
		}
	}
	all := []string{"a.example", "b.example", "c.example", "old.example"}
	if got, _ := s.Plan(noon, view, all); !slices.Equal(got, append([]string{"old.example"}, names...)) {
		t.Errorf("the order of the plan is %v", got)
	}
	for i, name := range append(names, "old.example") {
		begun, ok := s.BeginOnDemand(noon, view, name)
		if want := i != 2; ok != want {
			t.Fatalf("the order for %s begins: %v, want %v", name, ok, want)
		}
		if ok {
			s.SucceedOnDemand("a", name, certificate(begun))
		}
	}
	if got, _ := s.Plan(noon.Add(issuance.BudgetWindow), view, all); !slices.Equal(got, []string{"a.example"}) {
		t.Errorf("after three hours, %v are due, want a.example", got)
	}
}

func TestAFailedNameWaitsForAHandshakeAndIsDroppedAfterAWeek(t *testing.T) {
	t.Parallel()
	const name = "shop.example"
	s := newStore()
	_ = s.Request(noon, name)
	begun, _ := s.BeginOnDemand(noon, alone(), name)
	retry := s.Fail(noon, "a", name, begun, issuance.Failure{Problem: "wrong DNS", Refused: true})
	if _, ok := s.BeginOnDemand(retry, alone(), name); ok {
		t.Error("the order is repeated without a handshake")
	}
	_ = s.Request(noon.Add(time.Minute), name)
	if _, ok := s.BeginOnDemand(noon.Add(time.Minute), alone(), name); ok {
		t.Error("a handshake ends the backoff")
	}
	if is, _ := due(s, retry, alone(), name); !is || !s.Demand(retry, name).Pending {
		t.Error("the order is not due after a handshake and the backoff")
	}
	s.Clean(noon.AddDate(0, 0, 8), nil)
	if left := s.Snapshot(); len(left) > 0 {
		t.Errorf("after eight days, the store still has %q", left)
	}
}

func TestOnlyRecentFailuresUseTheBudgetForNewNames(t *testing.T) {
	t.Parallel()
	const name = "broken.example"
	s := newStore()
	now := noon
	for i, recent := range []int{1, 2, 3, 2, 1, 1, 1} { // the waits between the orders grow from ten minutes to twelve hours
		_ = s.Request(now, name)
		begun, ok := s.BeginOnDemand(now, alone(), name)
		if !ok {
			t.Fatalf("order %d does not begin", i+1)
		}
		retry := s.Fail(now, "a", name, begun, issuance.Failure{Problem: "wrong DNS", Refused: true})
		if used := 2 * recent; !s.IsBudgetSpent(now, used) || s.IsBudgetSpent(now, used+1) {
			t.Errorf("after failure %d, the name does not count as %d orders", i+1, used)
		}
		now = retry
	}
}

func TestNamesWithoutACertificateAreBounded(t *testing.T) {
	t.Parallel()
	s := newStore()
	for i := range issuance.MaxRequests {
		if err := s.Request(noon, fmt.Sprintf("n%d.example", i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Request(noon, "more.example"); !errors.Is(err, issuance.ErrBacklog) {
		t.Errorf("got %v, want %v", err, issuance.ErrBacklog)
	}
}

func TestAStaleNodeDoesNotDeleteANewerCertificate(t *testing.T) {
	t.Parallel()
	const name = "shop.example"
	mesh := newStore()
	stale := newStore()
	issue(t, mesh, noon, name)
	exchange(t, mesh, stale)
	issue(t, mesh, noon.AddDate(0, 0, 61), name)
	for day := 60; day < 90; day++ {
		stale.Refuse(noon.AddDate(0, 0, day), name)
	}
	stale.Expire(noon.AddDate(0, 0, 91), name)
	exchange(t, mesh, stale)
	if c, ok := stale.Certificate(name); !ok || c.Refused {
		t.Errorf("got %+v, want the renewed certificate", c.Life)
	}
}

func TestANameThatIsForgottenDuringItsOrderStaysForgotten(t *testing.T) {
	t.Parallel()
	const name = "shop.example"
	s := newStore()
	_ = s.Request(noon, name)
	begun, _ := s.BeginOnDemand(noon, alone(), name)
	change, err := s.PrepareForget(noon, name)
	if err := errors.Join(err, s.Merge(change)); err != nil {
		t.Fatal(err)
	}
	if s.SucceedOnDemand("a", name, certificate(begun)) || len(s.Certificates()) > 0 {
		t.Error("the order has brought the name back")
	}
	issue(t, s, noon.Add(time.Hour), name)
	if len(s.Certificates()) != 1 {
		t.Error("the name cannot get a certificate again")
	}
}

// packets returns all unsent changes, and whether one of them was too large.
func packets(s *issuance.Store) (all [][]byte, oversized bool) {
	for {
		data, skipped := s.Changes(packet)
		oversized = oversized || skipped
		if data == nil && !skipped {
			return all, oversized
		}
		if data != nil {
			all = append(all, data)
		}
	}
}

func TestANewCertificateTravelsInPacketsIfAllNodesKnowPieces(t *testing.T) {
	t.Parallel()
	from := newStore()
	to := newStore()
	from.SetScope("a", issuance.Scope{OnDemand: true})
	issue(t, from, noon, "shop.example")
	all, oversized := packets(from)
	slices.Reverse(all)
	for _, data := range append(all, all...) { // gossip reorders and repeats packets
		if err := to.Merge(data); err != nil || len(data) > packet {
			t.Fatalf("a packet of %d bytes: %v", len(data), err)
		}
	}
	if oversized || !slices.Equal(from.Digest(), to.Digest()) {
		t.Errorf("the packets do not carry the whole change; oversized is %v", oversized)
	}
	from.SetScope("older", issuance.Scope{})
	issue(t, from, noon, "other.example")
	if _, oversized := packets(from); !oversized {
		t.Error("a mesh with an older node gets pieces")
	}
}

func TestOneMoreNameTakesTheSameBytesInALargeStore(t *testing.T) {
	t.Parallel()
	cost := func(stored int) (bytes int, isCostlyToRepair bool) {
		s := newStore()
		s.SetScope("a", issuance.Scope{OnDemand: true})
		for i := range stored {
			s.Succeed("a", fmt.Sprintf("n%d.example", i), certificate(noon))
		}
		packets(s)
		issue(t, s, noon, "shop.example")
		all, oversized := packets(s)
		if oversized {
			t.Errorf("with %d names, peers have to fetch the certificate", stored)
		}
		return len(slices.Concat(all...)), s.IsCostlyToRepair()
	}
	few, fewAreCostly := cost(10)
	many, manyAreCostly := cost(2000)
	if many != few || fewAreCostly || !manyAreCostly {
		t.Errorf("got %d and %d bytes; a repair is costly: %v and %v", few, many, fewAreCostly, manyAreCostly)
	}
}

func FuzzMergeOfPieces(f *testing.F) {
	f.Add([]byte("\x7a\x0b12345678\x00\x02x"), []byte("\x7a\x0b12345678\x01\x02y"))
	f.Add([]byte("\x7a\x0b12345678\x00\x02x"), []byte("\x7a\x0b12345678\x02\x03y"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s := newStore()
		_ = s.Merge(first)
		_ = s.Merge(second)
		if err := newStore().Restore(s.Snapshot()); err != nil {
			t.Errorf("the snapshot cannot be restored: %v", err)
		}
	})
}

func writeSample(t *testing.T, file string) {
	t.Helper()
	s := newStore()
	for _, name := range []string{"valid.example", "refused.example", "forgotten.example"} {
		_ = s.Request(noon, name)
		begun, _ := s.BeginOnDemand(noon, alone(), name)
		s.SucceedOnDemand("a", name, certificate(begun))
	}
	s.Refuse(noon, "refused.example")
	_ = s.Request(noon, "waiting.example")
	_ = s.Request(noon, "failed.example")
	s.Fail(noon, "a", "failed.example", noon, issuance.Failure{Problem: "wrong DNS", Refused: true})
	change, err := s.PrepareForget(noon, "forgotten.example")
	if err := errors.Join(err, s.Merge(change), os.MkdirAll("testdata", 0o750), os.WriteFile(file, s.Snapshot(), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestTheStoredSampleOfNamesOnDemandOpens(t *testing.T) {
	t.Parallel()
	const file = "testdata/0.5.0.snapshot"
	if _, err := os.Stat(file); *updateSample && err != nil { // a sample is never rewritten
		writeSample(t, file)
	}
	s := newStore()
	data, err := os.ReadFile(file)
	if err := errors.Join(err, s.Restore(data)); err != nil {
		t.Fatal(err)
	}
	var got []string
	s.EachDemand(noon, func(d issuance.Demand) {
		got = append(got, fmt.Sprint(d.Name, " ", d.Life.OnDemand, d.Life.Refused, d.Pending, d.Order.Parked))
	})
	slices.Sort(got)
	want := []string{
		"failed.example false false false true", "refused.example true true false false",
		"valid.example true false false false", "waiting.example false false true false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
