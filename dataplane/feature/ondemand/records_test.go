package ondemand

import (
	"os"
	"testing"
)

func TestASnapshotOfVersion040IsRead(t *testing.T) {
	t.Parallel()
	r := newRecords(func(string) {})
	data, err := os.ReadFile("testdata/0.4.0.snapshot")
	if err == nil {
		err = r.Merge(data)
	}
	if err != nil {
		t.Fatal(err)
	}
	for upstream, want := range map[string]record{
		"stopped": {ID: 1_798_000_000_000, By: "a", Down: true},
		"started": {ID: 1_798_000_000_001, By: "b", Started: true},
		"removed": {},
	} {
		if got := r.find(upstream); got != want {
			t.Errorf("%s: got %+v, want %+v", upstream, got, want)
		}
	}
}

func TestALateChangeOfAnEarlierStopLoses(t *testing.T) {
	t.Parallel()
	a, b := newRecords(func(string) {}), newRecords(func(string) {})
	a.write("u", record{ID: 200})
	b.write("other", record{ID: 300})
	b.write("u", record{ID: 100, Started: true})
	if err := a.Merge(b.Snapshot()); err != nil || a.find("u").ID != 200 {
		t.Errorf("got %+v, %v", a.find("u"), err)
	}
}
