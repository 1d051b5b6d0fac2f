//go:build root

package e2e

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/rig"
)

const loginRoutes = `
upstreams: [{name: wiki, endpoints: [%[2]q]}]
limits: [{name: per-user, rate: 1/h, key: ["claim:sub"], scope: node}]
routes:
  - name: wiki
    hosts: [gw.example.com]
    upstream: wiki
    request_headers: {set: {x-groups: "${claim.groups}"}}
    auth:
      - login: &login
          issuer: %[1]s
          client_id: wiki
          client_secret: "secret:wiki-client"
          require: {groups: [staff]}
          headers: {x-user: email}
          after_logout: %[3]s/bye
  - {name: limited, hosts: [gw.example.com], match: [{path: /limited}], upstream: wiki, limits: [per-user], auth: [{login: *login}]}
  - {name: open, hosts: [gw.example.com], match: [{path: /bye}], upstream: wiki, exempt_from: [wiki]}
  - name: api
    hosts: [gw.example.com]
    match: [{path_prefix: /api}]
    exempt_from: [wiki]
    upstream: wiki
    auth: [{introspect: {issuer: %[1]q, client_id: wiki, client_secret: "secret:wiki-client", require: {scope: [email]}, headers: {x-user: sub}, cache: 0}}]
`

const clientSecret = "s3cret+/:%"

// A loginSite is three nodes behind a load balancer that ends TLS, and the npm package oidc-provider.
type loginSite struct {
	*world
	issuer, origin string
	balancer       *httptest.Server

	mu     sync.Mutex // guards the rest
	nodes  []*process
	served []string // the node of each request that has passed the load balancer, which takes them in turn
}

func startLoginSite(t *testing.T) *loginSite {
	t.Helper()
	s := &loginSite{world: newWorld(t)}
	s.balancer = httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: s.balance})
	t.Cleanup(s.balancer.Close)
	s.origin = "https://gw.example.com:" + strconv.Itoa(s.balancer.Listener.Addr().(*net.TCPAddr).Port)
	s.issuer = startProvider(t, s.origin)
	wiki := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s user=%s groups=%s cookies=%s.", r.URL.RequestURI(), r.Header.Values("x-user"), r.Header.Get("x-groups"), r.Header.Get("cookie"))
	}))
	t.Cleanup(wiki.Close)
	s.startNodes()
	admin := s.nodes[0].listen.Admin
	s.run("meshgw", "secret", "put", "wiki-client", s.save("secret", []byte(clientSecret+"\n")), "--issuer", s.issuer, "--admin", admin)
	s.run("meshgw", "routes", "apply", s.save("routes.yaml", fmt.Appendf(nil, loginRoutes, s.issuer, wiki.URL, s.origin)), "--admin", admin)
	for _, p := range s.nodes {
		eventually(t, p.name+" has the routes and the secret", func() error {
			if got := s.ask(p, "/api", "Authorization", "Bearer unknown"); got.status != http.StatusUnauthorized {
				return fmt.Errorf("got %+v", got)
			}
			return nil
		})
	}
	return s
}

// startProvider installs and starts oidc-provider, and returns its issuer.
func startProvider(tb testing.TB, gateway string) string {
	tb.Helper()
	dir, port := tb.TempDir(), strconv.Itoa(rig.FreePort(tb))
	if err := os.CopyFS(dir, os.DirFS("testdata/oidc")); err != nil {
		tb.Fatal(err)
	}
	if err := rig.Run("", "npm", "install", "--prefix", dir, "--prefer-offline", "--no-package-lock", "--ignore-scripts", "--no-audit", "--no-fund"); err != nil {
		tb.Fatal(err)
	}
	var log nodetest.Buffer
	cmd := exec.Command("node", "provider.mjs", port, gateway)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &log, &log
	p, err := rig.Start(cmd)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(p.Kill)
	issuer := "http://127.0.0.1:" + port
	if err := rig.Run("", "curl", "-fsS", "--noproxy", "*", "--retry", "30", "--retry-delay", "1", "--retry-connrefused", issuer+"/jwks"); err != nil {
		tb.Fatalf("oidc-provider, which needs Node.js 26 or later, has not started: %v\n%s", err, log.String())
	}
	return issuer
}

// startNodes starts the three nodes, for the first time or again.
func (s *loginSite) startNodes() {
	s.t.Helper()
	nodes := []*process{s.start("a", "--trusted-proxies", "127.0.0.1")}
	for _, name := range []string{"b", "c"} {
		nodes = append(nodes, s.start(name, "--trusted-proxies", "127.0.0.1", "--join", nodes[0].listen.Gossip))
	}
	allSee(s.t, nodes...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = nodes
}

func (s *loginSite) balance(r *httputil.ProxyRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.nodes[len(s.served)%len(s.nodes)]
	if r.In.URL.Path != "/favicon.ico" {
		s.served = append(s.served, p.name)
	}
	r.Out.URL.Scheme, r.Out.URL.Host = "http", p.listen.HTTP
	r.SetXForwarded()
}

// providerState is the state in testdata/oidc/provider.mjs.
type providerState struct {
	Refreshes, Refused        int
	Logouts                   []string
	AccessToken, RefreshToken string
}

// control changes the state of the provider by a JSON object, and returns the state.
func (s *loginSite) control(change string) (state providerState) {
	s.t.Helper()
	got := s.send(http.DefaultClient, http.MethodPost, s.issuer+"/control", change)
	if err := json.Unmarshal([]byte(got.body), &state); err != nil {
		s.t.Fatalf("%v in %+v", err, got)
	}
	return state
}

// send sends a request with headers as pairs of name and value. An error is reported as status 0.
func (s *loginSite) send(c *http.Client, method, address, body string, fields ...string) answerOf {
	request, err := http.NewRequestWithContext(s.t.Context(), method, address, strings.NewReader(body))
	if err != nil {
		return answerOf{body: err.Error()}
	}
	for i := 0; i < len(fields); i += 2 {
		request.Header.Set(fields[i], fields[i+1])
	}
	request.Host = request.Header.Get("Host")
	response, err := c.Do(request)
	if err != nil {
		return answerOf{body: err.Error()}
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return answerOf{response.StatusCode, response.Header, string(text)}
}

// ask sends a request to one node, as the load balancer would.
func (s *loginSite) ask(p *process, path string, fields ...string) answerOf {
	return s.send(http.DefaultClient, http.MethodGet, "http://"+p.listen.HTTP+path, "", append(fields, "Host", "gw.example.com", "X-Forwarded-Proto", "https")...)
}

// allAnswer returns an error unless every node answers a request with this cookie with a status.
func (s *loginSite) allAnswer(cookie string, status int) error {
	for _, p := range s.nodes {
		if got := s.ask(p, "/page", "Cookie", cookie); got.status != status {
			return fmt.Errorf("%s: got %d %s, want %d", p.name, got.status, got.body, status)
		}
	}
	return nil
}

// A visitor is a client with cookies that follows redirects, like a browser without a window.
type visitor struct {
	*loginSite
	client *http.Client
	edit   func(callback *url.URL) // changes the provider's answer; may be nil
}

func (s *loginSite) newVisitor() *visitor {
	v := &visitor{loginSite: s}
	jar, _ := cookiejar.New(nil)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(address)
		return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port) // whatever the host, the test stays on this machine
	}
	s.t.Cleanup(transport.CloseIdleConnections)
	v.client = &http.Client{Jar: jar, Transport: transport, Timeout: patience}
	return v
}

// logIn opens a path, logs in as user, and returns the last response.
func (v *visitor) logIn(user, path string) answerOf {
	v.client.CheckRedirect = func(to *http.Request, via []*http.Request) error {
		switch {
		case len(via) > 20: // a stale login goes through the provider twice
			return http.ErrUseLastResponse
		case strings.HasPrefix(to.URL.Path, "/interaction/"):
			to.URL.RawQuery = "user=" + user
		case to.URL.Path == "/.meshgw/callback" && v.edit != nil:
			v.edit(to.URL)
		case to.URL.Hostname() != "gw.example.com" && to.URL.Hostname() != "127.0.0.1":
			return fmt.Errorf("sent to another host: %s", to.URL)
		}
		return nil
	}
	return v.send(v.client, http.MethodGet, v.origin+path, "", "Accept", "text/html")
}

// cookie returns the Cookie header of the visitor's session.
func (v *visitor) cookie() string {
	u, _ := url.Parse(v.origin)
	var all []string
	for _, c := range v.client.Jar.Cookies(u) {
		if !strings.Contains(c.Name, "attempt") {
			all = append(all, c.String())
		}
	}
	return strings.Join(all, "; ")
}

// cookieOf logs a user in, and returns the Cookie header.
func (s *loginSite) cookieOf(user string) string {
	s.t.Helper()
	v := s.newVisitor()
	s.expect("the login of "+user, v.logIn(user, "/page"), 200, "user=["+user+"@example.com]")
	return v.cookie()
}

func (s *loginSite) expect(what string, got answerOf, status int, text string) {
	s.t.Helper()
	if got.status != status || !strings.Contains(got.body, text) {
		s.t.Errorf("%s: got %d %s, want %d with %q", what, got.status, got.body, status, text)
	}
}
