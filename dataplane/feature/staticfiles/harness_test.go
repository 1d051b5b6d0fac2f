package staticfiles_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache"
	"github.com/meshgw/meshgw/dataplane/feature/errorpages"
	"github.com/meshgw/meshgw/dataplane/feature/staticfiles"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/staticfilesspec"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// gateway is a data plane that serves static files.
type gateway struct{ *proxytest.Gateway }

// start starts a gateway whose setting --files-root is root.
func start(tb testing.TB, cfg dataplane.Config, root string, routes ...routetable.Route) *gateway {
	tb.Helper()
	g := startWith(tb, proxytest.Config{Plane: cfg}, root)
	g.Publish(g.CompileSpec(&routetable.Spec{Routes: routes}))
	return g
}

// startWith starts a gateway with the features in the order of a node. In its route file, ${ROOT} is root.
func startWith(tb testing.TB, cfg proxytest.Config, root string) *gateway {
	tb.Helper()
	cfg.Env = map[string]string{"ROOT": root}
	newFiles := func(host *feature.Host) feature.Feature { return staticfiles.New(host, []string{root}) }
	newCache := func(host *feature.Host) feature.Feature { return cache.New(host, 1<<20) }
	return &gateway{proxytest.Start(tb, cfg, errorpages.New, newFiles, newCache)}
}

// serve starts a gateway with one route for all of dir.
func serve(tb testing.TB, dir string) *gateway {
	tb.Helper()
	return start(tb, dataplane.Config{}, dir, route("/", staticfilesspec.Files{Dir: dir}))
}

func route(prefix string, files staticfilesspec.Files) routetable.Route {
	return routetable.Route{Name: "r" + filepath.Base("0"+prefix), Match: []routetable.Match{{PathPrefix: prefix}}, Files: &files}
}

type answer struct {
	status int
	header http.Header
	body   string
}

// send sends a request exactly as it is written. lines are headers.
func (g *gateway) send(method, target string, lines ...string) (answer, error) {
	c, err := net.Dial("tcp", g.Addr)
	if err != nil {
		return answer{}, err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(poll.Patience))
	head := method + " " + target + " HTTP/1.1\r\nHost: files.example\r\n"
	for _, line := range lines {
		head += line + "\r\n"
	}
	if _, err := io.WriteString(c, head+"\r\n"); err != nil {
		return answer{}, err
	}
	resp, err := http.ReadResponse(bufio.NewReader(c), &http.Request{Method: method})
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return answer{resp.StatusCode, resp.Header, string(body)}, err
}

func (g *gateway) get(tb testing.TB, target string, lines ...string) answer {
	tb.Helper()
	a, err := g.send("GET", target, lines...)
	must(tb, err)
	return a
}

// cache requests a file until it is served without being hashed.
func (g *gateway) cache(tb testing.TB, target string) (a answer) {
	tb.Helper()
	poll.Until(tb, target+" is served without being hashed", func() bool {
		before := g.Metric("meshgw_files_hashed_bytes_total")
		a = g.get(tb, target)
		return g.Metric("meshgw_files_hashed_bytes_total") == before
	})
	return a
}

// write saves files in dir, by name and content, and returns dir.
func write(tb testing.TB, dir string, files map[string]string) string {
	tb.Helper()
	for name, content := range files {
		must(tb, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must(tb, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
