package main

import (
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
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/pki"
)

func TestOnlyTheNodeOfATokenFileMayHaveAnUntrustedCertificate(t *testing.T) {
	t.Setenv("MESHGW_TOKEN", "")
	dir := t.TempDir()
	file, ca := filepath.Join(dir, "admin.token"), filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(ca, pki.NewCA(t, "another").CertPEM(), 0o600); err != nil {
		t.Fatal(err)
	}
	var calls atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" || r.Header.Get("Authorization") != "" {
			calls.Add(1)
		}
		w.Header().Set(api.TokenFileHeader, file)
		_, _ = fmt.Fprint(w, `{}`)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pki.ForHosts(t, "eu-1.example.test").Pair()}}
	server.StartTLS()
	defer server.Close()
	addr := server.Listener.Addr().String()
	_, port, _ := net.SplitHostPort(addr)
	for name, test := range map[string]struct {
		listener  string
		args      []string
		isTheNode bool
	}{
		"the node":                    {addr, nil, true},
		"the node at every address":   {"[::]:" + port, nil, true},
		"another port":                {"127.0.0.1:1", nil, false},
		"another port, every address": {"[::]:1", nil, false},
		"another address":             {"127.0.0.2:" + port, nil, false},
		"another CA":                  {addr, []string{"--ca", ca}, false},
		"the user's token":            {addr, []string{"--token", "own"}, false},
	} {
		if err := os.WriteFile(file, []byte(test.listener+" secret\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, address := range []string{addr, "https://" + addr, "https://localhost:" + port} {
			calls.Store(0)
			var out strings.Builder
			code := run(t.Context(), append([]string{"weight", "50", "--admin", address}, test.args...), &out, &out)
			if (code == exitOK) != test.isTheNode || (calls.Load() > 0) != test.isTheNode {
				t.Errorf("%s, %s: exit status %d after %d calls: %s", name, address, code, calls.Load(), &out)
			}
		}
	}
}

// startTLSPort returns the address of a server that accepts every call, with a certificate for another name.
func startTLSPort(t *testing.T) string {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, `{}`)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pki.ForHosts(t, "eu-1.example.test").Pair()}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestReadyReachesALocalNodeWithTLS(t *testing.T) {
	addr := startTLSPort(t)
	t.Setenv("MESHGW_ADMIN", addr)
	for _, args := range [][]string{{"ready"}, {"ready", "--admin", addr}, {"ready", "--admin", "https://" + addr}} {
		var out strings.Builder
		if code := run(t.Context(), args, &out, &out); code != exitOK {
			t.Errorf("%q: exit status %d: %s", args, code, &out)
		}
	}
}

func TestAPlainCallToAPortWithTLSNamesTheMistake(t *testing.T) {
	addr := startTLSPort(t)
	for _, token := range []string{"", "own"} {
		t.Setenv("MESHGW_TOKEN", token)
		var out strings.Builder
		code := run(t.Context(), []string{"status", "--admin", addr}, &out, &out)
		if code == exitOK || !strings.Contains(out.String(), "use https://") {
			t.Errorf("token %q: exit status %d: %s", token, code, &out)
		}
	}
}

func TestARedirectToALocalNodeGetsNoToken(t *testing.T) {
	t.Setenv("MESHGW_TOKEN", "")
	n := startGuardedNode(t)
	other := httptest.NewServer(http.RedirectHandler(n.URL+"/v1/weight", http.StatusTemporaryRedirect))
	defer other.Close()
	var out strings.Builder
	if code := run(t.Context(), []string{"weight", "50", "--admin", other.URL}, &out, &out); code == exitOK {
		t.Errorf("the node has accepted the call, and got %q", n.seen)
	}
}
