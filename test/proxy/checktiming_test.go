package proxy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// startChecked starts a gateway whose endpoint "main" answers its health checks with check. It has a backup.
func startChecked(t *testing.T, keys string, check http.HandlerFunc) *proxytest.Gateway {
	t.Helper()
	backup := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, "backup") }))
	t.Cleanup(backup.Close)
	service := http.NewServeMux()
	service.Handle("/health", check)
	service.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, "main") })
	return proxytest.Start(t, proxytest.Config{
		Routes: `{routes: [{name: app, upstream: app}], upstreams: [{name: app, health_check: {path: /health, ` + keys + `},
  endpoints: ["${SERVICE}", {url: "` + backup.URL + `", backup: true}]}]}`,
		Service: service,
	})
}

func TestAnEndpointThatHasNeverPassedNeedsAllItsPassedChecksOnceItIsUnhealthy(t *testing.T) {
	t.Parallel()
	var checks atomic.Int64
	gateway := startChecked(t, `interval: 100ms, unhealthy_after: 2, healthy_after: 4`, func(w http.ResponseWriter, _ *http.Request) {
		if checks.Add(1) <= 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	poll.Until(t, "three checks have failed", func() bool { return checks.Load() >= 3 })
	awaitService(t, gateway, "main")
	if passed := checks.Load() - 3; passed < 4 {
		t.Errorf("the endpoint got a request after %d passed checks, want 4", passed)
	}
}

func TestChecksThatTakeLongerThanTheIntervalPassAndDoNotOverlap(t *testing.T) {
	t.Parallel()
	var running, checks atomic.Int64
	gateway := startChecked(t, `interval: 100ms, timeout: 10s, unhealthy_after: 1`, func(http.ResponseWriter, *http.Request) {
		if running.Add(1) > 1 {
			t.Error("two checks run at once")
		}
		time.Sleep(300 * time.Millisecond)
		running.Add(-1)
		checks.Add(1)
	})
	poll.Until(t, "three checks have ended", func() bool { return checks.Load() >= 3 })
	if got := gateway.Get("/").Body; got != "main" {
		t.Errorf("%s has served the request, want main", got)
	}
}

func TestFastIntervalSetsTheTimeBetweenFailedChecks(t *testing.T) {
	t.Parallel()
	times := make(chan time.Time, 100)
	startChecked(t, `interval: 1s, fast_interval: 1s, unhealthy_after: 5`, func(w http.ResponseWriter, _ *http.Request) {
		times <- time.Now()
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	first, second := <-times, <-times
	if gap := second.Sub(first); gap < 900*time.Millisecond {
		t.Errorf("the second check came after %v, want about a second", gap)
	}
}
