package staticfiles_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/staticfiles"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/staticfilesspec"
	"github.com/meshgw/meshgw/test/poll"
)

func TestPathsSelectFiles(t *testing.T) {
	t.Parallel()
	dir := write(t, t.TempDir(), map[string]string{
		"index.html": "home", "docs/index.html": "docs", "assets/app.js": "app", "assets2/a.CSS": "css", "empty": "",
		"a b+ü%41.txt": "odd", ".well-known/security.txt": "contact", ".env": "hidden", "docs/.htpasswd": "hidden",
	})
	g := start(t, dataplane.Config{}, dir,
		route("/", staticfilesspec.Files{Dir: dir, Fallback: "/index.html", Immutable: []string{"/assets"}}),
		route("/media", staticfilesspec.Files{Dir: dir + "/"}))
	const page, script, year = "text/html,*/*;q=0.8", "*/*", "max-age=31536000, immutable"
	for _, tt := range []struct {
		target, accept string
		status         int
		body           string
		header, value  string
	}{
		{"/", script, 200, "home", "content-type", "text/html; charset=utf-8"},
		{"/docs/", script, 200, "docs", "cache-control", "no-cache"},
		{"/docs?a=1", script, 301, "", "location", "/docs/?a=1"},
		{"//docs", script, 301, "", "location", "/docs/"},
		{"/media", script, 301, "", "location", "/media/"},
		{"/media/docs/index.html", script, 200, "docs", "vary", "Accept-Encoding"},
		{"/assets/app.js?v=1", script, 200, "app", "cache-control", year},
		{"/media/assets/app.js", script, 200, "app", "cache-control", "no-cache"},
		{"/assets2/a.CSS", script, 200, "css", "content-type", "text/css; charset=utf-8"},
		{"/assets2/a.CSS", script, 200, "css", "cache-control", "no-cache"},
		{"/empty", script, 200, "", "content-type", "application/octet-stream"},
		{"/a%20b+%C3%BC%2541.txt", script, 200, "odd", "content-length", "3"},
		{"/.well-known/security.txt", script, 200, "contact", "accept-ranges", "bytes"},
		{"/settings/profile", page, 200, "home", "vary", "Accept, Accept-Encoding"},
		{"/users/ann.lee", page, 200, "home", "", ""},
		{"/repos/.github", page, 200, "home", "", ""},
		{"/docs/.htpasswd", page, 200, "home", "", ""},
		{"/docs/.htpasswd", script, 404, "", "", ""},
		{"/assets/.hidden", page, 404, "", "", ""},
		{"/assets2", page, 200, "home", "cache-control", "no-cache"},
		{"/settings/profile", script, 404, "", "x-meshgw-error", "file_not_found"},
		{"/settings/profile", "text/html;q=0", 404, "", "", ""},
		{"/assets/old.js", page, 404, "", "cache-control", "no-store"},
		{"/.env", page, 404, "", "", ""},
		{"/media/assets/", page, 404, "", "", ""},
		{"/media/empty/", page, 404, "", "", ""},
		{"/media/" + strings.Repeat("a", 300), page, 404, "", "", ""},
	} {
		a := g.get(t, tt.target, "Accept: "+tt.accept)
		if a.status != tt.status || (a.status < 400 && a.body != tt.body) || a.header.Get(tt.header) != tt.value {
			t.Errorf("%s: got %d %q %v, want %d %q with %s: %s", tt.target, a.status, a.body, a.header, tt.status, tt.body, tt.header, tt.value)
		}
	}
	if a, err := g.send("POST", "/"); err != nil || a.status != 405 || a.header.Get("allow") != "GET, HEAD" {
		t.Errorf("POST: %v, %v", a, err)
	}
}

func TestTheETagFollowsTheContentAndNotTheTime(t *testing.T) {
	t.Parallel()
	for _, size := range []int{10, 100 << 10} {
		first, second := strings.Repeat("a", size), strings.Repeat("a", size-1)+"b"
		dir, copied := write(t, t.TempDir(), map[string]string{"f": first}), write(t, t.TempDir(), map[string]string{"f": first})
		path, built := filepath.Join(dir, "f"), time.Unix(1, 0)
		must(t, os.Chtimes(path, built, built))
		g := serve(t, dir)
		before := g.cache(t, "/f")
		etag := before.header.Get("etag")
		if a := serve(t, copied).get(t, "/f", "If-None-Match: "+etag); a.status != 304 {
			t.Errorf("a later copy at another node: got %d, want 304", a.status)
		}
		write(t, dir, map[string]string{"f": second})
		must(t, os.Chtimes(path, built, built))
		if a := g.get(t, "/f", "If-None-Match: "+etag, "If-Modified-Since: "+before.header.Get("last-modified")); a.body != second {
			t.Errorf("other content with the same size and time: got %d", a.status)
		}
	}
}

func TestPrecompressedCopiesHaveTheirOwnETags(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("plain", 1000)
	dir := write(t, t.TempDir(), map[string]string{"a.js": long, "a.js.br": "brotli", "a.js.gz": "gzipped", "b.js": long})
	r := route("/", staticfilesspec.Files{Dir: dir})
	r.Compress = &routetable.Compress{}
	g := start(t, dataplane.Config{}, dir, r)
	etags := map[string]string{}
	for accept, want := range map[string][2]string{
		"identity": {"", long}, "gzip, br, zstd": {"br", "brotli"}, "zstd, gzip": {"gzip", "gzipped"}, "gzip, br;q=0.5": {"gzip", "gzipped"},
	} {
		accept = "Accept-Encoding: " + accept
		a := g.get(t, "/a.js", accept)
		if a.header.Get("content-encoding") != want[0] || a.body != want[1] || !strings.HasPrefix(a.header.Get("content-type"), "text/javascript") {
			t.Errorf("%s: %v", accept, a.header)
		}
		etags[a.header.Get("etag")] = want[0]
		for line, status := range map[string]int{"Range: bytes=0-1": 206, "If-None-Match: " + a.header.Get("etag"): 304} {
			if b := g.get(t, "/a.js", accept, line); b.status != status || b.header.Get("vary") != "Accept-Encoding" {
				t.Errorf("%s, %s: %d %v", accept, line, b.status, b.header)
			}
		}
	}
	if len(etags) != 3 {
		t.Errorf("ETags of three encodings: %v", etags)
	}
	a := g.get(t, "/b.js", "Accept-Encoding: gzip")
	if b := g.get(t, "/b.js", "Accept-Encoding: gzip", "If-None-Match: "+a.header.Get("etag")); a.header.Get("content-encoding") != "gzip" || b.status != 304 {
		t.Errorf("a file that the route compresses: %v, then %d", a.header, b.status)
	}
}

// The tests of test/e2e compare more of these requests with nginx.
func TestConditionsAndRangesOfSmallAndLargeFiles(t *testing.T) {
	t.Parallel()
	for _, size := range []int{100, 200_000, 16<<20 + 10} {
		content := strings.Repeat("0123456789", size/10+1)[:size]
		g := serve(t, write(t, t.TempDir(), map[string]string{"f": content}))
		head, err := g.send("HEAD", "/f")
		must(t, err)
		etag, date := head.header.Get("etag"), head.header.Get("last-modified")
		if !strings.HasPrefix(etag, `"`) || head.header.Get("content-length") != fmt.Sprint(size) {
			t.Errorf("%d bytes: HEAD has %v", size, head.header)
		}
		const old = "Mon, 01 Jan 2001 00:00:00 GMT"
		for _, tt := range []struct {
			lines  string
			status int
			body   string
		}{
			{"Range: bytes=3-5", 206, "345"},
			{"Range: bytes=7-", 206, content[7:]},
			{"Range: bytes=-4", 206, content[size-4:]},
			{"Range: bytes=5-3", 416, ""},
			{fmt.Sprintf("Range: bytes=%d-", size), 416, ""},
			{"Range: bytes=0-1,3-4", 200, content},
			{"Range: bytes=3-5|If-Range: " + etag, 206, "345"},
			{"Range: bytes=3-5|If-Range: " + date, 206, "345"},
			{`Range: bytes=3-5|If-Range: "other"`, 200, content},
			{`If-None-Match: "other", ` + etag + "|If-Modified-Since: " + old, 304, ""},
			{"If-Modified-Since: " + date, 304, ""},
			{"Range: bytes=3-5|If-Match: " + etag, 206, "345"},
			{`If-Match: "other"`, 412, ""},
			{"If-Unmodified-Since: " + old, 412, ""},
		} {
			if a := g.get(t, "/f", strings.Split(tt.lines, "|")...); a.status != tt.status || (a.status < 400 && a.body != tt.body) {
				t.Errorf("%d bytes, %s: got %d with %d bytes, want %d with %d", size, tt.lines, a.status, len(a.body), tt.status, len(tt.body))
			}
		}
	}
}

func TestConcurrentDownloadsOverHTTP2(t *testing.T) {
	t.Parallel()
	content := strings.Repeat("0123456789", 50_000)
	g := serve(t, write(t, t.TempDir(), map[string]string{"f": content}))
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			resp, err := (&http.Client{Transport: transport, Timeout: poll.Patience}).Get("http://" + g.Addr + "/f")
			if err != nil {
				t.Error(err)
				return
			}
			defer resp.Body.Close()
			if body, err := io.ReadAll(resp.Body); err != nil || string(body) != content {
				t.Errorf("got %d bytes, %v", len(body), err)
			}
		})
	}
	wg.Wait()
}

func TestAFileThatShrinksEndsTheDownloadWithAnError(t *testing.T) {
	t.Parallel()
	dir := write(t, t.TempDir(), map[string]string{"f": ""})
	must(t, os.Truncate(dir+"/f", 1<<30))
	c, err := net.Dial("tcp", serve(t, dir).Addr)
	must(t, err)
	defer c.Close()
	must(t, c.SetDeadline(time.Now().Add(poll.Patience)))
	_, err = io.WriteString(c, "GET /f HTTP/1.1\r\nHost: a\r\n\r\n")
	must(t, err)
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	must(t, err)
	defer resp.Body.Close()
	must(t, os.Truncate(dir+"/f", 0))
	if n, err := io.Copy(io.Discard, resp.Body); err == nil || os.IsTimeout(err) {
		t.Errorf("got %d bytes, %v", n, err)
	}
}

func TestAFileThatGrowsIsServed(t *testing.T) {
	t.Parallel()
	for _, size := range []int64{100, 1 << 20, 17 << 20} {
		dir := write(t, t.TempDir(), map[string]string{"log": "first line"})
		must(t, os.Truncate(dir+"/log", size))
		log, err := os.OpenFile(dir+"/log", os.O_WRONLY|os.O_APPEND, 0)
		must(t, err)
		g := serve(t, dir)
		ctx, stop := context.WithCancel(t.Context())
		var writer sync.WaitGroup
		writer.Go(func() {
			for ctx.Err() == nil {
				_, _ = log.WriteString("x")
				time.Sleep(100 * time.Microsecond)
			}
		})
		for range 5 {
			if a := g.get(t, "/log", "Range: bytes=0-9"); a.status != 206 || a.body != "first line" {
				t.Errorf("%d bytes: got %d %q", size, a.status, a.body)
			}
		}
		stop()
		writer.Wait()
		must(t, log.Close())
	}
}

func TestTheCacheStaysWithinTheMemoryBudget(t *testing.T) {
	t.Parallel()
	const budget, count = 4 << 20, 50
	files := map[string]string{}
	for i := range count {
		files[fmt.Sprint(i)] = strings.Repeat("a", 30<<10)
	}
	dir := write(t, t.TempDir(), files)
	g := start(t, dataplane.Config{MemoryBudget: budget}, dir, route("/", staticfilesspec.Files{Dir: dir}))
	for name, content := range files {
		if a := g.cache(t, "/"+name); a.body != content {
			t.Fatalf("%s: %d %.200s", name, a.status, a.body)
		}
	}
	if held := g.Metric("meshgw_files_cache_bytes"); held == 0 || held > budget/8 {
		t.Errorf("the cache holds %v bytes of a budget of %d", held, budget)
	}
}

func TestErrorPagesReplaceTheErrorOfAMissingFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := route("/", staticfilesspec.Files{Dir: dir})
	r.ErrorPages = []routetable.ErrorPage{{On: []string{"404"}, Body: "Nothing here"}}
	if a := start(t, dataplane.Config{}, dir, r).get(t, "/a"); a.status != 404 || a.body != "Nothing here" {
		t.Errorf("got %d %q", a.status, a.body)
	}
}

func TestANodeReportsWhatItCannotServe(t *testing.T) {
	root := write(t, t.TempDir(), map[string]string{"www/a": "a"})
	must(t, os.Symlink(root+"/www", root+"/absolute"))
	must(t, os.Symlink("www", root+"/relative"))
	for _, tt := range []struct {
		files   staticfilesspec.Files
		want    string
		warning bool
	}{
		{staticfilesspec.Files{Dir: root + "/www", Fallback: "/index.html"}, "index.html does not exist", true},
		{staticfilesspec.Files{Dir: root + "/www", NotFound: "/404.html"}, "404.html does not exist", true},
		{staticfilesspec.Files{Dir: root, Immutable: []string{"/", "/www/", "/www/a", "/ww"}}, "ww does not exist", true},
		{staticfilesspec.Files{Dir: root, Immutable: []string{"/static/www"}}, "so try /www", true},
		{staticfilesspec.Files{Dir: root, Immutable: []string{"/relative", "/absolute"}}, "absolute is not served: a symbolic link", true},
		{staticfilesspec.Files{Dir: root + "/typo"}, "typo does not exist", false},
		{staticfilesspec.Files{Dir: root + "/www/a"}, "not a directory", false},
		{staticfilesspec.Files{Dir: filepath.Dir(root)}, "not in or below the node's --files-root", false},
	} {
		table, _ := routetable.Compile(&routetable.Spec{Routes: []routetable.Route{route("/static", tt.files)}})
		got := staticfiles.New(&feature.Host{}, []string{root}).Lacks(table.CompiledRoutes())
		if len(got) != 1 || !strings.Contains(got[0].Detail, tt.want) || got[0].Warning != tt.warning {
			t.Errorf("%+v: got %+v, want %q", tt.files, got, tt.want)
		}
	}
}

func TestADirectoryThatDisappearsIsReportedUntilItReturns(t *testing.T) {
	dir := t.TempDir()
	table, _ := routetable.Compile(&routetable.Spec{Routes: []routetable.Route{route("/", staticfilesspec.Files{Dir: dir})}})
	synctest.Test(t, func(t *testing.T) {
		feature := staticfiles.New(&feature.Host{Log: zerolog.Nop()}, []string{dir})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		feature.Prepare(table, nil)
		go feature.Run(ctx)
		expect := func(want string) {
			time.Sleep(time.Minute)
			synctest.Wait()
			if got := feature.Missing(table.CompiledRoutes()[0]); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		expect("")
		must(t, os.Remove(dir))
		expect(dir + " does not exist")
		must(t, os.Mkdir(dir, 0o700))
		expect("")
	})
}

func TestMistakesInTheConfigurationNameTheirField(t *testing.T) {
	for field, files := range map[string]staticfilesspec.Files{
		"files.dir":          {Dir: "dist"},
		"files.fallback":     {Dir: "/srv", Fallback: "/../index.html"},
		"files.immutable[1]": {Dir: "/srv", Immutable: []string{"/assets/", "/static/*"}},

		"files.try[1]":          {Dir: "/srv", Try: []string{".html", "$uri.html"}},
		"files.try[0]":          {Dir: "/srv", Try: []string{"/../secret"}},
		"files.not_found":       {Dir: "/srv", NotFound: "/.404.html"},
		"files.allow_hidden[0]": {Dir: "/srv", AllowHidden: []string{"/.."}},
		"files.types":           {Dir: "/srv", Types: map[string]string{"toml": "application/toml"}},
	} {
		if errs := routetable.ValidateObject(new(route("/", files))).Errors(); len(errs) != 1 || !strings.HasSuffix(errs[0].Path, field) {
			t.Errorf("%+v: got %v, want an error at %s", files, errs, field)
		}
	}
}

func TestALifetimeFromResponseHeadersDoesNotApplyToErrors(t *testing.T) {
	t.Parallel()
	const day = "max-age=86400"
	dir := write(t, t.TempDir(), map[string]string{"a": "a"})
	r := route("/", staticfilesspec.Files{Dir: dir})
	r.ResponseHeaders = &routetable.HeaderOps{Set: map[string]string{"Cache-Control": day, "CDN-Cache-Control": day, "X-Frame-Options": "DENY"}}
	g := start(t, dataplane.Config{}, dir, r)
	for _, tt := range []struct{ target, line, want string }{
		{"/a", "Accept: */*", day + " " + day},
		{"/a", "If-None-Match: *", day + " " + day},
		{"/b", "Accept: */*", "no-store "},
		{"/a", "Range: bytes=5-", "no-store "},
		{"/a", `If-Match: "other"`, "no-store "},
	} {
		a := g.get(t, tt.target, tt.line)
		if got := strings.Join(a.header.Values("cache-control"), ", ") + " " + a.header.Get("cdn-cache-control"); got != tt.want || a.header.Get("x-frame-options") != "DENY" {
			t.Errorf("%s with %s: %d %v", tt.target, tt.line, a.status, a.header)
		}
	}
}

func TestAVaryOfTheRouteKeepsAcceptEncodingForPrecompressedFiles(t *testing.T) {
	t.Parallel()
	dir := write(t, t.TempDir(), map[string]string{"a.js": "plain", "a.js.gz": "gzipped"})
	r := route("/", staticfilesspec.Files{Dir: dir})
	r.ResponseHeaders = &routetable.HeaderOps{Set: map[string]string{"Vary": "Origin"}}
	g := start(t, dataplane.Config{}, dir, r)
	for _, line := range []string{"Accept-Encoding: gzip", "Accept-Encoding: identity", "Range: bytes=0-1", "If-None-Match: *"} {
		if got := strings.Join(g.get(t, "/a.js", line).header.Values("vary"), ", "); got != "Origin, Accept-Encoding" {
			t.Errorf("%s: got Vary %q, want both names", line, got)
		}
	}
}
