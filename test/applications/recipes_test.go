package applications_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/staticfiles"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/proxytest"
	"github.com/meshgw/meshgw/test/repo"
)

// site is a gateway that serves a recipe.
type site struct {
	*proxytest.Gateway
	t    *testing.T
	host string
}

var endpointURL = regexp.MustCompile(`http://([a-z0-9.-]+)(:[0-9]+)?`)

// serve serves the recipe of a section, which must have no warnings. All its endpoints lead to application, with their
// host as the first segment of the path. Each file contains its own path.
func serve(t *testing.T, section, host string, application http.HandlerFunc, files ...string) *site {
	t.Helper()
	page, err := docpage.Read(repo.Path(t, "docs/applications.md"))
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(page.Blocks, func(b docpage.Block) bool { return b.Section == section })
	if i < 0 {
		t.Fatalf("the section %s has no route file", section)
	}
	recipe := page.Blocks[i].Text
	file, err := routefile.Decode(nil, routefile.Source{Name: section, Data: []byte(recipe)})
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range file.Validate() {
		t.Error(problem)
	}
	root := t.TempDir()
	for _, name := range files {
		if err := os.MkdirAll(filepath.Dir(root+name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+name, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	recipe = endpointURL.ReplaceAllString(strings.ReplaceAll(recipe, "dir: ", "dir: "+root), "$${SERVICE}/$1")
	newFiles := func(host *feature.Host) feature.Feature { return staticfiles.New(host, []string{root}) }
	return &site{proxytest.Start(t, proxytest.Config{Routes: recipe, Service: application}, newFiles), t, host}
}

// expect checks that the status, the header lines and the body of a response contain all of want. A text that begins with
// an exclamation mark must be missing.
func (s *site) expect(target string, headers []string, want ...string) {
	s.t.Helper()
	request := s.NewRequest(http.MethodGet, target, nil, headers...)
	request.Host = s.host
	response, err := s.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	var got strings.Builder
	fmt.Fprintf(&got, "status %d\n", response.Status)
	_ = response.Header.Write(&got)
	got.WriteString("body " + response.Body)
	for _, text := range want {
		if text, isUnwanted := strings.CutPrefix(text, "!"); strings.Contains(got.String(), text) == isUnwanted {
			s.t.Errorf("%s: got\n%s\nwant %q", target, &got, want)
		}
	}
}

func TestTaigaSendsAnAttachmentOnlyWithItsToken(t *testing.T) {
	t.Parallel()
	s := serve(t, "Taiga", "taiga.example.com", func(w http.ResponseWriter, r *http.Request) {
		name, isProtected := strings.CutPrefix(r.URL.Path, "/taiga-protected")
		switch {
		case !isProtected:
			fmt.Fprint(w, r.URL.Path, " ", r.Header.Get("X-Real-Ip"), " ", r.Header.Get("X-Scheme"))
		case r.FormValue("token") == "good":
			w.Header().Set("X-Accel-Redirect", "/_protected"+name)
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	}, "/taiga/static/a.css", "/taiga/media/exports/1.json", "/taiga/media/attachments/a.html")
	s.expect("/project/1", nil, "body /taiga-front/project/1")
	s.expect("/api/v1/users", nil, "body /taiga-back/api/v1/users 127.0.0.1 http")
	s.expect("/admin/", nil, "body /taiga-back/admin/")
	s.expect("/events", nil, "body /taiga-events/events")
	s.expect("/static/a.css", nil, "body /taiga/static/a.css")
	s.expect("/media/exports/1.json", nil, "body /taiga/media/exports/1.json", "Content-Disposition: attachment")
	s.expect("/media/attachments/a.html?token=good", nil, "body /taiga/media/attachments/a.html", "Content-Disposition: attachment")
	s.expect("/media/attachments/a.html", nil, "status 403", "!Content-Disposition")
	s.expect("/_protected/attachments/a.html", nil, "body /taiga-front/")
}

func TestRevoltsRedirectsKeepTheirPrefix(t *testing.T) {
	t.Parallel()
	s := serve(t, "Revolt", "chat.example.com", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/next")
		w.WriteHeader(http.StatusPermanentRedirect)
		fmt.Fprint(w, r.URL.Path)
	})
	s.expect("/login", nil, "body /web/login", "Location: /next")
	s.expect("/ws", nil, "body /events/")
	for _, service := range []string{"/api", "/autumn", "/january"} {
		s.expect(service+"/a", nil, "body "+service+"/a", "Location: "+service+"/next")
	}
}

func TestDiscourseDecidesAboutDownloadsAndItsErrorsAreNotCached(t *testing.T) {
	t.Parallel()
	const public = "/var/www/discourse/public"
	const image = "/uploads/default/original/1X/a.png"
	s := serve(t, "Discourse", "forum.example.com", func(w http.ResponseWriter, r *http.Request) {
		path := strings.TrimPrefix(r.URL.Path, "/127.0.0.1")
		switch {
		case path == "/plugins/made.js", path == "/latest":
			fmt.Fprint(w, "page", r.Header.Get("X-Sendfile-Type"), r.Header.Get("X-Accel-Mapping"), ".")
		case path == "/uploads/short-url/a.png" && r.Header.Get("Cookie") == "admin":
			w.Header().Set("Cache-Control", "private")
			fmt.Fprint(w, "image")
		case path == "/uploads/short-url/a.png":
			w.Header().Set("Location", "/login")
			w.WriteHeader(http.StatusFound)
		case r.Header.Get("Cookie") == "admin": // as Rack::Sendfile does
			from, to, _ := strings.Cut(r.Header.Get("X-Accel-Mapping"), "=")
			w.Header().Set(r.Header.Get("X-Sendfile-Type"), strings.Replace(public+strings.TrimPrefix(path, "/admin"), from, to, 1))
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}, public+"/assets/a.js", public+image, public+"/uploads/a.pdf", public+"/backups/a.tar.gz")
	const year = "max-age=31536000"
	forged := []string{"X-Sendfile-Type: X-Accel-Redirect", "X-Accel-Mapping: /=/downloads/"}
	admin := append([]string{"Cookie: admin"}, forged...)
	s.expect("/latest", forged, "body page.", "!"+year)
	s.expect("/assets/a.js", nil, "body "+public+"/assets/a.js", year)
	s.expect(image, nil, "body "+public+image, year)
	s.expect("/plugins/made.js", forged, "body page.", year)
	s.expect("/assets/missing.js", nil, "status 404", "!"+year)
	s.expect("/uploads/a.pdf", admin, "body "+public+"/uploads/a.pdf", "private")
	s.expect("/uploads/short-url/a.png", admin, "body image", "private", "!"+year)
	s.expect("/uploads/short-url/a.png", nil, "status 302", "!"+year)
	s.expect("/admin/backups/a.tar.gz", admin, "body "+public+"/backups/a.tar.gz", "private")
	for _, target := range []string{"/uploads/a.pdf", "/backups/a.tar.gz", "/admin/backups/a.tar.gz", "/downloads/backups/a.tar.gz"} {
		s.expect(target, nil, "status 404")
	}
}
