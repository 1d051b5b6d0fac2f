package failover_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
)

// breakerRegion has nodes whose breakers for one endpoint are open. What one reports, the others know after 200 ms.
type breakerRegion struct {
	rng     *rand.Rand
	now     time.Time
	filters []failover.OpenBreakers
	open    []bool
	reports [][]failover.Verdict
	known   []failover.Peer // as it was 200 ms ago
	older   []failover.Peer
}

func newBreakerRegion(nodes int) *breakerRegion {
	r := &breakerRegion{rng: rand.New(rand.NewPCG(1, 2)), now: start, filters: make([]failover.OpenBreakers, nodes), open: make([]bool, nodes), reports: make([][]failover.Verdict, nodes)}
	r.known = r.peers()
	r.older = r.known
	return r
}

func (r *breakerRegion) peers() (all []failover.Peer) {
	for i, verdicts := range r.reports {
		all = append(all, failover.Peer{ID: fmt.Sprint("n", i), Region: "eu", Ready: true, Verdicts: failover.Verdicts{Verdicts: verdicts}})
	}
	return all
}

// run lets time pass in steps of 100 ms.
func (r *breakerRegion) run(d time.Duration) {
	for end := r.now.Add(d); r.now.Before(end); r.now = r.now.Add(100 * time.Millisecond) {
		view := failover.NewView(r.older[0], r.older[1:])
		for i := range r.filters {
			var verdicts []failover.Verdict
			if r.open[i] {
				verdicts = []failover.Verdict{{Upstream: "a", URL: "u", Open: true, Reason: "reset"}}
			}
			r.reports[i] = r.filters[i].Filter(r.now, view, verdicts, func(most time.Duration) time.Duration { return time.Duration(r.rng.Int64N(int64(most))) })
		}
		r.older, r.known = r.known, r.peers()
	}
}

func (r *breakerRegion) reporting() (nodes int) {
	for _, verdicts := range r.reports {
		nodes += len(verdicts)
	}
	return nodes
}

func TestAFewOfManyNodesReportAFailedEndpoint(t *testing.T) {
	r := newBreakerRegion(170)
	for i := range r.open {
		r.open[i] = true
	}
	r.run(500 * time.Millisecond)
	if n := r.reporting(); n < 2 {
		t.Errorf("%d nodes report after half a second, want two at least", n)
	}
	r.run(5 * time.Second)
	if n := r.reporting(); n > 50 {
		t.Errorf("%d of 170 nodes report, want a few", n)
	}
	for i := range r.open { // those that report find the endpoint well, the others still don't
		r.open[i] = len(r.reports[i]) == 0
	}
	r.run(5 * time.Second)
	if r.reporting() < 2 {
		t.Errorf("%d nodes report, although most breakers are open", r.reporting())
	}
	clear(r.open)
	r.run(100 * time.Millisecond)
	if r.reporting() != 0 {
		t.Error("closed breakers are reported")
	}
}

func TestTwoNodesThatNoticeAreHeard(t *testing.T) {
	r := newBreakerRegion(400)
	r.open[7], r.open[300] = true, true
	r.run(2100 * time.Millisecond)
	if r.reporting() != 2 {
		t.Errorf("%d nodes report after 2 s, want both that noticed", r.reporting())
	}
}

func TestReportsStayWhenTheMeshBecomesLarge(t *testing.T) {
	r := newBreakerRegion(20)
	for i := range r.open {
		r.open[i], r.filters[i].All = true, true
	}
	r.run(100 * time.Millisecond)
	if r.reporting() != 20 {
		t.Errorf("%d of 20 nodes of a small mesh report", r.reporting())
	}
	for i := range r.filters {
		r.filters[i].All = false
	}
	r.run(time.Second)
	if r.reporting() != 20 {
		t.Errorf("%d of 20 reports are left", r.reporting())
	}
}

func TestResultsOfHealthChecksAreReportedAtOnce(t *testing.T) {
	checked := []failover.Verdict{{Upstream: "a", URL: "u", Check: failover.CheckDown}, {Upstream: "a", URL: "v", Check: failover.CheckUp, Open: true}}
	view := failover.NewView(failover.Peer{ID: "a", Region: "eu"}, nil)
	if got := new(failover.OpenBreakers).Filter(start, view, checked, func(most time.Duration) time.Duration { return most }); len(got) != 2 {
		t.Errorf("%+v is reported, want both", got)
	}
}
