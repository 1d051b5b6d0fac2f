package proxy_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
)

// overTLS starts an endpoint with a certificate made of template, and returns its URL and
// a file with the certificate.
func overTLS(t *testing.T, template *x509.Certificate, cfg *tls.Config) (url, ca string) {
	t.Helper()
	cfg.Certificates = []tls.Certificate{pki.SelfSigned(t, template).Pair()}
	up := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") }))
	up.Config.ErrorLog, up.TLS = log.New(io.Discard, "", 0), cfg
	up.StartTLS()
	t.Cleanup(up.Close)
	ca = filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cfg.Certificates[0].Certificate[0]}), 0o600); err != nil {
		t.Fatal(err)
	}
	return up.URL, ca
}

// accepting starts a listener that does with each connection what then says.
func accepting(t *testing.T, then func(net.Conn)) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go then(c)
		}
	}()
	return ln.Addr().String()
}

func TestWhyAnEndpointCannotBeReachedIsSaidInTheWordsOfTheCause(t *testing.T) {
	t.Parallel()
	here := []net.IP{net.IPv4(127, 0, 0, 1)}
	valid := x509.Certificate{IPAddresses: here, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	expired, other := valid, valid
	expired.NotAfter = time.Now().Add(-time.Minute)
	other.IPAddresses, other.DNSNames = nil, []string{"nas.lan"}
	unknown, _ := overTLS(t, &valid, &tls.Config{})
	old, oldCA := overTLS(t, &expired, &tls.Config{})
	named, namedCA := overTLS(t, &other, &tls.Config{})
	mutual, mutualCA := overTLS(t, &valid, &tls.Config{ClientAuth: tls.RequireAnyClientCert})
	closes := accepting(t, func(c net.Conn) { c.Close() })
	silent := accepting(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	for _, tt := range []struct{ name, url, ca, want string }{
		{"nobody listens", "http://" + nobodyListens, "", "connection refused"},
		{"no such name", "http://nobody.test", "", "no such name: nobody.test"},
		{"unknown authority", unknown, "", "its certificate is not valid: x509: certificate signed by unknown authority"},
		{"expired", old, oldCA, "its certificate is not valid: it expired at " + expired.NotAfter.UTC().Format(time.RFC3339)},
		{"another name", named, namedCA, "its certificate is not valid: x509: cannot validate certificate for 127.0.0.1"},
		{"wants a certificate", mutual, mutualCA, "it ended the TLS handshake: tls: certificate required"},
		{"closes", "https://" + closes, "", "it closed the connection during the TLS handshake"},
		{"silent", "https://" + silent, "", "no response to the TLS handshake in time"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if tt.url == unknown {
				needs.Linux(t) // macOS verifies the certificate itself, and its errors have other words
			}
			spec := toUpstream("")
			spec.Upstreams[0].Endpoints[0].URL = tt.url
			connect := routetable.Duration(patience / 2) // a timeout would replace the reason
			if tt.name == "silent" {
				connect = routetable.Duration(500 * time.Millisecond)
			}
			spec.Upstreams[0].Timeouts = &routetable.Timeouts{Connect: &connect}
			if tt.ca != "" {
				spec.Upstreams[0].TLS = &routetable.UpstreamTLS{CA: tt.ca}
			}
			g := startGateway(t, dataplane.Config{Resolve: (&hosts{}).lookup}, spec)
			for range 3 {
				if a, _, _ := g.dial(t).send(get).answer("GET"); a.StatusCode != 502 {
					t.Errorf("status %d", a.StatusCode)
				}
			}
			if e := g.Upstreams()[0]; e.State != "closed" || e.Unreached != (tt.name != "wants a certificate") || !strings.HasPrefix(e.Reason, tt.want) {
				t.Errorf("the status says %s: %s", e.State, e.Reason)
			}
			told := func() int { return strings.Count(g.log.String(), `"reason":"`+tt.want) }
			poll.Until(t, "it is in the log", func() bool { return told() > 0 })
			for range 4 { // opens the breaker
				g.dial(t).send(get).answer("GET")
			}
			poll.Until(t, "it explains the breaker", func() bool { return strings.Contains(g.Upstreams()[0].Reason, ": "+tt.want) })
			poll.Until(t, "the mesh is told", func() bool { v := g.Verdicts(); return len(v) == 1 && strings.Contains(v[0].Reason, tt.want) })
			if times := told(); times != 1 {
				t.Errorf("told %d times:\n%s", times, g.log.String())
			}
		})
	}
}

// In TLS 1.3, the client's handshake succeeds before the server has looked at the client certificate.
func TestProbesKeepTheBreakerOpenWhileAnEndpointDemandsAClientCertificate(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"http1", "h2"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			var handshakes atomic.Int32
			var isLenient atomic.Bool
			secure := testTLS(t, "up")
			secure.NextProtos = []string{"h2", "http/1.1"}
			strict := secure.Clone()
			strict.ClientAuth = tls.RequireAnyClientCert
			up := httptest.NewUnstartedServer(http.NotFoundHandler())
			up.EnableHTTP2, up.Config.ErrorLog = true, log.New(io.Discard, "", 0)
			up.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
				handshakes.Add(1)
				if isLenient.Load() {
					return secure, nil
				}
				return strict, nil
			}}
			up.StartTLS()
			t.Cleanup(up.Close)
			g := startGateway(t, dataplane.Config{}, tcpSpec(t, `
upstreams: [{name: up, protocol: %s, endpoints: [%q], tls: {insecure_skip_verify: true}}]
routes: [{name: all, upstream: up}]`, protocol, up.URL))
			poll.Until(t, "the breaker opens", func() bool {
				g.dial(t).send(get).answer("GET")
				return g.Upstreams()[0].State == "open"
			})
			before := handshakes.Load()
			poll.Until(t, "three probes have begun", func() bool { return handshakes.Load() >= before+3 })
			poll.Until(t, "the open breaker has its reason", func() bool {
				e := g.Upstreams()[0]
				return e.State == "open" && strings.Contains(e.Reason, "certificate required")
			})
			isLenient.Store(true)
			poll.Until(t, "a probe closes the breaker", func() bool { e := g.Upstreams()[0]; return e.State == "closed" && e.Reason == "" })
		})
	}
}

// A restarted service must not be reported as out of service until somebody asks for it.
func TestAnEndpointThatIsBackIsNoticedWithoutRequests(t *testing.T) {
	t.Parallel()
	addr := closed(t)
	g := startGateway(t, dataplane.Config{}, toUpstream(addr))
	if got, _, _ := g.dial(t).send(get).answer("GET"); got.StatusCode != http.StatusBadGateway {
		t.Fatalf("got %d without an endpoint", got.StatusCode)
	}
	if e := g.Upstreams()[0]; !e.Unreached || e.Reason != "connection refused" {
		t.Fatalf("the endpoint's state is %+v", e)
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	poll.Until(t, "it is in service", func() bool { e := g.Upstreams()[0]; return !e.Unreached && e.Reason == "" })
}
