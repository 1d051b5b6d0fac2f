package proxy_test

import (
	"bytes"
	"net/http"
	"net/url"
	"path"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	_ "github.com/meshgw/meshgw/test/fixedseed"
)

func TestPathsReachTheEndpointAsTheyCame(t *testing.T) {
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: "based", Endpoints: []routetable.Endpoint{{URL: "http://" + up.addr + "/base"}}})
	spec.Routes = append(spec.Routes,
		routetable.Route{Name: "kept", Match: []routetable.Match{{PathPrefix: "/keep"}}, Upstream: "up", EncodedSlashes: "keep"},
		routetable.Route{Name: "cut", Match: []routetable.Match{{PathPrefix: "/cut"}}, Upstream: "up", Rewrite: &routetable.Rewrite{PathPrefix: new("/")}},
		routetable.Route{Name: "moved", Match: []routetable.Match{{PathPrefix: "/r%C3%A9sum%C3%A9"}}, Upstream: "up", Rewrite: &routetable.Rewrite{PathPrefix: new("/cv")}},
		routetable.Route{Name: "based", Match: []routetable.Match{{PathPrefix: "/based"}}, Upstream: "based"},
		routetable.Route{Name: "away", Match: []routetable.Match{{PathPrefix: "/away"}}, Redirect: &routetable.Redirect{Scheme: "https"}},
	)
	g := startGateway(t, dataplane.Config{}, spec)
	for asked, want := range map[string]string{
		"/bucket/logs//2024/x.txt":              "/bucket/logs//2024/x.txt",
		"/fetch/http://a.test/b.png?u=http://c": "/fetch/http://a.test/b.png?u=http://c",
		"//leading///":                          "//leading///",
		"/%7Eann/%41?%7e=%2F":                   "/%7Eann/%41?%7e=%2F",
		"/caf\xc3\xa9?q=\xe2\x82\xac":           "/caf%C3%A9?q=%E2%82%AC",
		"/a//../b/%7E":                          "/b/~",
		"/keep/a%2fb%5Cc//d":                    "/keep/a%2fb%5Cc//d",
		"/cut/a//%7E":                           "/a//%7E",
		"/%63ut//x//y":                          "/x//y", // one slash at the start, since two may be read as a host
		"/cut":                                  "/",
		"/r\xc3\xa9sum\xc3\xa9//%7E":            "/cv//%7E",
		"/based//x/%7E":                         "/base/based//x/%7E",
		"/away//x/%7E?y=//":                     "https://a.test/away//x/%7E?y=//",
		"/Icon%0D":                              "/Icon%0D",
		"/two%0Alines%0a%09":                    "/two%0Alines%0a%09",
		"/cut/%0d%0ax:y":                        "/%0d%0ax:y",
		"/away/%0d%0aX:%20y":                    "https://a.test/away/%0d%0aX:%20y",
		"/a%2fb":                                "400",
		"/a%5cb":                                "400",
		"/keep/..%5cb":                          "400",
		"/a\\b":                                 "400",
	} {
		a, _, _ := g.dial(t).send("GET " + asked + " HTTP/1.1\r\nHost: a.test\r\n\r\n").answer("GET")
		got := a.Header.Get("Location")
		heads := up.seen()
		switch a.StatusCode {
		case 200:
			got = strings.Fields(heads[len(heads)-1])[1]
		case 400:
			got = "400"
		}
		if got != want {
			t.Errorf("%q became %q (%d), want %q", asked, got, a.StatusCode, want)
		}
	}
}

// understood are the paths that servers of different makes take a target for.
func understood(target string) (all []string) {
	raw, _, _ := strings.Cut(target, "?")
	decoded, err := url.PathUnescape(raw)
	if err != nil {
		return nil
	}
	all = append(all,
		raw, decoded,
		path.Clean(decoded), // decodes, merges slashes and resolves dots
		path.Clean(strings.ReplaceAll(decoded, `\`, "/")),    // the same on Windows
		strings.ReplaceAll(path.Clean(raw), "%2F", "/"),      // resolves before it decodes
		strings.ReplaceAll(path.Clean("/"+decoded), `\`, ""), // drops what it does not know
	)
	if twice, err := url.PathUnescape(path.Clean(raw)); err == nil {
		all = append(all, twice)
	}
	if reference, err := url.Parse(raw); err == nil { // takes //a/b for the path /b of a host a
		all = append(all, reference.Path, path.Clean("/"+reference.Path))
	}
	return all
}

// However a client writes a path that is denied, and whatever an endpoint makes of what
// arrives: it does not get it.
func TestNoSpellingOfADeniedPathReachesAnEndpoint(t *testing.T) {
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	spec.Routes = append(spec.Routes, routetable.Route{Name: "denied", Match: []routetable.Match{{PathPrefix: "/admin"}}, Respond: &routetable.Respond{Status: 403}})
	g := startGateway(t, dataplane.Config{}, spec)
	piece := rapid.OneOf(
		rapid.SampledFrom([]string{"/", "//", "/./", "/../", "/x/../", "%2f", "%2F", "%5c", `\`, "/%2e/", "/%2E%2e/", "/..;/", ";a=b", "%00", "%25", "\xc3\xa9", ".", "..", "/x", "?", "%"}),
		rapid.SampledFrom([]string{"admin", "/admin", "/%61dmin", "/ad%6Din", "//admin", "/admin/", "/x/../admin", "/x//admin"}),
	)
	client := clientOf(t, "HTTP/2")
	admitted := 0
	rapid.Check(t, func(r *rapid.T) {
		target := "/" + strings.Join(rapid.SliceOfN(piece, 1, 5).Draw(r, "pieces"), "")
		before := len(up.seen())
		g.dial(t).send("GET " + target + " HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n").rest()
		if u, err := url.ParseRequestURI(target); err == nil && !bytes.ContainsAny([]byte(target), "\\\x00") {
			req := &http.Request{Method: "GET", URL: u, Host: "a.test", Header: http.Header{}}
			u.Scheme, u.Host, u.Opaque = "http", g.addr, "//"+g.addr+target
			if resp, err := client.Do(req); err == nil {
				resp.Body.Close()
			}
		}
		for _, head := range up.seen()[before:] {
			admitted++
			sent := strings.Fields(head)[1]
			for _, as := range understood(sent) {
				if as == "/admin" || strings.HasPrefix(as, "/admin/") {
					r.Fatalf("%q was sent on as %q, which may be taken for %q", target, sent, as)
				}
			}
		}
	})
	if admitted == 0 {
		t.Error("nothing reached the endpoint")
	}
}

func TestEncodedSlashesCannotReachThePathOfAnotherRoute(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	spec := toUpstream(up.addr)
	spec.Routes[0].EncodedSlashes = "same_route"
	spec.Routes = append(spec.Routes, routetable.Route{
		Name: "guarded", Respond: &routetable.Respond{Status: 403},
		Match: []routetable.Match{{PathPrefix: "/admin"}, {Path: "/api/keys"}, {PathRegex: "/files/[^/]+/secret"}},
	})
	g := startGateway(t, dataplane.Config{}, spec)
	for path, want := range map[string]int{
		"/api/projects/group%2Fname": 200, "/api/queues/%2F/orders": 200, "/@scope%2fpackage": 200, "/a%5Cb": 200,
		"/admin%2Fusers": 400, "/%2Fadmin": 400, "/admin%5cusers": 400, "/api%2F%2Fkeys": 400, "/a%2F..%2Fadmin": 400,
		"/files/a%5Cb%2Fsecret": 400, "/files/a%2Fb%5Csecret": 400, // for servers that read only one of the two as a slash
	} {
		a, _, _ := g.dial(t).send("GET " + path + " HTTP/1.1\r\nHost: a.test\r\n\r\n").answer("GET")
		if a.StatusCode != want {
			t.Errorf("%s: got %d, want %d", path, a.StatusCode, want)
		} else if heads := up.seen(); want == 200 && strings.Fields(heads[len(heads)-1])[1] != path {
			t.Errorf("%s: the endpoint got %s", path, heads[len(heads)-1])
		}
	}
}
