package match_test

import (
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/routetable/match"
)

// countedHeaders are the headers of a request. They count how often they are read.
type countedHeaders struct {
	values map[string][]byte
	reads  int
}

func (h *countedHeaders) Header(name string) ([]byte, bool) {
	h.reads++
	value, ok := h.values[name]
	return value, ok
}

func (*countedHeaders) Query(string) ([]byte, bool) { return nil, false }

var pathsOfOrders = map[string]func(*match.Match[route]){
	"exact":   func(m *match.Match[route]) { m.ExactPath("/orders/1") },
	"prefix":  func(m *match.Match[route]) { m.PathPrefix("/orders") },
	"pattern": func(m *match.Match[route]) { m.PathRegex("/orders/[0-9]+") },
}

func TestTheLookupByHeaderAgreesWithALinearScan(t *testing.T) {
	t.Parallel()
	names := []string{"a", "b", "c"}
	value := rapid.SampledFrom([]string{"x", "X", "y", "z", "1", "2", ""})
	rapid.Check(t, func(t *rapid.T) {
		var all []*match.Route[route]
		kinds := rapid.SliceOfN(rapid.SampledFrom([]string{"exact", "prefix", "pattern"}), 1, 3).Draw(t, "kinds")
		for i := range 40 {
			further := new(match.Conditions)
			for _, name := range names {
				if form := rapid.IntRange(0, 4).Draw(t, "form"); form < 3 {
					pattern := []string{"", "", "[xy]"}[form]
					further.Headers = append(further.Headers, match.NewValue(name, value.Draw(t, "value"), pattern, form == 1))
				}
			}
			all = append(all, only(strconv.Itoa(i), further, pathsOfOrders[kinds[i%len(kinds)]]))
		}
		index := match.Index[route]{}.Update(slices.Values(all), slices.Values(all), byName)
		list := index.Lists()["*"]
		for range 10 {
			sent := &countedHeaders{values: map[string][]byte{}}
			for _, name := range names[rapid.IntRange(0, 2).Draw(t, "missing"):] {
				sent.values[name] = []byte(value.Draw(t, "sent"))
			}
			r := &match.Request{Path: []byte("/orders/1"), Fields: sent}
			var want *route
			if i := slices.IndexFunc(list, func(m *match.Match[route]) bool { return m.Admits(r) }); i >= 0 {
				want = list[i].Of
			}
			if got, _ := index.Find(r); got != want {
				t.Fatalf("%q goes to %v, want %v", sent.values, got, want)
			}
		}
	})
}

// customerRoutes returns an index with a route for each customer, and a request for the route that is tried last.
func customerRoutes(count int, path func(*match.Match[route])) (*match.Index[route], *match.Request) {
	var all []*match.Route[route]
	for i := range count {
		name := strconv.Itoa(100000 + i)
		headers := []match.Value{match.NewValue("api-version", "2", "", false), match.NewValue("customer", name, "", false)}
		all = append(all, only(name, &match.Conditions{Headers: headers}, path))
	}
	index := match.Index[route]{}.Update(slices.Values(all), slices.Values(all), byName)
	sent := map[string][]byte{"api-version": []byte("2"), "customer": []byte(strconv.Itoa(100000 + count - 1))}
	return &index, &match.Request{Path: []byte("/orders/1"), Fields: &countedHeaders{values: sent}}
}

func TestARouteIsFoundByItsHeaderWithoutTryingTheOthers(t *testing.T) {
	for kind, path := range pathsOfOrders {
		index, r := customerRoutes(200, path)
		got, _ := index.Find(r)
		if reads := r.Fields.(*countedHeaders).reads; got == nil || got.name != "100199" || reads > 4 {
			t.Errorf("%s: found %v after reading %d headers", kind, got, reads)
		}
		if n := testing.AllocsPerRun(100, func() { index.Find(r) }); n > 0 {
			t.Errorf("%s: %v allocations", kind, n)
		}
	}
}

func BenchmarkFindByHeader(b *testing.B) {
	for _, kind := range []string{"exact", "prefix", "pattern"} {
		for _, count := range []int{200, 20000} {
			b.Run(kind+"/"+strconv.Itoa(count), func(b *testing.B) {
				index, r := customerRoutes(count, pathsOfOrders[kind])
				for b.Loop() {
					index.Find(r)
				}
			})
		}
	}
}
