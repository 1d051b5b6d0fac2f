// Package collector_test sends a node's traces to the OpenTelemetry Collector's own OTLP receiver. It is a separate
// module, so that no program depends on the Collector. Run it with make test-collector.
package collector_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.opentelemetry.io/collector/component/componenttest"
	"go.opentelemetry.io/collector/confmap"
	"go.opentelemetry.io/collector/consumer/consumertest"
	"go.opentelemetry.io/collector/pdata/ptrace"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	"go.opentelemetry.io/collector/receiver/receivertest"
)

var program = flag.String("meshgw", "../../../bin/meshgw", "the program to test")

const (
	traceID    = "0af7651916cd43dd8448eb211c80319c"
	clientSpan = "b7ad6b7169203331"
	traceState = "vendor=a"
)

// routes makes each kind of side request. All upstreams are one server, which tells them apart by the path.
const routes = `
upstreams:
  - {name: shop, endpoints: ["SERVICE"]}
  - {name: mirror, endpoints: ["SERVICE/mirror"]}
  - {name: pages, endpoints: ["SERVICE/pages"]}
routes:
  - {name: shop, upstream: shop}
  - {name: guarded, match: [{path_prefix: /guarded}], upstream: shop, auth: [{forward: {url: "SERVICE/auth"}}]}
  - {name: copied, match: [{path: /copied}], upstream: shop, mirror: {upstream: mirror, percent: 100}}
  - {name: broken, match: [{path: /broken}], upstream: shop, error_pages: [{on: [5xx], source: any, upstream: pages}]}
  - {name: cached, match: [{path: /cached}], upstream: shop, cache: {}}
  - {name: gathered, match: [{path: /gathered}], gather: [{name: part, path: /part}]}
`

func TestEveryRequestOfANodeHasAParentInTheCollector(t *testing.T) {
	for _, protocol := range []string{"http", "grpc"} {
		t.Run(protocol, func(t *testing.T) {
			address, sink := startReceiver(t, protocol)
			shop := &service{headers: map[string]http.Header{}}
			server := httptest.NewServer(shop)
			defer server.Close()
			node := startNode(t, protocol+"://"+address, strings.ReplaceAll(routes, "SERVICE", server.URL))
			for _, path := range []string{"/guarded", "/copied", "/broken", "/cached", "/gathered"} {
				get(t, node+path)
			}
			eventually(t, func() error {
				get(t, node+"/cached") // until the response is stale
				got := shop.received()
				for _, path := range []string{"/auth", "/mirror/copied", "/pages/", "revalidation", "/part", "/guarded"} {
					if got[path] == nil {
						return fmt.Errorf("the service has no request for %s, only %v", path, got)
					}
				}
				return nil
			})
			eventually(t, func() error { return checkParents(shop.received(), parentsOf(sink.AllTraces())) })
		})
	}
}

// checkParents checks that each request continues the client's trace, through spans that were exported.
func checkParents(requests map[string]http.Header, parents map[string]string) error {
	for path, header := range requests {
		parts := strings.Split(header.Get("Traceparent"), "-")
		if len(parts) != 4 || parts[1] != traceID || parts[2] == clientSpan || header.Get("Tracestate") != traceState {
			return fmt.Errorf("%s has the headers %v", path, header)
		}
		for span := parts[2]; span != clientSpan; span = parents[span] {
			if parents[span] == "" {
				return fmt.Errorf("%s: its ancestor %s was not exported", path, span)
			}
		}
	}
	return nil
}

// parentsOf returns the parent of each span in the client's trace.
func parentsOf(all []ptrace.Traces) map[string]string {
	parents := map[string]string{}
	for _, traces := range all {
		for _, resource := range traces.ResourceSpans().All() {
			for _, scope := range resource.ScopeSpans().All() {
				for _, span := range scope.Spans().All() {
					if span.TraceID().String() == traceID {
						parents[span.SpanID().String()] = span.ParentSpanID().String()
					}
				}
			}
		}
	}
	return parents
}

// service keeps the headers of the last request for each path.
type service struct {
	mu      sync.Mutex
	headers map[string]http.Header
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path
	if r.Header.Get("If-None-Match") != "" {
		name = "revalidation"
	}
	s.mu.Lock()
	s.headers[name] = r.Header
	s.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "max-age=2, stale-while-revalidate=600")
	w.Header().Set("Etag", `"1"`)
	if name == "/broken" {
		w.WriteHeader(http.StatusInternalServerError)
	}
	_, _ = w.Write([]byte("{}"))
}

func (s *service) received() map[string]http.Header {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.headers)
}

func startReceiver(t *testing.T, protocol string) (address string, sink *consumertest.TracesSink) {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	address = free.Addr().String()
	must(t, free.Close())
	factory := otlpreceiver.NewFactory()
	cfg := factory.CreateDefaultConfig()
	must(t, confmap.NewFromStringMap(map[string]any{"protocols::" + protocol + "::endpoint": address}).Unmarshal(cfg))
	sink = new(consumertest.TracesSink)
	receiver, err := factory.CreateTraces(t.Context(), receivertest.NewNopSettings(factory.Type()), cfg, sink)
	must(t, err)
	must(t, receiver.Start(t.Context(), componenttest.NewNopHost()))
	t.Cleanup(func() { _ = receiver.Shutdown(t.Context()) })
	return address, sink
}

// startNode returns the URL of a node that is ready.
func startNode(t *testing.T, collector, routeFile string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "routes.yaml"), []byte(routeFile), 0o600))
	const freePort = "127.0.0.1:0"
	cmd := exec.CommandContext(t.Context(), *program, "agent", "--routes", filepath.Join(dir, "routes.yaml"),
		"--data-dir", filepath.Join(dir, "data"), "--ready-file", filepath.Join(dir, "ready"), "--otlp", collector,
		"--http", freePort, "--admin", freePort, "--bind", freePort, "--rpc", freePort)
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	var listen struct{ HTTP string }
	eventually(t, func() error {
		data, err := os.ReadFile(filepath.Join(dir, "ready"))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, &listen)
	})
	return "http://" + listen.HTTP
}

func get(t *testing.T, url string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	must(t, err)
	r.Header.Set("Traceparent", "00-"+traceID+"-"+clientSpan+"-01")
	r.Header.Set("Tracestate", traceState)
	response, err := http.DefaultClient.Do(r)
	must(t, err)
	must(t, response.Body.Close())
}

func eventually(t *testing.T, check func() error) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
