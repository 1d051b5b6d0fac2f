//go:build root

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/rig"
)

// BenchmarkLoginBesideNoAuthentication reports the CPU time of a proxied request with a valid login, as the median
// ratio to a request without a cookie on a route without authentication. It needs npm, wrk and curl.
func BenchmarkLoginBesideNoAuthentication(b *testing.B) {
	dir, addr := b.TempDir(), fmt.Sprintf("127.0.0.1:%d", rig.FreePort(b))
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	b.Cleanup(service.Close)
	routes := fmt.Appendf(nil, `
upstreams: [{name: wiki, endpoints: [%q]}]
routes:
  - {name: open, upstream: wiki}
  - name: wiki
    match: [{path_prefix: /wiki}]
    upstream: wiki
    auth: [{login: {issuer: %q, client_id: wiki, client_secret: %q, require: {groups: [staff]}, headers: {x-user: email}}}]
`, service.URL, startProvider(b, "http://"+addr), clientSecret)
	if err := os.WriteFile(filepath.Join(dir, "routes.yaml"), routes, 0o600); err != nil {
		b.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(bin, "meshgw"), "agent", "--node", "a", "--routes", "routes.yaml", "--http", addr, "--data-dir", "data",
		"--admin", "127.0.0.1:0", "--bind", "127.0.0.1:0", "--rpc", "127.0.0.1:0", "--access-log", "off", "--shed-cpu", "0")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOMAXPROCS=1")
	node, err := rig.Start(cmd)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(node.Kill)
	browse := func(args ...string) string {
		jar := filepath.Join(dir, "cookies")
		return output(b, "curl", append([]string{"-fsL", "--noproxy", "*", "-b", jar, "-c", jar, "-H", "Accept: text/html", "-o", os.DevNull}, args...)...)
	}
	form := browse("--retry", "6", "--retry-all-errors", "-w", "%{url_effective}", "http://"+addr+"/wiki")
	cookie := regexp.MustCompile(`meshgw-login-\w+-0=[^;]+`).FindString(browse("-D", "-", form+"?user=ann"))

	perRequest := func(args ...string) float64 {
		before := processCPU(node.PID())
		out := output(b, "wrk", append([]string{"-t1", "-c32", "-d1s"}, args...)...)
		found := regexp.MustCompile(`(\d+) requests in`).FindStringSubmatch(out)
		if found == nil || strings.Contains(out, "Non-2xx") {
			b.Fatal(out)
		}
		requests, _ := strconv.Atoi(found[1])
		return float64(processCPU(node.PID())-before) / float64(requests)
	}
	var ratios []float64
	for b.Loop() {
		ratios = append(ratios, perRequest("-H", "Cookie: "+cookie, "http://"+addr+"/wiki")/perRequest("http://"+addr+"/open"))
	}
	slices.Sort(ratios)
	b.Logf("ratios of the rounds, with a cookie of %d bytes: %.2f", len(cookie), ratios)
	b.ReportMetric(ratios[len(ratios)/2], "cpu/open")
}
