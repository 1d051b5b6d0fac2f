package availability

import (
	"testing"

	"github.com/meshgw/meshgw/node/members/roster"
)

func newTestReport() (r *Report, sent *int) {
	r, sent = new(Report), new(int)
	r.constant, r.roster = roster.Report{ID: "id-a", Incarnation: 1, Name: "a", Region: "eu"}, roster.New("id-a", 1)
	r.listen, r.routes = func() roster.Listen { return roster.Listen{} }, func() roster.Routes { return roster.Routes{Version: 7} }
	r.listeners = func() string { return "http" }
	r.push = func() { *sent++ }
	r.phase.Store(new(roster.Starting))
	r.load.Store(&roster.Load{})
	r.weight.Store(100)
	return r, sent
}

func TestTheReportIsSentAtOnceWhenItChanges(t *testing.T) {
	t.Parallel()
	r, sent := newTestReport()
	for _, step := range []struct {
		name string
		do   func()
		sent int
	}{
		{"the first", r.Publish, 1},
		{"no change", r.Publish, 1},
		{"another weight", func() { r.weight.Store(50); r.Publish() }, 2},
		{"ready", func() { r.switchPhase(roster.Starting, roster.Serving) }, 3},
		{"ready already", func() { r.switchPhase(roster.Starting, roster.Serving) }, 3},
		{"draining", func() { r.setPhase(roster.Draining) }, 4},
	} {
		step.do()
		if *sent != step.sent {
			t.Errorf("%s: sent %d times, want %d", step.name, *sent, step.sent)
		}
	}
	if a, ok := r.roster.ByName("a"); !ok || a.Weight != 50 || a.Phase != roster.Draining || a.Routes.Version != 7 {
		t.Errorf("reported %+v", a)
	}
}

func TestAReportThatAnotherNodeDeletedIsOutdated(t *testing.T) {
	t.Parallel()
	r, _ := newTestReport()
	r.Publish()
	if r.isOutdated() {
		t.Error("it was just sent")
	}
	r.load.Store(&roster.Load{RequestsPerSecond: 1000})
	if !r.isOutdated() {
		t.Error("the load has changed")
	}
	r.update()
	if r.isOutdated() {
		t.Error("the new load was reported")
	}
	r.roster.Delete("id-a")
	if !r.isOutdated() {
		t.Error("the report is gone")
	}
}

func TestTheServedTableIsReportedToAllOnlyIfAPartIsHeldBack(t *testing.T) {
	t.Parallel()
	r, sent := newTestReport()
	version, held := uint64(7), 0
	r.routes = func() roster.Routes { return roster.Routes{Version: version, Held: held} }
	r.Publish()
	version++
	r.Publish()
	if a, _ := r.roster.ByName("a"); *sent != 1 || a.Routes.Version != 8 || r.isOutdated() {
		t.Errorf("sent %d times, outdated: %v, version %d; want the tally to tell of version 8", *sent, r.isOutdated(), a.Routes.Version)
	}
	version, held = version+1, 1
	r.Publish()
	if *sent != 2 {
		t.Error("that this node cannot serve all of the table was not reported")
	}
}
