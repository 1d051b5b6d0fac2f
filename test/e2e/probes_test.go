package e2e

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
)

var proxyHeaders = map[string]string{
	"no header": "",
	"version 1": "PROXY TCP4 127.0.0.1 127.0.0.1 4711 9901\r\n",
	// The command LOCAL with padding, as AWS's Network Load Balancer sends it.
	"version 2": "\r\n\r\n\x00\r\nQUIT\n\x20\x11\x00\x54" + strings.Repeat("\x00", 12) + "\x04\x00\x45" + strings.Repeat("\x00", 69),
}

// rawAdminPort sends raw requests to the admin port of a node.
type rawAdminPort struct {
	t       *testing.T
	address string
	tls     *tls.Config // nil for plain HTTP
}

func (p rawAdminPort) dial() net.Conn {
	p.t.Helper()
	conn, err := net.Dial("tcp", p.address)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(poll.Patience))
	return conn
}

// status sends a PROXY header, and then a request's head without its last line break.
func (p rawAdminPort) status(proxyHeader, head string) int {
	p.t.Helper()
	conn := p.dial()
	fmt.Fprint(conn, proxyHeader)
	if p.tls != nil {
		conn = tls.Client(conn, p.tls)
	}
	fmt.Fprint(conn, head, "\r\n\r\n")
	response, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: http.MethodHead})
	if err != nil {
		p.t.Fatalf("%q: %v", head, err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

func (p rawAdminPort) expectProbes(path string, want int) {
	p.t.Helper()
	for name, header := range proxyHeaders {
		for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
			for _, rest := range []string{"HTTP/1.0", "HTTP/1.1\r\nHost: 10.0.0.7:443"} {
				if got := p.status(header, method+" "+path+" "+rest); got != want {
					p.t.Errorf("%s, %s %s %q: got %d, want %d", name, method, path, rest, got, want)
				}
			}
		}
	}
}

func TestProbesAnswerEveryMethodWithOrWithoutAProxyHeader(t *testing.T) {
	t.Parallel()
	program := filepath.Join(newWorld(t).bin, "meshgw")
	identity := pki.ForHosts(t, "127.0.0.1")
	pair := filepath.Join(t.TempDir(), "admin.pem")
	if err := os.WriteFile(pair, append(identity.CertPEM(), identity.KeyPEM()...), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, secure := range map[string]*tls.Config{"plain": nil, "TLS": {RootCAs: identity.Pool(), ServerName: "127.0.0.1"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := []string{"--proxy-protocol", "127.0.0.1/32"}
			if secure != nil {
				args = append(args, "--admin-tls-cert", pair, "--admin-tls-key", pair)
			}
			node := nodetest.Start(t, nodetest.Config{Program: program, Routes: "routes: [{name: all, respond: {status: 200}}]", Args: args})
			port := rawAdminPort{t, node.Listen.Admin, secure}
			stalled := port.dial()
			fmt.Fprint(stalled, "PROXY TCP4")

			port.expectProbes("/readyz", 200)
			const drain = "POST /v1/drain HTTP/1.1\r\nHost: localhost"
			for _, version := range []string{"version 1", "version 2"} {
				if got := port.status(proxyHeaders[version], drain); got != 403 {
					t.Errorf("%s: got %d, want 403, because the connection is not local", version, got)
				}
			}
			if got := port.status("", drain); got != 200 {
				t.Fatalf("a local program got %d", got)
			}
			port.expectProbes("/readyz", 503)
			port.expectProbes("/healthz", 200)

			if _, err := io.Copy(io.Discard, stalled); os.IsTimeout(err) {
				t.Error("a connection with half a header stays open")
			}
			if strings.Contains(node.Log(), `"method":"OPTIONS"`) {
				t.Error("health checks are logged as changes")
			}
		})
	}
}

func TestTheAdminPortRefusesAProxyHeaderFromOtherNetworks(t *testing.T) {
	t.Parallel()
	program := filepath.Join(newWorld(t).bin, "meshgw")
	node := nodetest.Start(t, nodetest.Config{Program: program, Args: []string{"--proxy-protocol", "192.0.2.0/24"}})
	port := rawAdminPort{t: t, address: node.Listen.Admin}
	if got := port.status(proxyHeaders["version 1"], "GET /healthz HTTP/1.0"); got != 400 {
		t.Errorf("got %d, want 400", got)
	}
}

func TestRoutesForHTTPSCountAsServedBehindAProxy(t *testing.T) {
	t.Parallel()
	program := filepath.Join(newWorld(t).bin, "meshgw")
	const routes = "routes: [{name: shop, listeners: [https], respond: {status: 200}}]"
	for flag, isServed := range map[string]bool{"--trusted-proxies": true, "--proxy-protocol": true, "": false} {
		var args []string
		if flag != "" {
			args = []string{flag, "192.0.2.0/24"}
		}
		node := nodetest.Start(t, nodetest.Config{Program: program, Routes: routes, Args: args})
		status, err := node.Admin.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		text, _ := json.Marshal(status)
		if strings.Contains(string(text), "no node has a listener https") == isServed {
			t.Errorf("with the flag %q, the status is %s", flag, text)
		}
	}
}
