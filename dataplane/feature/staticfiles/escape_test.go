package staticfiles_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable/staticfilesspec"
)

const secret = "not for clients"

// FuzzEscape requests any target from a directory that has a link to any path, and is surrounded by secret files.
func FuzzEscape(f *testing.F) {
	const depth = 4 // links stay in the temporary directory, because they may go up only so often
	root := write(f, f.TempDir()+strings.Repeat("/d", depth), map[string]string{
		"secret": secret, "index.html": secret, "www-private/a": secret, "www/.env": secret, "www/.git/config": secret,
		"www/index.html": "home", "www/a/b.txt": "b", "www/a/c.txt": "c",
	})
	dir := filepath.Join(root, "www")
	for name, target := range map[string]string{"up": "..", "abs": root, "a/c.txt.gz": "../../secret", "a/index.html": "../../secret", "loop": "loop"} {
		must(f, os.Symlink(target, filepath.Join(dir, name)))
	}
	must(f, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
	files := staticfilesspec.Files{Dir: dir, Fallback: "/index.html"}
	keeping := route("/keep", files)
	keeping.EncodedSlashes = "keep"
	g := start(f, dataplane.Config{}, root, route("/", files), route("/static", files), keeping)
	for _, target := range []string{
		"/a/b.txt", "/a/c.txt", "/a/", "/../secret", "/static../secret", "/static/../secret", "/%2e%2e/secret", "/%252e%252e/secret", "/keep/..%2fsecret",
		"/keep/a%2F..%2F..%2Fsecret", "/keep/..%5Csecret", "/keep/%2F" + root, "/up/secret", "/up/", "/abs/secret", "/.env", "/%2eenv", "/.git/config",
		"/.well-known/../.env", "/a/b.txt%00", "/" + root + "/secret", "/static-private/a", "/loop", "/pipe", "/%c0%ae%c0%ae/secret", "/link", "/link/secret",
	} {
		f.Add(target, "..")
		f.Add(target, "a/../../secret")
	}
	f.Fuzz(func(t *testing.T, target, link string) {
		if strings.ContainsAny(target, "\r\n") {
			return // the gateway would wait for the rest of a request
		}
		// The owner of the directory may publish its hidden files by a link.
		isPublishing := strings.Contains(link, ".env") || strings.Contains(link, ".git")
		if !isPublishing && !filepath.IsAbs(link) && strings.Count(link, "..") <= depth && os.Symlink(link, filepath.Join(dir, "link")) == nil {
			defer os.Remove(filepath.Join(dir, "link"))
		}
		a, err := g.send("GET", target, "Accept: text/html", "Accept-Encoding: gzip")
		if os.IsTimeout(err) || strings.Contains(a.body, secret) || a.status == 500 {
			t.Errorf("%q with a link to %q: %d %q, %v", target, link, a.status, a.body, err)
		}
		if a.status == 200 && a.body != "home" && a.body != "b" && a.body != "c" {
			t.Errorf("%q with a link to %q: got %q", target, link, a.body)
		}
	})
}

func TestACachedFileDoesNotLeakThroughALink(t *testing.T) {
	t.Parallel()
	root := write(t, t.TempDir(), map[string]string{"secret": secret, "public/a": "a"})
	must(t, os.Symlink("../secret", filepath.Join(root, "public/link")))
	g := start(t, dataplane.Config{}, root, route("/all", staticfilesspec.Files{Dir: root}), route("/", staticfilesspec.Files{Dir: root + "/public"}))
	if a := g.cache(t, "/all/public/link"); a.body != secret {
		t.Fatalf("a link inside the directory: %d %q", a.status, a.body)
	}
	if a := g.get(t, "/link"); a.status != 404 {
		t.Errorf("the same link from the subdirectory: %d %q", a.status, a.body)
	}
	g.cache(t, "/a")
	must(t, os.Remove(filepath.Join(root, "public/a")))
	must(t, os.Symlink("../secret", filepath.Join(root, "public/a")))
	if a := g.get(t, "/a"); a.status != 404 {
		t.Errorf("a cached file that has become a link: %d %q", a.status, a.body)
	}
}

func TestTheDirectoryMayBeALinkThatStaysInTheRoot(t *testing.T) {
	t.Parallel()
	top := write(t, t.TempDir(), map[string]string{"www/v1/a": "one", "www/v2/a": "two", "private/a": secret})
	current := filepath.Join(top, "www/current")
	g := start(t, dataplane.Config{}, top+"/www", route("/", staticfilesspec.Files{Dir: current}), route("/private", staticfilesspec.Files{Dir: top + "/private"}))
	for _, tt := range []struct {
		target string
		status int
		body   string
	}{{"v1", 200, "one"}, {top + "/www/v2", 200, "two"}, {"../private", 503, ""}, {"gone", 503, ""}} {
		must(t, os.Symlink(tt.target, current+".new"))
		must(t, os.Rename(current+".new", current))
		if a := g.cache(t, "/a"); a.status != tt.status || (a.status == 200 && a.body != tt.body) {
			t.Errorf("current -> %s: %d %q", tt.target, a.status, a.body)
		}
	}
	if a := g.get(t, "/private/a"); a.status != 503 || !strings.Contains(a.body, "--files-root") {
		t.Errorf("a directory outside the root: %d %q", a.status, a.body)
	}
}
