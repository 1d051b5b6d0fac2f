package staticfiles_test

import (
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// startAccel starts a gateway whose upstream may name the files in media. The upstream responds with each request header
// that has the prefix Send-, and with the status in the header Status.
func startAccel(t *testing.T, routeKeys string) (g *gateway, root string) {
	t.Helper()
	root = write(t, t.TempDir(), map[string]string{
		"secret.txt":            "secret",
		"public/a.txt":          "public",
		"public/dir/index.html": "index",
		"media/a.txt":           "0123456789",
		"media/a.txt.gz":        "packed",
		"media/.hidden":         "hidden",
		"media/a b%20.txt":      "escaped",
		"media/dir/index.html":  "index",
	})
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Content-Type"] = nil
		for name, values := range r.Header {
			if name, found := strings.CutPrefix(name, "Send-"); found {
				w.Header()[name] = values
			}
		}
		if status, err := strconv.Atoi(r.Header.Get("Status")); err == nil {
			w.WriteHeader(status)
		}
		_, _ = io.WriteString(w, "from the upstream")
	})
	return startWith(t, proxytest.Config{Service: service, Routes: `
upstreams: {name: app, endpoints: "${SERVICE}", max_connections: 1, max_pending: 0}
routes: {name: a, upstream: app, accel_redirect: {path_prefix: /_protected, dir: "${ROOT}/media"}, ` + routeKeys + `}`}, root), root
}

const namesFile = "Send-X-Accel-Redirect: /_protected/a.txt"

func TestTheHeaderSelectsOnlyARegularFileInTheDirectory(t *testing.T) {
	t.Parallel()
	g, root := startAccel(t, "")
	must(t, os.Symlink("../secret.txt", filepath.Join(root, "media/link")))
	for target, want := range map[string]string{
		"/_protected/a.txt?sign=1":        "0123456789",
		"/_protected/.hidden":             "hidden",
		"/%5Fprotected/a%20b%2520.txt":    "escaped",
		"/_protected/../secret.txt":       "",
		"/_protected/%2e%2e%2fsecret.txt": "",
		"/_protected/dir/../a.txt":        "",
		"/_protected//a.txt":              "",
		"/_protected/a.txt%00":            "",
		"/_protected/%zz":                 "",
		"/_protected/link":                "",
		"/_protected/dir":                 "",
		"/_protected/dir/":                "",
		"/_protected/missing":             "",
		"/_protecteda.txt":                "",
		"/_protected":                     "",
		"/a.txt":                          "",
		"@named":                          "",
		"":                                "",
	} {
		a := g.get(t, "/", "Send-X-Accel-Redirect: "+target, "Send-Set-Cookie: a=1", "Accept-Encoding: gzip")
		isRefused := a.status == 404 && a.header.Get("Set-Cookie") == "" && a.header.Get("X-Meshgw-Error") == "file_not_found"
		isSent := a.status == 200 && a.body == want
		if (want == "" && !isRefused) || (want != "" && !isSent) || a.header["X-Accel-Redirect"] != nil {
			t.Errorf("%q: got %+v, want the body %q, or else 404", target, a, want)
		}
	}
	if a := g.get(t, "/", namesFile, namesFile); a.status != 404 {
		t.Errorf("two headers: got %d, want 404", a.status)
	}
}

func TestOnlyASuccessfulResponseIsReplacedByTheFile(t *testing.T) {
	t.Parallel()
	g, _ := startAccel(t, "")
	for _, c := range []struct {
		method, line string
		status       int
		body         string
	}{
		{"POST", "Status: 201", 200, "0123456789"},
		{"GET", "Status: 204", 200, "0123456789"},
		{"HEAD", "Status: 200", 200, ""},
		{"GET", "Range: bytes=2-4", 206, "234"},
		{"GET", "If-None-Match: *", 304, ""},
		{"GET", "Status: 302", 302, "from the upstream"},
		{"GET", "Status: 403", 403, "from the upstream"},
	} {
		a, err := g.send(c.method, "/", namesFile, c.line)
		if err != nil || a.status != c.status || a.body != c.body || a.header["X-Accel-Redirect"] != nil {
			t.Errorf("%s with %s: got %+v and %v, want %d and %q without the header", c.method, c.line, a, err, c.status, c.body)
		}
	}
	if a := g.get(t, "/_protected/a.txt", "X-Accel-Redirect: /_protected/a.txt"); a.body != "from the upstream" {
		t.Errorf("a client that names the file got %q", a.body)
	}
}

func TestTheUpstreamsHeadersGoOnlyWithItsOwnDownload(t *testing.T) {
	t.Parallel()
	g, _ := startAccel(t, `response_headers: {set: {x-route: a}}`)
	kept := []string{"Content-Type", "Content-Disposition", "Cache-Control", "Expires", "Set-Cookie", "Vary"}
	lines := []string{namesFile}
	for _, name := range append(kept, "Etag", "Content-Encoding", "X-Other") {
		lines = append(lines, "Send-"+name+": own")
	}
	var a answer
	poll.Until(t, "requests share the cached file", func() bool {
		before := g.Metric("meshgw_files_hashed_bytes_total")
		a = g.get(t, "/", lines...)
		return g.Metric("meshgw_files_hashed_bytes_total") == before
	})
	for name, values := range a.header {
		if isKept := strings.Contains(strings.Join(kept, " "), name); isKept != (strings.Join(values, ",") == "own") {
			t.Errorf("got %s: %q, but exactly %v must come from the upstream", name, values, kept)
		}
	}
	h := g.get(t, "/", namesFile, "Send-Content-Type:", "Send-Cache-Control:").header
	got := h.Get("Content-Type") + "|" + h.Get("Cache-Control") + "|" + h.Get("Set-Cookie") + "|" + h.Get("X-Route")
	if want := "text/plain; charset=utf-8|private, no-cache||a"; got != want || a.header.Get("Vary") != "own" {
		t.Errorf("got %s after %v, want %s", got, a.header, want)
	}
}

func TestASlowDownloadHoldsNoConnectionOfTheUpstream(t *testing.T) {
	t.Parallel()
	g, root := startAccel(t, "")
	write(t, root, map[string]string{"media/large": ""})
	must(t, os.Truncate(filepath.Join(root, "media/large"), 16<<20)) // more than the buffers of the sockets hold
	slow, err := net.Dial("tcp", g.Addr)
	must(t, err)
	defer slow.Close()
	_, err = io.WriteString(slow, "GET / HTTP/1.1\r\nHost: a\r\nSend-X-Accel-Redirect: /_protected/large\r\n\r\n")
	must(t, err)
	status := make([]byte, len("HTTP/1.1 200"))
	_, err = io.ReadFull(slow, status)
	must(t, err)
	if a := g.get(t, "/", namesFile); a.status != 200 || string(status) != "HTTP/1.1 200" {
		t.Errorf("got %d beside a download with %s, want 200 for both", a.status, status)
	}
}

func TestWithoutAccelRedirectOnlyATrustedProxyGetsTheHeader(t *testing.T) {
	t.Parallel()
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Accel-Redirect", "/_protected/a.txt")
		status, _ := strconv.Atoi(r.Header.Get("Status"))
		w.WriteHeader(status)
	})
	cfg := proxytest.Config{Service: service, Routes: `
upstreams: {name: app, endpoints: "${SERVICE}", max_connections: 1}
routes:
  - {name: a, upstream: app}
  - {name: paged, match: {path: /paged}, upstream: app, error_pages: {on: ["502"], upstream: app}}`}
	direct := startWith(t, cfg, t.TempDir())
	cfg.Plane.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	behindProxy := startWith(t, cfg, t.TempDir())

	for status, want := range map[int]int{200: 502, 204: 502, 403: 403} {
		line := "Status: " + strconv.Itoa(status)
		a := direct.get(t, "/", line)
		if a.status != want || a.header["X-Accel-Redirect"] != nil || strings.Contains(a.body, "_protected") {
			t.Errorf("for %d, a client got %+v, want %d without the path", status, a, want)
		}
		a = behindProxy.get(t, "/", line)
		if a.status != status || a.header.Get("X-Accel-Redirect") != "/_protected/a.txt" {
			t.Errorf("for %d, a trusted proxy got %+v, want the response with the header", status, a)
		}
	}
	if a := direct.get(t, "/paged", "Status: 200"); a.status != 502 || a.header["X-Accel-Redirect"] != nil {
		t.Errorf("with an error page that names a file too, a client got %+v, want 502 without the header", a)
	}
}

func TestAccelRedirectWorksBehindFilesWithPassMissing(t *testing.T) {
	t.Parallel()
	g, _ := startAccel(t, `files: {dir: "${ROOT}/public", pass_missing: true}, response_location: {from: /, to: /app/}`)
	for target, want := range map[string]string{"/a.txt": "public", "/b.txt": "0123456789"} {
		if got := g.get(t, target, namesFile).body; got != want {
			t.Errorf("%s: got %q, want %q", target, got, want)
		}
	}
	if got := g.get(t, "/dir").header.Get("Location"); got != "/dir/" {
		t.Errorf("the redirect to a directory leads to %q, but response_location is only for the upstream", got)
	}
}

func TestTheDirectoryOfAccelRedirectMustBeAvailableBelowTheRoot(t *testing.T) {
	t.Parallel()
	g, root := startAccel(t, "")
	for dir, want := range map[string]string{t.TempDir(): "--files-root", root + "/missing": "does not exist"} {
		table := g.Compile(`routes: {name: a, upstream: "${SERVICE}", accel_redirect: {path_prefix: /_protected, dir: "` + dir + `"}}`)
		mistakes := g.Feature("files").Lacks(table.CompiledRoutes())
		if len(mistakes) != 1 || mistakes[0].Warning || mistakes[0].Field != "accel_redirect.dir" || !strings.Contains(mistakes[0].Detail, want) {
			t.Errorf("%s: got %+v, want an error with %q", dir, mistakes, want)
		}
		g.Publish(table)
		if a := g.get(t, "/", namesFile); a.status != 503 {
			t.Errorf("%s: got %d, want 503", dir, a.status)
		}
	}
}
