package proxy_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// spare is a service that responds with its name. It answers /busy with 503, and resets the connection for /crash.
type spare struct {
	*httptest.Server
	sick     atomic.Bool  // it fails its health check
	broken   atomic.Bool  // it answers every page with 503
	requests atomic.Int64 // apart from health checks
	dying    atomic.Bool  // it stops listening before it resets a connection
}

// startWithBackups starts a gateway whose upstream has the endpoint main and the backups first and second.
func startWithBackups(t *testing.T, keys string) (*proxytest.Gateway, map[string]*spare) {
	t.Helper()
	all, env := map[string]*spare{}, map[string]string{}
	for _, name := range []string{"main", "first", "second"} {
		s := new(spare)
		s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, name) }))
		t.Cleanup(s.Close)
		all[name] = s
		env[strings.ToUpper(name)] = s.URL
	}
	routes := `{routes: [{name: app, upstream: app}], upstreams: [{name: app,
		endpoints: [{url: "${FIRST}", backup: true}, "${MAIN}", {url: "${SECOND}", backup: true, weight: 1000}], ` + keys + `}]}`
	return proxytest.Start(t, proxytest.Config{Routes: strings.ReplaceAll(routes, "\t", " "), Env: env}), all
}

func (s *spare) serve(w http.ResponseWriter, r *http.Request, name string) {
	if r.URL.Path == "/health" {
		if s.sick.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
		return
	}
	s.requests.Add(1)
	switch {
	case s.dying.Load():
		_ = s.Listener.Close()
		panic(http.ErrAbortHandler)
	case r.URL.Path == "/crash":
		panic(http.ErrAbortHandler)
	case r.URL.Path == "/busy", s.broken.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = fmt.Fprint(w, name)
}

const eagerCheck = `health_check: {path: /health, interval: 1s, unhealthy_after: 1, healthy_after: 1}`

func awaitService(t *testing.T, gateway *proxytest.Gateway, name string, headers ...string) {
	t.Helper()
	poll.Until(t, name+" gets the requests", func() bool { return gateway.Get("/", headers...).Body == name })
}

func TestTheFirstHealthyBackupStandsIn(t *testing.T) {
	t.Parallel()
	gateway, services := startWithBackups(t, eagerCheck)
	awaitService(t, gateway, "main")
	services["main"].sick.Store(true)
	awaitService(t, gateway, "first")
	services["first"].sick.Store(true)
	awaitService(t, gateway, "second")
	services["first"].sick.Store(false)
	awaitService(t, gateway, "first")
	services["main"].sick.Store(false)
	awaitService(t, gateway, "main")
}

func TestASessionLeavesABackupThatIsNoLongerNeeded(t *testing.T) {
	t.Parallel()
	gateway, services := startWithBackups(t, eagerCheck+`, balance: {sticky: {}}`)
	services["main"].sick.Store(true)
	var cookie string
	poll.Until(t, "a session begins at the backup", func() bool {
		r := gateway.Get("/")
		cookie, _, _ = strings.Cut(r.Header.Get("Set-Cookie"), ";")
		return r.Body == "first" && cookie != ""
	})
	services["main"].sick.Store(false)
	awaitService(t, gateway, "main", "Cookie: "+cookie)
}

func TestNoRetryGoesToABackupWhileTheEndpointWorks(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"least_request", "round_robin", "consistent_hash"} {
		gateway, services := startWithBackups(t, `circuit_breaker: {enabled: false}, retries: {attempts: 3}, balance: {policy: `+policy+`}`)
		for path, want := range map[string]int{"/": http.StatusOK, "/busy": http.StatusServiceUnavailable, "/crash": http.StatusBadGateway} {
			if got := gateway.Get(path).Status; got != want {
				t.Errorf("%s: %s got %d, want %d", policy, path, got, want)
			}
		}
		if got := services["first"].requests.Load() + services["second"].requests.Load(); got != 0 {
			t.Errorf("%s: the backups got %d requests, want none", policy, got)
		}
	}
}

func TestNoRequestFailsWhenTheEndpointDiesBeforeItsBackup(t *testing.T) {
	t.Parallel()
	gateway, services := startWithBackups(t, `balance: {}`)
	services["main"].dying.Store(true)
	for i := range 10 { // more than the breaker needs
		if got := gateway.Get("/"); got.Body != "first" {
			t.Fatalf("request %d got %d %q, want the first backup", i, got.Status, got.Body)
		}
	}
}

func TestABackupGetsNoRequestsDuringTheFirstCheckOfTheEndpoint(t *testing.T) {
	t.Parallel()
	backup := new(spare)
	backup.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { backup.serve(w, r, "backup") }))
	t.Cleanup(backup.Close)
	failCheck := make(chan struct{})
	gateway := proxytest.Start(t, proxytest.Config{
		Routes: `{routes: [{name: app, upstream: app}], upstreams: [{name: app, health_check: {path: /health, interval: 1m, timeout: 1m},
  endpoints: ["${SERVICE}", {url: "` + backup.URL + `", backup: true, skip_check: true}]}]}`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/health" {
				<-failCheck
				w.WriteHeader(http.StatusInternalServerError)
			}
			_, _ = fmt.Fprint(w, "main")
		}),
	})
	for range 10 {
		if got := gateway.Get("/").Body; got != "main" {
			t.Errorf("got %q before the first check has ended, want main", got)
		}
	}
	close(failCheck)
	awaitService(t, gateway, "backup")
}

func TestAnUncheckedBackupKeepsServingItsMaintenancePage(t *testing.T) {
	t.Parallel()
	var checks atomic.Int64
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/health" {
			checks.Add(1)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = fmt.Fprint(w, "back soon")
	}))
	t.Cleanup(page.Close)
	gateway := proxytest.Start(t, proxytest.Config{
		Routes: `{routes: [{name: app, upstream: app}], upstreams: [{name: app, ` + eagerCheck + `,
  endpoints: ["${SERVICE}", {url: "` + page.URL + `", backup: true, skip_check: true}]}]}`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "stack trace", http.StatusInternalServerError)
		}),
	})
	awaitService(t, gateway, "back soon")
	for i := range 30 { // more than a circuit breaker allows
		if got := gateway.Get("/").Body; got != "back soon" {
			t.Fatalf("request %d got %q, want the page", i, got)
		}
	}
	if got := checks.Load(); got != 0 {
		t.Errorf("the backup got %d checks, want none", got)
	}
}

func TestAStrictConnectionWaitsForTheFirstCheckInsteadOfUsingTheBackup(t *testing.T) {
	t.Parallel()
	pass := make(chan struct{})
	check := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-pass }))
	t.Cleanup(check.Close)
	endpoints := fmt.Sprintf(`{url: %s, check_port: %d}, {url: %s, backup: true, skip_check: true}`,
		tcpURL(startTCPEndpoint(t, greeter("primary"))), check.Listener.Addr().(*net.TCPAddr).Port, tcpURL(startTCPEndpoint(t, greeter("backup"))))
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, endpoints, "health_check: {path: /, strict: true, interval: 1m, timeout: 1m}", "")).listenTCP(t, nil)
	c := g.dial(t)
	time.AfterFunc(200*time.Millisecond, func() { close(pass) }) // the result is the same if the check passes first
	if got := c.line(); got != "primary" {
		t.Errorf("the connection went to %q, want the primary", got)
	}
}

func TestOneFailingPageSendsNoOtherPageToTheBackup(t *testing.T) {
	t.Parallel()
	for _, keys := range []string{`balance: {}`, `balance: {sticky: {}}`} {
		gateway, _ := startWithBackups(t, keys)
		for range 3 {
			for range 5 {
				gateway.Get("/busy")
			}
			if got := gateway.Get("/").Body; got != "main" {
				t.Fatalf("%s: after five errors of another page, %s has served the request", keys, got)
			}
		}
	}
}

func TestAServiceWhoseEveryRequestFailsHandsOverToItsBackup(t *testing.T) {
	t.Parallel()
	for _, paths := range [][]string{{"/"}, {"/", "/cart"}} {
		gateway, services := startWithBackups(t, `balance: {}`)
		services["main"].broken.Store(true)
		for _, path := range paths {
			for range 5 {
				gateway.Get(path)
			}
		}
		for _, path := range paths {
			if got := gateway.Get(path).Body; got != "first" {
				t.Errorf("%v: %s has served %s, want the backup", paths, got, path)
			}
		}
		if got, want := services["main"].requests.Load(), int64(4+len(paths)); got != want {
			t.Errorf("%v: the broken service got %d requests, want %d", paths, got, want)
		}
	}
}
