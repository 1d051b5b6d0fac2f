package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

// withKeys returns a table with one upstream of two endpoints and one route, which have the given further keys.
func withKeys(t *testing.T, upstream, route string) *routetable.Spec {
	t.Helper()
	const text = "upstreams: [{name: up, endpoints: ['http://10.0.0.1', 'http://10.0.0.2'], %s}]\nroutes: [{name: r, upstream: up, %s}]\n"
	file, err := routefile.Decode(nil, tabletest.File(fmt.Sprintf(text, upstream, route)))
	if err != nil {
		t.Fatal(err)
	}
	return file.Spec
}

// statusOfSending sends a request, and returns the status of the response, or 0 if there is none.
func statusOfSending(c *http.Client, method, body string) int {
	request, _ := http.NewRequest(method, "http://app/", strings.NewReader(body))
	response, err := c.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

func TestADefaultDoesNotCutShortATimeoutThatIsSet(t *testing.T) {
	t.Parallel()
	const takes = 10 * time.Minute
	for _, test := range []struct {
		upstream, route string
		ends            time.Duration
	}{
		{"", "", time.Minute},
		{"", "timeouts: {request: 3m}", 3 * time.Minute},
		{"", "timeouts: {response: 3m}", 3 * time.Minute},
		{"", "timeouts: {request: 1h}", takes},
		{"", "timeouts: {request: 0s}", takes},
		{"", "timeouts: {response: 0s}", takes},
		{"timeouts: {request: 3m}", "", 3 * time.Minute},
		{"timeouts: {request: 3m}", "timeouts: {request: 2m}", 2 * time.Minute},
		{"timeouts: {response: 10s}", "timeouts: {request: 3m}", 10 * time.Second},
		{"", "timeouts: {request: 3m}, retries: {on: [stalled], attempts: 1}", time.Minute},
	} {
		for _, protocol := range []string{"http1", "h2c"} {
			synctest.Test(t, func(t *testing.T) {
				spec := withKeys(t, test.upstream, test.route)
				spec.Upstreams[0].Protocol = protocol
				g := startVirtual(t, dataplane.Config{}, spec, func(_ http.ResponseWriter, r *http.Request) {
					select {
					case <-time.After(takes):
					case <-r.Context().Done():
					}
				})
				began := time.Now()
				status := statusOfSending(g.client("HTTP/1.1"), http.MethodGet, "")
				if took := time.Since(began).Round(time.Second); took != test.ends || (status == 200) != (took == takes) {
					t.Errorf("%s, %+v: got %d after %v", protocol, test, status, took)
				}
			})
		}
	}
}

func TestAnOverloadedUpstreamCompletesAsManyRequestsAsItCan(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"http1", "h2c"} {
		synctest.Test(t, func(t *testing.T) {
			var begun, served, timedOut atomic.Int64
			spec := withKeys(t, "max_connections: 2, timeouts: {response: 4s, request: 4s}, protocol: "+protocol, "")
			g := startVirtual(t, dataplane.Config{}, spec, func(_ http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				begun.Add(1)
				time.Sleep(time.Second)
			})
			client := g.client("HTTP/1.1")
			var all sync.WaitGroup
			for range 180 {
				all.Go(func() {
					began := time.Now()
					switch status := statusOfSending(client, http.MethodPost, "x"); {
					case status == 200:
						served.Add(1)
					case status == 504 && time.Since(began) == 4*time.Second:
						timedOut.Add(1)
					default:
						t.Errorf("%s: got %d after %v", protocol, status, time.Since(began))
					}
				})
				time.Sleep(time.Second / 6)
			}
			all.Wait()
			if served.Load() < 120 || served.Load() != begun.Load() || timedOut.Load() == 0 {
				t.Errorf("%s: %d requests were begun, %d served and %d timed out in the queue", protocol, begun.Load(), served.Load(), timedOut.Load())
			}
		})
	}
}

func TestARequestDoesNotWaitAtAFullEndpointWhileAnotherHasRoom(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"least_request", "round_robin", "random", "ewma"} {
		synctest.Test(t, func(t *testing.T) {
			spec := withKeys(t, "max_connections: 1, balance: {policy: "+policy+"}", "")
			spec.Upstreams[0].Endpoints[0].Weight = new(120)
			g := startVirtual(t, dataplane.Config{}, spec, func(_ http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					time.Sleep(30 * time.Second)
				}
			})
			client := g.client("HTTP/1.1")
			var slow sync.WaitGroup
			slow.Go(func() { statusOfSending(client, http.MethodPost, "") })
			time.Sleep(time.Second)
			for range 30 {
				began := time.Now()
				status := statusOfSending(client, http.MethodGet, "")
				if took := time.Since(began); status != 200 || took > time.Second {
					t.Errorf("%s: got %d after %v", policy, status, took)
				}
				time.Sleep(10 * time.Millisecond)
			}
			slow.Wait()
		})
	}
}

func TestAWaitingRequestMovesToAnEndpointThatHasRoom(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		weights []int // of the endpoints after the requests have begun to wait; the first one stays busy
		moves   bool
	}{
		{"an endpoint that was added", []int{1, 1}, true},
		{"an endpoint that replaces a drained one", []int{0, 1}, true},
		{"a drained endpoint", []int{1, 0}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			spec := withKeys(t, "max_connections: 1", "")
			spec.Upstreams[0].Endpoints = spec.Upstreams[0].Endpoints[:1]
			g := startVirtual(t, dataplane.Config{}, spec, func(_ http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					time.Sleep(30 * time.Second)
				}
				time.Sleep(100 * time.Millisecond)
			})
			client := g.client("HTTP/1.1")
			var all sync.WaitGroup
			all.Go(func() { statusOfSending(client, http.MethodPost, "") })
			time.Sleep(time.Second)
			for range 10 {
				all.Go(func() {
					began := time.Now()
					status := statusOfSending(client, http.MethodGet, "")
					if took := time.Since(began); status != 200 || (took < 4*time.Second) != test.moves {
						t.Errorf("%s: got %d after %v", test.name, status, took)
					}
				})
			}
			time.Sleep(time.Second)
			next := withKeys(t, "max_connections: 1", "")
			for i, weight := range test.weights {
				next.Upstreams[0].Endpoints[i].Weight = new(weight)
			}
			g.publish(t, next)
			all.Wait()
		})
	}
}

func TestStatus429IsRetriedOnlyIfNamedAndOpensNoBreaker(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		retries, method string
		attempts        int64
	}{
		{"", http.MethodGet, 1},
		{"retries: {on: [429]}", http.MethodGet, 2},
		{"retries: {on: [429]}", http.MethodPost, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var attempts atomic.Int64
			g := startVirtual(t, dataplane.Config{}, withKeys(t, test.retries, ""), func(w http.ResponseWriter, _ *http.Request) {
				attempts.Add(1)
				w.WriteHeader(http.StatusTooManyRequests)
			})
			client := g.client("HTTP/1.1")
			for range 10 {
				if status := statusOfSending(client, test.method, ""); status != 429 {
					t.Errorf("%+v: got %d, want 429", test, status)
				}
			}
			if got := attempts.Load(); got != 10*test.attempts {
				t.Errorf("%+v: got %d attempts for 10 requests", test, got)
			}
		})
	}
}
