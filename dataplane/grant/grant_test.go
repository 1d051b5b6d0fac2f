package grant_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/grant"
	"github.com/meshgw/meshgw/routetable"
)

// stream counts how often it is aborted.
type stream struct {
	grant.Grant
	aborts int
}

func (s *stream) Abort() { s.aborts++ }

func TestAnExchangeIsAbortedOnceWhenItsTermsHaveNotHeldForTheGrace(t *testing.T) {
	t.Parallel()
	var r grant.Registry
	streams := map[string]*stream{"kept": {}, "lost": {}, "regained": {}, "ended": {}}
	for name, s := range streams {
		r.Add(&s.Grant, grant.Terms{Tenant: &routetable.CompiledTenant{Name: name}}, s)
	}
	isValid := map[string]bool{"kept": true}
	holds := func(terms *grant.Terms) bool { return isValid[terms.Tenant.Name] }
	start := time.Unix(1000, 0)
	aborted := r.Check(start, 1, holds)
	isValid["regained"] = true
	streams["ended"].End()
	if aborted += r.Check(start.Add(grant.Grace-time.Millisecond), 2, holds); aborted > 0 {
		t.Fatalf("%d exchanges were aborted early", aborted)
	}
	r.Check(start.Add(grant.Grace), 2, holds)
	r.Check(start.Add(2*grant.Grace), 3, holds)
	r.Check(start.Add(3*grant.Grace), 4, holds)
	for name, want := range map[string]int{"kept": 0, "lost": 1, "regained": 0, "ended": 0} {
		if got := streams[name].aborts; got != want {
			t.Errorf("the stream %s was aborted %d times, want %d", name, got, want)
		}
		if got := streams[name].End(); got != (want > 0) {
			t.Errorf("End of the stream %s reports an abort: %t, want %t", name, got, want > 0)
		}
	}
}

func TestGrantsAreCheckedOnlyAfterAChange(t *testing.T) {
	t.Parallel()
	var r grant.Registry
	streams := make([]stream, 1000)
	for i := range streams {
		r.Add(&streams[i].Grant, grant.Terms{}, &streams[i])
	}
	for i := 0; i < len(streams); i += 2 {
		streams[i].End()
	}
	expect := func(generation uint64, want int) {
		t.Helper()
		checked := 0
		r.Check(time.Unix(1000, 0), generation, func(*grant.Terms) bool { checked++; return true })
		if checked != want {
			t.Errorf("generation %d: %d grants were checked, want %d", generation, checked, want)
		}
	}
	expect(0, 0)
	expect(1, 500)
	expect(1, 0)
	r.MarkStale()
	expect(1, 500)
	expect(1, 0)
}

func TestARequestEntersAndLeavesWithoutAnAllocation(t *testing.T) {
	var r grant.Registry
	var s stream
	if n := testing.AllocsPerRun(100, func() { r.Add(&s.Grant, grant.Terms{}, &s); s.End() }); n > 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}

func BenchmarkEnterAndLeave(b *testing.B) {
	var r grant.Registry
	var s stream
	b.ReportAllocs()
	for b.Loop() {
		r.Add(&s.Grant, grant.Terms{}, &s)
		s.End()
	}
}
