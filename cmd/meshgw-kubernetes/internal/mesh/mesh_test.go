package mesh_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/mesh"
)

// node answers as a node does. It checks route files as nodes do, and takes no secrets, as without a gossip key.
type node struct {
	changes []string // what it was asked to change
	spec    *routetable.Spec
	sent    []string // the names of the routes in each file that was applied
	digest  string   // of the table
	version string   // of meshgw
	region  string

	tableVersion uint64
	others       []api.MeshNode // the other members
	sets         []api.EndpointSet
	routes       []api.RouteSummary
	lists        int // how often the routes were listed
}

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if r.Method == http.MethodPost {
		n.changes = append(n.changes, r.URL.Path)
	}
	var answer any
	switch r.Method + " " + r.URL.Path {
	case "GET /v1/caller":
		answer = api.Caller{Name: "kubernetes@127.0.0.1", Role: api.RoleSource}
	case "GET /v1/mesh":
		self := api.MeshNode{
			Node:   api.Node{Name: "n", Version: n.version, Region: n.region},
			Status: api.MemberAlive,
			Routes: api.RoutesVersion{Version: n.tableVersion, Digest: n.digest},
		}
		answer = api.Mesh{Node: "n", Members: append([]api.MeshNode{self}, n.others...)}
	case "GET /v1/routes/list":
		n.lists++
		answer = n.routes
	case "GET /v1/endpoint-sets":
		answer = n.sets
	case "GET /v1/secrets":
		answer = []string{}
	case "POST /v1/secrets":
		answer = api.NewProblem(http.StatusConflict, "no gossip key")
	case "POST /v1/routes":
		answer = n.apply(r, body)
	default:
		answer = struct{}{}
	}
	if problem, ok := answer.(*api.Problem); ok {
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(problem.Status)
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func (n *node) apply(r *http.Request, body []byte) any {
	isPartial := r.URL.Query().Has("partial")
	deleted := strings.Split(r.URL.Query().Get("delete"), ",")
	if isPartial && r.Header.Get("If-Match") != api.ETag(7, n.digest) {
		return api.NewProblem(http.StatusPreconditionFailed, "the table has changed")
	}
	file, err := routefile.Decode(nil, routefile.Source{Data: body})
	var names []string
	if err == nil {
		for _, route := range file.Spec.Routes {
			names = append(names, route.Name)
		}
		if isPartial {
			isGone := func(r routetable.Route) bool {
				return slices.Contains(names, r.Name) || slices.Contains(deleted, r.ID().String())
			}
			file.Spec.Routes = append(file.Spec.Routes, slices.DeleteFunc(slices.Clone(n.spec.Routes), isGone)...)
		}
		_, problems := routetable.Compile(file.Spec)
		err = problems.Err()
	}
	if err == nil {
		n.spec, n.sent = file.Spec, append(n.sent, strings.Join(names, " "))
		return api.Applied{Version: 7, Digest: n.digest}
	}
	answer := api.NewProblem(http.StatusUnprocessableEntity, "the route file is not valid")
	problems, _ := errors.AsType[routetable.Problems](err)
	for _, p := range problems {
		answer.Errors = append(answer.Errors, api.Mistake{Field: p.Path, Object: p.Object, Detail: p.Message})
	}
	return answer
}

func open(t *testing.T, n *node) *mesh.Mesh {
	t.Helper()
	server := httptest.NewServer(n)
	t.Cleanup(server.Close)
	client, err := api.New(server.URL, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := mesh.Open(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// A pattern that the API server takes and nodes don't must not keep the other routes from being served, or take
// their requests.
func TestWhatIsRefusedHoldsUpNothingElse(t *testing.T) {
	t.Parallel()
	n := new(node)
	good := routetable.Route{Name: "good", Respond: &routetable.Respond{Status: 204}}
	badMatch := routetable.Route{Name: "bad-match", Match: []routetable.Match{{PathRegex: "/(?!a)"}}, Respond: &routetable.Respond{Status: 204}}
	badHeader := routetable.Route{
		Name: "bad-header", Match: []routetable.Match{{Path: "/a"}}, Respond: &routetable.Respond{Status: 204},
		ResponseHeaders: &routetable.HeaderOps{Set: map[string]string{"connection": "close"}},
	}
	refused, err := open(t, n).Write(t.Context(), time.Now(), &derive.Plan{
		Table: &routetable.Spec{Routes: []routetable.Route{badHeader, badMatch, good}}, Secrets: map[string]string{"a": "b"},
	})
	if err != nil {
		t.Fatal(err)
	}
	for object, want := range map[string]string{"route/bad-match": "matches[0].path.value: ", "route/bad-header": "response_headers.", "secret/a": "no gossip key"} {
		if !strings.HasPrefix(refused[object], want) {
			t.Errorf("%s: got %q, want %q", object, refused[object], want)
		}
	}
	if len(refused) != 3 || len(n.spec.Routes) != 2 || n.spec.Routes[0].Respond == nil || n.spec.Routes[0].Respond.Status != 500 || n.spec.Routes[1].Name != "good" {
		t.Errorf("got %v and %+v", refused, n.spec.Routes)
	}
}

// Others may undo what this program has written.
func TestWhatIsMissingIsWrittenAgain(t *testing.T) {
	t.Parallel()
	n := &node{digest: "one"}
	m, now := open(t, n), time.Now()
	plan := &derive.Plan{Table: new(routetable.Spec)}
	for _, step := range []struct {
		digest string
		after  time.Duration
		writes int
	}{{"one", 0, 1}, {"one", time.Minute, 1}, {"two", 61 * time.Second, 1}, {"two", 2 * time.Minute, 2}, {"two", 3 * time.Minute, 2}} {
		n.digest = step.digest
		if _, err := m.Write(t.Context(), now.Add(step.after), plan); err != nil {
			t.Fatal(err)
		}
		if len(n.changes) != step.writes {
			t.Errorf("after %v: %d writes, want %d", step.after, len(n.changes), step.writes)
		}
	}
}

func TestOnlyChangesAreWrittenAndInAnOrderThatServesAllRequests(t *testing.T) {
	t.Parallel()
	n := new(node)
	m, now := open(t, n), time.Now()
	with := &derive.Plan{Table: &routetable.Spec{Routes: []routetable.Route{{Name: "a", Respond: &routetable.Respond{Status: 204}}}}, Sets: map[string][]string{"cart": {"10.0.0.1:80"}}}
	for _, step := range []struct {
		plan *derive.Plan
		want []string
	}{
		{with, []string{"/v1/endpoint-sets", "/v1/routes"}},
		{with, nil},
		{&derive.Plan{Table: new(routetable.Spec)}, []string{"/v1/routes", "/v1/endpoint-sets/remove"}},
	} {
		n.changes = nil
		if _, err := m.Write(t.Context(), now, step.plan); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(n.changes, step.want) {
			t.Errorf("got %v, want %v", n.changes, step.want)
		}
	}
}

func TestOnlyTheChangedObjectsOfATableAreSent(t *testing.T) {
	t.Parallel()
	n := new(node)
	m, now := open(t, n), time.Now()
	for _, step := range []struct {
		what, digest string
		statuses     []int // of the routes a, b and c
		want         string
	}{
		{"the first table", "one", []int{200, 200}, "a b"},
		{"a new route", "one", []int{200, 200, 200}, "c"},
		{"a changed route", "one", []int{200, 204, 200}, "b"},
		{"a deleted route", "one", []int{200, 204}, ""},
		{"a change after someone else's edit", "two", []int{204, 204}, "a b"},
		{"the next change", "two", []int{204, 200}, "b"},
		{"a refused route", "two", []int{204, 99}, "a b"},
		{"a change beside a refused route", "two", []int{200, 99}, "a b"},
	} {
		spec := new(routetable.Spec)
		for i, status := range step.statuses {
			name := string(rune('a' + i))
			spec.Routes = append(spec.Routes, routetable.Route{Name: name, Hosts: []string{name + ".test"}, Respond: &routetable.Respond{Status: status}})
		}
		n.digest, n.sent = step.digest, nil
		if _, err := m.Write(t.Context(), now, &derive.Plan{Table: spec}); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(n.sent, []string{step.want}) || len(n.spec.Routes) != len(spec.Routes) {
			t.Errorf("%s: sent %q, want %q; the node has %d routes", step.what, n.sent, step.want, len(n.spec.Routes))
		}
	}
}

func TestDeletionsThatAreTooManyToNameAreSentAsTheWholeTable(t *testing.T) {
	t.Parallel()
	n := new(node)
	m := open(t, n)
	var routes []routetable.Route
	for i := range 1000 {
		name := fmt.Sprint("r", i)
		ok := &routetable.Respond{Status: 200}
		routes = append(routes, routetable.Route{Name: name, Hosts: []string{name + ".test"}, Respond: ok})
	}
	for _, routes := range [][]routetable.Route{routes, routes[:1]} {
		n.sent = nil
		plan := &derive.Plan{Table: &routetable.Spec{Routes: routes}}
		if _, err := m.Write(t.Context(), time.Now(), plan); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(n.sent, []string{"r0"}) || len(n.spec.Routes) != 1 {
		t.Errorf("sent %q, and the node has %d routes; want only r0", n.sent, len(n.spec.Routes))
	}
}

func TestATableThatSomeoneElseHasEditedIsSentWhole(t *testing.T) {
	t.Parallel()
	n := new(node)
	m, now := open(t, n), time.Now()
	var routes []routetable.Route
	for _, name := range []string{"a", "b"} {
		routes = append(routes, routetable.Route{Name: name, Hosts: []string{name + ".test"}, Respond: &routetable.Respond{Status: 200}})
		if _, err := m.Write(t.Context(), now, &derive.Plan{Table: &routetable.Spec{Routes: routes}}); err != nil {
			t.Fatal(err)
		}
		n.digest = "edited"
	}
	if want := []string{"a", "a b"}; !slices.Equal(n.sent, want) {
		t.Errorf("sent %q, want %q", n.sent, want)
	}
}

// A node may refuse an object only because its secret is still on the way.
func TestWhatIsRefusedIsTriedOnceMore(t *testing.T) {
	t.Parallel()
	n := new(node)
	m, now := open(t, n), time.Now()
	plan := &derive.Plan{Table: &routetable.Spec{Routes: []routetable.Route{{Name: "bad", Respond: &routetable.Respond{Status: 99}}}}}
	for minute, want := range []int{2, 4, 4} { // with the route, and with an error in its place
		if _, err := m.Write(t.Context(), now.Add(time.Duration(minute)*time.Minute), plan); err != nil || len(n.changes) != want {
			t.Errorf("after %d min: %d writes, want %d: %v", minute, len(n.changes), want, err)
		}
	}
}

func TestARefusedLimitClosesOnlyItsRoutes(t *testing.T) {
	t.Parallel()
	n := new(node)
	refused, err := open(t, n).Write(t.Context(), time.Now(), &derive.Plan{Table: &routetable.Spec{
		Limits: []routetable.Limit{{Name: "bad", Concurrency: 1, Scope: "planet"}, {Name: "good", Concurrency: 1}},
		Routes: []routetable.Route{
			{Name: "closed", Match: []routetable.Match{{Path: "/a"}}, Limits: []string{"bad"}, Respond: &routetable.Respond{Status: 204}},
			{Name: "served", Limits: []string{"good"}, Respond: &routetable.Respond{Status: 204}},
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if len(refused) != 2 || refused["limit/bad"] == "" || refused["route/closed"] == "" {
		t.Errorf("refused: %v", refused)
	}
	if routes := n.spec.Routes; len(n.spec.Limits) != 1 || len(routes) != 2 || routes[0].Respond.Status != 500 || routes[1].Respond.Status != 204 {
		t.Errorf("the node has %+v", n.spec)
	}
}

func TestTheTableStaysWhileANodeOfAnEarlierReleaseRefusesARoute(t *testing.T) {
	t.Parallel()
	n := &node{version: "0.9.0"}
	m := open(t, n)
	plan := &derive.Plan{Table: &routetable.Spec{Routes: []routetable.Route{{Name: "new", Upgrade: "unknown", Respond: &routetable.Respond{Status: 204}}}}}
	if _, err := m.Write(t.Context(), time.Now(), plan); err == nil || !strings.Contains(err.Error(), "node n runs an earlier release") || n.spec != nil {
		t.Fatalf("got %v, and the node has %+v", err, n.spec)
	}
	n.version = "99.0.0"
	if _, err := m.Write(t.Context(), time.Now().Add(time.Minute), plan); err != nil || n.spec == nil {
		t.Errorf("after the upgrade: got %v, and the node has %+v", err, n.spec)
	}
}

func TestAWriteReportsThatTheNodesHaveChangedTheirRegion(t *testing.T) {
	n := &node{region: "eu"}
	server := httptest.NewServer(n)
	defer server.Close()
	client, err := api.New(server.URL, "token", nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := mesh.Open(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	n.region = "us"
	if _, err := m.Write(t.Context(), time.Now(), &derive.Plan{}); !errors.Is(err, mesh.ErrMoved) || len(n.changes) > 0 {
		t.Errorf("got %v after the changes %q", err, n.changes)
	}
}
