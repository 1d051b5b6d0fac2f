package e2e

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

// Each row writes an object with each role. The role read may write nothing, and the role write everything.
func TestEachRoleWritesOnlyWhatItMay(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	held := make([]net.Listener, 2)
	ports := make([]any, len(held))
	for i := range held {
		var err error
		if held[i], err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = held[i].Close() }) // the ports stay taken, because no node has to open them
		ports[i] = held[i].Addr().(*net.TCPAddr).Port
	}
	settings := func(name string) string {
		return w.save(name+".yaml", fmt.Appendf(nil, `listen: {more: [{name: %s, address: "127.0.0.1:0"}]}`, name))
	}
	tokens := w.save("tokens", []byte(roleTokens))
	a := w.start("a", "--admin-tokens", tokens, "--config", settings("here"))
	w.start("b", "--admin-tokens", tokens, "--config", settings("elsewhere"), "--join", a.listen.Gossip)
	eventually(t, "a knows the listeners of b", func() error {
		if _, mesh := a.callAs("read", http.MethodGet, "/v1/mesh", ""); !strings.Contains(mesh, `"elsewhere"`) {
			return fmt.Errorf("got %s", mesh)
		}
		return nil
	})
	a.mustWrite("/v1/secrets", `{"name": "ops", "content": "x"}`)
	a.mustWrite("/v1/endpoint-sets", `{"name": "ops", "addresses": []}`)
	a.mustWrite("/v1/routes?strict=0", fmt.Sprintf(`
upstreams: [{name: ops, endpoints: ["set+http://awaited"]}]
limits: [{name: ops, rate: 1/s}]
tenants: [{name: ops, identify: {mtls_san: ops}}]
access: [{name: ops, deny: {cidrs: [192.0.2.0/24]}}]
listeners: [{name: ops, region: far, address: "127.0.0.1:%d"}]
routes:
  - {name: ops, match: [{path: /ops}], auth: [{api_key: {}}, {basic: {file: "secret:awaited"}}], respond: {status: 200}}
  - {name: planned, match: [{path: /planned}], listeners: [planned], respond: {status: 200}}
`, ports[0]))

	const table, sets, secrets = "/v1/routes?strict=0&dry_run=1&now=1", "/v1/endpoint-sets", "/v1/secrets"
	listener := func(name string, port any) string {
		return fmt.Sprintf(`listeners: [{name: %s, region: far, address: ":%d"}]`, name, port)
	}
	const ofOthers = "written by someone else"
	covered := map[string]bool{}
	for _, c := range []struct{ kind, target, body, refusesSource string }{
		{"upstream", table, `upstreams: [{name: new, endpoints: ["set+http://new"]}]`, ""},
		{"upstream", table, `upstreams: [{name: ops, endpoints: ["set+http://new"]}]`, ofOthers},
		{"route", table, `routes: [{name: new, hosts: [any.test], match: [{path: /new}], upstream: ops, limits: [ops], tenants: [ops]}]`, ""},
		{"route", table, `routes: [{name: ops, respond: {status: 200}}]`, ofOthers},
		{"route", table, `routes: [{name: new, rate_limits: true, allow: {cidrs: [0.0.0.0/0]}}]`, "rate limit service"},
		{"route", table, `routes: [{name: new, upstream: ops, plans: pro, auth: {introspect: {issuer: "http://127.0.0.1:1", client_id: c, client_secret: s, anyone: true, tenant_claim: org}}}]`, "any stored tenant"},
		{"limit", table, `limits: [{name: new, rate: 9/s}]`, ""},
		{"limit", table, `limits: [{name: ops, rate: 9/s}]`, ofOthers},
		{"limit", table, `limits: [{name: new, rate: 9/s, descriptor: {domain: d, entries: [k]}}]`, "applies to all Envoys"},
		{"tenant", table, `tenants: [{name: new, identify: {mtls_san: new}}]`, ""},
		{"tenant", table, `tenants: [{name: ops, identify: {mtls_san: new}}]`, ofOthers},
		{"access", table, `access: [{name: new, allow: {cidrs: [0.0.0.0/0]}}]`, "apply to all routes"},
		{"access", table, `access: [{name: ops, deny: {cidrs: [0.0.0.0/0]}}]`, ofOthers},
		{"listener", table, listener("new", ports[1]), ""},
		{"listener", table, listener("ops", ports[1]), ofOthers},
		{"listener", table, listener("here", ports[1]), "settings of this node"},
		{"listener", table, listener("elsewhere", ports[1]), "another node has"},
		{"listener", table, listener("planned", ports[1]), "route planned belongs to someone else"},
		{"listener", table, fmt.Sprintf(`listeners: [{name: new, region: far, address: "may-be-ops.test:%d"}]`, ports[0]), "listener ops has this port"},
		{"team", table, `teams: [{name: new, areas: {path_prefixes: /team}}]`, "declaring a team"},
		{"setting", table, `trial: {share: 5%}`, "settings of the whole table"},
		{"endpoint set", sets, `{"name": "awaited", "addresses": []}`, ""},
		{"endpoint set", sets, `{"name": "ops", "addresses": ["127.0.0.1:1"]}`, "has written"},
		{"endpoint set", sets + "/remove", `{"name": "ops"}`, "has written"},
		{"secret", secrets, `{"name": "new", "content": "x"}`, ""},
		{"secret", secrets, `{"name": "ops", "content": "y"}`, "has written"},
		{"secret", secrets, `{"name": "awaited", "content": "y"}`, "route ops belongs to someone else"},
		{"secret", secrets + "/remove", `{"name": "ops"}`, "has written"},
		{"ban", "/v1/bans", `{"cidr": "192.0.2.1", "for": "1m"}`, "needs the role write"},
		{"version", "/v1/routes/rollback?version=1&dry_run=1", "", "needs the role write"},
	} {
		covered[c.kind] = true
		for _, role := range []struct{ name, refusal string }{{"unknown", "unknown token"}, {"read", "needs the role write"}, {"source", c.refusesSource}, {"write", ""}} {
			target := c.target
			if role.name == "source" && target == table {
				target += "&source=prog"
			}
			status, text := a.callAs(role.name, http.MethodPost, target, c.body)
			if (status == http.StatusOK) != (role.refusal == "") || !strings.Contains(text, role.refusal) {
				t.Errorf("%s writes %s: got %d, want the refusal %q\n%s", role.name, c.body, status, role.refusal, text)
			}
		}
	}
	for _, kind := range routetable.Kinds() {
		if !covered[kind] {
			t.Errorf("the table has no row for the kind %s", kind)
		}
	}

	// The tenant of a program gets into the program's routes, and into the routes of others only if they name it.
	if status, text := a.callAs("source", http.MethodPost, "/v1/routes?source=prog", fmt.Sprintf(`
tenants: [{name: guest, identify: {api_key_sha256: ["%x"]}}]
routes: [{name: own, match: [{path: /own}], auth: [{api_key: {}}], respond: {status: 200}}]`, sha256.Sum256([]byte("key")))); status != http.StatusOK {
		t.Fatalf("got %d %s", status, text)
	}
	a.mustWrite("/v1/routes", `
routes:
  - {name: closed, match: [{path: /closed}], auth: [{api_key: {}}], respond: {status: 200}}
  - {name: invited, match: [{path: /invited}], auth: [{api_key: {}}], tenants: [guest], respond: {status: 200}}`)
	for path, want := range map[string]int{"/own": 200, "/invited": 200, "/closed": 401} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+a.listen.HTTP+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("X-Api-Key", "key")
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: the program's tenant got %d, want %d", path, resp.StatusCode, want)
		}
	}
}

func TestAPartialChangeKeepsTheOtherObjectsOfAController(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--admin-tokens", w.save("tokens", []byte(roleTokens)))
	a.mustWrite("/v1/routes", "routes: [{name: ops, respond: {status: 200}}]")
	for _, step := range []struct {
		role, query, route string
		status             int
		want               string // the routes afterwards
	}{
		{"source", "source=prog", "first", http.StatusOK, "first ops"},
		{"source", "source=prog&partial=true", "second", http.StatusOK, "first ops second"},
		{"source", "source=prog&partial=true", "ops", http.StatusUnprocessableEntity, "first ops second"},
		{"write", "prune=true&partial=true", "third", http.StatusBadRequest, "first ops second"},
		{"source", "source=prog&partial=true&delete=route/ops", "third", http.StatusUnprocessableEntity, "first ops second"},
		{"source", "source=prog&delete=route/first", "third", http.StatusBadRequest, "first ops second"},
		{"write", "delete=route/first", "third", http.StatusBadRequest, "first ops second"},
		{"source", "source=prog&partial=true&delete=route/first&delete=route/gone", "second", http.StatusOK, "ops second"},
		{"source", "source=prog", "third", http.StatusOK, "ops third"},
	} {
		status, text := a.callAs(step.role, http.MethodPost, "/v1/routes?"+step.query, fmt.Sprintf("routes: [{name: %s, hosts: [%[1]s.test], respond: {status: 200}}]", step.route))
		_, table := a.callAs("read", http.MethodGet, "/v1/routes", "")
		names := slices.DeleteFunc([]string{"first", "ops", "second", "third"}, func(name string) bool { return !strings.Contains(table, `"`+name+`"`) })
		if got := strings.Join(names, " "); status != step.status || got != step.want {
			t.Errorf("%+v: got %d and the routes %s\n%s", step, status, got, text)
		}
	}
}
