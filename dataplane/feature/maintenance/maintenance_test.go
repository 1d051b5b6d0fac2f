package maintenance_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/maintenance"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
)

// meshWithOldNode is a mesh in which the node "old" answers no calls.
type meshWithOldNode struct{ feature.Mesh }

func (meshWithOldNode) Nodes() []feature.Node { return []feature.Node{{Name: "a"}, {Name: "old"}} }

func (meshWithOldNode) CallAll(context.Context, string, []byte) map[string][]byte {
	return map[string][]byte{"a": nil}
}

// emptyDir is a data directory that forgets what is written.
type emptyDir struct{ saved.Dir }

func (emptyDir) Read(string) ([]byte, error) { return nil, nil }
func (emptyDir) Write(string, []byte) error  { return nil }
func (emptyDir) Exists(string) bool          { return false }

type node struct{ feature.Feature }

func newNode(t *testing.T) node {
	t.Helper()
	f := maintenance.New(&feature.Host{Node: "a", Now: time.Now, Mesh: meshWithOldNode{}})
	table, _ := routetable.Compile(&routetable.Spec{Routes: []routetable.Route{{Name: "shop", Hosts: []string{"*.example.com"}, Respond: &routetable.Respond{Status: 200}}}})
	f.Prepare(table, nil)
	if err := f.States[0].File.Open(saved.Node{Dir: emptyDir{}}); err != nil {
		t.Fatal(err)
	}
	return node{f}
}

func (n node) post(path string, ask any) (api.MaintenanceChange, error) {
	body, _ := json.Marshal(ask)
	i := slices.IndexFunc(n.Calls, func(c admincalls.Call) bool { return c.Pattern == "POST /v1/features/maintenance"+path })
	result, err := n.Calls[i].Invoke(httptest.NewRequestWithContext(context.Background(), http.MethodPost, path, nil), "ann@here", func(into any) error { return json.Unmarshal(body, into) })
	change, _ := result.(api.MaintenanceChange)
	return change, err
}

// page returns the page that a client gets, or "" if its request passes.
func (n node) page(host, client string) string {
	x := &exchange.Exchange{Host: []byte(host), Client: netip.MustParseAddr(client)}
	n.Intercept(x)
	if x.Result.Problem == nil {
		return ""
	}
	return string(n.ErrorBody(x).Body)
}

func TestTheMostSpecificEntryAnswersAHost(t *testing.T) {
	n := newNode(t)
	for _, ask := range []api.MaintenanceRequest{
		{Host: "Shop.Example.com.", Page: "shop", Allow: []string{"192.0.2.7", "2001:db8::/32"}},
		{Host: "*.example.com", Page: "wildcard"},
		{Host: "*.eu.example.com", Page: "eu"},
	} {
		if _, err := n.post("/on", ask); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ host, client, want string }{
		{"shop.example.com", "192.0.2.8", "shop"},
		{"shop.example.com", "192.0.2.7", ""},
		{"shop.example.com", "2001:db8::1", ""},
		{"a.shop.example.com", "192.0.2.7", "wildcard"},
		{"a.b.eu.example.com", "192.0.2.7", "eu"},
		{"example.com", "192.0.2.8", ""},
		{"notexample.com", "192.0.2.8", ""},
		{"", "192.0.2.8", ""},
	} {
		if got := n.page(c.host, c.client); got != c.want {
			t.Errorf("%s from %s: got %q, want %q", c.host, c.client, got, c.want)
		}
		if got := n.Explain([]byte(c.host), []byte("/"), netip.MustParseAddr(c.client)); strings.Contains(got, "maintenance mode") != (c.want != "") {
			t.Errorf("%s from %s is explained as %q", c.host, c.client, got)
		}
	}
	x := &exchange.Exchange{Host: []byte("a.long.name.of.another.host.in.another.domain.test")}
	if allocations := testing.AllocsPerRun(10, func() { n.Intercept(x) }); allocations > 0 {
		t.Errorf("a request that passes allocates %v times", allocations)
	}
	if c, err := n.post("/off", api.EndMaintenanceRequest{Host: "shop.example.com"}); err != nil || len(c.Warnings) != 1 || n.page("shop.example.com", "192.0.2.7") != "wildcard" {
		t.Errorf("got %+v and %v, want a warning that the wildcard still applies", c, err)
	}
}

func TestAChangeReportsWhatMayKeepItFromWorking(t *testing.T) {
	c, err := newNode(t).post("/on", api.MaintenanceRequest{Host: "shop.exmaple.com"})
	if err != nil || c.Confirmed != 1 || strings.Join(c.Unconfirmed, " ") != "old" || !strings.Contains(strings.Join(c.Warnings, " "), "no route serves") {
		t.Errorf("got %+v and %v", c, err)
	}
}

func TestAChangeNamesTheTCPRoutesThatItDoesNotStop(t *testing.T) {
	n := newNode(t)
	table, _ := routetable.Compile(&routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "db", Protocol: "tcp", Endpoints: []routetable.Endpoint{{URL: "tcp://192.0.2.1:5432"}}}},
		Routes:    []routetable.Route{{Name: "orders-db", Hosts: []string{"db.example.com"}, TLS: "passthrough", Upstream: "db"}},
	})
	n.Prepare(table, nil)
	c, err := n.post("/on", api.MaintenanceRequest{Host: "db.example.com"})
	if err != nil || len(c.Warnings) != 1 || !strings.HasSuffix(c.Warnings[0], "keep forwarding connections: orders-db") {
		t.Errorf("got %+v and %v", c, err)
	}
}

func TestAnInvalidRequestChangesNothing(t *testing.T) {
	n := newNode(t)
	for _, c := range []struct {
		field string
		ask   api.MaintenanceRequest
	}{
		{"host", api.MaintenanceRequest{}},
		{"host", api.MaintenanceRequest{Host: "https://a.test/"}},
		{"host", api.MaintenanceRequest{Host: "a.test:8080"}},
		{"host", api.MaintenanceRequest{Host: "a.*.test"}},
		{"allow", api.MaintenanceRequest{Host: "a.test", Allow: []string{"office"}}},
		{"page", api.MaintenanceRequest{Host: "a.test", Page: strings.Repeat("x", 64<<10+1)}},
		{"retry_after", api.MaintenanceRequest{Host: "a.test", RetryAfter: "600"}},
	} {
		if _, err := n.post("/on", c.ask); err == nil || !strings.Contains(err.Error(), c.field+": expected") {
			t.Errorf("host %q: got %v, want an error about %s", c.ask.Host, err, c.field)
		}
	}
	if n.page("a.test", "192.0.2.1") != "" {
		t.Error("the host is in maintenance mode")
	}
}

func TestTheLargestPageReachesAnotherNode(t *testing.T) {
	a, b := newNode(t), newNode(t)
	page := strings.Repeat("<", 64<<10) // six bytes each in JSON
	if _, err := a.post("/on", api.MaintenanceRequest{Host: "*", Page: page}); err != nil {
		t.Fatal(err)
	}
	delta, err := a.States[0].State.Delta(nil)
	if err == nil {
		err = b.States[0].State.Merge(delta)
	}
	if got := b.page("any.test", "192.0.2.1"); err != nil || got != page {
		t.Errorf("got %d bytes and %v", len(got), err)
	}
}

func TestMaintenanceDivertsOnlyTheTrafficOfItsHosts(t *testing.T) {
	n := newNode(t)
	shop := &routetable.CompiledRoute{Spec: &routetable.Route{Hosts: []string{"*.example.com"}}}
	blog := &routetable.CompiledRoute{Spec: &routetable.Route{Hosts: []string{"blog.example.org"}}}
	if n.Diverts(shop) || n.Diverts(nil) {
		t.Error("traffic is diverted although no host is in maintenance mode")
	}
	if _, err := n.post("/on", map[string]string{"host": "shop.example.com"}); err != nil {
		t.Fatal(err)
	}
	if !n.Diverts(shop) || !n.Diverts(nil) || n.Diverts(blog) {
		t.Errorf("got shop: %t, no route: %t, blog: %t, want all but blog", n.Diverts(shop), n.Diverts(nil), n.Diverts(blog))
	}
}

func TestAnUnknownClientIsNoException(t *testing.T) {
	n := newNode(t)
	if _, err := n.post("/on", api.MaintenanceRequest{Host: "*", Page: "closed", Allow: []string{"::/0"}}); err != nil {
		t.Fatal(err)
	}
	for client, want := range map[string]string{"2001:db8::7": "", "::": "closed"} {
		if got := n.page("shop.example.com", client); got != want {
			t.Errorf("%s: got %q, want %q", client, got, want)
		}
	}
}
