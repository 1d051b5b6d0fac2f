package translate_test

import (
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	route "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	manager "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/grpc/codes"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

// routesOf returns the routes that a client gets for a name.
func routesOf(t *testing.T, target translate.Target) []*route.Route {
	t.Helper()
	m := new(manager.HttpConnectionManager)
	if err := target.Listener.GetApiListener().GetApiListener().UnmarshalTo(m); err != nil {
		t.Fatal(err)
	}
	return m.GetRouteConfig().GetVirtualHosts()[0].GetRoutes()
}

// fields are the headers of a call.
type fields map[string]string

func (f fields) Header(name string) ([]byte, bool) { v, ok := f[name]; return []byte(v), ok }
func (f fields) Query(string) ([]byte, bool)       { return nil, false }

// fits does what a client does with a match.
func fits(m *route.RouteMatch, path string, headers fields) bool {
	for _, h := range m.GetHeaders() {
		value, ok := headers[h.GetName()]
		if !ok || h.GetExactMatch() != value { //nolint:staticcheck // what old clients know
			return false
		}
	}
	if pattern := m.GetSafeRegex().GetRegex(); pattern != "" {
		return regexp.MustCompile("^(?:" + pattern + ")$").MatchString(path)
	}
	return m.GetPath() == path || (m.GetPrefix() != "" && strings.HasPrefix(path, m.GetPrefix()))
}

// randomTable returns routes that compete for the same calls.
func randomTable(some func(from ...string) string) *routetable.Spec {
	spec := &routetable.Spec{Upstreams: []routetable.Upstream{{Name: "up", Endpoints: []routetable.Endpoint{{URL: "http://10.0.0.1"}}}}}
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		r := routetable.Route{Name: name, Upstream: "up", Created: some("", "", "2026-01-01T00:00:00Z", "2025-01-01T00:00:00Z")}
		if host := some("", "*", "api.example.com", "*.example.com", "*.com", "other.example.com"); host != "" {
			r.Hosts = []string{host}
		}
		if listener := some("", "", "http", "https"); listener != "" {
			r.Listeners = []string{listener}
		}
		for range len(some("", "1", "12")) {
			r.Match = append(r.Match, randomMatch(some))
		}
		spec.Routes = append(spec.Routes, r)
	}
	return spec
}

func randomMatch(some func(from ...string) string) (m routetable.Match) {
	path := some("/", "/shop.Orders", "/shop.Orders/", "/shop.Orders/Get", "/shop")
	switch some("exact", "prefix", "pattern", "any") {
	case "exact":
		m.Path = path
	case "prefix":
		m.PathPrefix = path
	case "pattern":
		m.PathRegex = some("/shop.*", "/shop.Orders/.*", "/shop.Orders/(Get|Put)", "/.*/Get")
	}
	if method := some("", "POST", "GET"); method != "" {
		m.Methods = []string{method}
	}
	for _, header := range []string{"x-a", "x-b"} {
		if value := some("", "", "1", "2"); value != "" {
			m.Headers = append(m.Headers, routetable.NameValue{Name: header, Value: value})
		}
	}
	if some("", "", "", "q") != "" {
		m.Query = []routetable.NameValue{{Name: "q", Value: "1"}}
	}
	return m
}

// Whatever the table, a call gets the route that it would get at a node.
func TestCallsFollowTheRoutesThatNodesFollow(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	some := func(from ...string) string { return from[random.IntN(len(from))] }
	matched := 0
	for range 1000 {
		spec := randomTable(some)
		table, _ := routetable.Compile(spec)
		m := translate.Mesh{Table: table, Upstreams: map[string]*translate.Upstream{"up": {CompiledUpstream: table.CompiledUpstream("up")}}}
		target := m.Target("api.example.com")
		if target.Unknown != "" {
			continue
		}
		path, headers := some("/shop.Orders/Get", "/shop.Orders/Put", "/shop.Carts/Get"), fields{}
		for _, header := range []string{"x-a", "x-b"} {
			if value := some("", "1", "2"); value != "" {
				headers[header] = value
			}
		}
		got, want := "", ""
		for _, r := range routesOf(t, target) {
			if fits(r.GetMatch(), path, headers) {
				got = r.GetName()
				break
			}
		}
		if hit, ok := table.Match(&routetable.Request{Listener: "http", Method: []byte("POST"), Host: []byte("api.example.com"), Path: []byte(path), Fields: headers}); ok {
			want = hit.Rule.Name
			matched++
		}
		if got != want {
			text, _ := json.Marshal(spec.Routes)
			t.Fatalf("%s with %v: a client takes route %q, a node %q:\n%s", path, headers, got, want, text)
		}
	}
	if matched < 200 {
		t.Errorf("only %d calls had a route", matched)
	}
}

// The refusal has no case of its own for satisfy, so that key without auth takes the place of a new key.
func TestAKeyIsRefusedUnlessItsRowLetsClientsFollow(t *testing.T) {
	t.Parallel()
	table := compile(t, `
upstreams: [{name: up, endpoints: ["http://10.0.0.1"]}]
routes: [{name: r, hosts: [api.example.com], upstream: up}]`)
	table.CompiledRoute("r").Spec.Satisfy = "all"
	m := translate.Mesh{Table: table, Upstreams: map[string]*translate.Upstream{"up": {CompiledUpstream: table.CompiledUpstream("up")}}}
	want := translate.Refusal{Route: "r", Code: codes.Unimplemented, Reason: "it has satisfy"}
	if got := m.Target("api.example.com").Refusals; len(got) != 1 || got[0] != want {
		t.Errorf("got the refusals %v, want %v", got, want)
	}
}

func TestWhatClientsCannotDoIsRefused(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]codes.Code{
		`upstream: up`: codes.OK,
		`upstream: up, response_headers: {remove: [server]}`:                      codes.OK,
		`upstream: up, limits: [shadow]`:                                          codes.OK,
		`upstream: up, limits: [strict]`:                                          codes.PermissionDenied,
		`upstream: up, limits: [prepaid]`:                                         codes.PermissionDenied,
		`upstream: up, auth: [{api_key: {}}]`:                                     codes.PermissionDenied,
		`upstream: up, plans: [pro]`:                                              codes.PermissionDenied,
		`upstream: up, tenants: [gold]`:                                           codes.PermissionDenied,
		`upstream: up, allow: {cidrs: [10.0.0.0/8]}`:                              codes.PermissionDenied,
		`upstream: up, deny: {cidrs: [10.0.0.0/8]}`:                               codes.PermissionDenied,
		`upstream: private`:                                                       codes.PermissionDenied,
		`split: [{upstream: up, weight: 9}, {upstream: private, weight: 1}]`:      codes.PermissionDenied,
		`upstream: up, rewrite: {path_prefix: /v2}`:                               codes.Unimplemented,
		`upstream: up, request_headers: {set: {x-a: b}}`:                          codes.Unimplemented,
		`redirect: {host: b.example.com}`:                                         codes.Unimplemented,
		`split: [{upstream: up, weight: 1}, {respond: {status: 503}, weight: 1}]`: codes.Unimplemented,
		`respond: {status: 503}`:                                                  codes.Unavailable,
	} {
		table := compile(t, `
upstreams: [{name: up, endpoints: ["http://10.0.0.1"]}, {name: private, endpoints: ["http://10.0.0.2"]}]
limits: [{name: strict, rate: 1/s}, {name: shadow, rate: 1/s, shadow: true},
  {name: prepaid, key: tenant, rate: 0/month, credits: true}]
tenants: [{name: gold, identify: {api_key_sha256: ["`+strings.Repeat("0", 64)+`"]}}]
routes: [{name: r, hosts: [api.example.com], `+settings+`,
  match: [{headers: [{name: x-a, value: secret}, {name: x-b, value_regex: "secret.*"}]}]}]`)
		m := translate.Mesh{Table: table, Upstreams: map[string]*translate.Upstream{"up": {CompiledUpstream: table.CompiledUpstream("up")}}}
		target, got := m.Target("api.example.com"), codes.OK
		if len(target.Refusals) > 0 {
			got = target.Refusals[0].Code
		}
		if refuses := len(routesOf(t, target)[0].GetTypedPerFilterConfig()) > 0; got != want || refuses != (want != codes.OK) {
			t.Errorf("%s: got %v, refused: %v; want %v", settings, got, refuses, want)
		}
		// A refused route takes every call that has its headers, and does not give away their values.
		conditions := routesOf(t, target)[0].GetMatch().GetHeaders()
		if len(conditions) != 2 {
			t.Errorf("%s: got the conditions %v, want two", settings, conditions)
		}
		for _, h := range conditions {
			if isRefused := want != codes.OK; h.GetPresentMatch() != isRefused || strings.Contains(h.String(), "secret") == isRefused {
				t.Errorf("%s: got the condition %v", settings, h)
			}
		}
	}
}
