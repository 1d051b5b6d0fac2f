package drift

import (
	"testing"
	"time"
)

func TestDriftIsAListBeforeAnybodyHasLooked(t *testing.T) {
	if got := new(Watch).Current(); got.Nodes == nil {
		t.Error("no list of nodes")
	}
}

func TestDriftNamesWhoLagsBehindTheNewestAndSinceWhen(t *testing.T) {
	var d Watch
	start := time.Unix(1000, 0)
	d.Update(start, []ServedTable{
		{Name: "a", Alive: true, Version: 7, Digest: "x"},
		{Name: "b", Alive: true, Version: 5, Digest: "y"},
		{Name: "c", Version: 6, Digest: "z"},
		{Name: "d", Alive: true, Version: 7, Digest: "x"},
	})
	d.Update(start.Add(time.Second), []ServedTable{
		{Name: "a", Alive: true, Version: 8, Digest: "w"},
		{Name: "b", Alive: true, Version: 5, Digest: "y"},
		{Name: "c", Version: 6, Digest: "z"},
		{Name: "d", Alive: true, Version: 8, Digest: "w"},
	})
	got := d.Current()
	if got.MaxVersionsBehind != 3 || len(got.Nodes) != 2 {
		t.Fatalf("%+v", got)
	}
	b, c := got.Nodes[0], got.Nodes[1]
	if b.Name != "b" || b.VersionsBehind != 3 || !b.Since.Equal(start) || b.Reason != "not received yet" {
		t.Errorf("b: %+v", b)
	}
	if want := time.Unix(1000, 0); !c.UnreachableSince.Equal(want) {
		t.Errorf("got a node that is unreachable since %v, want %v", c.UnreachableSince, want)
	}
	if c.Name != "c" || c.VersionsBehind != 2 || c.Reason != "unreachable since 1970-01-01T00:16:40Z" {
		t.Errorf("c: %+v", c)
	}
}

func TestANodeThatKnowsNoSettingDoesNotDrift(t *testing.T) {
	var d Watch
	tables := []ServedTable{{Name: "a", Alive: true, Version: 7}, {Name: "b", Alive: true, Version: 7, Unserved: 1, Problem: "older binary: setting/trial: unknown kind of object"}}
	d.Update(time.Unix(1000, 0), tables)
	if len(d.Current().Nodes) > 0 {
		t.Errorf("got %+v", d.Current())
	}
	tables[1].Unserved = 2
	d.Update(time.Unix(1001, 0), tables)
	if len(d.Current().Nodes) != 1 {
		t.Errorf("beside a route that it does not serve: %+v", d.Current())
	}
}

func TestDriftLastsSinceTheFirstInSightLags(t *testing.T) {
	var d Watch
	start := time.Unix(1000, 0)
	for i, step := range []struct {
		tables []ServedTable
		lasts  time.Duration
	}{
		{[]ServedTable{{Name: "a", Alive: true, Version: 7}, {Name: "c", Version: 6}}, 0}, // out of sight
		{[]ServedTable{{Name: "a", Alive: true, Version: 7}, {Name: "b", Alive: true, Version: 6}}, 0},
		{[]ServedTable{{Name: "a", Alive: true, Version: 9}, {Name: "b", Alive: true, Version: 8}}, time.Second},
		{[]ServedTable{{Name: "a", Alive: true, Version: 9}, {Name: "b", Alive: true, Version: 9}}, 0},
	} {
		now := start.Add(time.Duration(i) * time.Second)
		d.Update(now, step.tables)
		if got := d.Duration(now); got != step.lasts {
			t.Errorf("step %d: %v, want %v", i, got, step.lasts)
		}
	}
}

func TestOneVersionWithTwoDigestsIsDrift(t *testing.T) {
	var d Watch
	d.Update(time.Unix(0, 0), []ServedTable{{Name: "a", Alive: true, Version: 5, Digest: "x"}, {Name: "b", Alive: true, Version: 5, Digest: "y"}})
	if got := d.Current(); len(got.Nodes) != 1 || got.Nodes[0].Name != "a" || got.MaxVersionsBehind != 0 {
		t.Errorf("%+v", got)
	}
}

func TestDriftTellsWhatANodeSaysIsInItsWay(t *testing.T) {
	var d Watch
	d.Update(time.Unix(0, 0), []ServedTable{
		{Name: "a", Alive: true, Version: 7, Digest: "x"},
		{Name: "b", Alive: true, Version: 5, Digest: "y", Problem: "refused: too_big"},
		{Name: "c", Alive: true, Version: 7, Digest: "x", Unserved: 1, Problem: "held back: route/r"},
		{Name: "d", Version: 7, Digest: "x", Unserved: 1, Problem: "held back: route/r"}, // as it last said
	})
	got := d.Current()
	if len(got.Nodes) != 2 || got.Nodes[0].Reason != "refused: too_big" || got.Nodes[1].Name != "c" || got.Nodes[1].Reason != "held back: route/r" {
		t.Errorf("%+v", got)
	}
}

func TestWhatIsHeldBackEverywhereIsNoDrift(t *testing.T) {
	var d Watch
	d.Update(time.Unix(0, 0), []ServedTable{
		{Name: "a", Alive: true, Version: 7, Digest: "x", Unserved: 1, Problem: "held back: route/r"},
		{Name: "b", Alive: true, Version: 7, Digest: "x", Unserved: 1, Problem: "held back: route/r"},
	})
	if got := d.Current(); len(got.Nodes) != 0 {
		t.Errorf("%+v", got)
	}
}
