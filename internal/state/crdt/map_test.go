package crdt_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

var bounds = crdt.Bounds{Entries: 100, Graves: 100, Key: 32, Value: 4096}

func newMap() *crdt.Map {
	return crdt.NewMap(bounds, func(string, []byte) error { return nil })
}

func content(m *crdt.Map) map[string]string {
	c := map[string]string{}
	for key, value := range m.All() {
		c[key] = string(value)
	}
	return c
}

// histories draws the changes of several nodes that write and delete keys.
func histories(t *rapid.T) [][]byte {
	var messages [][]byte
	copies := []*crdt.Map{newMap(), newMap(), newMap()}
	for range rapid.IntRange(1, 30).Draw(t, "steps") {
		m := rapid.SampledFrom(copies).Draw(t, "copy")
		key := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "key")
		switch rapid.IntRange(0, 4).Draw(t, "op") {
		case 0:
			m.Delete(key)
		case 1:
			from := rapid.SampledFrom(copies).Draw(t, "from")
			delta, err := from.Delta(m.Digest())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := m.Merge(delta); err != nil {
				t.Fatal(err)
			}
		default: // two copies may write one key: owners that were cloned
			m.Put(key, 0, []byte(rapid.StringN(0, 3, 3).Draw(t, "value")))
		}
		data, oversized := m.Changes(1 << 20)
		if oversized {
			t.Fatal("oversized")
		}
		if data != nil {
			messages = append(messages, data)
		}
	}
	return messages
}

func merge(t *rapid.T, messages [][]byte) *crdt.Map {
	m := newMap()
	for _, data := range messages {
		if _, err := m.Merge(data); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func TestMergeIsCommutativeAssociativeAndIdempotent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		messages := histories(t)
		want := merge(t, messages)
		shuffled := rapid.Permutation(messages).Draw(t, "order")
		repeated := append(shuffled, messages...)
		got := merge(t, repeated)
		if !maps.Equal(content(got), content(want)) {
			t.Fatalf("in another order and twice: %v, want %v", content(got), content(want))
		}
		if string(got.Digest()) != string(want.Digest()) {
			t.Fatal("equal contents, unequal digests")
		}
	})
}

func TestDeltaMakesReplicasEqual(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		messages := histories(t)
		cut := rapid.IntRange(0, len(messages)).Draw(t, "cut")
		a, b := merge(t, messages[:cut]), merge(t, messages[cut:])
		toB, _ := a.Delta(b.Digest())
		toA, _ := b.Delta(a.Digest())
		if _, err := a.Merge(toA); err != nil {
			t.Fatal(err)
		}
		if _, err := b.Merge(toB); err != nil {
			t.Fatal(err)
		}
		if string(a.Digest()) != string(b.Digest()) || !maps.Equal(content(a), content(b)) {
			t.Fatalf("after one exchange: %v and %v", content(a), content(b))
		}
		if rest, _ := a.Delta(b.Digest()); rest != nil {
			t.Fatalf("equal replicas still exchange %x", rest)
		}
	})
}

func TestSummariesMakeReplicasEqual(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		messages := histories(t)
		cut := rapid.IntRange(0, len(messages)).Draw(t, "cut")
		limit := rapid.SampledFrom([]int{0, 1, 30}).Draw(t, "limit")
		a, b := merge(t, messages[:cut]), merge(t, messages[cut:])
		for range 200 { // entries come one group at a time if the limit is low
			for _, pair := range [][2]*crdt.Map{{a, b}, {b, a}} {
				data, err := pair[0].Missing(pair[1].Summary(), limit)
				if err == nil {
					_, err = pair[1].Merge(data)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		if string(a.Summary()) != string(b.Summary()) || string(a.Digest()) != string(b.Digest()) {
			t.Fatalf("after the exchange: %v and %v", content(a), content(b))
		}
		if rest, _ := a.Missing(b.Summary(), limit); rest != nil {
			t.Fatalf("equal replicas still exchange %x", rest)
		}
		fresh := newMap()
		all, _ := a.Missing(nil, 0)
		if _, err := fresh.Merge(all); err != nil || string(fresh.Summary()) != string(a.Summary()) {
			t.Fatalf("a copy has %v, want %v: %v", content(fresh), content(a), err)
		}
	})
}

func TestASummaryOfAnotherSizeIsUnderstood(t *testing.T) {
	small, large := newMap(), newMap()
	for i := range 90 {
		large.Put(fmt.Sprint(i), 0, []byte("x"))
	}
	for _, pair := range [][2]*crdt.Map{{large, small}, {small, large}} {
		data, err := pair[0].Missing(pair[1].Summary(), 0)
		if err == nil {
			_, err = pair[1].Merge(data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(content(small)) != 90 {
		t.Errorf("%d entries arrived", len(content(small)))
	}
	for _, bad := range [][]byte{make([]byte, 7), make([]byte, 24), make([]byte, 8<<17)} {
		if _, err := large.Missing(bad, 0); !errors.Is(err, crdt.ErrMalformed) {
			t.Errorf("a summary of %d bytes: %v", len(bad), err)
		}
	}
}

func TestAnOwnersWriteSupersedesForgedVersions(t *testing.T) {
	forger, owner := newMap(), newMap()
	forger.Put("n", 1<<40, []byte("forged"))
	lie, _ := forger.Delta(nil)
	if _, err := owner.Merge(lie); err != nil {
		t.Fatal(err)
	}
	owner.Put("n", 7, []byte("real"))
	truth, _ := owner.Delta(nil)
	if _, err := forger.Merge(truth); err != nil {
		t.Fatal(err)
	}
	if got := content(forger)["n"]; got != "real" {
		t.Errorf("got %q, want the owner's value", got)
	}
}

func TestADeletedKeyStaysDeletedUntilANewerWrite(t *testing.T) {
	a, b := newMap(), newMap()
	a.Put("n", 0, []byte("1"))
	old, _ := a.Delta(nil)
	_, _ = b.Merge(old)
	b.Delete("n")
	if _, err := b.Merge(old); err != nil {
		t.Fatal(err)
	}
	if _, ok := b.Get("n"); ok {
		t.Error("a deleted key came back with its old version")
	}
	a.Put("n", 0, []byte("2"))
	newer, _ := a.Delta(b.Digest())
	_, _ = b.Merge(newer)
	if v, _ := b.Get("n"); string(v) != "2" {
		t.Errorf("got %q, want the newer value", v)
	}
}

func TestChangesFitTheLimitAndReturnEachChangeOnce(t *testing.T) {
	m, peer := newMap(), newMap()
	for i := range 50 {
		m.Put(fmt.Sprint(i), 0, make([]byte, 40))
	}
	m.Put("big", 0, make([]byte, 2000))
	sawOversized := false
	for {
		data, oversized := m.Changes(300)
		sawOversized = sawOversized || oversized
		if data == nil {
			break
		}
		if len(data) > 300 {
			t.Fatalf("%d bytes, limit 300", len(data))
		}
		if _, err := peer.Merge(data); err != nil {
			t.Fatal(err)
		}
	}
	if !sawOversized || len(content(peer)) != 50 {
		t.Errorf("oversized %v, %d keys sent; want true, 50", sawOversized, len(content(peer)))
	}
}

func TestMergeRejectsWhatExceedsTheBounds(t *testing.T) {
	wide := crdt.NewMap(crdt.Bounds{Entries: 1000, Graves: 10, Key: 1000, Value: 10000}, nil)
	for name, tt := range map[string]struct {
		fill func()
		want error
	}{
		"key":     {func() { wide.Put(string(make([]byte, 33)), 0, nil) }, crdt.ErrTooLarge},
		"value":   {func() { wide.Put("v", 0, make([]byte, 4097)) }, crdt.ErrTooLarge},
		"version": {func() { wide.Put("n", 1<<63, nil) }, crdt.ErrTooFarAhead},
		"number": {func() {
			for i := range 101 {
				wide.Put(fmt.Sprint(i), 0, nil)
			}
		}, crdt.ErrTooMany},
	} {
		t.Run(name, func(t *testing.T) {
			wide = crdt.NewMap(crdt.Bounds{Entries: 1000, Graves: 10, Key: 1000, Value: 10000}, nil)
			tt.fill()
			data, _ := wide.Delta(nil)
			m := newMap()
			if _, err := m.Merge(data); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			if len(content(m)) != 0 {
				t.Error("something was merged")
			}
		})
	}
}

func TestAnInvalidEntryDoesNotAffectTheOthers(t *testing.T) {
	m := crdt.NewMap(bounds, func(_ string, value []byte) error {
		if string(value) == "odd" {
			return crdt.ErrMalformed
		}
		return nil
	})
	data := slices.Concat(entryOf("a", 1, "1"), entryOf("b", 1, "odd"), entryOf("c", 1<<63, "3"), entryOf("d", 1, string(make([]byte, 5000))), entryOf("e", 1, "5"))
	changed, err := m.Merge(data)
	if left, ok := errors.AsType[*crdt.LeftOut](err); !ok || left.Entries != 3 || (!errors.Is(err, crdt.ErrMalformed) && !errors.Is(err, crdt.ErrTooLarge)) {
		t.Errorf("got %v, want three left out", err)
	}
	if !slices.Equal(changed, []string{"a", "e"}) || len(content(m)) != 2 {
		t.Errorf("merged %v", changed)
	}
}

func TestAllReplicasDropTheSameTombstones(t *testing.T) {
	a, b := newMap(), newMap()
	keys := rand.New(rand.NewPCG(1, 2)).Perm(300)
	for n, i := range keys {
		a.Put(fmt.Sprint(i), uint64(i), nil)
		a.Delete(fmt.Sprint(i))
		if n%7 == 0 {
			copyTo(t, b, a)
		}
	}
	copyTo(t, b, a)
	if string(a.Summary()) != string(b.Summary()) {
		t.Error("the replicas kept different tombstones")
	}
}

// copyTo gives to what from has and to lacks, as nodes do.
func copyTo(tb testing.TB, to, from *crdt.Map) {
	tb.Helper()
	data, err := from.Delta(to.ShortDigest())
	if err == nil {
		_, err = to.Merge(data)
	}
	if err != nil {
		tb.Fatal(err)
	}
}

func FuzzMerge(f *testing.F) {
	m := newMap()
	m.Put("a", 0, []byte("x"))
	m.Put("b", 5, []byte("y"))
	m.Delete("b")
	whole, _ := m.Delta(nil)
	f.Add(whole)
	f.Add(m.Digest())
	f.Fuzz(func(t *testing.T, data []byte) {
		a := newMap()
		if _, err := a.Merge(data); err != nil {
			if _, rest := errors.AsType[*crdt.LeftOut](err); rest {
				return
			}
			if len(content(a)) != 0 {
				t.Error("rejected, but something was merged")
			}
			return
		}
		whole, err := a.Delta(nil)
		if err != nil {
			t.Fatal(err)
		}
		b := newMap()
		if _, err := b.Merge(whole); err != nil || string(a.Digest()) != string(b.Digest()) {
			t.Errorf("an accepted change cannot be forwarded: %v", err)
		}
		_, _ = b.Delta(data)
	})
}

// entryOf makes a message of one entry, as no Map of this version need have written it.
func entryOf(key string, version uint64, value string) []byte {
	return crdt.Entry{Key: key, Version: version, Value: []byte(value)}.Append(nil)
}

func TestAnOwnerCanOverwriteForgedEntries(t *testing.T) {
	a, b := newMap(), newMap()
	for range 3 { // the highest version that is accepted, three times in a row
		highest := max(1<<56, a.Version("n")+1<<32)
		for _, m := range []*crdt.Map{a, b} {
			if _, err := m.Merge(entryOf("n", 1<<63, "forged")); !errors.Is(err, crdt.ErrTooFarAhead) {
				t.Fatalf("version 2^63: %v", err)
			}
			if _, err := m.Merge(entryOf("n", highest, "forged")); err != nil {
				t.Fatal(err)
			}
		}
		a.Put("n", 7<<32, []byte("real"))
		truth, _ := a.Delta(b.Digest())
		if _, err := b.Merge(truth); err != nil {
			t.Fatalf("the owner is rejected: %v", err)
		}
	}
	newNode := newMap()
	newNode.Put("c", 1<<32, []byte("c"))
	all, _ := a.Delta(newNode.Digest())
	if _, err := newNode.Merge(all); err != nil || content(newNode)["n"] != "real" {
		t.Errorf("a new node: %v, %v", content(newNode), err)
	}
}

func TestTheTotalSizeOfValuesIsLimited(t *testing.T) {
	m := crdt.NewMap(crdt.Bounds{Entries: 100, Graves: 10, Key: 10, Value: 100, Bytes: 250}, func(string, []byte) error { return nil })
	value := string(make([]byte, 100))
	for key, want := range map[string]error{"a": nil, "b": nil} {
		if _, err := m.Merge(entryOf(key, 1, value)); !errors.Is(err, want) {
			t.Fatal(err)
		}
	}
	if _, err := m.Merge(entryOf("c", 1, value)); !errors.Is(err, crdt.ErrTooLarge) {
		t.Errorf("300 bytes of 250: %v", err)
	}
	if _, err := m.Merge(entryOf("a", 2, value[:50])); err != nil {
		t.Errorf("less than before: %v", err)
	}
	if _, err := m.Merge(entryOf("c", 1, value)); err != nil {
		t.Errorf("250 bytes of 250: %v", err)
	}
}

func TestAnEndlessDigestIsRejected(t *testing.T) {
	m := newMap()
	var digest []byte
	for i := range 1000 {
		digest = append(digest, entryOf(fmt.Sprint(i), 1, "")...)
	}
	if _, err := m.Delta(digest); !errors.Is(err, crdt.ErrTooMany) {
		t.Errorf("got %v", err)
	}
}
