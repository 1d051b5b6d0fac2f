package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/oidctest"
	"github.com/meshgw/meshgw/test/repo"
)

// startForOpenAPI starts a node that has all features, a gossip key and the chaos calls.
func startForOpenAPI(t *testing.T, name string, join ...string) (n *Node, stop func()) {
	t.Helper()
	cfg := testNodeConfig(t, "127.0.0.1")
	cfg.Node.Name, cfg.Gossip.Join, cfg.AllowChaos = name, join, true
	cfg.Gossip.KeyringFile = filepath.Join(t.TempDir(), "keyring.json")
	if err := os.WriteFile(cfg.Gossip.KeyringFile, []byte(`["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`), 0o600); err != nil {
		t.Fatal(err)
	}
	n = New(cfg, "test", noLog())
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	<-n.opened
	if n.plane == nil {
		t.FailNow()
	}
	awaitBody(t, n.addresses.All().Admin+"/readyz", "ready\n")
	return n, stop
}

func TestOpenAPIDescribesExactlyTheRoutesOfTheAdminPort(t *testing.T) {
	t.Parallel()
	n, _ := startForOpenAPI(t, "a")
	described := readDescription(t, n.addresses.All().Admin).described()
	n.admin.mu.Lock()
	served := servedPatterns(n)
	n.admin.mu.Unlock()
	for _, pattern := range served {
		isForPeople := slices.Contains([]string{"GET /{$}", "GET /ui/"}, pattern) || strings.HasPrefix(pattern, "GET /debug/pprof/")
		if !isForPeople && !slices.Contains(described, pattern) {
			t.Errorf("%s is not described. Give its row a group, and run: go test ./node/admin/openapi -update", pattern)
		}
	}
	for _, pattern := range described {
		if !slices.Contains(served, pattern) {
			t.Errorf("%s is described, but the node does not serve it", pattern)
		}
	}
}

func TestOpenAPIMatchesTheResponseOfEveryCall(t *testing.T) {
	t.Parallel()
	a, _ := startForOpenAPI(t, "a")
	d := readDescription(t, a.addresses.All().Admin)
	d.readEverything() // many lists are still empty
	b, stopB := startForOpenAPI(t, "b", a.addresses.All().Gossip)
	awaitBody(t, d.node+"/v1/mesh", b.addresses.All().Admin)
	d.changeRoutes(a.addresses.All().HTTP)
	d.runTrials()
	d.changeStates()
	d.rotateKey()
	d.operateNodes(stopB)
	d.readEverything()

	// These calls succeed only after a crash or with an ACME server.
	needMore := []string{"POST /v1/routes/retry", "GET /v1/certificates/replacement", "POST /v1/certificates/replacement"}
	needACME := map[string]string{
		"GET /v1/certificates/names/{name}": "",
		"POST /v1/certificates/forget":      `{"name": "shop.example"}`,
		"POST /v1/certificates/retry":       `{"name": "shop.example"}`,
		"POST /v1/certificates/import":      `{"certificates": []}`,
	}
	for _, pattern := range d.described() {
		if slices.Contains(needMore, pattern) {
			d.call(pattern, "", http.StatusConflict)
		} else if body, ok := needACME[pattern]; ok {
			d.call(strings.Replace(pattern, "{name}", "shop.example", 1), body, http.StatusConflict)
		} else if !d.succeeded[pattern] && !strings.Contains(pattern, "/enrollment/") { // mesh_enrollment_test.go makes these calls
			t.Errorf("%s was never called with success. Add a call to this test, so that its response is checked.", pattern)
		}
	}
}

// readEverything makes every GET call that needs no argument.
func (d *description) readEverything() {
	for _, pattern := range d.described() {
		needsMore := pattern == "GET /v1/certificates/replacement" || strings.Contains(pattern, "/enrollment/")
		if strings.HasPrefix(pattern, "GET ") && !d.operations[pattern].needsArguments() && !needsMore {
			d.call(pattern, "", http.StatusOK)
			if d.operations[pattern].hasQuery("mesh") {
				d.call(pattern+"?mesh=true", "", http.StatusOK)
			}
		}
	}
}

func (d *description) changeRoutes(gateway string) {
	service := httptest.NewServer(http.NotFoundHandler())
	d.t.Cleanup(service.Close)
	file := fmt.Sprintf(`{
		"upstreams": [{"name": "orders", "endpoints": [{"url": %q}], "health_check": {"path": "/", "statuses": ["404"]}}],
		"limits": [{"name": "all", "rate": "1000/s", "key": ["client_ip"]}, {"name": "calls", "rate": "9/month", "key": ["tenant"], "credits": true}],
		"routes": [{"name": "orders", "match": [{"path_prefix": "/orders"}], "upstream": "orders", "limits": ["all"], "cache": {}}]}`, service.URL)
	d.call("POST /v1/routes/validate", file, http.StatusOK)
	d.call("POST /v1/routes/check", file, http.StatusOK)
	d.call("POST /v1/routes/diff?prune=true", file, http.StatusOK)
	d.call("POST /v1/routes?dry_run=true&prune=true", file, http.StatusOK)
	d.call("POST /v1/routes?wait=all&timeout=1m&message=first&now=true", file, http.StatusOK)
	d.call("POST /v1/features/cache/purge", `{"route": "orders", "prefixes": ["/orders"], "wait": "all", "timeout": "1m"}`, http.StatusOK)
	endpoint := fmt.Sprintf(`{"url": %q, "upstreams": ["orders"]}`, service.URL)
	d.call("POST /v1/endpoints/drain", endpoint, http.StatusOK)
	d.call("POST /v1/endpoints/drain", `{"url": "http://192.0.2.1"}`, http.StatusNotFound)
	d.call("GET /v1/endpoints/drains", "", http.StatusOK)
	d.call("POST /v1/endpoints/undrain", endpoint, http.StatusOK)
	d.call("POST /v1/envoys/report", `{"streams": [{"stream": "1", "id": "edge", "address": "edge", "open_ms": 1}]}`, http.StatusUnprocessableEntity)
	d.call("POST /v1/envoys/report", `{"streams": []}`, http.StatusOK)
	d.call("POST /v1/features/cache/purge", `{"route": "none"}`, http.StatusNotFound)
	d.call("POST /v1/routes?source=controller&strict=false", fixedResponse("owned"), http.StatusOK)
	d.call("POST /v1/routes", `{"routes": [{"name": "broken", "upstream": "missing"}]}`, http.StatusUnprocessableEntity)
	d.call("POST /v1/routes?dryrun=true", file, http.StatusBadRequest)

	var missed struct {
		RequestID string `json:"request_id"`
	}
	askNode(d.t, gateway+"/orders", "")
	d.decode(askNode(d.t, gateway+"/missing", ""), &missed)
	awaitBody(d.t, d.node+"/v1/requests/"+missed.RequestID, `"seen"`)
	d.call("GET /v1/requests/"+missed.RequestID+"?mesh=true", "", http.StatusOK)
	d.call("GET /v1/requests?mesh=true&status=4xx&since=10m&limit=5", "", http.StatusOK)
	d.call("GET /v1/requests/unknown", "", http.StatusNotFound)
	d.call("GET /v1/endpoints?url="+service.URL, "", http.StatusOK)
	d.call("GET /v1/routes/explain?method=GET&url=/orders&header=a:b&client=192.0.2.1", "", http.StatusOK)
	d.call("GET /v1/routes/explain?method=GET&url=/order&mesh=true", "", http.StatusOK)
	d.call("GET /v1/traffic/history?node=b&route=orders", "", http.StatusOK)
	d.call("GET /v1/limits?key=all", "", http.StatusOK)

	d.call("POST /v1/routes", fixedResponse("mistake"), http.StatusOK)
	d.call("POST /v1/routes/undo?version=3", "", http.StatusOK)
	d.call("POST /v1/routes/rollback?wait=all", `{"version": "3@a"}`, http.StatusOK)
	d.call("GET /v1/routes/wait?version=3&wait=all", "", http.StatusOK)
	d.call("GET /v1/routes/wait", "", http.StatusBadRequest)
	d.call("POST /v1/routes/rollback?version=99", "", http.StatusNotFound)
	d.call("GET /v1/routes?version=1", "", http.StatusOK)
	d.call("POST /v1/routes/delete?name=mistake", "", http.StatusOK)
	d.call("POST /v1/routes/delete?name=mistake", "", http.StatusNotFound)
}

// fixedResponse returns a route file with one route.
func fixedResponse(name string) string {
	return fmt.Sprintf(`{"routes": [{"name": %q, "match": [{"path": "/%[1]s"}], "respond": {"status": 204}}]}`, name)
}

func (d *description) runTrials() {
	d.call("POST /v1/routes/trial/stop", "", http.StatusNotFound)
	d.call("POST /v1/routes?trial=5,25&for=1h&by=request&expect=slow", fixedResponse("stopped"), http.StatusOK)
	d.call("POST /v1/routes/trial/grow", `{"share": "10%"}`, http.StatusOK)
	d.call("GET /v1/routes/explain?method=GET&url=/stopped", "", http.StatusOK)
	d.call("GET /v1/routes/trial", "", http.StatusOK)
	d.call("GET /v1/status", "", http.StatusOK)
	d.call("POST /v1/routes/trial/stop", "", http.StatusOK)
	d.call("POST /v1/routes?trial=5", fixedResponse("promoted"), http.StatusOK)
	d.call("POST /v1/routes/trial/promote", "", http.StatusOK)
}

// changeStates leaves one entry in each list.
func (d *description) changeStates() {
	for i := range 2 {
		d.call("POST /v1/bans?wait=all", fmt.Sprintf(`{"cidr": "192.0.2.%d", "for": "1h", "reason": "test"}`, i), http.StatusOK)
		d.call("POST /v1/features/maintenance/on", fmt.Sprintf(`{"host": "closed%d.test", "allow": ["192.0.2.1"], "retry_after": "1m"}`, i), http.StatusOK)
		d.call("POST /v1/endpoint-sets", fmt.Sprintf(`{"name": "set%d", "addresses": ["127.0.0.1:1"]}`, i), http.StatusOK)
		d.call("POST /v1/secrets?wait=all", fmt.Sprintf(`{"name": "secret%d", "content": "text"}`, i), http.StatusOK)
	}
	d.changeTenants()
	d.changeTokens()
	d.call("POST /v1/features/login/logout", `{"user": "ann@example.com"}`, http.StatusOK)
	d.call("POST /v1/bans", `{"cidr": "everyone", "for": "1h"}`, http.StatusUnprocessableEntity)
	d.call("POST /v1/endpoint-sets/renew", "", http.StatusOK)
	d.call("POST /v1/features/region-drains/drain", `{"region": "eu", "reason": "test"}`, http.StatusOK)
	for _, status := range []int{http.StatusOK, http.StatusNotFound} {
		d.call("POST /v1/bans/remove", `{"cidr": "192.0.2.0"}`, status)
		d.call("POST /v1/features/region-drains/undrain", `{"region": "eu"}`, status)
		d.call("POST /v1/features/maintenance/off", `{"host": "closed0.test"}`, status)
		d.call("POST /v1/endpoint-sets/remove", `{"name": "set0", "region": "eu"}`, status)
		d.call("POST /v1/secrets/remove", `{"name": "secret0", "force": true}`, status)
	}
}

func (d *description) changeTokens() {
	issuer := oidctest.StartIssuer(d.t)
	const format = `"trust": {"issuer": %q, "issuer_ca": %q, "audience": "meshgw", "require": {"groups": ["ops"]}}`
	trust := fmt.Sprintf(format, issuer.URL, issuer.CA)
	d.call("POST /v1/tokens?wait=all", `{"name": "ci", "role": "read", "expires": "90d"}`, http.StatusOK)
	d.call("POST /v1/tokens", `{"name": "ci", "role": "write", "expires": "90d"}`, http.StatusUnprocessableEntity)
	d.call("POST /v1/tokens/trust", `{"name": "ci", "role": "read", "expires": "never", `+trust+`}`, http.StatusOK)
	d.call("POST /v1/tokens/expire", `{"name": "ci", "expires": "30d"}`, http.StatusOK)
	d.call("POST /v1/tokens/revoke", `{"name": "ci"}`, http.StatusOK)
	d.call("POST /v1/tokens/revoke", `{"name": "none"}`, http.StatusNotFound)
}

func (d *description) changeTenants() {
	d.call("POST /v1/tenants/acme?wait=all&timeout=1m", `{"plan": "pro", "priority": "high"}`, http.StatusOK)
	d.call("POST /v1/tenants/acme/keys", `{"name": "ci", "expires": "90d"}`, http.StatusOK)
	d.call("POST /v1/tenants/acme/keys", "", http.StatusOK)
	d.call("POST /v1/tenants/acme/keys/expire", `{"name": "ci", "expires": "1d"}`, http.StatusOK)
	d.call("POST /v1/tenants/hooli/create?wait=all", `{"plan": "pro", "key": {"name": "ci"}}`, http.StatusOK)
	d.call("POST /v1/tenants/hooli/create", `{"plan": "free"}`, http.StatusConflict)
	d.call("POST /v1/tenants/acme/keys/revoke", `{"name": "ci"}`, http.StatusOK)
	d.call("POST /v1/tenant-import?wait=all", `{"tenants": [{"name": "globex", "plan": "free"}]}`, http.StatusOK)
	d.call("GET /v1/tenants?limit=1", "", http.StatusOK)
	d.call("GET /v1/tenants/acme", "", http.StatusOK)
	d.call("GET /v1/tenants/acme/usage", "", http.StatusOK)
	d.call("POST /v1/tenants/acme", `{"billing_day": 15}`, http.StatusOK)
	d.call("GET /v1/tenant-usage?limit=1", "", http.StatusOK)
	d.call("GET /v1/tenant-usage?month=2020-01", "", http.StatusNotFound)
	d.call("POST /v1/tenants/acme/usage/reset", `{"limit": "none"}`, http.StatusNotFound)
	d.call("POST /v1/tenants/acme/usage/reset", `{"limit": "calls"}`, http.StatusOK)
	sold := `{"routes": [{"name": "sold", "match": [{"path": "/sold"}], "respond": {"status": 204},
		"auth": [{"api_key": {}}], "plans": ["pro"], "limits": ["calls"]}]}`
	d.call("POST /v1/routes?now=true", sold, http.StatusOK)
	d.call("POST /v1/tenants/acme/usage/extra", `{"limit": "calls", "amount": 50}`, http.StatusOK)
	d.call("POST /v1/tenants/acme", `{"quotas": {"calls": {"quota": 9, "overage": 0}}}`, http.StatusOK)
	d.call("POST /v1/tenants/acme", `{"plan": "free", "quotas": {"calls": {}}, "from": "period-end"}`, http.StatusOK)
	d.call("POST /v1/tenants/acme/credits?wait=all", `{"limit": "calls", "granted": 50}`, http.StatusOK)
	d.call("POST /v1/tenants/acme/credits", `{"limit": "calls"}`, http.StatusUnprocessableEntity)
	d.call("GET /v1/tenants/acme/usage", "", http.StatusOK)
	d.call("GET /v1/tenants/acme/history", "", http.StatusOK)
	d.call("GET /v1/tenants/initech/history", "", http.StatusNotFound)
	d.call("GET /v1/tenant-history?limit=1", "", http.StatusOK)
	d.call("POST /v1/accept-loss", `{}`, http.StatusOK)
	d.call("POST /v1/accept-loss", `{"month": "2001-01"}`, http.StatusNotFound)
	d.call("POST /v1/tenants/acme/usage/extra", `{"limit": "calls", "amount": -1}`, http.StatusUnprocessableEntity)
	d.call("POST /v1/tenants/acme/usage/extra", `{"limit": "none", "amount": 50}`, http.StatusNotFound)
	d.call("GET /v1/tenant-usage", "", http.StatusOK)
	d.call("GET /v1/tenants/initech/usage", "", http.StatusNotFound)
	d.call("GET /v1/tenant-export?after=revoked:", "", http.StatusOK)
	for _, action := range []string{"suspend", "resume", "remove"} {
		d.call("POST /v1/tenants/globex/"+action, "", http.StatusOK)
	}
	d.call("GET /v1/tenants/globex", "", http.StatusNotFound)
}

func (d *description) rotateKey() {
	var old api.GossipKeys
	var installed api.KeyChange
	d.decode(d.call("GET /v1/keys", "", http.StatusOK), &old)
	d.decode(d.call("POST /v1/keys/install", "{}", http.StatusOK), &installed)
	primary := fmt.Sprintf(`{"fingerprint": %q}`, old.Keys[0].Fingerprint)
	d.call("POST /v1/keys/use", primary, http.StatusOK)
	d.call("POST /v1/keys/remove", primary, http.StatusConflict)
	d.call("POST /v1/keys/remove", fmt.Sprintf(`{"fingerprint": %q}`, installed.Fingerprint), http.StatusOK)
}

func (d *description) operateNodes(stopB func()) {
	d.call("POST /v1/reload", "", http.StatusOK)
	d.call("POST /v1/limits/reset", `{"limit": "all", "subject": {"client_ip": "192.0.2.1"}}`, http.StatusOK)
	d.call("POST /v1/limits/reset", `{"limit": "all"}`, http.StatusUnprocessableEntity)
	d.call("POST /v1/limits/reset", `{"limit": "none"}`, http.StatusNotFound)
	d.call("POST /v1/weight", `{"weight": 50}`, http.StatusOK)
	d.call("POST /v1/chaos/clock", `{"offset": "0s"}`, http.StatusOK)
	d.call("POST /v1/drain", "", http.StatusOK)
	d.call("GET /readyz", "", http.StatusServiceUnavailable)
	d.call("POST /v1/undrain", "", http.StatusOK)
	d.call("POST /v1/nodes/b/drain", "", http.StatusOK)
	d.call("POST /v1/nodes/b/keep-drained", "", http.StatusOK)
	d.call("POST /v1/nodes/b/undrain", "", http.StatusOK)
	d.call("POST /v1/nodes/c/drain", "", http.StatusNotFound)
	d.call("POST /v1/nodes/b/remove", "", http.StatusConflict)
	d.readEverything()
	stopB()
	awaitBody(d.t, d.node+"/v1/mesh", `"status": "left"`)
	d.call("POST /v1/nodes/b/remove", "", http.StatusOK)
}

func (d *description) decode(body string, into any) {
	d.t.Helper()
	if err := json.Unmarshal([]byte(body), into); err != nil {
		d.t.Fatalf("%v in %s", err, body)
	}
}

// The examples of the reference use every block of a route file.
func TestOpenAPIMatchesEveryBlockOfAnExportedRouteFile(t *testing.T) {
	t.Parallel()
	n, _ := startForOpenAPI(t, "a")
	d := readDescription(t, n.addresses.All().Admin)
	for _, name := range repo.Glob(t, "routetable/testdata/examples/*.yaml") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := routefile.Decode(func(string) (string, bool) { return "", false }, routefile.Source{Name: name, Data: text})
		if err != nil {
			t.Fatal(err)
		}
		exported, err := routefile.EncodeJSON(file.Spec)
		if err == nil {
			err = d.checkResponse("GET /v1/routes", http.StatusOK, "application/json", exported)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
