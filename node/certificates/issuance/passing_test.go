package issuance_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/certificates/issuance"
)

func TestAFailedOrderDoesNotCountOnceTheNameIsImported(t *testing.T) {
	t.Parallel()
	const name = "shop.example"
	failure := issuance.Failure{Problem: "another server answers", Refused: true}
	for _, isAtOtherNode := range []bool{false, true} {
		s := newStore()
		begun, _ := s.Begin(noon, alone(), name)
		importer := s
		if isAtOtherNode {
			importer = newStore()
		}
		imported := certificate(noon.AddDate(0, 0, -1))
		imported.Imported = true
		change, _, err := importer.PrepareImport(noon, map[string]issuance.Certificate{name: imported}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := importer.Merge(change); err != nil {
			t.Fatal(err)
		}
		now := noon.Add(time.Minute)
		s.Fail(now, "a", name, begun, failure)
		exchange(t, s, importer)
		status := s.Status(now, alone(), []string{name})[0]
		if o := s.Demand(now, name).Order; o.Problem != "" || o.Failures != 0 || status.Problem != "" {
			t.Errorf("imported at another node: %t: got %+v and %+v", isAtOtherNode, o, status)
		}

		begun, ok := s.Begin(imported.Renew, alone(), name)
		s.Fail(begun, "a", name, begun, failure)
		if o := s.Demand(begun, name).Order; !ok || o.Failures != 1 {
			t.Errorf("imported at another node: %t: the failed renewal has %+v", isAtOtherNode, o)
		}
	}
}

func TestTheNextOrderIsWhenTheBudgetHasRoomAgain(t *testing.T) {
	t.Parallel()
	s := newStore()
	view := alone()
	view.NewNames = 2
	for i := range 3 {
		issue(t, s, noon.Add(time.Duration(i)*10*time.Minute), fmt.Sprintf("n%d.example", i))
	}
	now := noon.Add(time.Hour)
	if err := s.Request(now, "late.example"); err != nil {
		t.Fatal(err)
	}
	at, why := s.NextOrder(now, view, "late.example")
	if want := noon.Add(10*time.Minute + issuance.BudgetWindow); !at.Equal(want) || why == "" {
		t.Fatalf("got %v (%s), want %v", at, why, want)
	}
	if _, ok := s.BeginOnDemand(at.Add(-time.Second), view, "late.example"); ok {
		t.Error("the order begins earlier")
	}
	if _, ok := s.BeginOnDemand(at, view, "late.example"); !ok {
		t.Error("the order does not begin at that time")
	}
}
