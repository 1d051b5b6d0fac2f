package combinations

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable/boundsecret"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/oidctest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
)

// sharedObjects are in every table. The routes let the test wait until both nodes reach the shared services.
//
// The RateLimit headers show a limit with a cost only while it is the closest to being used up. So the limits without a
// cost are huge, and each node is their home: a home on another node rounds what is left down by up to 0.4%.
const sharedObjects = `
upstreams:
  - {name: open, endpoints: [{url: "$APP1", region: eu}], circuit_breaker: {enabled: false}}
  - {name: mirror, endpoints: [{url: "$MIRROR", region: eu}]}
  - {name: decoy, endpoints: [{url: "$DECOY", region: eu}]}
  - {name: pages, endpoints: [{url: "$PAGES", region: eu}]}
routes:
  - {name: open, hosts: [open.test], upstream: open}
  - {name: mirror, hosts: [mirror.test], upstream: mirror}
  - {name: pages, hosts: [pages.test], upstream: pages}
limits:
  - {name: generous, rate: 100000000000/s, scope: node}
  - {name: tokens, rate: 1000000000/d, cost: llm_tokens}
  - {name: tiered, rate: 1000000000/d, key: [tenant], cost: llm_tokens, tenant_rates: {user-ann: 100000000/d, key-user-ann: 100000000/d}}
  - {name: planned, rate: 100000000000/s, scope: node, key: [tenant], plan_rates: {pro: 200000000000/s}}
  - name: budget
    rate: 1000000000/d
    cost: llm_tokens
    weights: [{model: small, input: 2, output: 10}, {model: large, input: 20, output: 100}]
    reserve_max_tokens: true
    include_usage: true
  - {name: successes, rate: 100000000000/s, scope: node, count: 2xx}
  - {name: guesses, rate: 100000000000/s, scope: region, key: [client_ip], count: 401}
  - {name: regional, rate: 100000000000/s, scope: region}
  - {name: monthly, rate: 1000000000000/month, scope: node}
  - {name: small-month, rate: 5/month, key: ["header:x-account"], scope: node}
  - {name: long-answers, rate: 10000000000/month, key: [route], cost: llm_tokens, reserve_output_tokens: 100000000}
  - {name: prepaid, rate: 1000000000000/month, key: [tenant], credits: true}
  - {name: credits, rate: 1000000000/d, cost: "header:x-cost"}
`

// mesh is a node in the region eu, where all endpoints are, and a node in the region us.
type mesh struct {
	t        *testing.T
	nodes    [2]*node
	services *services
	provider *oidctest.Provider
	client   *client

	limits []any // the shared limits that the nodes accept

	built   int    // how many combinations have got an ID
	preview string // the header value that asks for the table on trial
}

type node struct {
	*nodetest.Node
	log *accessLog
}

func startMesh(t *testing.T) *mesh {
	t.Helper()
	needs.LoopbackAddresses(t)
	issuer := oidctest.Start(t, users()...)
	return startMeshOf(t, program(t), issuer, startServices(t, issuer))
}

// startMeshOf starts a mesh of the program meshgw, in front of services that other meshes may use too.
func startMeshOf(t *testing.T, meshgw string, issuer *oidctest.Provider, behind *services) *mesh {
	t.Helper()
	m := &mesh{t: t, provider: issuer, services: behind, client: &client{t: t, certificates: map[string]tls.Certificate{}, transports: map[way]http.RoundTripper{}}}
	dir := t.TempDir()
	for _, args := range [][]string{{"cert", "ca"}, {"cert", "node", "eu-1"}, {"cert", "node", "us-1"}} {
		cmd := exec.CommandContext(t.Context(), meshgw, args...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("meshgw %v: %v\n%s", args, err, out)
		}
	}
	ca := pki.NewCA(t, "clients")
	for i, user := range users() {
		m.client.certificates[user] = ca.Issue(user, int64(2+i)).Pair()
	}
	gossipKey := base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())[:32])
	// A busy machine must neither shed requests nor take a node for failed.
	args := []string{
		"--shed-cpu", "0", "--profile", "wan", "--trusted-proxies", proxyAddress + "/32", "--files-root", m.services.expand("$FILES"),
		"--keyring", writeFile(t, dir, "keys.json", fmt.Appendf(nil, "[%q]", gossipKey)), "--mesh", "127.0.0.1:0", "--mesh-ca", filepath.Join(dir, "mesh-ca.pem"),
		"--https", "127.0.0.1:0", "--http3", "--tls-cert", writeFile(t, dir, "tls.pem", ca.CertPEM()), "--tls-key", writeFile(t, dir, "tls-key.pem", ca.KeyPEM()),
		"--tls-client-ca", filepath.Join(dir, "tls.pem"),
		"--tls", "routes", "--rpc-auth", "for-tests", "--acme-directory", m.services.expand("$SECURE"), // no name is allowed, so it is never called
	}
	m.nodes[0] = startNode(t, meshgw, dir, "eu", args)
	m.nodes[1] = startNode(t, meshgw, dir, "us", append(args, "--join", m.nodes[0].Listen.Gossip))
	m.putSecrets()
	m.chooseLimits()
	m.storeTenants()
	m.nodes[0].Apply(string(m.document(nil)))
	for _, host := range []string{"open.test", "mirror.test", "pages.test"} {
		poll.Until(t, "the node in us reaches "+host, func() bool {
			r := &request{way: way{node: m.nodes[1], from: userAddress}, method: http.MethodGet, path: "/", header: http.Header{}}
			return m.client.send(t.Context(), host, r).Status == http.StatusOK
		})
	}
	return m
}

// chooseLimits leaves out the shared limits whose keys an older release does not know. Validation then objects to the
// combinations that use these limits.
func (m *mesh) chooseLimits() {
	for _, limit := range parse(sharedObjects)["limits"].([]any) {
		m.limits = append(m.limits, limit)
		if m.nodes[0].Admin.Validate(m.t.Context(), m.document(nil)) != nil {
			m.limits = m.limits[:len(m.limits)-1]
		}
	}
}

// storeTenants gives each user a stored tenant with the plan pro. It has a key without scopes, and, if the release knows
// scopes, a key for orders and a key for reports. If it knows credits, the tenant uses them after its first request.
func (m *mesh) storeTenants() {
	const scopedRoute = `{"routes": [{"name": "a", "auth": [{"api_key": {"scopes": ["a"]}}], "plans": ["pro"], "respond": {"status": 200}}]}`
	knowsScopes := m.nodes[0].Admin.Validate(m.t.Context(), []byte(scopedRoute)) == nil
	const prepaidLimit = `{"limits": [{"name": "a", "rate": "1/month", "key": ["tenant"], "credits": true}]}`
	knowsCredits := m.nodes[0].Admin.Validate(m.t.Context(), []byte(prepaidLimit)) == nil
	hash := func(key string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(key))) }
	var batch api.TenantBatch
	for _, user := range users() {
		tenant := api.TenantRecord{Name: "stored-" + user, Plan: "pro", Keys: []api.TenantKeyRecord{{SHA256: hash("stored-key-" + user)}}}
		if knowsScopes {
			for _, scope := range []string{"orders", "reports"} {
				tenant.Keys = append(tenant.Keys, api.TenantKeyRecord{SHA256: hash("stored-" + scope + "-key-" + user), Scopes: &[]string{scope}})
			}
		}
		if knowsCredits {
			tenant.Quotas = map[string]api.OwnQuota{"prepaid": {Quota: new(int64(1))}}
			tenant.Credits = map[string]api.CreditsRecord{"prepaid": {Granted: 1_000_000_000_000}}
		}
		tenant.Cell, tenant.Regions = placementOf(user)
		batch.Tenants = append(batch.Tenants, tenant)
	}
	if _, err := m.nodes[0].Admin.ImportTenants(m.t.Context(), batch, api.TenantOptions{Wait: "all"}); err != nil {
		m.t.Fatal(err)
	}
}

// putSecrets stores the provider's shared secret. It also stores a credential that all services may get, so that only
// the route keeps it from most of them.
func (m *mesh) putSecrets() {
	origins := strings.Fields(m.services.expand("$APP1 $APP2 $APP3 $BROKEN $SECURE $MIRROR $PAGES $AUTH"))
	content, err := boundsecret.Bind([]byte(serviceKey), origins, true)
	if err == nil {
		_, err = m.nodes[0].Admin.PutSecret(m.t.Context(), api.SecretRequest{Name: "service-key", Content: string(content)})
	}
	if err == nil {
		_, err = m.nodes[0].Admin.PutSecret(m.t.Context(), api.SecretRequest{Name: "jwt-key", Content: string(auth.SharedSecret(oidctest.SharedSecret).Encode())})
	}
	if err != nil {
		m.t.Fatal(err)
	}
	poll.Until(m.t, "the node in us has the secrets", func() bool {
		secrets, err := m.nodes[1].Admin.Secrets(m.t.Context())
		return err == nil && len(secrets) == 2
	})
}

// program returns the path of the gateway. Unlike programs.Build, it also builds the gateway with -short.
func program(t *testing.T) string {
	t.Helper()
	programs.ClearSettings()
	if *programFlag != "" {
		return *programFlag
	}
	programs.DependOn(t, programs.Meshgw)
	dir := t.TempDir()
	if err := programs.Compile(dir, false, programs.Meshgw); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "meshgw")
}

func startNode(t *testing.T, meshgw, dir, region string, args []string) *node {
	t.Helper()
	name := region + "-1"
	n := &node{log: new(accessLog)}
	n.log.forget()
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("last messages of %s:\n%s", name, strings.Join(n.log.lastMessages(), "\n"))
		}
	})
	own := []string{"--region", region, "--mesh-cert", filepath.Join(dir, name+".pem"), "--mesh-key", filepath.Join(dir, name+"-key.pem")}
	cfg := nodetest.Config{Name: name, Dir: t.TempDir(), Program: meshgw, Args: slices.Concat(args, own)}
	cmd := nodetest.Command(t, cfg)
	cmd.Stdout = n.log
	cmd.Stderr = n.log
	n.Node = nodetest.LaunchCommand(t, cfg, cmd)
	n.WaitReady()
	return n
}

// document returns the route file with some combinations.
func (m *mesh) document(all []*combination) []byte {
	doc := parse(m.services.expand(sharedObjects))
	var tenants []object
	for _, user := range append(users(), "user-eve") {
		hash := fmt.Sprintf("%x", sha256.Sum256([]byte("key-"+user)))
		tenants = append(tenants,
			object{"name": user, "identify": object{"header": "x-tenant", "value": user}},
			object{"name": "key-" + user, "identify": object{"api_key_sha256": []string{hash}}})
		if user != "user-eve" {
			for _, tenant := range tenants[len(tenants)-2:] {
				tenant["plan"] = "pro"
				cell, regions := placementOf(user)
				tenant["cell"] = cell
				if regions != nil {
					tenant["regions"] = regions
				}
			}
		}
	}
	doc["tenants"] = tenants
	doc["limits"] = m.limits
	var shared []string
	var teams []object
	for _, kind := range []string{"upstream", "limit"} {
		for _, o := range objectsIn(doc[kind+"s"]) {
			shared = append(shared, fmt.Sprint(kind, "/", o["name"]))
		}
	}
	for _, c := range all {
		if c.has("team") {
			teams = append(teams, c.team(shared))
			doc["teams"] = teams
		}
		for _, route := range c.routes {
			doc["routes"] = append(doc["routes"].([]any), withPlacementConfirmed(route))
		}
		for _, upstream := range c.upstreams {
			doc["upstreams"] = append(doc["upstreams"].([]any), upstream)
		}
	}
	data, err := json.Marshal(doc)
	if err != nil {
		m.t.Fatal(err)
	}
	return data
}

// validate returns the combinations to which validation does not object, and the first objection to each other one.
func (m *mesh) validate(all []*combination) (accepted []*combination, objections map[*combination]api.Mistake) {
	accepted = slices.Clone(all)
	objections = map[*combination]api.Mistake{}
	for {
		doc := m.document(accepted)
		applied, err := m.nodes[0].Admin.Apply(m.t.Context(), doc, api.ApplyOptions{Prune: true, DryRun: true})
		// All endpoints are in one region on purpose. The text identifies the warning, because older nodes send no name.
		mistakes := slices.DeleteFunc(applied.Warnings, func(w api.Mistake) bool { return strings.Contains(w.Detail, "requests cannot fail over") })
		if problem, ok := errors.AsType[*api.Problem](err); ok {
			mistakes = problem.Errors
		}
		names := m.objectNames(doc, mistakes)
		before := len(accepted)
		accepted = slices.DeleteFunc(accepted, func(c *combination) bool {
			i := slices.IndexFunc(names, func(name string) bool { return name == c.id || strings.HasPrefix(name, c.id+".") })
			if i >= 0 {
				mistakes[i].Warning = mistakes[i].Warning || err == nil
				objections[c] = mistakes[i]
			}
			return i >= 0
		})
		if err == nil {
			return accepted, objections
		}
		if len(accepted) == before {
			m.t.Fatal(err)
		}
	}
}

// objectNames returns the name of the object that each mistake is about. An unknown key, as with -program and an older
// release, has only a position.
func (m *mesh) objectNames(doc []byte, mistakes []api.Mistake) (names []string) {
	var lists map[string][]struct{ Name string }
	if err := json.Unmarshal(doc, &lists); err != nil {
		m.t.Fatal(err)
	}
	position := regexp.MustCompile(`^(\w+)\[(\d+)\]`)
	for _, mistake := range mistakes {
		_, name, _ := strings.Cut(mistake.Object, "/")
		if found := position.FindStringSubmatch(mistake.Field); name == "" && found != nil {
			i, _ := strconv.Atoi(found[2]) // the pattern matches only digits
			name = lists[found[1]][i].Name
		}
		names = append(names, name)
	}
	return names
}

// serve has both nodes serve the combinations, in place of the earlier ones.
func (m *mesh) serve(all []*combination) {
	ctx := m.t.Context()
	admin := m.nodes[0].Admin
	if m.preview != "" {
		if _, err := admin.StopTrial(ctx); err != nil {
			m.t.Fatal(err)
		}
		m.preview = ""
	}
	live := slices.DeleteFunc(slices.Clone(all), func(c *combination) bool {
		return !c.leftOut && slices.ContainsFunc(c.entries, func(e *entry) bool { return e.OnTrial })
	})
	m.nodes[0].Apply(string(m.document(live)))
	if len(live) < len(all) {
		m.preview = m.beginTrial(all, api.TrialOptions{Steps: "0%"}).Preview
	}
	for _, c := range all {
		if !c.leftOut && slices.ContainsFunc(c.entries, func(e *entry) bool { return e.Maintenance }) {
			if _, err := admin.BeginMaintenance(ctx, api.MaintenanceRequest{Host: c.host(), Allow: []string{userAddress, strangerAddress, proxyAddress}}); err != nil {
				m.t.Fatal(err)
			}
		}
	}
}

// beginTrial begins a canary rollout of a table with these combinations, and waits until both nodes have that table.
func (m *mesh) beginTrial(all []*combination, options api.TrialOptions) *api.Trial {
	admin := m.nodes[0].Admin
	applied, err := admin.Apply(m.t.Context(), m.document(all), api.ApplyOptions{Prune: true, Trial: &options})
	if err != nil {
		m.t.Fatal(err)
	}
	poll.Until(m.t, "both nodes have the table on trial", func() bool {
		return !slices.ContainsFunc(m.nodes[:], func(n *node) bool {
			trials, err := n.Admin.Trials(m.t.Context())
			return err != nil || trials.Running == nil || slices.ContainsFunc(trials.Running.Nodes, func(at api.TrialNode) bool { return !at.Holds })
		})
	})
	return applied.Trial
}

// counted returns the values of meshgw_requests_total, by route.
func (n *node) counted(t *testing.T) map[string]int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.Admin.Base()+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	series := regexp.MustCompile(`^meshgw_requests_total\{.*route="([^"]*)".*\} (\d+)\n`)
	byRoute := map[string]int{}
	for line := range strings.Lines(string(body)) {
		if found := series.FindStringSubmatch(line); found != nil {
			count, _ := strconv.Atoi(found[2]) // the pattern matches only digits
			byRoute[found[1]] += count
		}
	}
	return byRoute
}
