package endpointset_test

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/routetable/endpointset"
)

var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func part(tb testing.TB, region, source string, addresses ...string) endpointset.Part {
	tb.Helper()
	p := endpointset.Part{Region: region, Source: source}
	for _, text := range addresses {
		a, err := endpointset.ParseAddress(text)
		if err != nil {
			tb.Fatal(err)
		}
		p.Addresses = append(p.Addresses, a)
	}
	return p
}

func put(tb testing.TB, s *endpointset.Sets, name string, p endpointset.Part) {
	tb.Helper()
	if _, err := s.Put(start, name, p); err != nil {
		tb.Fatal(err)
	}
}

// show returns a set as "region: addresses" for each region.
func show(s *endpointset.Sets, name string) (text []string) {
	for _, p := range s.Find(name) {
		text = append(text, fmt.Sprintf("%s: %v", p.Region, p.Addresses))
	}
	return text
}

func expect(tb testing.TB, s *endpointset.Sets, name string, want ...string) {
	tb.Helper()
	if got := show(s, name); !reflect.DeepEqual(got, want) {
		tb.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func merge(tb testing.TB, from, to *endpointset.Sets) {
	tb.Helper()
	delta, err := from.Delta(to.Digest())
	if err != nil {
		tb.Fatal(err)
	}
	if err := to.Merge(delta); err != nil {
		tb.Fatal(err)
	}
}

func TestEachRegionHasItsPart(t *testing.T) {
	a, b := endpointset.New(), endpointset.New()
	put(t, a, "cart.shop", part(t, "eu", "", "10.0.0.2:80", "10.0.0.1:80", "10.0.0.2:80"))
	put(t, b, "cart.shop", part(t, "us", "", "[2001:db8::1]:8080"))
	merge(t, a, b)
	merge(t, b, a)
	for _, s := range []*endpointset.Sets{a, b} {
		expect(t, s, "cart.shop", "eu: [10.0.0.1:80 10.0.0.2:80]", "us: [[2001:db8::1]:8080]")
	}
	if err := b.Remove("cart.shop", "eu", ""); err != nil {
		t.Fatal(err)
	}
	merge(t, b, a)
	merge(t, a, b)
	expect(t, a, "cart.shop", "us: [[2001:db8::1]:8080]")
	if !bytes.Equal(a.Digest(), b.Digest()) {
		t.Error("the replicas differ")
	}
}

func TestASetWithoutAddressesIsThere(t *testing.T) {
	s := endpointset.New()
	put(t, s, "cart", part(t, "eu", ""))
	expect(t, s, "cart", "eu: []")
	if s.Find("other") != nil {
		t.Error("a set was found that nobody has written")
	}
}

func TestWritingTheSameAgainChangesNothing(t *testing.T) {
	s := endpointset.New()
	p := part(t, "eu", "kubernetes", "10.0.0.1:80", "10.0.0.2:80")
	put(t, s, "cart", p)
	before := s.Digest()
	p.Addresses[0], p.Addresses[1] = p.Addresses[1], p.Addresses[0]
	changed, err := s.Put(start.Add(time.Hour), "cart", p)
	if changed || err != nil || !bytes.Equal(before, s.Digest()) {
		t.Errorf("changed %v, %v", changed, err)
	}
}

func TestProgramsWriteOnlyTheirOwnSets(t *testing.T) {
	s := endpointset.New()
	put(t, s, "cart", part(t, "eu", "kubernetes", "10.0.0.1:80"))
	if _, err := s.Put(start, "cart", part(t, "eu", "nomad", "10.0.0.9:80")); !errors.Is(err, owned.ErrForeign) {
		t.Errorf("another program replaced the set: %v", err)
	}
	if err := s.Remove("cart", "eu", "nomad"); !errors.Is(err, owned.ErrForeign) {
		t.Errorf("another program removed the set: %v", err)
	}
	expect(t, s, "cart", "eu: [10.0.0.1:80]")
	put(t, s, "cart", part(t, "eu", "", "10.0.0.2:80")) // a person may
	expect(t, s, "cart", "eu: [10.0.0.2:80]")
	if err := s.Remove("cart", "us", ""); !errors.Is(err, owned.ErrUnknown) {
		t.Errorf("got %v for a region without a part", err)
	}
}

// A node that has just joined does not know the versions of the others yet.
func TestTheLaterWriteWins(t *testing.T) {
	old, fresh := endpointset.New(), endpointset.New()
	for i := range 20 {
		put(t, old, "cart", part(t, "eu", "", fmt.Sprintf("10.0.0.%d:80", i+1)))
	}
	if _, err := fresh.Put(start.Add(time.Second), "cart", part(t, "eu", "", "10.9.9.9:80")); err != nil {
		t.Fatal(err)
	}
	merge(t, old, fresh)
	merge(t, fresh, old)
	expect(t, old, "cart", "eu: [10.9.9.9:80]")
	expect(t, fresh, "cart", "eu: [10.9.9.9:80]")
}

func TestASnapshotHoldsAll(t *testing.T) {
	s, after := endpointset.New(), endpointset.New()
	put(t, s, "a", part(t, "eu", "kubernetes", "10.0.0.1:80"))
	put(t, s, "b", part(t, "eu", ""))
	put(t, s, "c", part(t, "eu", ""))
	if err := s.Remove("c", "eu", ""); err != nil {
		t.Fatal(err)
	}
	if err := after.Merge(s.Snapshot()); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(after.Find("a"), s.Find("a")) || !reflect.DeepEqual(after.Names(), []string{"a", "b"}) {
		t.Errorf("got %v", after.Names())
	}
}

func TestNamesAndAddressesAreCheckedStrictly(t *testing.T) {
	for _, name := range []string{"", "a/b", "10.0.0.1", "Cart", "cart.", "a b", "::1", "-a"} {
		if _, err := endpointset.New().Put(start, name, endpointset.Part{}); err == nil {
			t.Errorf("name %q: taken", name)
		}
	}
	for _, name := range []string{"cart", "cart.shop.8080", "a_b"} {
		if err := endpointset.CheckName(name); err != nil {
			t.Errorf("name %q: %v", name, err)
		}
	}
	for _, address := range []string{"", "10.0.0.1", "10.0.0.1:", "10.0.0.1:0", "10.0.0.1:70000", "::1:80", "http://a:80", "a b:80", "a:http"} {
		if a, err := endpointset.ParseAddress(address); err == nil {
			t.Errorf("address %q: taken as %v", address, a)
		}
	}
	tooMany := make([]endpointset.Address, endpointset.MaxAddresses+1)
	for i := range tooMany {
		tooMany[i] = endpointset.Address{Host: "a", Port: i + 1}
	}
	if _, err := endpointset.New().Put(start, "a", endpointset.Part{Addresses: tooMany}); err == nil {
		t.Error("too many addresses: taken")
	}
}

// Messages may arrive in any order and several times: the result must be the same.
func TestReplicasBecomeEqual(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := []*endpointset.Sets{endpointset.New(), endpointset.New(), endpointset.New()}
		var sent [][]byte
		for i := range rapid.IntRange(1, 25).Draw(t, "steps") {
			s := rapid.SampledFrom(nodes).Draw(t, "node")
			name, region := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "name"), rapid.SampledFrom([]string{"eu", "us"}).Draw(t, "region")
			if rapid.IntRange(0, 3).Draw(t, "step") == 0 {
				_ = s.Remove(name, region, "") // there may be none
			} else if _, err := s.Put(start.Add(time.Duration(i)*time.Second), name, endpointset.Part{Region: region, Addresses: []endpointset.Address{{Host: "h", Port: i + 1}}}); err != nil {
				t.Fatal(err)
			}
			data, _ := s.Changes(4096)
			sent = append(sent, data)
		}
		results := []*endpointset.Sets{endpointset.New(), endpointset.New()}
		for _, s := range results {
			for _, data := range append(rapid.Permutation(sent).Draw(t, "order"), sent...) {
				if err := s.Merge(data); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, name := range []string{"a", "b"} {
			if a, b := show(results[0], name), show(results[1], name); !reflect.DeepEqual(a, b) {
				t.Fatalf("%s: %q and %q", name, a, b)
			}
		}
	})
}

func FuzzMerge(f *testing.F) {
	s := endpointset.New()
	put(f, s, "cart", part(f, "eu", "kubernetes", "10.0.0.1:80", "[2001:db8::1]:8080"))
	put(f, s, "empty", part(f, "", ""))
	f.Add(s.Snapshot())
	f.Fuzz(func(t *testing.T, data []byte) {
		s, again := endpointset.New(), endpointset.New()
		if s.Merge(data) != nil {
			return
		}
		if err := again.Merge(s.Snapshot()); err != nil {
			t.Fatalf("what was accepted is refused: %v", err)
		}
		for _, name := range s.Names() {
			if !reflect.DeepEqual(s.Find(name), again.Find(name)) {
				t.Fatalf("%s: %v became %v", name, s.Find(name), again.Find(name))
			}
		}
	})
}
