//go:build sso

package sso

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
)

const tenantRoutes = `
limits: [{name: calls, key: tenant, rate: 12/month}]
defaults: {route: {upstream: %[1]q, plans: free}}
routes:
  - name: api
    limits: calls
    ignore_warnings: [any-audience]
    auth:
      - api_key: {}
      - jwt: {jwks: "%[2]s/jwks", issuer: %[2]q, algorithms: RS256, tenant_claim: org_id}
      - login: &login {issuer: %[2]q, client_id: wiki, client_secret: %[3]q, scopes: [openid], anyone: true, tenant_claim: org_id}
  - name: token
    match: {path_prefix: /token}
    auth: {login: {<<: *login, access_token_header: x-token}}
`

func TestAKeyATokenAndALoginShareOneQuotaAndOneSuspension(t *testing.T) {
	nodes := startMesh(t, 3)
	gateway := "http://" + nodes[0].Listen.HTTP
	p := startGlewlwyd(t, gateway)
	wiki := httptest.NewServer(http.HandlerFunc(serveWiki))
	t.Cleanup(wiki.Close)
	nodes[0].Apply(fmt.Sprintf(tenantRoutes, wiki.URL, p.issuer, clientSecret))
	everywhere := api.TenantOptions{Wait: "all"}
	created, err := nodes[0].Admin.CreateTenant(t.Context(), organization, api.TenantSignUp{Plan: "free"}, everywhere)
	check(t, err)

	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar}
	logInAtGlewlwyd(t, browser, p, gateway+"/token")
	token, err := call(browser, http.MethodGet, gateway+"/token", "")
	check(t, err)
	credentials := []struct {
		name   string
		client *http.Client
		header http.Header
	}{
		{"key", http.DefaultClient, http.Header{"X-Api-Key": {created.Key}}},
		{"token", http.DefaultClient, http.Header{"Authorization": {"Bearer " + token}}},
		{"login", browser, http.Header{}},
	}
	expect := func(at []*nodetest.Node, status int, text string) {
		t.Helper()
		for _, n := range at {
			for _, c := range credentials {
				response, body := get(t, c.client, "http://"+n.Listen.HTTP+"/", c.header)
				if response.StatusCode != status || !strings.Contains(body, text) {
					t.Errorf("the %s at %s: got %d %s, want %d", c.name, n.Listen.HTTP, response.StatusCode, body, status)
				}
			}
		}
	}

	for range 4 { // at one node, because another node could hold a part of the quota
		expect(nodes[:1], http.StatusOK, "reads /")
	}
	expect(nodes, http.StatusTooManyRequests, "quota_exceeded")
	_, err = nodes[1].Admin.SuspendTenant(t.Context(), organization, everywhere)
	check(t, err)
	expect(nodes, http.StatusForbidden, "tenant_suspended")
}

// startMesh starts nodes that share their cookie keys.
func startMesh(t *testing.T, size int) (nodes []*nodetest.Node) {
	t.Helper()
	meshgw := programs.Build(t, programs.Meshgw)
	key := base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())[:32])
	args := []string{"--keyring", write(t, t.TempDir(), "keys.json", fmt.Sprintf("[%q]", key)), "--shed-cpu", "0", "--profile", "wan"}
	for i := range size {
		n := nodetest.Start(t, nodetest.Config{Name: fmt.Sprint("n", i), Program: meshgw, Args: args})
		nodes = append(nodes, n)
		args = append(args, "--join", n.Listen.Gossip)
	}
	poll.Until(t, "all nodes have joined", func() bool {
		mesh, err := nodes[0].Admin.Mesh(t.Context())
		return err == nil && len(mesh.Members) == size
	})
	return nodes
}

// logInAtGlewlwyd opens a page of the gateway, and makes the calls of the provider's login page.
func logInAtGlewlwyd(t *testing.T, browser *http.Client, p provider, page string) {
	t.Helper()
	base := strings.TrimSuffix(p.issuer, "/oidc")
	_, err := call(browser, http.MethodPost, base+"/auth/", toJSON(t, object{"username": "ann", "password": "ann's password"}))
	check(t, err)
	_, err = call(browser, http.MethodPut, base+"/auth/grant/wiki", toJSON(t, object{"scope": "openid"}))
	check(t, err)

	navigation := http.Header{"Accept": {"text/html"}}
	stepwise := *browser
	stepwise.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	begun, _ := get(t, &stepwise, page, navigation)
	done, body := get(t, browser, begun.Header.Get("Location")+"&g_continue", navigation)
	if done.StatusCode != http.StatusOK || done.Request.URL.String() != page {
		t.Fatalf("the login ended at %s with %d: %s", done.Request.URL, done.StatusCode, body)
	}
}

type reply struct {
	StatusCode int
	Header     http.Header
	Request    *http.Request // the last request of the redirects
}

func get(t *testing.T, client *http.Client, url string, header http.Header) (reply, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	check(t, err)
	request.Header = header.Clone()
	response, err := client.Do(request)
	check(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	check(t, err)
	return reply{response.StatusCode, response.Header, response.Request}, string(body)
}
