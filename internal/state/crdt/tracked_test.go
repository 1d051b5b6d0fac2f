package crdt_test

import (
	"bytes"
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// newTracked returns a tracked map with room for only two tombstones.
func newTracked() *crdt.Map {
	return crdt.NewTrackedMap(crdt.Bounds{Entries: 1000, Graves: 2, Key: 32, Value: 1 << 20}, func(string, []byte) error { return nil })
}

func mustMerge(t rapid.TB, m *crdt.Map, data []byte) {
	t.Helper()
	if _, err := m.Merge(data); err != nil {
		t.Fatal(err)
	}
}

// pull gives to what it lacks of from.
func pull(t rapid.TB, to, from *crdt.Map) {
	t.Helper()
	data, err := from.Delta(to.ShortDigest())
	if err != nil {
		t.Fatal(err)
	}
	mustMerge(t, to, data)
}

// churn creates and deletes more keys than newTracked has tombstones for.
func churn(m *crdt.Map) {
	for i := range 10 {
		m.Put(fmt.Sprint("job", i), 0, nil)
		m.Delete(fmt.Sprint("job", i))
	}
}

// Replicas write, delete, restart and exchange changes that get lost, repeated and delayed. At the end they must
// be equal. A value must be gone if a replica deleted or replaced it, and a key must have a value if it has a
// write that no replica removed and no deletion could beat.
func TestATrackedMapLosesNoWriteAndUndoesNoDeletion(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replicas := []*crdt.Map{newTracked(), newTracked(), newTracked()}
		var packets [][]byte
		removed := map[string]bool{}                                    // by value; each value is written once
		lastPut, lastDelete := map[string]uint64{}, map[string]uint64{} // the highest versions, by key
		for step := range rapid.IntRange(1, 80).Draw(t, "steps") {
			i := rapid.IntRange(0, 2).Draw(t, "replica")
			m, key := replicas[i], fmt.Sprint(rapid.IntRange(0, 5).Draw(t, "key"))
			clock := rapid.Uint64Range(0, 50).Draw(t, "clock")
			old, exists := m.Get(key)
			switch rapid.IntRange(0, 6).Draw(t, "op") {
			case 0, 1:
				change := m.PreparePut(key, clock, fmt.Append(nil, "value", step))
				mustMerge(t, m, change)
				removed[string(old)], packets = true, append(packets, change)
				lastPut[key] = max(lastPut[key], m.Version(key))
			case 2, 3:
				if exists {
					change := m.PrepareDelete(key, clock)
					mustMerge(t, m, change)
					removed[string(old)], packets = true, append(packets, change)
					lastDelete[key] = max(lastDelete[key], m.Version(key))
				}
			case 4:
				pull(t, m, rapid.SampledFrom(replicas).Draw(t, "from"))
			case 5:
				if len(packets) > 0 {
					mustMerge(t, m, rapid.SampledFrom(packets).Draw(t, "packet"))
				}
			default:
				replicas[i] = newTracked()
				mustMerge(t, replicas[i], m.Snapshot())
			}
		}
		for range 3 {
			for i, m := range replicas {
				pull(t, m, replicas[(i+1)%3])
			}
		}
		got := content(replicas[0])
		for _, m := range replicas[1:] {
			if !maps.Equal(content(m), got) || !bytes.Equal(m.ShortDigest(), replicas[0].ShortDigest()) {
				t.Fatalf("the replicas differ: %v and %v", got, content(m))
			}
		}
		for key, value := range got {
			if removed[value] {
				t.Fatalf("%s of key %s came back", value, key)
			}
		}
		for key, version := range lastPut {
			if _, ok := got[key]; !ok && version > lastDelete[key] {
				t.Fatalf("key %s is lost", key)
			}
		}
	})
}

func TestAReplicaThatWasAwayTakesDeletionsAndKeepsItsOwnWrites(t *testing.T) {
	mesh, away := newTracked(), newTracked()
	mesh.Put("old", 0, []byte("x"))
	pull(t, away, mesh)
	away.Put("own", 0, []byte("y"))
	mesh.Delete("old")
	churn(mesh)
	newcomer := newTracked() // it has seen neither the value nor its tombstone
	pull(t, newcomer, mesh)
	pull(t, newcomer, away)
	pull(t, away, newcomer)
	for _, m := range []*crdt.Map{newcomer, away} {
		if got := content(m); !maps.Equal(got, map[string]string{"own": "y"}) {
			t.Errorf("got %v", got)
		}
	}
	if rest, _ := away.Delta(newcomer.ShortDigest()); rest != nil {
		t.Errorf("equal replicas still exchange %d bytes", len(rest))
	}
}

func TestEntriesOfAReplicaWithoutIDsStayDeletedToo(t *testing.T) {
	older, a, away := newMap(), newTracked(), newTracked()
	older.Put("old", 0, []byte("x"))
	pull(t, a, older)
	pull(t, away, older)
	pull(t, a, away)
	churn(a)
	a.Delete("old")
	pull(t, older, a)
	churn(a)
	pull(t, away, a)
	pull(t, a, older)
	for _, m := range []*crdt.Map{older, a, away} {
		if got := content(m); len(got) != 0 {
			t.Errorf("got %v", got)
		}
	}
}

func TestWhatAReplicaHasNotReceivedDoesNotLookDeleted(t *testing.T) {
	for name, receive := range map[string]func(to, from *crdt.Map){
		"the first part of a large exchange": func(to, from *crdt.Map) { pull(t, to, from) },
		"skipped entries": func(to, from *crdt.Map) {
			if _, err := to.MergeIf(from.Snapshot(), func(e crdt.Entry) bool { return e.Key != "7" }); err != nil {
				t.Fatal(err)
			}
		},
	} {
		full, partial := newTracked(), newTracked()
		for i := range 20 {
			full.Put(fmt.Sprint(i), 0, make([]byte, 1<<20))
		}
		partial.Put("own", 0, nil) // so that its summary has several groups
		receive(partial, full)
		if count, _ := partial.Size(); count > 20 {
			t.Fatalf("%s: all entries arrived at once", name)
		}
		for range 4 {
			pull(t, full, partial)
			pull(t, partial, full)
		}
		for _, m := range []*crdt.Map{full, partial} {
			if count, _ := m.Size(); count != 21 {
				t.Errorf("%s: %d of 21 entries are left", name, count)
			}
		}
	}
}

func TestTheSeenWritesAreBounded(t *testing.T) {
	m := newTracked()
	for i := range 6000 { // each writer is a start of a node
		mustMerge(t, m, newTracked().PrepareDelete("key", uint64(i)))
	}
	writer := newTracked()
	for range 6000 { // every other change is lost
		writer.PrepareDelete("key", 0)
		mustMerge(t, m, writer.PrepareDelete("key", 0))
	}
	if size := len(m.Snapshot()); size > 100<<10 {
		t.Errorf("the snapshot of an empty map has %d bytes", size)
	}
}

func TestTheNewestDeletionKeepsItsTombstone(t *testing.T) {
	m := crdt.NewMap(crdt.Bounds{Entries: 100, Graves: 2, OldestGraveFirst: true, Key: 32, Value: 32}, nil)
	m.Put("old", 0, nil)
	for i := range 10 {
		m.Put(fmt.Sprint(i), 1000, nil)
		m.Delete(fmt.Sprint(i))
	}
	m.Delete("old")
	if m.Version("old") == 0 {
		t.Error("it was dropped at once, because its value was old")
	}
}

func FuzzMergeTracked(f *testing.F) {
	m := newTracked()
	m.Put("a", 0, []byte("x"))
	churn(m)
	f.Add(m.Snapshot())
	f.Add(m.ShortDigest())
	f.Fuzz(func(t *testing.T, data []byte) {
		a := newTracked()
		a.Put("a", 0, nil)
		_, _ = a.Delta(data)
		_, _ = a.Merge(data)
		mustMerge(t, newTracked(), a.Snapshot())
	})
}
