package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

var meshSecret = quota.Secret{1, 2, 3}

// oneSecret is that of all gateways of a mesh.
func oneSecret() *quota.Secret { return &meshSecret }

// stickyTo is toUpstream with sticky sessions.
func stickyTo(addrs ...string) *routetable.Spec {
	spec := toUpstream(addrs...)
	spec.Upstreams[0].Balance = &routetable.Balance{Policy: "random", Sticky: &routetable.Sticky{}}
	return spec
}

// visit asks with a cookie, or without, and returns who answered and the cookie
// from then on.
func (g *gateway) visit(t *testing.T, cookie string) (who, after, set string) {
	t.Helper()
	head := "GET / HTTP/1.1\r\nhost: a\r\n"
	if cookie != "" {
		head += "cookie: other=1; " + cookie + "; last=2\r\n"
	}
	a, body, _ := g.dial(t).send(head + "\r\n").answer("GET")
	if a.StatusCode != 200 {
		t.Fatalf("got %d %s", a.StatusCode, body)
	}
	set = a.Header.Get("set-cookie")
	if set == "" {
		return body, cookie, ""
	}
	after, _, _ = strings.Cut(set, ";")
	return body, after, set
}

func addressOf(url string) string { return strings.TrimPrefix(url, "http://") }

func TestAClientStaysWithItsEndpointAtEveryNode(t *testing.T) {
	a, b, c := named(t, "a"), named(t, "b"), named(t, "c")
	spec := stickyTo(addressOf(a.URL), addressOf(b.URL), addressOf(c.URL))
	one := startGateway(t, dataplane.Config{Secret: oneSecret}, spec)
	other := startGateway(t, dataplane.Config{Secret: oneSecret}, spec)
	who, cookie, set := one.visit(t, "")
	if !regexp.MustCompile(`^meshgw-sticky-[A-Za-z0-9_-]{8}=[A-Za-z0-9_-]{22}; Path=/; HttpOnly; SameSite=lax$`).MatchString(set) {
		t.Errorf("set-cookie: %s", set)
	}
	for range 20 {
		for _, g := range []*gateway{one, other} {
			again, _, set := g.visit(t, cookie)
			if again != who || set != "" {
				t.Fatalf("went from %s to %s, set-cookie: %q", who, again, set)
			}
		}
	}
	seen := map[string]bool{}
	for range 50 {
		who, _, _ := one.visit(t, "")
		seen[who] = true
	}
	if len(seen) != 3 {
		t.Errorf("without a cookie only %v answer", seen)
	}
}

func TestASessionOutlivesItsEndpoint(t *testing.T) {
	ends := map[string]string{}
	var addrs []string
	stops := map[string]func(){}
	for _, name := range []string{"a", "b"} {
		up := named(t, name)
		ends[name], stops[name] = addressOf(up.URL), up.Close
		addrs = append(addrs, ends[name])
	}
	g := startGateway(t, dataplane.Config{}, stickyTo(addrs...))
	who, cookie, _ := g.visit(t, "")
	stops[who[:1]]()
	for range 8 { // the first ones by another try, the others since its breaker is open
		then, after, set := g.visit(t, cookie)
		if then == who || set == "" || after == cookie {
			t.Fatalf("with %s dead: got %s, set-cookie: %q", who, then, set)
		}
		if last, _, set := g.visit(t, after); last != then || set != "" {
			t.Errorf("the new cookie leads from %s to %s, set-cookie: %q", then, last, set)
		}
	}
}

func TestACookieOfAnotherMeshOrUpstreamIsReplaced(t *testing.T) {
	up := named(t, "a")
	foreign := startGateway(t, dataplane.Config{}, stickyTo(addressOf(up.URL)))
	_, theirs, _ := foreign.visit(t, "")
	g := startGateway(t, dataplane.Config{Secret: oneSecret}, stickyTo(addressOf(up.URL)))
	_, ours, _ := g.visit(t, "")
	spec := stickyTo(addressOf(up.URL))
	spec.Upstreams[0].Name, spec.Routes[0].Upstream = "other", "other"
	g.publish(t, spec)
	for _, cookie := range []string{theirs, ours, "meshgw-sticky=", "meshgw-sticky=" + addressOf(up.URL)} {
		if _, after, set := g.visit(t, cookie); set == "" || after == cookie {
			t.Errorf("%s is believed", cookie)
		}
	}
}

func TestACookieDecidesInASplitToo(t *testing.T) {
	a, b := named(t, "a"), named(t, "b")
	spec := stickyTo(addressOf(a.URL))
	canary := spec.Upstreams[0]
	canary.Name, canary.Endpoints = "canary", []routetable.Endpoint{{URL: b.URL}}
	canary.Balance = &routetable.Balance{Sticky: &routetable.Sticky{MaxAge: routetable.Duration(3600e9), SameSite: "strict"}}
	spec.Upstreams = append(spec.Upstreams, canary)
	spec.Routes[0].Upstream, spec.Routes[0].Split = "", []routetable.Split{{Upstream: "up", Weight: 1}, {Upstream: "canary", Weight: 1}}
	g := startGateway(t, dataplane.Config{}, spec)
	cookies := map[string]string{}
	poll.Until(t, "both upstreams are drawn", func() bool {
		who, cookie, set := g.visit(t, "")
		cookies[who] = cookie
		if who == "b/" && !strings.HasSuffix(set, "; SameSite=strict; Max-Age=3600") {
			t.Errorf("set-cookie: %s", set)
		}
		return len(cookies) == 2
	})
	for who, cookie := range cookies {
		for range 20 {
			if got, _, set := g.visit(t, cookie); got != who || set != "" {
				t.Fatalf("went from %s to %s, set-cookie: %q", who, got, set)
			}
		}
	}
}

// stickySplit splits the requests between two sticky upstreams with one endpoint each.
func stickySplit(blue, green string, blueWeight, greenWeight int) *routetable.Spec {
	spec := stickyTo(addressOf(blue))
	second := spec.Upstreams[0]
	second.Name = "green"
	second.Endpoints = []routetable.Endpoint{{URL: green}}
	spec.Upstreams = append(spec.Upstreams, second)
	spec.Routes[0].Upstream = ""
	spec.Routes[0].Split = []routetable.Split{{Upstream: "up", Weight: blueWeight}, {Upstream: "green", Weight: greenWeight}}
	return spec
}

func TestAClientKeepsItsNewSessionWhenAnUpstreamReturnsToTheSplit(t *testing.T) {
	blue := named(t, "blue").URL
	green := named(t, "green").URL
	g := startGateway(t, dataplane.Config{}, stickySplit(blue, green, 1, 0))
	browser := newBrowser()
	for _, step := range []struct {
		blue, green int
		want        string
	}{{1, 0, "blue/"}, {0, 1, "green/"}, {99, 1, "green/"}, {1, 0, "blue/"}, {1, 99, "blue/"}} {
		g.publish(t, stickySplit(blue, green, step.blue, step.green))
		if got := g.page(t, browser, "/"); got != step.want {
			t.Fatalf("with the weights %d and %d: got %s, want %s", step.blue, step.green, got, step.want)
		}
	}
}

func TestAShareWithWeightZeroCanKeepItsSessions(t *testing.T) {
	t.Parallel()
	blue := named(t, "blue").URL
	green := named(t, "green").URL
	for keepSessions, want := range map[bool]string{true: "blue/", false: "green/"} {
		g := startGateway(t, dataplane.Config{}, stickySplit(blue, green, 1, 0))
		_, cookie, _ := g.visit(t, "")
		drained := stickySplit(blue, green, 0, 1)
		drained.Routes[0].Split[0].KeepSessions = keepSessions
		g.publish(t, drained)
		for range 20 {
			if got, _, _ := g.visit(t, cookie); got != want {
				t.Fatalf("keep_sessions %t: the session went to %s, want %s", keepSessions, got, want)
			}
			if got, _, _ := g.visit(t, ""); got != "green/" {
				t.Fatalf("keep_sessions %t: a new client went to %s", keepSessions, got)
			}
		}
	}
}

func TestACookieLeadsToAnotherRegion(t *testing.T) {
	t.Parallel()
	far, second, near := named(t, "far"), named(t, "second"), named(t, "near")
	spec := stickyTo(addressOf(far.URL), addressOf(second.URL), addressOf(near.URL))
	for i, region := range []string{"us", "us", "eu"} {
		spec.Upstreams[0].Endpoints[i].Region = region
	}
	us, eu := startLinked(t, "us-1", "us", spec, nil), startLinked(t, "eu-1", "eu", spec, nil)
	eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
	cookies := map[string]string{}
	poll.Until(t, "both endpoints of us have answered", func() bool {
		who, cookie, _ := us.visit(t, "")
		cookies[who] = cookie
		return len(cookies) == 2
	})
	poll.Until(t, "eu knows the way to us", func() bool {
		who, _, _ := eu.visit(t, cookies["far/"])
		return who == "far/"
	})
	for who, cookie := range cookies {
		for range 10 {
			if got, _, set := eu.visit(t, cookie); got != who || set != "" {
				t.Fatalf("in eu: went from %s to %s, set-cookie: %q", who, got, set)
			}
		}
	}
	if who, _, _ := eu.visit(t, ""); who != "near/" {
		t.Errorf("without a cookie eu goes to %s", who)
	}
}

func TestTheCookieIsSecureForClientsOfTLS(t *testing.T) {
	up := named(t, "a")
	trusted := dataplane.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}
	for want, g := range map[bool]*gateway{
		true:  startGateway(t, trusted, stickyTo(addressOf(up.URL))),
		false: startGateway(t, dataplane.Config{}, stickyTo(addressOf(up.URL))),
	} {
		a, _, _ := g.dial(t).send("GET / HTTP/1.1\r\nhost: a\r\nx-forwarded-proto: https\r\n\r\n").answer("GET")
		if got := strings.Contains(a.Header.Get("set-cookie"), "; Secure"); got != want || a.StatusCode != http.StatusOK {
			t.Errorf("believed %v: %s", want, fmt.Sprint(a.Header))
		}
	}
}

// newBrowser returns a client that keeps cookies.
func newBrowser() *http.Client {
	jar, _ := cookiejar.New(nil)
	return &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
}

// page returns the body that browser gets for path.
func (g *gateway) page(t *testing.T, browser *http.Client, path string) string {
	t.Helper()
	response, err := browser.Get("http://" + g.addr + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

// browse requests each path twenty times with one cookie jar, and returns the different responses.
func (g *gateway) browse(t *testing.T, paths ...string) map[string]bool {
	t.Helper()
	browser := newBrowser()
	seen := map[string]bool{}
	for i := range 20 * len(paths) {
		seen[g.page(t, browser, paths[i%len(paths)])] = true
	}
	return seen
}

func TestTwoStickyUpstreamsOfOneHostKeepTheirSessions(t *testing.T) {
	spec := stickyTo(addressOf(named(t, "a").URL), addressOf(named(t, "b").URL))
	forum := spec.Upstreams[0]
	forum.Name = "forum"
	spec.Upstreams = append(spec.Upstreams, forum)
	spec.Routes = append(spec.Routes, routetable.Route{Name: "forum", Upstream: "forum", Match: []routetable.Match{{Path: "/forum"}}})
	if seen := startGateway(t, dataplane.Config{}, spec).browse(t, "/shop", "/forum"); len(seen) != 2 {
		t.Errorf("got %v, want one endpoint for each path", seen)
	}
}

func TestTwoGatewaysInARowKeepTheirSessions(t *testing.T) {
	inner := startGateway(t, dataplane.Config{}, stickyTo(addressOf(named(t, "a").URL), addressOf(named(t, "b").URL)))
	outer := startGateway(t, dataplane.Config{Node: "outer"}, stickyTo(inner.addr))
	if seen := outer.browse(t, "/"); len(seen) != 1 {
		t.Errorf("got %v, want one endpoint", seen)
	}
}

func TestAnOutdatedCookieDoesNotHideItsSuccessor(t *testing.T) {
	spec := stickyTo(addressOf(named(t, "a").URL), addressOf(named(t, "b").URL), addressOf(named(t, "c").URL))
	spec.Upstreams[0].Balance.Sticky = &routetable.Sticky{Domain: "example.com", Path: "/shop"}
	g := startGateway(t, dataplane.Config{}, spec)
	first, outdated, set := g.visit(t, "")
	if !strings.Contains(set, "; Domain=example.com; Path=/shop;") {
		t.Errorf("got set-cookie: %s, want the domain and the path", set)
	}
	spec = stickyTo(addressOf(spec.Upstreams[0].Endpoints[0].URL), addressOf(spec.Upstreams[0].Endpoints[1].URL), addressOf(spec.Upstreams[0].Endpoints[2].URL))
	spec.Upstreams[0].Endpoints[first[0]-'a'].Weight = new(0)
	g.publish(t, spec)
	who, successor, _ := g.visit(t, outdated)
	for range 20 {
		if got, _, set := g.visit(t, outdated+"; "+successor); got != who || set != "" {
			t.Fatalf("went from %s to %s, set-cookie: %q", who, got, set)
		}
	}
}
