//go:build root

package e2e

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

const vite = "vite@5.4.21" // the last major version that runs on the Node.js of Debian 12

// runIn runs a third-party program that must succeed.
func runIn(t *testing.T, dir, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

// startServer starts a third-party server, and returns a function that stops it with its workers.
func startServer(t *testing.T, dir, name string, args ...string) (stop func()) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	p, err := rig.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	stop = func() { _ = p.Stop(10 * time.Second) }
	t.Cleanup(stop)
	return stop
}

// buildViteApp builds an app that loads a module lazily and calls its API. It returns the directory dist.
func buildViteApp(w *world) string {
	w.save("package.json", []byte(`{"private": true, "type": "module"}`))
	w.save("index.html", []byte(`<!doctype html><title>Shop</title><main></main><script type="module" src="/main.js"></script>`))
	w.save("style.css", []byte(`main { color: rgb(1, 2, 3) }`))
	w.save("main.js", []byte(`import "./style.css"; import("./page.js").then((page) => page.show());`))
	w.save("page.js", []byte(`export async function show() {
		const answer = await fetch("/api/whoami");
		document.querySelector("main").innerText = location.pathname + " with " + await answer.text();
	}`))
	runIn(w.t, w.dir, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", vite)
	runIn(w.t, w.dir, "node_modules/.bin/vite", "build")
	return filepath.Join(w.dir, "dist")
}

const wsgiApp = `import sys
def create(name):
    def app(environ, start):
        start("200 OK", [("Content-Type", "text/plain")])
        return [(name + environ["PATH_INFO"]).encode()]
    return app
`

// The route file is the same for both nodes. Each node has a mount namespace in which the directory "machine" is
// its own, so the same paths lead to other files and to another gunicorn, as on two machines.
const appRoutes = `upstreams:
  - name: api
    endpoints: ["unix:MACHINE/run/app.sock"]
    health_check: {path: /healthz, interval: 500ms, timeout: 500ms}
routes:
  - name: api
    match: [{path_prefix: /api}]
    upstream: api
  - name: app
    files: {dir: MACHINE/www, fallback: /index.html, immutable: [/assets]}
`

func TestAViteAppWithGunicornRunsOnTwoNodes(t *testing.T) {
	w := newWorld(t)
	dist := buildViteApp(w)
	w.save("app.py", []byte(wsgiApp))
	download := make([]byte, 20<<20)
	_, _ = rand.Read(download)
	w.save("dist/video.bin", download)
	top, err := os.MkdirTemp("", "app") //nolint:usetesting // the path of t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(top) })
	machine := filepath.Join(top, "machine")
	start := func(name string, args ...string) (node *process, stopAPI func()) {
		own := filepath.Join(top, name)
		runIn(t, top, "mkdir", "-p", own+"/run", machine)
		runIn(t, top, "cp", "-r", dist, own+"/www")
		stopAPI = startServer(t, w.dir, "gunicorn", "--bind", "unix:"+own+"/run/app.sock", fmt.Sprintf("app:create(%q)", "gunicorn-"+name))
		node = w.launchWith(name, func(p *process) {
			inner := p.cmd
			p.cmd = exec.Command("unshare", append([]string{"--mount", "sh", "-c", `mount --bind "$0" "$1" && shift && exec "$@"`, own, machine}, inner.Args...)...)
		}, append(args, "--files-root", machine+"/www", "--socket-dir", machine+"/run")...)
		node.waitReady()
		return node, stopAPI
	}
	a, stopAPI := start("a")
	b, _ := start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	w.run("meshgw", "routes", "apply", w.save("routes.yaml", []byte(strings.ReplaceAll(appRoutes, "MACHINE", machine))), "--admin", a.listen.Admin, "--wait", "all")
	answers := func(p *process, want int) {
		t.Helper()
		eventually(t, fmt.Sprintf("the API at %s answers %d", p.name, want), func() error {
			if got, err := p.get("/api/"); err != nil || got.status != want {
				return fmt.Errorf("got %v, %w", got, err)
			}
			return nil
		})
	}

	browser, etags := startBrowser(t), map[string]bool{}
	for _, p := range []*process{a, b} {
		answers(p, 200)
		page := openTab(browser, t, "http://"+p.listen.HTTP+"/orders/7", 800, 600)
		page.shows("main", "/orders/7 with gunicorn-"+p.name+"/api/whoami")
		if color := is[string](page, `getComputedStyle(document.querySelector("main")).color`); color != "rgb(1, 2, 3)" || len(page.complained()) > 0 {
			t.Errorf("at %s the color is %s, and the page complains of %q", p.name, color, page.complained())
		}
		index, _ := p.get("/")
		etags[index.header.Get("etag")] = true
	}
	if len(etags) != 1 || etags[""] {
		t.Errorf("the nodes have the ETags %v", etags)
	}

	// head ends the first download after 5 MB.
	runIn(t, w.dir, "sh", "-c", "curl -s --noproxy '*' http://"+a.listen.HTTP+"/video.bin | head -c 5000000 > video.bin")
	runIn(t, w.dir, "curl", "-fsS", "--noproxy", "*", "-C", "-", "-O", "http://"+b.listen.HTTP+"/video.bin")
	if got, err := os.ReadFile(filepath.Join(w.dir, "video.bin")); err != nil || !bytes.Equal(got, download) {
		t.Errorf("the resumed download has %d bytes and differs from the file: %v", len(got), err)
	}

	stopAPI()
	runIn(t, top, "mv", "a/www", "a/gone")
	eventually(t, "the doctor names the socket and the directory", func() error {
		out, _ := w.try("meshgw", "doctor", "--admin", b.listen.Admin)
		if !strings.Contains(out, "app.sock is unhealthy") || !strings.Contains(out, machine+"/www does not exist") {
			return fmt.Errorf("it says: %s", out)
		}
		t.Log(out)
		return nil
	})
	answers(b, 200)
	if s, err := b.status(); err != nil || !s.Upstreams[0].Endpoints[0].Healthy {
		t.Errorf("the socket of a has affected b: %+v, %v", s.Upstreams, err)
	}
	changed := w.save("changed.yaml", []byte("routes: [{name: more, hosts: [more.example], files: {dir: "+machine+"/www}}]"))
	if out, err := w.try("meshgw", "routes", "apply", changed, "--admin", b.listen.Admin); err == nil || !strings.Contains(out, "does not exist") {
		t.Errorf("a route whose directory another node lacks: %v\n%s", err, out)
	}
}

const nginxFiles = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http { access_log off; server { listen %s; root %s; } }
`

// rangeAnswer is what is compared of a response. The bodies of errors differ.
type rangeAnswer struct {
	status             int
	contentRange, body string
}

// askFile requests a file. In the header lines, ETAG and DATE become the validators that this server sends.
func askFile(method, url, lines string) (rangeAnswer, error) {
	head, err := client.Head(url)
	if err != nil {
		return rangeAnswer{}, err
	}
	_ = head.Body.Close()
	req, err := http.NewRequest(method, url, http.NoBody)
	if err != nil {
		return rangeAnswer{}, err
	}
	for line := range strings.SplitSeq(strings.NewReplacer("ETAG", head.Header.Get("etag"), "DATE", head.Header.Get("last-modified")).Replace(lines), "|") {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Add(name, value)
	}
	resp, err := client.Do(req)
	if err != nil {
		return rangeAnswer{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 400 {
		body = nil
	}
	return rangeAnswer{resp.StatusCode, resp.Header.Get("content-range"), string(body)}, err
}

func TestConditionalAndRangeRequestsGetTheAnswersOfNginx(t *testing.T) {
	w := newWorld(t)
	runIn(t, w.dir, "mkdir", "www")
	www := filepath.Join(w.dir, "www")
	w.save("www/small", []byte(strings.Repeat("0123456789", 10)))
	w.save("www/large", []byte(strings.Repeat("0123456789", 10_000)))
	w.save("www/empty", nil)
	nginx := fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t))
	startServer(t, w.dir, "nginx", "-p", w.dir, "-e", "stderr", "-c", w.save("nginx.conf", fmt.Appendf(nil, nginxFiles, nginx, www)))
	node := w.start("a", "--files-root", www, "--routes", w.save("routes.yaml", []byte("routes: [{name: www, files: {dir: "+www+"}}]")))
	eventually(t, "nginx answers", func() error {
		_, err := askFile("GET", "http://"+nginx+"/small", "Accept: */*")
		return err
	})

	const past, future = "Mon, 01 Jan 2001 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"
	same := []string{
		"If-None-Match: ETAG", "If-None-Match: W/ETAG", `If-None-Match: "a", ETAG`, `If-None-Match: "a"`, "If-None-Match: *", "If-None-Match: junk",
		"If-Match: ETAG", "If-Match: W/ETAG", `If-Match: "a", ETAG`, `If-Match: "a"`, "If-Match: *", `If-Match: "a"|If-None-Match: ETAG`,
		"If-Modified-Since: DATE", "If-Modified-Since: " + past, "If-Modified-Since: " + future, "If-Modified-Since: junk",
		"If-Unmodified-Since: DATE", "If-Unmodified-Since: " + past, "If-Unmodified-Since: " + future,
		"If-None-Match: ETAG|If-Modified-Since: DATE", `If-None-Match: "a"|If-Modified-Since: DATE`,
		"If-None-Match: ETAG|Range: bytes=1-2", `If-Match: "a"|Range: bytes=1-2`, "If-Range: ETAG", "Range: items=1-2", "Range: BYTES=1-2",
		`Range: bytes=999999-|If-Range: "a"`,
	}
	for _, validator := range []string{"ETAG", "W/ETAG", `"a"`, "DATE", past, future, "junk"} {
		same = append(same, "Range: bytes=0-2|If-Range: "+validator)
	}
	for _, r := range []string{
		"0-0", "0-", "5-9", "99-", "100-", "90-999999", "999999-", "-1", "-0", "-999999", "9-5", "", "-", "5", "a-b", "1-2x", " 1 - 2", "0-99999999999999999999",
	} {
		same = append(same, "Range: bytes="+r)
	}
	compare := func(method, name, lines string) (ours, theirs rangeAnswer) {
		ours, err := askFile(method, "http://"+node.listen.HTTP+"/"+name, lines)
		if err == nil {
			theirs, err = askFile(method, "http://"+nginx+"/"+name, lines)
		}
		if err != nil {
			t.Fatal(err)
		}
		return ours, theirs
	}
	for _, lines := range same {
		for _, request := range [][2]string{{"GET", "small"}, {"GET", "large"}, {"GET", "empty"}, {"HEAD", "small"}} {
			if ours, theirs := compare(request[0], request[1], lines); ours != theirs {
				t.Errorf("%s with %s: got %.60s, nginx %.60s", request, lines, fmt.Sprint(ours), fmt.Sprint(theirs))
			}
		}
	}
	// docs/static-files.md explains these differences.
	for lines, want := range map[string]int{
		"Range: bytes=0-1,5-6":                           200,
		"If-None-Match: ETAG|If-Modified-Since: " + past: 304,
		"If-Match: ETAG|If-Unmodified-Since: " + past:    200,
		"If-Unmodified-Since: junk":                      200,
	} {
		ours, theirs := compare("GET", "small", lines)
		t.Logf("%s: nginx answers %d", lines, theirs.status)
		if ours.status != want {
			t.Errorf("%s: got %d, want %d", lines, ours.status, want)
		}
	}
}
