package tenants_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

const platformRoutes = `
upstreams: [{name: api, endpoints: [%q]}]
limits:
  - {name: calls, key: tenant, rate: 2/d, plan_rates: {pro: 4/d}}
  - {name: credits, key: tenant, rate: 100/d, cost: "header:x-cost", plan_rates: {pro: 200/d}}
defaults:
  route: {upstream: api, auth: {api_key: {}}, request_headers: {set: {x-who: "${tenant.name} ${tenant.plan}"}}}
routes:
  - {name: api, plans: [free, pro]}
  - {name: export, match: {path_prefix: /export}, plans: pro}
  - {name: internal, match: {path_prefix: /internal}, exempt_from: api}
  - {name: counted, match: {path_prefix: /counted}, plans: [free, pro], limits: calls}
  - {name: paid, match: {path_prefix: /paid}, plans: [free, pro], limits: credits}
  - {name: cached, match: {path_prefix: /cached}, plans: [free, pro], cache: {default_ttl: 1h, per: tenant}}
  - {name: bearer, match: {path_prefix: /bearer}, exempt_from: api, plans: [free, pro], auth: {api_key: {header: authorization}}}
`

const platformTokens = `
ops write write-0123456789abcdef
app tenants tenants-0123456789abcdef
viewer read read-0123456789abcdef
prog source source-0123456789abcdef
`

// platform is a mesh of real nodes in front of a service, which answers with x-who and the number of the request.
type platform struct {
	t      *testing.T
	meshgw string
	dir    string
	nodes  []*nodetest.Node
	routes string

	service string // the URL of the service
}

func startPlatform(t *testing.T, nodes int) *platform {
	t.Helper()
	var served atomic.Int64
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("x-cost", "1")
		fmt.Fprintf(w, "%s #%d", r.Header.Get("x-who"), served.Add(1))
	}))
	t.Cleanup(service.Close)
	p := &platform{t: t, meshgw: program(t), dir: t.TempDir(), routes: fmt.Sprintf(platformRoutes, service.URL)}
	p.service = service.URL
	args := []string{"--admin-tokens", p.save("tokens", platformTokens), "--access-log", "all", "--shed-cpu", "0", "--profile", "wan", "--allow-chaos"}
	for i := range nodes {
		n := nodetest.Start(t, nodetest.Config{Name: fmt.Sprint("n", i), Program: p.meshgw, Dir: p.dir, Args: args, Token: "write-0123456789abcdef"})
		p.nodes = append(p.nodes, n)
		args = append(args, "--join", n.Listen.Gossip)
	}
	poll.Until(t, "all nodes have joined", func() bool {
		mesh, err := p.nodes[0].Admin.Mesh(t.Context())
		return err == nil && len(mesh.Members) == nodes
	})
	p.nodes[0].Apply(p.routes)
	return p
}

func (p *platform) save(name, text string) (path string) {
	p.t.Helper()
	path = filepath.Join(p.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return path
}

// try runs a command at the first node with the token of a role.
func (p *platform) try(role, command string) (stdout, stderr string, err error) {
	cmd := exec.CommandContext(p.t.Context(), p.meshgw, strings.Fields(command)...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "MESHGW_ADMIN="+p.nodes[0].Listen.Admin, "MESHGW_TOKEN="+role+"-0123456789abcdef")
	var messages strings.Builder
	cmd.Stderr = &messages
	out, err := cmd.Output()
	return string(out), messages.String(), err
}

// run runs a command that must succeed and print some texts. It returns the standard output.
func (p *platform) run(role, command string, wants ...string) string {
	p.t.Helper()
	stdout, stderr, err := p.try(role, command)
	if err != nil {
		p.t.Fatalf("meshgw %s: %v\n%s%s", command, err, stdout, stderr)
	}
	p.contains("meshgw "+command, stdout+stderr, wants...)
	return strings.TrimSuffix(stdout, "\n")
}

func (p *platform) fail(role, command, want string) {
	p.t.Helper()
	stdout, stderr, err := p.try(role, command)
	if err == nil {
		p.t.Errorf("meshgw %s has succeeded with the role %s", command, role)
	}
	p.contains("meshgw "+command, stdout+stderr, want)
}

func (p *platform) contains(what, got string, wants ...string) {
	p.t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			p.t.Errorf("%s: got %q, want %q", what, got, want)
		}
	}
}

// signUp returns the key of a new tenant.
func (p *platform) signUp(name, plan string) string {
	p.t.Helper()
	p.run("tenants", "tenant put "+name+" --plan "+plan, "created tenant")
	return p.run("tenants", "tenant key create "+name+" --name ci --wait all")
}

// ask returns the status and the body of a response from the last node.
func (p *platform) ask(path, key string) string {
	response, err := requestWithKey(p.t.Context(), http.DefaultClient, "http://"+p.nodes[len(p.nodes)-1].Listen.HTTP+path, key)
	if err != nil {
		return err.Error()
	}
	return response
}

func requestWithKey(ctx context.Context, client *http.Client, url, key string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	request.Header.Set("x-api-key", key)
	request.Header.Set("authorization", "Bearer "+key)
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return fmt.Sprint(response.StatusCode, " ", string(body)), err
}

func (p *platform) expect(path, key string, wants ...string) {
	p.t.Helper()
	p.contains("GET "+path, p.ask(path, key), wants...)
}

// wantQuota checks how many requests a key has left.
func (p *platform) wantQuota(key string, left int) {
	p.t.Helper()
	for range left {
		p.expect("/counted", key, "200 ")
	}
	p.expect("/counted", key, "429 ")
}

func TestAStoredTenantGetsOnlyTheRoutesOfItsPlan(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 2)
	key := p.signUp("acme", "free")
	p.expect("/", key, "200 acme free")
	p.expect("/bearer", key, "200 acme free")
	p.expect("/export", key, "403 ", "plan_not_allowed")
	p.expect("/export;x", key, "403 ", "plan_not_allowed")
	p.expect("/internal", key, "401 ")
	p.expect("/internal;x", key, "400 ")

	p.run("tenants", "tenant put acme --plan pro --priority high --wait all")
	p.expect("/export", key, "200 acme pro")
	p.run("tenants", "tenant suspend acme --wait all")
	p.expect("/", key, "403 ", "tenant_suspended")
	p.run("read", "tenant show acme", "suspended", "high", "ci ", "never")
	p.run("tenants", "tenant resume acme --wait all")
	p.run("read", "tenant list --plan pro", "acme", "active")
	p.nodes[0].Apply(p.routes + "  - {name: extra, match: {path_prefix: /extra}, exempt_from: api}")
	p.expect("/", key, "200 acme pro")

	p.run("tenants", "tenant key revoke acme ci") // gossip alone must spread it
	poll.Until(t, "the other node rejects the key", func() bool { return strings.HasPrefix(p.ask("/", key), "401 ") })
	p.run("write", "routes rollback 1 --wait all")
	p.expect("/", key, "401 ")

	poll.Until(t, "the access log has the plan", func() bool { return strings.Contains(p.nodes[1].Log(), `"tenant":"acme","plan":"pro"`) })
	log := p.nodes[0].Log() + p.nodes[1].Log()
	p.contains("the log", log, `"path":"/v1/tenants/acme/keys/revoke"`, `"by":"app@`)
	if strings.Contains(log, key) || strings.Contains(log, hashOf(key)) {
		t.Error("the log has the key or its hash")
	}
}

func TestTheLogHasTheSettingsThatDecideABill(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 1)
	p.run("write", "routes apply --wait all "+p.save("monthly.yaml", "limits: [{name: monthly, key: tenant, rate: 100/month}]"))
	p.run("tenants", "tenant put acme --plan pro --billing-day 15 --quota monthly=900 --overage monthly=50")
	poll.Until(t, "the log has the settings", func() bool {
		return strings.Contains(p.nodes[0].Log(), `"billing_day":15,"quotas":["monthly=900"],"overage_caps":["monthly=50"]`)
	})
}

func TestCountsAndCachedResponsesBelongToOneTenantAndPlan(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 1)
	key := p.signUp("acme", "free")
	p.wantQuota(key, 2)
	p.run("tenants", "tenant put acme --plan pro")
	p.wantQuota(key, 4)
	p.run("write", "limits reset calls tenant=acme", "calls@plan:pro")
	p.wantQuota(key, 4)
	p.run("tenants", "tenant put acme --plan free")
	p.wantQuota(key, 0)
	cached := p.ask("/cached", key)
	p.expect("/cached", key, cached)
	p.run("tenants", "tenant put acme --plan pro")
	if got := p.ask("/cached", key); got == cached {
		t.Errorf("the new plan has got the cached response %q", got)
	}

	p.run("tenants", "tenant remove acme")
	newKey := p.signUp("acme", "free")
	p.expect("/", key, "401 ")
	p.wantQuota(newKey, 2)
	if got := p.ask("/cached", newKey); got == cached {
		t.Errorf("the new tenant has got the cached response %q", got)
	}

	p.expect("/paid", p.signUp("globex", "pro"), "200 ")
	var metrics string
	poll.Until(t, "the cost is counted", func() bool {
		metrics, _ = requestWithKey(t.Context(), http.DefaultClient, "http://"+p.nodes[0].Listen.Admin+"/metrics", "read-0123456789abcdef")
		return strings.Contains(metrics, "meshgw_header_cost_total{")
	})
	if strings.Contains(metrics, "globex") || strings.Contains(metrics, "acme") {
		t.Error("the metrics have the name of a stored tenant")
	}
	p.run("read", "limits show tenant=globex", "credits@plan:pro")
}

func TestATenantMovesOutOfTheRouteFileWithoutARejectedRequest(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 2)
	filed := "tenants: [{name: acme, plan: pro, identify: {api_key_sha256: " + hashOf("old-key") + "}}]"
	p.nodes[0].Apply(p.routes + filed)
	p.fail("tenants", "tenant put acme --plan free", "the route table has a tenant")
	p.fail("tenants", "tenant import --from-routes acme", "needs the role write")

	var isMoved atomic.Bool
	rejected := make(chan string, 1)
	go func() {
		defer close(rejected)
		for !isMoved.Load() && t.Context().Err() == nil {
			if got := p.ask("/export", "old-key"); !strings.HasPrefix(got, "200 acme pro") {
				rejected <- got
				return
			}
		}
	}()
	p.run("write", "tenant import --from-routes acme", "imported 1 tenant", "route internal does not list the plan pro")
	p.fail("tenants", "tenant suspend acme --wait all", "the route table also has a tenant acme")
	p.fail("read", "doctor", "tenant acme is both in the route table and stored")
	p.nodes[0].Apply(p.routes + "tenants: []")
	isMoved.Store(true)
	for got := range rejected {
		t.Errorf("during the move: got %q", got)
	}
	p.expect("/export", "old-key", "200 acme pro")
	p.expect("/export", p.run("tenants", "tenant key create acme --wait all"), "200 acme pro")

	p.run("tenants", "tenant key revoke acme --wait all --sha256 "+hashOf("old-key"))
	p.run("write", "routes rollback 2 --wait all", "these stay as they are: acme")
	p.expect("/export", "old-key", "401 ")
}

func TestRouteChangesRespectStoredTenants(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 1)
	p.signUp("acme", "free")
	p.signUp("globex", "free")
	p.run("tenants", "tenant put initech --plan por", "no route lists the plan por")
	p.save("no-free.yaml", strings.ReplaceAll(p.routes, "free, pro", "pro"))
	p.run("write", "routes apply no-free.yaml --dry-run", "no route lists the plan free any more, but 2 tenants have this plan")

	own := "tenants: [{name: %s, plan: pro, identify: {api_key_sha256: " + hashOf("own-key") + "}}]"
	p.save("taken.yaml", fmt.Sprintf(own, "acme"))
	p.fail("source", "routes apply taken.yaml --source prog", "a stored tenant has this name")
	p.fail("write", "routes apply taken.yaml", "a stored tenant has this name")
	p.save("own.yaml", fmt.Sprintf(own, "own"))
	p.run("source", "routes apply own.yaml --source prog")
	p.expect("/export", "own-key", "401 ")
}

func TestEachRoleMayDoOnlyItsPart(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 1)
	key := p.signUp("acme", "free")
	for _, command := range []string{"status", "routes get", "ban add 192.0.2.1", "limits reset calls tenant=acme"} {
		p.fail("tenants", command, "may only manage stored tenants")
	}
	for _, path := range []string{"/v1/tenants/../routes", "/v1/tenants/%2e%2e/routes", "/v1/tenants/..%2froutes"} {
		got, err := requestWithKey(t.Context(), http.DefaultClient, "http://"+p.nodes[0].Listen.Admin+path, "tenants-0123456789abcdef")
		if err != nil || strings.HasPrefix(got, "200 ") {
			t.Errorf("GET %s: got %q and the error %v", path, got, err)
		}
	}
	for _, role := range []string{"read", "source"} {
		p.fail(role, "tenant suspend acme", "needs the role write")
		p.fail(role, "tenant export", "needs the role write or tenants")
		if got := p.run(role, "tenant list -o json", "acme"); strings.Contains(got, hashOf(key)) {
			t.Errorf("the role %s sees the hash of a key", role)
		}
	}
}

func TestTheCommandsRestoreAnExport(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 1)
	for _, batch := range []api.TenantBatch{batchOf(0, 1000, 1), batchOf(1000, 1, 2)} {
		if _, err := p.nodes[0].Admin.ImportTenants(t.Context(), batch, api.TenantOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	old := p.run("tenants", "tenant export")
	p.run("tenants", "tenant key revoke "+tenantName(1000)+" key-1")
	export := p.run("tenants", "tenant export")

	q := startPlatform(t, 1)
	q.save("cut.json", export[:len(export)/2])
	q.fail("tenants", "tenant import cut.json", "expected JSON")
	q.save("wrong.json", strings.Replace(export, hashOf(keyOf(1000, 0)), "abc", 1))
	q.fail("tenants", "tenant import wrong.json", "tenant org-001000: keys[0].sha256")
	q.run("tenants", "tenant list", "no stored tenants")

	q.save("windows.json", "\ufeff"+strings.ReplaceAll(export, "\n", "\r\n"))
	q.run("tenants", "tenant import windows.json", "imported 1001 tenants (1001 new), 1001 new keys and 1 new revocation")
	q.save("old.json", old)
	q.run("tenants", "tenant import old.json", "skipped the revoked key key-1 of tenant org-001000")
	if q.run("tenants", "tenant export") != export {
		t.Error("the restored mesh has another export")
	}
	q.expect("/", keyOf(1000, 0), "200 ")
	q.expect("/", keyOf(1000, 1), "401 ")
}
