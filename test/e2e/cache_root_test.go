//go:build root

package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

// The node that made the purge restarts during the partition, so the purge has to come from its disk.
func TestNamespaceThatWasCutOffAppliesAPurgeWhenItIsBack(t *testing.T) {
	l := newLAN(t, 2)
	a, b := l.hosts[0], l.hosts[1]
	seeAlive(t, 2, a, b)
	c := &catalog{}
	service := httptest.NewUnstartedServer(c)
	_ = service.Listener.Close()
	var err error
	if service.Listener, err = net.Listen("tcp", a.IP[:strings.LastIndex(a.IP, ".")]+".254:0"); err != nil { // this process's address on the LAN
		t.Fatal(err)
	}
	service.Start()
	defer service.Close()
	meshgw := func(args ...string) {
		t.Helper()
		if out, err := a.meshgw(args...); err != nil {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
	}
	meshgw("routes", "apply", l.w.save("routes.yaml", cachedRoute(service.URL)), "--wait", "all")
	_, port, _ := net.SplitHostPort(b.listen.HTTP)
	b.listen.HTTP = net.JoinHostPort(b.IP, port)
	if err := b.answers("/a", "0"); err != nil {
		t.Fatal(err)
	}

	l.cut(l.hosts[:1], l.hosts[1:])
	l.cut(l.hosts[1:], l.hosts[:1])
	seeAliveWithin(t, time.Minute, 1, a, b)
	c.version.Add(1)
	meshgw("cache", "purge", "catalog", "--url", "/a")
	a.kill()
	l.start(a)
	if err := b.answers("/a", "0"); err != nil {
		t.Fatalf("during the partition: %v", err)
	}
	l.heal()
	seeAliveWithin(t, 2*time.Minute, 2, b)
	took := eventually(t, "the node drops the response", func() error { return b.answers("/a", "1") })
	t.Logf("the response was gone %v after the node had rejoined", took)
}

// failingCacheTests returns why each required test of http-cache-tests fails.
func failingCacheTests() map[string]string {
	const (
		cookie = "a response that sets a cookie is never stored, because other users would get the cookie"
		stale  = "the test needs a cache that serves stale responses unasked, and it takes the gateway's 502 for a stored response"
	)
	return map[string]string{
		"headers-store-Set-Cookie":             cookie,
		"headers-store-Set-Cookie2":            cookie,
		"304-etag-update-response-Set-Cookie":  cookie,
		"304-etag-update-response-Set-Cookie2": cookie,
		"stale-close-must-revalidate":          stale,
		"stale-close-proxy-revalidate":         stale,
		"stale-close-no-cache":                 stale,
		"stale-close-s-maxage=2":               stale,
		"headers-store-Transfer-Encoding":      "the proxy rejects a response with an unknown transfer coding, because its length is ambiguous",
		"age-parse-prefix":                     `an Age with several values counts as invalid: the test wants "0,7200" to be fresh, but age-parse-dup-0 wants "0, 0" to be stale`,
	}
}

func TestTheCachePassesHTTPCacheTests(t *testing.T) {
	if !full() {
		t.Skip("this test takes a minute, and runs with MESHGW_FULL=1")
	}
	w := newWorld(t)
	runIn(t, w.dir, "npm", "install", "--prefix", ".", "--no-audit", "--no-fund", "--ignore-scripts", "http-cache-tests@0.4.5")
	port := rig.FreePort(t)
	cmd := exec.Command("node", "node_modules/http-cache-tests/server/server.mjs")
	cmd.Dir, cmd.Env = w.dir, append(os.Environ(), "npm_config_protocol=http", fmt.Sprint("npm_config_port=", port), "npm_config_pidfile=server.pid")
	server, err := rig.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Kill()
	eventually(t, "the server of the tests listens", func() error {
		c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			return err
		}
		return c.Close()
	})
	routes := fmt.Sprintf(`{upstreams: [{name: tests, endpoints: ["http://127.0.0.1:%d"]}], routes: [{name: tests, upstream: tests, cache: {}}]}`, port)
	a := w.start("a", "--routes", w.save("routes.yaml", []byte(routes)))

	script, _ := filepath.Abs("testdata/cachetests.mjs")
	cmd = exec.Command("node", "--no-warnings", script, "http://"+a.listen.HTTP)
	cmd.Dir, cmd.Stderr = w.dir, t.Output()
	var outcomes []struct {
		ID, Kind, Detail string
		Passed           bool
	}
	if err := json.Unmarshal([]byte(must(cmd.Output())), &outcomes); err != nil {
		t.Fatal(err)
	}
	passed, reasons := map[string]int{}, failingCacheTests()
	for _, o := range outcomes {
		if o.Passed {
			passed[o.Kind]++
		}
		if reason, fails := reasons[o.ID]; o.Kind == "required" && o.Passed == fails {
			t.Errorf("%s: got %s, and the known reason for a failure is %q", o.ID, o.Detail, reason)
		}
	}
	t.Logf("passed %d required tests and %d optimal tests", passed["required"], passed["optimal"])
	if passed["required"] < 135 || passed["optimal"] < 60 {
		t.Error("want at least 135 required tests and 60 optimal tests")
	}
}

const nginxAsCache = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
  access_log off; keepalive_requests 10000000; proxy_temp_path temp; proxy_cache_path cache keys_zone=all:1m;
  server { listen %s; location / { proxy_pass %s; proxy_cache all; } }
}
`

// BenchmarkCacheHitBesideNginx reports the CPU time that meshgw needs for a hit, as the median ratio to nginx's
// proxy_cache. In each round, both servers get the same load one after the other. It needs nginx, wrk and curl.
func BenchmarkCacheHitBesideNginx(b *testing.B) {
	dir, c := b.TempDir(), &catalog{}
	service := httptest.NewServer(c)
	defer service.Close()
	ours, theirs := fmt.Sprintf("127.0.0.1:%d", rig.FreePort(b)), fmt.Sprintf("127.0.0.1:%d", rig.FreePort(b))
	for name, content := range map[string][]byte{"nginx.conf": fmt.Appendf(nil, nginxAsCache, theirs, service.URL), "routes.yaml": cachedRoute(service.URL)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			b.Fatal(err)
		}
	}
	start := func(addr, name string, args ...string) (perRequest func() float64) {
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOMAXPROCS=1")
		p, err := rig.Start(cmd)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(p.Kill)
		url := "http://" + addr + "/products"
		output(b, "curl", "-fsS", "--noproxy", "*", "--retry", "5", "--retry-all-errors", url)
		return func() float64 {
			before := processCPU(p.PID())
			requests := manyRequests(b, url)
			return float64(processCPU(p.PID())-before) / float64(requests)
		}
	}
	nginx := start(theirs, "nginx", "-p", dir, "-e", "stderr", "-c", "nginx.conf")
	meshgw := start(ours, filepath.Join(bin, "meshgw"), "agent", "--node", "a", "--routes", "routes.yaml", "--http", ours,
		"--admin", "127.0.0.1:0", "--bind", "127.0.0.1:0", "--rpc", "127.0.0.1:0", "--access-log", "off", "--shed-cpu", "0")
	var ratios []float64
	for b.Loop() {
		ratios = append(ratios, meshgw()/nginx())
	}
	if got := c.fetches.Load(); got != 2 {
		b.Fatalf("got %d fetches, want one for each server", got)
	}
	slices.Sort(ratios)
	b.Logf("ratios of the rounds: %.2f", ratios)
	b.ReportMetric(ratios[len(ratios)/2], "cpu/nginx")
}
