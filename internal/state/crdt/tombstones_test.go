package crdt_test

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

func TestDeletingCostsTheSameHoweverMuchWasDeleted(t *testing.T) {
	const keys = 50_000
	m := crdt.NewMap(crdt.Bounds{Entries: keys, Graves: 1000, Key: 32, Value: 32}, func(string, []byte) error { return nil })
	for i := range keys {
		m.Put(fmt.Sprint(i), 0, []byte("x"))
	}
	began := cpuTime(t)
	for i := range keys {
		m.Delete(fmt.Sprint(i))
	}
	if took := cpuTime(t) - began; took > 5*time.Second { // about 50 ms; with a scan for each key, minutes
		t.Errorf("took %v of CPU time", took)
	}
}

// cpuTime returns the CPU time of this process, which does not grow while other programs have the processors.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		t.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func TestADigestHasNoTombstones(t *testing.T) {
	a, b := newMap(), newMap()
	for i := range 50 {
		a.Put(fmt.Sprint(i), 0, nil)
	}
	copyTo(t, b, a)
	for i := range 50 {
		a.Delete(fmt.Sprint(i))
	}
	if len(a.Digest()) != 0 {
		t.Errorf("%d bytes for nothing", len(a.Digest()))
	}
	deletions, err := a.Delta(b.Digest())
	if err == nil {
		_, err = b.Merge(deletions)
	}
	if err != nil || len(content(b)) != 0 {
		t.Errorf("%d keys stayed: %v", len(content(b)), err)
	}
	if rest, _ := a.Delta(b.Digest()); rest != nil {
		t.Errorf("%d bytes are sent again", len(rest))
	}
}

func TestSweptTombstonesAreDroppedTheSecondTime(t *testing.T) {
	m := newMap()
	m.Put("a", 0, nil)
	m.Delete("a")
	m.SweepTombstones()
	m.Put("b", 0, nil)
	m.Delete("b")
	if m.Version("a") == 0 {
		t.Error("a was dropped at the first call")
	}
	m.SweepTombstones()
	if m.Version("a") != 0 || m.Version("b") == 0 {
		t.Errorf("a has version %d and b %d, want only b", m.Version("a"), m.Version("b"))
	}
}

func TestWhatEndsByItselfLeavesNoTombstone(t *testing.T) {
	over := map[string]bool{}
	replica := func() *crdt.Map {
		return crdt.NewMap(crdt.Bounds{Entries: 100, Key: 32, Value: 32}, func(key string, _ []byte) error {
			if over[key] {
				return crdt.ErrEnded
			}
			return nil
		})
	}
	a, b := replica(), replica()
	a.Put("a", 0, nil)
	a.Put("b", 0, nil)
	copyTo(t, b, a)
	over["a"] = true
	a.Drop("a")
	copyTo(t, a, b)
	if c := content(a); len(c) != 1 {
		t.Errorf("a peer that is late brought back what ended: %v", c)
	}
	b.Each(func(key string, _ []byte) bool { return !over[key] })
	if string(a.Summary()) != string(b.Summary()) {
		t.Error("the replicas differ after both have dropped it")
	}
	if _, err := b.Merge(crdt.Entry{Key: "b", Version: 9, Gone: true}.Append(nil)); err != nil || len(content(b)) != 1 {
		t.Errorf("a deletion was applied: %v, %v", content(b), err)
	}
}

func TestAShortDigestStaysShort(t *testing.T) {
	m, peer := crdt.NewMap(crdt.Bounds{Entries: 200_000, Key: 64, Value: 64}, nil), newMap()
	for i := range 100_000 {
		m.Put(fmt.Sprint("a key of about forty characters, number ", i), 0, nil)
	}
	if size := len(m.ShortDigest()); size > 40<<10 {
		t.Errorf("%d bytes", size)
	}
	peer.Put("a", 0, nil) // a replica of the last release reads no key in it
	if delta, err := peer.Delta(m.ShortDigest()); err != nil || delta == nil {
		t.Errorf("got %x, %v", delta, err)
	}
}
