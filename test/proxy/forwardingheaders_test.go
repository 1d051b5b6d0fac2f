package proxy_test

import (
	"cmp"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/proxytest"
	"github.com/meshgw/meshgw/test/repo"
)

// startHeaderMirror starts a gateway with one route, which has the given keys. Its service returns each request header
// with the prefix Got-, and sets the cookie in the header Wanted-Cookie.
func startHeaderMirror(t *testing.T, keys string, plane dataplane.Config) *proxytest.Gateway {
	t.Helper()
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, values := range r.Header {
			w.Header().Set("Got-"+name, strings.Join(values, ", "))
		}
		w.Header()["Set-Cookie"] = r.Header["Wanted-Cookie"]
	})
	return proxytest.Start(t, proxytest.Config{Routes: `routes: {name: a, upstream: "${SERVICE}", ` + keys + `}`, Service: service, Plane: plane})
}

func trustingLoopback(plane dataplane.Config) dataplane.Config {
	plane.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	return plane
}

// fateOf sends a header, and returns the word of the reference for what the service gets.
func fateOf(g *proxytest.Gateway, name string) string {
	samples := map[string]string{"X-Forwarded-Proto": "https", "X-Forwarded-Port": "8443", "X-Forwarded-Prefix": "/shop"}
	sent := cmp.Or(samples[name], "192.0.2.7")
	switch got := g.Get("/", name+": "+sent).Header.Get("Got-" + name); {
	case got == "":
		return "Dropped"
	case got == sent:
		return "Passed on"
	case strings.HasPrefix(got, sent+", "):
		return "Extended"
	}
	return "Replaced"
}

func TestTheTableOfForwardingHeadersIsTrue(t *testing.T) {
	t.Parallel()
	page := repo.Read(t, "docs/reference/headers.md")
	_, section, _ := strings.Cut(string(page), "## Forwarding headers\n")
	section, _, _ = strings.Cut(section, "\n#")
	direct, proxied := startHeaderMirror(t, "", dataplane.Config{}), startHeaderMirror(t, "", trustingLoopback(dataplane.Config{}))
	rows := 0
	for line := range strings.Lines(section) {
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		rows++
		cells := strings.Split(strings.ReplaceAll(line[1:], "`", ""), "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		for name := range strings.SplitSeq(cells[0], ", ") {
			if client, proxy := fateOf(direct, name), fateOf(proxied, name); client != cells[1] || proxy != cells[2] {
				t.Errorf("%s: got %q from a client and %q from a proxy, but the table says %q and %q", name, client, proxy, cells[1], cells[2])
			}
			if flag := cells[3]; flag != "" {
				checkAcceptedWith(t, flag, name)
			}
		}
	}
	if rows == 0 {
		t.Error("the page has no table of forwarding headers")
	}
}

// checkAcceptedWith checks that only a trusted proxy can send a header that flag names.
func checkAcceptedWith(t *testing.T, flag, name string) {
	t.Helper()
	var plane dataplane.Config
	switch lower := strings.ToLower(name); flag {
	case "--forwarded-host":
		plane.ForwardedHost = lower
	case "--forwarded-prefix":
		plane.ForwardedPrefix = lower
	case "--forwarded-headers":
		plane.ForwardedHeaders = []string{lower}
	default:
		t.Fatalf("the table has the unknown flag %q", flag)
	}
	const keys = "underscores_in_headers: true"
	direct, proxied := startHeaderMirror(t, keys, plane), startHeaderMirror(t, keys, trustingLoopback(plane))
	if client, proxy := fateOf(direct, name), fateOf(proxied, name); client == "Passed on" || proxy != "Passed on" {
		t.Errorf("%s with %s: got %q from a client and %q from a proxy", name, flag, client, proxy)
	}
	if alias := strings.ReplaceAll(name, "-", "_"); alias != name && fateOf(proxied, alias) != "Dropped" {
		t.Errorf("%s with %s: the service got %s", name, flag, alias)
	}
}

func TestARouteCannotReadAForgedForwardedHeader(t *testing.T) {
	t.Parallel()
	plane := dataplane.Config{ForwardedHeaders: []string{"remote-user"}}
	direct, proxied := startHeaderMirror(t, "", plane), startHeaderMirror(t, "", trustingLoopback(plane))
	for g, want := range map[*proxytest.Gateway]string{direct: "guest ()", proxied: "staff (ann)"} {
		g.Apply(`routes:
  - {name: guest, upstream: "${SERVICE}", request_headers: &who {set: {x-who: "${route.name} (${request.header.remote-user})"}}}
  - {name: staff, upstream: guest, request_headers: *who, match: {headers: {name: remote-user, value: ann}}}`)
		got := g.Get("/", "Remote-User: ann", "X-Other: kept").Header
		if got.Get("Got-X-Who") != want || got.Get("Got-X-Other") != "kept" {
			t.Errorf("got the headers %v, want %q and the other header", got, want)
		}
	}
}

func TestUnderscoresArePassedOnUnlessTheyImitateAProtectedHeader(t *testing.T) {
	t.Parallel()
	const edits = `request_headers: {set: {x-user: ann}, add: {x-team: a, my_tags: a}, remove: [x-debug, my_own_key]}`
	if got := fateOf(startHeaderMirror(t, edits, dataplane.Config{}), "api_key"); got != "Dropped" {
		t.Errorf("without the switch, api_key is %q", got)
	}
	g := startHeaderMirror(t, "underscores_in_headers: true, "+edits, dataplane.Config{})
	if got := fateOf(g, "api_key"); got != "Passed on" {
		t.Errorf("with the switch, api_key is %q", got)
	}
	if got := fateOf(g, "my_tags"); got != "Extended" {
		t.Errorf("my_tags, to which the route adds a value, is %q", got)
	}
	for name := range strings.FieldsSeq("X_Forwarded_For x_real-ip x_meshgw_link Content_Length ssl_client_cert x_request_id X_User x_team x_debug my-own_key SCRIPT_NAME") {
		if got := fateOf(g, name); got != "Dropped" {
			t.Errorf("%s is %q, want it dropped", name, got)
		}
	}
}

func TestAQueryParameterStaysInItsPlaceInAHeader(t *testing.T) {
	t.Parallel()
	const edit = `{set: {x-file: 'name="${request.query.dl}"'}}`
	g := startHeaderMirror(t, "request_headers: "+edit+", response_headers: "+edit, dataplane.Config{})
	for query, want := range map[string]string{
		"":                       "",
		"a=1&dl=report.pdf&dl=x": "report.pdf",
		"dl=gr%C3%BC+n":          "gr%C3%BC%20n",
		"dl=a%0d%0ab:%00":        "a%0D%0Ab%3A%00",
		"dl=%22;b=%5c,":          "%22%3Bb%3D%5C%2C",
	} {
		want = `name="` + want + `"`
		if got := g.Get("/?" + query).Header; got.Get("X-File") != want || got.Get("Got-X-File") != want {
			t.Errorf("%s: the client got %s and the service %s, want %s", query, got.Get("X-File"), got.Get("Got-X-File"), want)
		}
	}
}

func TestResponseCookiesChangeOnlyTheNamedAttributes(t *testing.T) {
	t.Parallel()
	g := startHeaderMirror(t, "", dataplane.Config{})
	for _, c := range []struct{ rules, sent, want string }{
		{`{secure: true, http_only: true, same_site: lax}`, `a="b=c"; secure;samesite=None; Max-Age=1;`, `a="b=c"; Max-Age=1; Secure; HttpOnly; SameSite=Lax`},
		{`[{name: cs*, http_only: false}, {http_only: true, secure: true}]`, "csrf=1; HttpOnly", "csrf=1; Secure"},
		{`{name: sid, secure: true}`, "sid2=1;path=/", "sid2=1;path=/"},
		{`{same_site: omit}`, "samesite=1; SameSite=Lax", "samesite=1"},
		{`{path: {from: /, to: /app}}`, "a=1; path=/", "a=1; Path=/app"},
		{`{path: {from: /, to: /app/}}`, "a=1; Path=/x", "a=1; Path=/app/x"},
		{`{path: {from: /, to: /app}}`, "a=1", "a=1"},
		{`{path: {from: /app/, to: /}}`, "a=1; Path=/app", "a=1; Path=/"},
		{`{path: {from: /app, to: /}}`, "a=1; Path=/apple", "a=1; Path=/apple"},
		{`[{path: {from: /a, to: /b}}, {path: {from: /b, to: /c}}]`, "a=1; Path=/a/x", "a=1; Path=/b/x"},
		{`{path: {to: /}}`, "a=1", "a=1; Path=/"},
		{`{domain: {from: in.test, to: out.test}}`, "a=1; Domain=.IN.test", "a=1; Domain=out.test"},
		{`{domain: {from: in.test, to: out.test}}`, "a=1; Domain=login.test", "a=1; Domain=login.test"},
		{`{domain: {to: ""}}`, "a=1; Domain=a.test; Domain=b.test", "a=1"},
	} {
		g.Apply(`routes: {name: a, upstream: "${SERVICE}", response_cookies: ` + c.rules + `}`)
		got := g.Get("/", "Wanted-Cookie: "+c.sent, "Wanted-Cookie: "+c.sent).Header.Values("Set-Cookie")
		if len(got) != 2 || got[0] != c.want || got[1] != c.want {
			t.Errorf("%s on %q: got %q, want %q twice", c.rules, c.sent, got, c.want)
		}
	}
}
