package health

import (
	"bytes"
	"errors"
	"testing"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/state/crdt"
)

func TestHealthTravels(t *testing.T) {
	a, b := New("a", 1, "eu"), New("b", 1, "eu")
	down := []failover.Verdict{{Upstream: "orders", URL: "http://10.0.0.1", Check: failover.CheckDown, Reason: "status 500"}}
	if !a.SetVerdicts(down) {
		t.Error("the first verdicts are no news")
	}
	if a.SetVerdicts(down) {
		t.Error("the same verdicts again are news")
	}
	a.SetLoads([]failover.Load{{Upstream: "orders", Headroom: 100}})
	exchange(t, a, b)
	said := b.Of("a")
	if len(said.Verdicts.Verdicts) != 1 || said.Verdicts.Verdicts[0].Check != failover.CheckDown || said.Loads.Loads[0].Headroom != 100 {
		t.Errorf("b heard %+v", said)
	}
}

func TestCalmIsNotTold(t *testing.T) {
	a, b := New("a", 1, "eu"), New("b", 1, "eu")
	loads := func(demand float64) []failover.Load { return []failover.Load{{Upstream: "orders", Demand: demand}} }
	a.SetLoads(loads(1000))
	exchange(t, a, b)
	before := a.Digest()
	a.SetLoads(loads(1100))
	if !bytes.Equal(a.Digest(), before) {
		t.Error("a tenth more is news")
	}
	a.SetLoads(loads(1400))
	exchange(t, a, b)
	if got := b.Of("a").Loads.Loads[0].Demand; got != 1400 {
		t.Errorf("b heard of %v requests/s, want 1400", got)
	}
	b.DeleteNode("a")
	exchange(t, b, a)
	a.SetLoads(loads(1400))
	exchange(t, a, b)
	if said := b.Of("a").Loads.Loads; len(said) != 1 {
		t.Errorf("b holds %v of a node that was forgotten and came back", said)
	}
}

func TestARestartOutbidsWhatWasSaidBefore(t *testing.T) {
	old, b := New("a", 1, "eu"), New("b", 1, "eu")
	for i := range 5 {
		old.SetVerdicts([]failover.Verdict{{Upstream: "orders", URL: "http://10.0.0.1", Since: int64(i), Open: true}})
	}
	exchange(t, old, b)
	restarted := New("a", 2, "eu")
	restarted.SetVerdicts(nil)
	exchange(t, restarted, b)
	exchange(t, old, b)
	if said := b.Of("a").Verdicts; said.Incarnation != 2 || len(said.Verdicts) != 0 {
		t.Errorf("b holds %+v of a dead incarnation", said)
	}
}

func TestForgottenNodesSayNothing(t *testing.T) {
	a, b := New("a", 1, "eu"), New("b", 1, "eu")
	a.SetVerdicts(nil)
	a.SetLoads([]failover.Load{{Upstream: "orders"}})
	exchange(t, a, b)
	b.DeleteNode("a")
	if said := b.Of("a"); said.Verdicts.Incarnation != 0 || said.Loads.Incarnation != 0 || len(b.byNode) != 0 {
		t.Errorf("b holds %+v", b.byNode)
	}
}

func FuzzHealthMerge(f *testing.F) {
	a := New("a", 1, "eu")
	a.SetVerdicts([]failover.Verdict{{Upstream: "orders", URL: "http://10.0.0.1", Check: failover.CheckUp}})
	a.SetLoads([]failover.Load{{Upstream: "orders", Demand: 3}})
	whole, err := a.Delta(nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(whole)
	f.Fuzz(func(t *testing.T, data []byte) {
		h, twin := New("b", 1, "eu"), New("c", 1, "eu")
		err := h.Merge(data)
		if _, partial := errors.AsType[*crdt.LeftOut](err); err != nil && !partial {
			if len(h.byNode) != 0 {
				t.Fatalf("refused, and holds %+v", h.byNode)
			}
			return
		}
		exchange(t, h, twin)
		if !bytes.Equal(h.Digest(), twin.Digest()) {
			t.Error("a copy of what was accepted differs")
		}
	})
}

// exchange gives to what from holds and to lacks.
func exchange(tb testing.TB, from, to *State) {
	tb.Helper()
	delta, err := from.Delta(to.Digest())
	if err == nil {
		err = to.Merge(delta)
	}
	if err != nil {
		tb.Fatal(err)
	}
}
