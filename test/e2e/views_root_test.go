//go:build root

package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	testgrpc "google.golang.org/grpc/interop/grpc_testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/grpctest"
)

// An outcome is a route whose requests end in one way.
type outcome struct {
	name     string // of the route, its host and its upstream
	upstream string // the keys of the upstream; empty if the route has none
	route    string // further keys of the route
	fails    bool

	send   func() (hasFailed bool) // sends one request
	pause  time.Duration           // between two requests; zero means half a second
	failed atomic.Int64            // the failures that the clients have seen
}

// outcomeService responds as the path of a request asks. It reports the arrival of a request for "canceled".
func outcomeService(t *testing.T, arrived chan<- struct{}) string {
	t.Helper()
	var worker sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch strings.TrimPrefix(r.URL.Path, "/") {
		case "ok", "limited", "maintenance":
		case "not-found":
			w.WriteHeader(http.StatusNotFound)
		case "server-error":
			w.WriteHeader(http.StatusInternalServerError)
		case "truncated":
			w.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(w, "the beginning")
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		case "region-full":
			worker.Lock()
			defer worker.Unlock()
			time.Sleep(200 * time.Millisecond)
		case "canceled":
			arrived <- struct{}{}
			<-r.Context().Done()
		default:
			<-r.Context().Done()
		}
	}))
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections)
	return server.URL
}

// askFor sends a request to the route with this name. It returns the status 0 if the response is missing or incomplete.
func askFor(ctx context.Context, node *process, name string) (status int) {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+node.listen.HTTP+"/"+name, nil)
	request.Host = name
	request.Close = true // the client repeats a request that fails on a reused connection
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return 0
	}
	return response.StatusCode
}

// allOutcomes returns each kind of outcome, for clients of a node in the region eu.
func allOutcomes(t *testing.T, node *process) []*outcome {
	t.Helper()
	arrived := make(chan struct{}, 1000)
	service := outcomeService(t, arrived)
	dead := "http://" + ownAddress(endpointPort)
	here := fmt.Sprintf("endpoints: [%q], circuit_breaker: {enabled: false}", service)
	calls := testgrpc.NewTestServiceClient(grpctest.Dial(t, node.listen.HTTP, nil))
	grpcService := fmt.Sprintf(`protocol: h2c, endpoints: ["http://%s"], circuit_breaker: {enabled: false}`, grpctest.Serve(t))

	// A route without earlier responses is abandoned after four seconds.
	leaving := func(name string, hasFailed bool) func() bool {
		return func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
			defer cancel()
			return askFor(ctx, node, name) >= 500 || hasFailed
		}
	}
	all := []*outcome{
		{name: "ok", upstream: here},
		{name: "not-found", upstream: here},
		{name: "limited", upstream: here, route: "limits: [one]"},
		{name: "maintenance", upstream: here, send: func() bool { return askFor(t.Context(), node, "maintenance") != 503 }},
		{name: "responds", route: "respond: {status: 503}", send: func() bool { return askFor(t.Context(), node, "responds") != 503 }},
		{name: "long-poll", upstream: here, route: "timeouts: {response: 10m}", send: leaving("long-poll", false)},
		{name: "canceled", upstream: here, send: func() bool {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go func() { <-arrived; cancel() }()
			return askFor(ctx, node, "canceled") != 0
		}},
		{name: "unknown-method", upstream: grpcService, route: "match: [{path: /grpc.testing.TestService/UnimplementedCall}]", send: func() bool {
			_, _ = calls.UnimplementedCall(t.Context(), &testgrpc.Empty{})
			return false
		}},

		{name: "server-error", fails: true, upstream: here},
		{name: "truncated", fails: true, upstream: here},
		{name: "unreachable", fails: true, upstream: fmt.Sprintf("endpoints: [%q]", dead)},
		{name: "timed-out", fails: true, upstream: here, route: "timeouts: {response: 100ms}"},
		{name: "grpc-error", fails: true, upstream: grpcService, route: "match: [{path: /grpc.testing.TestService/UnaryCall}]", send: func() bool {
			_, err := calls.UnaryCall(t.Context(), &testgrpc.SimpleRequest{ResponseStatus: &testgrpc.EchoStatus{Code: int32(codes.Internal)}})
			return err != nil
		}},
		{name: "hung", fails: true, upstream: here, send: leaving("hung", true)},
		{name: "queued", fails: true, upstream: here + ", max_connections: 1", send: leaving("queued", true)},
		{name: "restarting", fails: true, upstream: fmt.Sprintf("endpoints: [%q], retries: {wait: 30s}", dead), send: leaving("restarting", true)},
		{name: "hung-in-us", fails: true, upstream: fmt.Sprintf("endpoints: [{url: %q, region: us}]", service), send: leaving("hung-in-us", true)},
		{name: "region-full", fails: true, pause: 80 * time.Millisecond, upstream: fmt.Sprintf(
			"endpoints: [{url: %q, region: eu}, {url: %q, region: us}], failover: {via: direct}", dead, service)},
	}
	for _, o := range all {
		if o.send == nil {
			o.send = func() bool {
				status := askFor(t.Context(), node, o.name)
				return status == 0 || status >= 500
			}
		}
	}
	return all
}

func routesOfOutcomes(all []*outcome) string {
	var upstreams, routes strings.Builder
	for _, o := range all {
		keys := []string{"name: " + o.name}
		if o.upstream != "" {
			fmt.Fprintf(&upstreams, "  - {name: %s, %s}\n", o.name, o.upstream)
			keys = append(keys, "upstream: "+o.name)
		}
		if !strings.HasPrefix(o.route, "match") {
			keys = append(keys, "hosts: ["+o.name+"]")
		}
		if o.route != "" {
			keys = append(keys, o.route)
		}
		fmt.Fprintf(&routes, "  - {%s}\n", strings.Join(keys, ", "))
	}
	return fmt.Sprintf("limits: [{name: one, rate: 1/h}]\nupstreams:\n%sroutes:\n%s", &upstreams, &routes)
}

// sendOutcomes sends requests for all outcomes. The result stops that, and waits until the requests have ended.
func sendOutcomes(t *testing.T, all []*outcome) (stop func()) {
	t.Helper()
	var clients sync.WaitGroup
	var isStopped atomic.Bool
	for _, o := range all {
		clients.Go(func() {
			for !isStopped.Load() {
				clients.Go(func() {
					if o.send() {
						o.failed.Add(1)
					}
				})
				time.Sleep(cmp.Or(o.pause, 500*time.Millisecond))
			}
		})
	}
	stop = func() {
		isStopped.Store(true)
		clients.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func TestAllViewsCountTheSameFailedRequests(t *testing.T) {
	browser := startBrowser(t)
	w := newWorld(t)
	eu := w.start("eu-1", append(w.secured("eu-1"), "--region", "eu", "--shed-cpu", "0")...)
	us := w.start("us-1", append(w.secured("us-1"), "--region", "us", "--join", eu.listen.Gossip, "--shed-cpu", "0")...)
	allSee(t, eu, us)
	all := allOutcomes(t, eu)
	w.says(eu, 0, w.applying(routesOfOutcomes(all), "--wait", "all"))
	w.says(eu, 0, []string{"maintenance", "on", "maintenance"})
	prometheus := startPrometheus(t, eu, us)
	page := openTab(browser, t, "http://"+us.listen.Admin+"/", 1440, 900)
	stop := sendOutcomes(t, all)

	var want []string
	for _, o := range all {
		if o.fails {
			want = append(want, o.name)
		}
	}
	slices.Sort(want)
	for view, failing := range viewsOfRates(us, page, prometheus) {
		eventuallyWithin(t, 2*time.Minute, view+" shows the routes that fail", func() error {
			got, err := failing()
			if slices.Sort(got); err == nil && !slices.Equal(got, want) {
				return fmt.Errorf("got %v, want %v", got, want)
			}
			return err
		})
	}
	page.picture("outcomes")
	stop()

	var total int64
	for _, o := range all {
		total += o.failed.Load()
		if hasFailed := o.failed.Load() > 0; hasFailed != o.fails {
			t.Errorf("the clients of %s have seen %d failures", o.name, o.failed.Load())
		}
		eventuallyWithin(t, time.Minute, "all views count the failures of "+o.name, func() error {
			counts, err := countsOfFailures(eu, o.name)
			for view, got := range counts {
				if got != int(o.failed.Load()) {
					return fmt.Errorf("%s differs from the clients, which have seen %d: %v", view, o.failed.Load(), counts)
				}
			}
			return err
		})
	}
	if eu.metric(`meshgw_region_full_total{region="us",upstream="region-full"}`) == 0 {
		t.Error("the gate for moved requests has refused none")
	}
	if n := eu.metric(`meshgw_unanswered_requests_total{upstream="long-poll"}`); n != 0 {
		t.Errorf("%v long polls count as unanswered", n)
	}
	w.says(us, 1, []string{"doctor", "--all"}, fmt.Sprintf(" %d of ", total), "failed with no response")
	diagnosis, err := us.Admin.Doctor(t.Context())
	for _, incident := range diagnosis.Incidents {
		for _, f := range append(incident.Parts, incident.Finding) {
			if f.Upstream != "" && !slices.Contains(want, f.Upstream) {
				t.Errorf("the doctor blames a service without failed requests: %s", f.What)
			}
		}
	}
	if err != nil {
		t.Error(err)
	}
	page.isClean(us.listen.Admin)
}

// viewsOfRates returns, for each view that shows rates, the function that lists the routes with failed requests.
func viewsOfRates(node *process, page *tab, prometheus *prometheusServer) map[string]func() ([]string, error) {
	routesOf := func(query string) (routes []string, err error) {
		var found struct {
			Result []struct{ Metric struct{ Route string } }
		}
		err = prometheus.ask("/api/v1/query", url.Values{"query": {"(" + query + ") > 0"}}, &found)
		for _, series := range found.Result {
			routes = append(routes, series.Metric.Route)
		}
		return routes, err
	}
	panels := dashboard(node.w.t, ".*")
	errorsByRoute := panels[slices.IndexFunc(panels, func(query string) bool {
		return strings.HasPrefix(query, "sum by (route) (rate(meshgw_failed_requests_total")
	})]
	return map[string]func() ([]string, error){
		"Grafana":          func() ([]string, error) { return routesOf(errorsByRoute) },
		"the alerts' rule": func() ([]string, error) { return routesOf("route:meshgw_failed_requests:rate1m") },
		"the grid": func() ([]string, error) {
			return is[[]string](page, `[...document.querySelectorAll("#grid tr:has(.bad) > th")].map((th) => th.innerText)`), nil
		},
		"top": func() (routes []string, err error) {
			var traffic api.Traffic
			err = json.Unmarshal([]byte(node.w.run("meshgw", "top", "-o", "json", "--admin", node.listen.Admin)), &traffic)
			for _, r := range traffic.Routes {
				if r.Errors > 0 {
					routes = append(routes, r.Route)
				}
			}
			return routes, err
		},
	}
}

// countsOfFailures returns how many requests of a route have failed at a node, according to each view that counts them.
func countsOfFailures(node *process, route string) (map[string]int, error) {
	ctx := node.w.t.Context()
	counts := map[string]int{"the access log": 0, "the graphs": 0, "the list of requests": 0}
	counts["the metric"] = int(node.metric(fmt.Sprintf("meshgw_failed_requests_total{route=%q}", route)))
	for line := range strings.Lines(node.log.String()) {
		var entry struct {
			Route  string
			Failed bool
		}
		if json.Unmarshal([]byte(line), &entry) == nil && entry.Route == route && entry.Failed {
			counts["the access log"]++
		}
	}
	history, err := node.Admin.TrafficHistory(ctx, api.TrafficHistoryOptions{Mesh: true, Route: &route})
	if err != nil {
		return nil, err
	}
	for _, point := range history.Points {
		counts["the graphs"] += int(point.Errors)
	}
	list, err := node.Admin.Requests(ctx, api.RequestFilter{Route: route, Status: "failed", Limit: api.MaxListedRequests}, true)
	for _, r := range list.Requests {
		if r.Failed {
			counts["the list of requests"]++
		}
	}
	if list.More {
		delete(counts, "the list of requests") // on a slow machine, the test can send more requests than a list has
	}
	return counts, err
}
