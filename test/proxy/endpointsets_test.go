package proxy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/endpointset"
	"github.com/meshgw/meshgw/test/poll"
)

// putSet replaces the addresses of a set. Without addresses, it removes the set.
func putSet(tb testing.TB, sets *endpointset.Sets, name string, addresses ...string) {
	tb.Helper()
	part := endpointset.Part{Region: "eu"}
	for _, text := range addresses {
		address, err := endpointset.ParseAddress(text)
		if err != nil {
			tb.Fatal(err)
		}
		part.Addresses = append(part.Addresses, address)
	}
	var err error
	if len(addresses) == 0 {
		err = sets.Remove(name, part.Region, "")
	} else {
		_, err = sets.Put(time.Now(), name, part)
	}
	if err != nil {
		tb.Fatal(err)
	}
}

// planeOfSets returns a data plane that serves a table with these upstreams.
func planeOfSets(
	tb testing.TB, sets live.EndpointSets, upstreams []routetable.Upstream,
) (*dataplane.Server, *routetable.Table) {
	tb.Helper()
	table, problems := routetable.Compile(&routetable.Spec{Upstreams: upstreams})
	if err := problems.Err(); err != nil {
		tb.Fatal(err)
	}
	plane := dataplane.New(dataplane.Config{Region: "eu", EndpointSets: sets}, zerolog.Nop(), prometheus.NewRegistry())
	plane.Publish(table, nil)
	return plane, table
}

func TestAnUpstreamFollowsEachOfItsSets(t *testing.T) {
	t.Parallel()
	sets := endpointset.New()
	putSet(t, sets, "first", "127.0.0.1:1")
	endpoints := []routetable.Endpoint{{URL: "set+http://first"}, {URL: "set+http://second"}}
	plane, table := planeOfSets(t, sets, []routetable.Upstream{{Name: "both", Endpoints: endpoints}})
	for _, step := range []struct {
		set, address string
		want         []string
	}{
		{"second", "127.0.0.1:2", []string{"http://127.0.0.1:1", "http://127.0.0.1:2"}},
		{"second", "127.0.0.1:3", []string{"http://127.0.0.1:1", "http://127.0.0.1:3"}},
		{"unused", "127.0.0.1:4", []string{"http://127.0.0.1:1", "http://127.0.0.1:3"}},
		{"first", "", []string{"http://127.0.0.1:3", "set+http://first"}},
		{"first", "127.0.0.1:1", []string{"http://127.0.0.1:1", "http://127.0.0.1:3"}},
	} {
		if step.address == "" {
			putSet(t, sets, step.set)
		} else {
			putSet(t, sets, step.set, step.address)
		}
		plane.Publish(table, nil)
		var got []string
		for _, e := range plane.Upstreams() {
			got = append(got, e.Endpoint)
		}
		slices.Sort(got)
		if !slices.Equal(got, step.want) {
			t.Errorf("after %s became %q: got %v, want %v", step.set, step.address, got, step.want)
		}
	}
}

func TestAHostNameThatIsAddedToASetIsResolved(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "served")
	}))
	t.Cleanup(service.Close)
	address, err := endpointset.ParseAddress(service.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	names := &hosts{}
	names.set("pool.test", address.Host)
	sets := endpointset.New()
	putSet(t, sets, "pool", nobodyListens)
	spec := toUpstream(nobodyListens)
	spec.Upstreams[0].Endpoints[0].URL = "set+http://pool"
	g := startGateway(t, dataplane.Config{EndpointSets: sets, Resolve: names.lookup}, spec)

	putSet(t, sets, "pool", fmt.Sprint("pool.test:", address.Port))
	g.RefreshEndpoints()
	poll.Until(t, "the host name is in use", func() bool { return g.got(t, 1)["served"] == 1 })
}

// changeOfOneSet returns a function that changes one of so many sets, and publishes the table again.
func changeOfOneSet(tb testing.TB, count int) func() {
	tb.Helper()
	sets := endpointset.New()
	var upstreams []routetable.Upstream
	for i := range count {
		name := fmt.Sprint("s", i)
		putSet(tb, sets, name, "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3")
		endpoints := []routetable.Endpoint{{URL: "set+http://" + name}}
		upstreams = append(upstreams, routetable.Upstream{Name: name, Endpoints: endpoints})
	}
	plane, table := planeOfSets(tb, sets, upstreams)
	changes := 0
	return func() {
		changes++
		putSet(tb, sets, "s0", "127.0.0.1:1", "127.0.0.1:2", fmt.Sprint("127.0.0.1:", 3+changes%2))
		plane.Publish(table, nil)
	}
}

func TestAChangeOfOneSetAllocatesNothingForEachOtherSet(t *testing.T) {
	const count = 1000
	if got := testing.AllocsPerRun(5, changeOfOneSet(t, count)); got >= count {
		t.Errorf("got %.0f allocations with %d sets, want fewer than one for each set", got, count)
	}
}

func BenchmarkChangeOfOneAmongTenThousandSets(b *testing.B) {
	change := changeOfOneSet(b, 10_000)
	b.ReportAllocs()
	for b.Loop() {
		change()
	}
}

// flickeringSets returns a stored set, except for one reading. A lease that ends and is then renewed has this effect,
// and so has a set that is written and then removed.
type flickeringSets struct {
	stored, once []endpointset.Part
	countdown    atomic.Int32 // the reading that makes it zero returns once
}

func (s *flickeringSets) Find(string) []endpointset.Part {
	if s.countdown.Add(-1) == 0 {
		return s.once
	}
	return s.stored
}

func (*flickeringSets) HasExisted(_, _ string) bool { return false }

func TestAnUpstreamRecoversFromASetThatChangesBackAfterABuild(t *testing.T) {
	t.Parallel()
	filled := []endpointset.Part{{Region: "eu", Addresses: []endpointset.Address{{Host: "127.0.0.1", Port: 1}}}}
	endpoints := []routetable.Endpoint{{URL: "set+http://pool"}}
	for name, tt := range map[string]struct {
		stored, once []endpointset.Part
		want         string
	}{
		"expired and renewed": {filled, []endpointset.Part{{Region: "eu"}}, "http://127.0.0.1:1"},
		"written and removed": {nil, filled, "set+http://pool"},
	} {
		for reading := range int32(6) {
			sets := &flickeringSets{stored: tt.stored, once: tt.once}
			sets.countdown.Store(reading + 1)
			plane, table := planeOfSets(t, sets, []routetable.Upstream{{Name: "pool", Endpoints: endpoints}})
			sets.countdown.Store(0)
			plane.Publish(table, nil)
			if got := plane.Upstreams()[0].Endpoint; got != tt.want {
				t.Errorf("%s at reading %d: got the endpoint %s, want %s", name, reading+1, got, tt.want)
			}
		}
	}
}
