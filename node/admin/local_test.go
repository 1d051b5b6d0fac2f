package admin_test

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/admin"
)

// startGuarded serves a node with tokens. The log goes to w.
func startGuarded(t *testing.T, local admin.Local, log zerolog.Logger) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := admin.New(&node{}, &node{}, tokens(t), true, prometheus.NewRegistry(), log).WithLocal(local)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Serve(ctx, ln) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return "http://" + ln.Addr().String()
}

func TestWhereThereAreTokensAnAddressIsNoProof(t *testing.T) {
	const local = "the-token-of-this-machine"
	given := admin.Local{Token: local, TokenFile: "/data/admin.token"}
	trusting := given
	trusting.Trusted = true
	guarded, trusted := startGuarded(t, given, zerolog.Nop()), startGuarded(t, trusting, zerolog.Nop())
	for name, test := range map[string]struct {
		method, path      string
		headers           []string
		guarded, trusting int
	}{
		"reads":               {"GET", "/v1/status", nil, 401, 200},
		"changes":             {"POST", "/v1/undrain", nil, 401, 200},
		"profiles":            {"GET", "/debug/pprof/", nil, 401, 200},
		"metrics":             {"GET", "/metrics", nil, 200, 200},
		"metrics by a proxy":  {"GET", "/metrics", []string{"X-Forwarded-For", "192.0.2.1"}, 401, 401},
		"metrics, rebound":    {"GET", "/metrics", []string{"Host", "rebound.example.com"}, 401, 401},
		"a proxy":             {"GET", "/v1/status", []string{"Via", "1.1 proxy"}, 401, 401},
		"a rebound page":      {"GET", "/v1/status", []string{"Host", "rebound.example.com"}, 401, 401},
		"a page of a port":    {"GET", "/metrics", []string{"Sec-Fetch-Site", "same-site", "Sec-Fetch-Mode", "no-cors"}, 403, 403},
		"alive":               {"GET", "/healthz", nil, 200, 200},
		"ready":               {"GET", "/readyz", nil, 200, 200},
		"the local token":     {"POST", "/v1/undrain", []string{"Authorization", "Bearer " + local}, 200, 200},
		"the file with it":    {"POST", "/v1/undrain", []string{"Authorization", "Bearer 127.0.0.1:9901 " + local}, 200, 200},
		"an operator's token": {"GET", "/v1/status", []string{"Authorization", "Bearer " + readToken}, 200, 200},
		"an unknown token":    {"GET", "/v1/status", []string{"Authorization", "Bearer x"}, 401, 401},
	} {
		t.Run(name, func(t *testing.T) {
			for url, want := range map[string]int{guarded: test.guarded, trusted: test.trusting} {
				resp, body := ask(t, test.method, url+test.path, "", test.headers...)
				if resp.StatusCode != want {
					t.Errorf("trusting %v: status %d, want %d: %s", url == trusted, resp.StatusCode, want, body)
				}
			}
		})
	}
}

func TestOnlyLocalProgramsLearnWhereTheirTokenIs(t *testing.T) {
	var log strings.Builder
	const file = "/data/admin.token"
	url := startGuarded(t, admin.Local{Token: "the-token-of-this-machine", TokenFile: file}, zerolog.New(&log).Level(zerolog.InfoLevel))
	resp, body := ask(t, "GET", url+"/v1/status", "")
	if resp.Header.Get(api.TokenFileHeader) != file || !strings.Contains(body, file) {
		t.Errorf("a local program gets %v, %s", resp.Header, body)
	}
	if log.Len() > 0 {
		t.Errorf("each command would be logged as an attack: %s", log.String())
	}
	resp, body = ask(t, "GET", url+"/v1/status", "", "X-Forwarded-For", "192.0.2.1")
	if resp.StatusCode != http.StatusUnauthorized || resp.Header.Get(api.TokenFileHeader) != "" || strings.Contains(body, file) {
		t.Errorf("a client of a proxy gets %v, %s", resp.Header, body)
	}
	if !strings.Contains(log.String(), "admin request rejected") {
		t.Errorf("log = %s", log.String())
	}
}
