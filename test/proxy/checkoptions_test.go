package proxy_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// serveHealth answers the health checks of TestHealthChecksWithPortsAndTexts.
func serveHealth(w http.ResponseWriter, r *http.Request) {
	flush := func(piece string) {
		_, _ = io.WriteString(w, piece)
		_ = http.NewResponseController(w).Flush()
	}
	switch r.URL.Path {
	case "/healthy":
		flush(strings.Repeat(" ", 9000) + "Hea")
		flush("lthy")
		<-r.Context().Done()
	case "/django":
		w.WriteHeader(http.StatusBadRequest)
	case "/degraded":
		flush("Degraded")
	case "/endless":
		for r.Context().Err() == nil {
			flush(strings.Repeat(" ", 9000))
		}
	case "/silent":
		flush(" ")
		<-r.Context().Done()
	case "/grpc.health.v1.Health/Check":
		w.Header().Set(http.TrailerPrefix+"grpc-status", "0")
		flush("\x00\x00\x00\x00\x02\x08\x01")
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// startHealthServer returns the port of a server for health checks, which uses TLS if it has an identity.
func startHealthServer(t *testing.T, identity *pki.Identity) string {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(serveHealth))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetHTTP2(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	if identity == nil {
		server.Start()
	} else {
		server.TLS = &tls.Config{Certificates: []tls.Certificate{identity.Pair()}, NextProtos: []string{"h2", "http/1.1"}}
		server.StartTLS()
	}
	t.Cleanup(server.Close)
	return fmt.Sprint(server.Listener.Addr().(*net.TCPAddr).Port)
}

// startLineServer returns the port of a server that greets its clients, answers the line ROLE, and keeps connections open.
func startLineServer(t *testing.T) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	t.Cleanup(func() { _ = ln.Close() })
	running.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer func() { _ = c.Close() }()
				_, _ = io.WriteString(c, "220 ready\r\n")
				for lines := bufio.NewScanner(c); lines.Scan() && lines.Text() == "ROLE"; {
					_, _ = io.WriteString(c, "role:primary\r\n")
				}
			})
		}
	})
	return fmt.Sprint(ln.Addr().(*net.TCPAddr).Port)
}

func TestHealthChecksWithPortsAndTexts(t *testing.T) {
	t.Parallel()
	identity := pki.ForHosts(t, "127.0.0.1")
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, identity.CertPEM(), 0o600); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"PLAIN": startHealthServer(t, nil), "SECURE": startHealthServer(t, identity), "LINES": startLineServer(t), "CA": ca}
	const (
		plain   = `endpoints: ["http://127.0.0.1:${PLAIN}"]`
		lines   = `protocol: tcp, endpoints: ["tcp://127.0.0.1:${LINES}"]`
		trusted = `, tls: {ca: "${CA}"}`
		lacks   = "the answer lacks the expected text"
	)
	tests := map[string]struct{ upstream, check, failure string }{
		"text-in-pieces":    {plain, `path: /healthy, expect: Healthy`, ""},
		"text-over-h2c":     {plain + `, protocol: h2c`, `path: /healthy, expect: Healthy`, ""},
		"other-text":        {plain, `path: /degraded, expect: Healthy`, lacks},
		"other-text-h2c":    {plain + `, protocol: h2c`, `path: /degraded, expect: Healthy`, lacks},
		"endless-body":      {plain, `path: /endless, expect: Healthy`, lacks},
		"silent-body":       {plain, `path: /silent, expect: Healthy`, "health check fails"},
		"status-first":      {plain, `path: /missing, expect: Healthy`, "status 404"},
		"unknown-host":      {plain, `path: /django`, "set health_check.host"},
		"failing-port":      {lines, `path: /missing, port: "${PLAIN}"`, "(checked at http://127.0.0.1:" + env["PLAIN"] + ")"},
		"port-without-path": {`endpoints: ["https://127.0.0.1:${SECURE}/base"]`, `path: /degraded, port: "${PLAIN}"`, ""},
		"own-check-port":    {`endpoints: [{url: "http://127.0.0.1:${LINES}", check_port: "${PLAIN}"}]`, `path: /degraded, port: "${LINES}"`, ""},
		"tls-port":          {lines + trusted, `path: /degraded, port: "${SECURE}", tls: true`, ""},
		"tls-untrusted":     {lines, `path: /degraded, port: "${SECURE}", tls: true`, "certificate"},
		"tls-at-plain-port": {lines, `path: /degraded, port: "${PLAIN}", tls: true`, "remove tls from health_check"},
		"other-protocol":    {plain, `path: /degraded, port: "${LINES}"`, "the checked port seems to speak another protocol"},
		"tls-own-port":      {`protocol: tcp, endpoints: ["tcp://127.0.0.1:${SECURE}"]` + trusted, `path: /degraded, tls: true`, ""},
		"grpc-port":         {`protocol: h2c, endpoints: ["http://127.0.0.1:${LINES}"]`, `grpc: {}, port: "${PLAIN}"`, ""},
		"grpc-tls-port":     {`protocol: h2c, endpoints: ["http://127.0.0.1:${LINES}"]` + trusted, `grpc: {}, port: "${SECURE}", tls: true`, ""},
		"greeting":          {lines, `expect: "220 "`, ""},
		"answer":            {lines, `send: "ROLE\r\n", expect: "role:primary"`, ""},
		"other-answer":      {lines, `send: "ROLE\r\n", expect: "role:replica"`, lacks},
		"closed":            {lines, `send: "QUIT\r\n", expect: "role:primary"`, lacks},
	}
	routes := "upstreams:\n"
	for name, tt := range tests {
		routes += fmt.Sprintf("  - {name: %s, %s, health_check: {%s, interval: 1s, unhealthy_after: 1, healthy_after: 1}}\n", name, tt.upstream, tt.check)
	}
	gateway := proxytest.Start(t, proxytest.Config{Routes: routes, Env: env})
	poll.NoError(t, "all checks have their result", func() error {
		for _, e := range gateway.Server.Upstreams() {
			want := tests[e.Upstream].failure
			if (e.State == "closed") != (want == "") || !strings.Contains(e.Reason, want) {
				return fmt.Errorf("%s is %s because of %q, want the failure %q", e.Upstream, e.State, e.Reason, want)
			}
		}
		return nil
	})
}
