//go:build root && linux

package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/oidctest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
)

// The balancers connect from 127.0.0.1. They prefer the node a, so that the test knows which node serves a request.
const (
	haproxyInFront = `
defaults
  timeout connect 30s
  timeout client 60s
  timeout server 60s
  timeout check 30s
  retries 0
listen site
  bind ${FRONT} ssl crt ${PEM}
  option httpchk /readyz
  default-server check inter 200ms fall 3 ${SERVER_OPTIONS}
  server a ${A} port ${A_ADMIN_PORT}
  server b ${B} port ${B_ADMIN_PORT} backup
`
	haproxyHeaders = `  mode http
  option forwardfor
  option abortonclose
  http-request set-header X-Forwarded-Proto https
`
	nginxInFront = `daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off;
  upstream nodes { server ${A}; server ${B} backup; keepalive 4; }
  server {
    listen ${FRONT} ssl; ssl_certificate ${PEM}; ssl_certificate_key ${PEM};
    location / {
      proxy_pass http://nodes; proxy_http_version 1.1; proxy_set_header Connection "";
      proxy_set_header Host $http_host;
      proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
      proxy_set_header X-Forwarded-Proto $scheme;
    }
  }
}`

	officeAddress  = "127.0.0.9"
	outsideAddress = "127.0.0.8"

	routesBehindBalancer = `
upstreams: [{name: app, endpoints: [%q]}]
routes:
  - {name: site, upstream: app, exempt_from: [admin, wiki]}
  - {name: node, listeners: [https], match: [{path: /node}], respond: {status: 200, body: %q}}
  - {name: admin, listeners: [https], match: [{path_prefix: /admin}], allow: [` + officeAddress + `/32], upstream: app}
  - name: wiki
    listeners: [https]
    match: [{path_prefix: /wiki}]
    upstream: app
    auth: [{login: {issuer: %q, client_id: site, client_secret: s3cret, anyone: true, headers: {x-user: sub}}}]`
)

// balancerSetup is a real load balancer that ends TLS.
type balancerSetup struct {
	program, config string
	serverOptions   string // for HAProxy
	nodeFlag        string // names the balancer's address
}

func TestNodesWorkBehindBalancersThatEndTLS(t *testing.T) {
	t.Parallel()
	for name, setup := range map[string]balancerSetup{
		"HAProxy with headers": {"haproxy", haproxyInFront + haproxyHeaders, "", "--trusted-proxies"},
		"HAProxy with PROXY":   {"haproxy", haproxyInFront, "send-proxy-v2-ssl check-send-proxy", "--proxy-protocol"},
		"nginx":                {"nginx", nginxInFront, "", "--trusted-proxies"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startBalancedSite(t, setup)
			s.checkGuardedRoute()
			s.checkLogin()
			s.checkGracefulStop()
		})
	}
}

// balancedSite is two nodes behind a balancer.
type balancedSite struct {
	t        *testing.T
	url      string
	identity *pki.Identity
	provider *oidctest.Provider
	first    *nodetest.Node

	slowArrived chan struct{} // closed when the application has the request for /slow
	releaseSlow func()
}

func startBalancedSite(t *testing.T, setup balancerSetup) *balancedSite {
	t.Helper()
	w := newWorld(t)
	front := ownAddress(endpointPort)
	host, _, _ := net.SplitHostPort(front)
	released := make(chan struct{})
	s := &balancedSite{
		t:           t,
		url:         "https://" + front,
		identity:    pki.ForHosts(t, host),
		provider:    oidctest.Start(t, "ann"),
		slowArrived: make(chan struct{}),
		releaseSlow: sync.OnceFunc(func() { close(released) }),
	}
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			close(s.slowArrived)
			<-released
		}
		fmt.Fprintf(w, "%s user=%s", r.Header.Get("X-Forwarded-Proto"), r.Header.Get("X-User"))
	}))
	t.Cleanup(app.Close)
	t.Cleanup(s.releaseSlow)

	values := []string{
		"${FRONT}", front,
		"${PEM}", w.save("site.pem", append(s.identity.CertPEM(), s.identity.KeyPEM()...)),
		"${SERVER_OPTIONS}", setup.serverOptions,
	}
	for _, name := range []string{"b", "a"} {
		s.first = nodetest.Start(t, nodetest.Config{
			Program: filepath.Join(w.bin, "meshgw"),
			Name:    name,
			Routes:  fmt.Sprintf(routesBehindBalancer, app.URL, name, s.provider.URL),
			Args:    []string{setup.nodeFlag, "127.0.0.1/32", "--drain", "5s", "--shed-cpu", "0"},
		})
		_, adminPort, _ := net.SplitHostPort(s.first.Listen.Admin)
		variable := "${" + strings.ToUpper(name)
		values = append(values, variable+"}", s.first.Listen.HTTP, variable+"_ADMIN_PORT}", adminPort)
	}
	config := w.save("balancer.conf", []byte(strings.NewReplacer(values...).Replace(setup.config)))
	args := map[string][]string{"haproxy": {"-db", "-f", config}, "nginx": {"-p", w.dir, "-e", "stderr", "-c", config}}
	nodetest.Run(t, setup.program, exec.Command(setup.program, args[setup.program]...))
	client := s.clientAt(outsideAddress)
	poll.NoError(t, "the balancer reaches the first node", func() error {
		_, err := s.get(client, "/node", 200, "a")
		return err
	})
	return s
}

// clientAt returns a client with cookies that connects from an address, and follows no redirects.
func (s *balancedSite) clientAt(address string) *http.Client {
	jar, _ := cookiejar.New(nil)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	return &http.Client{
		Jar:           jar,
		Timeout:       poll.Patience,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext:       dialer.DialContext,
			DisableKeepAlives: true,
			TLSClientConfig:   &tls.Config{RootCAs: s.identity.Pool()},
		},
	}
}

// get requests a page with a forged address of the office. It fails unless the response has a status and begins with a text.
func (s *balancedSite) get(client *http.Client, path string, status int, text string) (http.Header, error) {
	request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, s.url+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "text/html")
	request.Header.Set("X-Forwarded-For", officeAddress)
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && (response.StatusCode != status || !strings.HasPrefix(string(body), text)) {
		err = fmt.Errorf("%s: got %d %q, want %d %q", path, response.StatusCode, body, status, text)
	}
	return response.Header, err
}

func (s *balancedSite) expect(client *http.Client, path string, status int, text string) http.Header {
	s.t.Helper()
	header, err := s.get(client, path, status, text)
	if err != nil {
		s.t.Fatal(err)
	}
	return header
}

func (s *balancedSite) checkGuardedRoute() {
	s.expect(s.clientAt(officeAddress), "/admin", 200, "https")
	s.expect(s.clientAt(outsideAddress), "/admin", 403, "")
	s.expect(s.clientAt(outsideAddress), "/", 200, "https")
}

func (s *balancedSite) checkLogin() {
	browser := s.clientAt(outsideAddress)
	loginPage := s.expect(browser, "/wiki/page", 302, "").Get("Location")
	if !strings.Contains(loginPage, "redirect_uri=https%3A") {
		s.t.Errorf("the provider would not send the browser back over HTTPS: %s", loginPage)
	}
	back := s.expect(browser, s.provider.Callback(loginPage, "ann"), 302, "").Get("Location")
	s.expect(browser, back, 200, "https user=ann")
}

func (s *balancedSite) checkGracefulStop() {
	client := s.clientAt(outsideAddress)
	slow := make(chan error, 1)
	go func() {
		_, err := s.get(client, "/slow", 200, "https")
		slow <- err
	}()
	select {
	case <-s.slowArrived:
	case err := <-slow:
		s.t.Fatalf("the slow request has not reached the application: %v", err)
	}
	if err := s.first.Signal(syscall.SIGTERM); err != nil {
		s.t.Fatal(err)
	}
	time.AfterFunc(time.Second, s.releaseSlow)
	requests := 0
	poll.Until(s.t, "the first node has stopped", func() bool {
		requests++
		s.expect(client, "/node", 200, "")
		return !s.first.Running()
	})
	s.expect(client, "/node", 200, "b")
	if err := <-slow; err != nil {
		s.t.Errorf("the request in progress has failed: %v", err)
	}
	s.t.Logf("%d requests succeeded while the node stopped", requests)
}
