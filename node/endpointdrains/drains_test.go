package endpointdrains

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

const shared = "http://192.0.2.1"

func sampleTable(t *testing.T) *routetable.Table {
	t.Helper()
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(`upstreams:
  - {name: shop, balance: {sticky: {}}, endpoints: ["http://192.0.2.1/", "http://192.0.2.2"]}
  - {name: search, endpoints: ["http://192.0.2.1"]}
  - {name: other, endpoints: ["http://192.0.2.3"]}`)})
	if err != nil {
		t.Fatal(err)
	}
	table, _ := routetable.Compile(file.Spec)
	return table
}

func request(url string, keepSessions bool, upstreams ...string) api.EndpointDrainRequest {
	return api.EndpointDrainRequest{EndpointScope: api.EndpointScope{URL: url, Upstreams: upstreams}, KeepSessions: keepSessions}
}

func TestADrainThatCannotWorkAsAskedIsRefused(t *testing.T) {
	t.Parallel()
	full := index{}
	for i := range maxDrains {
		full[scope{url: fmt.Sprint("http://host", i)}] = record{}
	}
	for want, ask := range map[string]api.EndpointDrainRequest{
		"422 url: expected the URL":                  request("/", false),
		"422 url: expected at most":                  request(strings.Repeat("x", maxURL+1), false),
		"422 upstreams: expected names":              request(shared, false, "shop", ""),
		"422 upstreams: expected names of":           request(shared, false, []string{}...),
		"404 no upstream has an endpoint":            request("http://192.0.2.9", false),
		`404 there is no upstream "other"`:           request(shared, false, "shop", "other"),
		`404 there is no upstream "typo"`:            request(shared, false, "typo"),
		"422 " + shared + " has no sessions to keep": request(shared, true, "search"),
		"422 the mesh has the maximum":               request(shared, false),
	} {
		err := checkScope(ask.EndpointScope)
		if err == nil {
			_, _, err = planDrain(ask, sampleTable(t), full, "ann", time.Now())
		}
		if p, ok := errors.AsType[*api.Problem](err); !ok || !strings.HasPrefix(fmt.Sprint(p.Status, " ", p.Detail), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestADrainNeverGivesAnEndpointMoreRequests(t *testing.T) {
	t.Parallel()
	all, one := scope{url: shared}, scope{url: shared, upstream: "shop"}
	keep := record{KeepSessions: true}
	for name, c := range map[string]struct {
		drains        index
		weight        int
		keepsSessions bool
	}{
		"sessions are kept":             {index{all: keep, one: keep}, 5, true},
		"a full drain of all upstreams": {index{all: {}, one: keep}, 5, false},
		"a full drain of this upstream": {index{all: keep, one: {}}, 5, false},
		"the weight 0 in the table":     {index{all: keep}, 0, false},
	} {
		got := c.drains.Apply("shop", routetable.Address{URL: shared, Weight: c.weight})
		if got.Weight != 0 || got.KeepSessions != c.keepsSessions {
			t.Errorf("%s: got the weight %d, and kept sessions: %t", name, got.Weight, got.KeepSessions)
		}
	}
}

func TestTheDoctorNamesForgottenDrains(t *testing.T) {
	t.Parallel()
	now := time.Now()
	drains := index{
		{url: "http://new"}:                   {Since: now.Add(-time.Minute)},
		{url: "http://old", upstream: "shop"}: {Since: now.Add(-time.Hour)},
		{url: "http://sessions"}:              {Since: now.Add(-2 * time.Hour), KeepSessions: true},
		{url: "http://old-sessions"}:          {Since: now.Add(-24 * time.Hour), KeepSessions: true},
	}
	var got []string
	for _, f := range findings(drains.list(), now) {
		got = append(got, f.Code+": "+f.Next)
	}
	want := []string{
		"endpoint_drain_forgotten: meshgw endpoint undrain http://old-sessions",
		"endpoint_drained: meshgw endpoint undrain http://sessions",
		"endpoint_drain_forgotten: meshgw endpoint undrain http://old --upstream shop",
		"endpoint_drained: meshgw endpoint undrain http://new",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAStoredSnapshotOpens(t *testing.T) {
	t.Parallel()
	snapshot, err := os.ReadFile("testdata/0.11.0.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	d := New(Config{Now: time.Now, Changed: func() {}}, nil)
	if err := d.row().Load(snapshot); err != nil {
		t.Fatal(err)
	}
	since := time.Date(2027, 1, 10, 0, 0, 0, 0, time.UTC)
	want := []api.EndpointDrain{
		{URL: shared, Reason: "new disk", By: "ann", Since: since},
		{URL: "unix:/run/my app.sock", Upstream: "shop", KeepSessions: true, By: "bob", Since: since},
	}
	if got := d.index.Load().list(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
