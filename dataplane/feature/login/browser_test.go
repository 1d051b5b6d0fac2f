package login_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// wikiWith returns the route file wiki with further keys of login.
func wikiWith(keys string) string {
	return strings.Replace(wiki, "client_id: wiki", "client_id: wiki, "+keys, 1)
}

// member returns a string member of a JSON object.
func member(t *testing.T, body, name string) string {
	t.Helper()
	var object map[string]any
	if err := json.Unmarshal([]byte(body), &object); err != nil {
		t.Fatalf("%v in %s", err, body)
	}
	value, _ := object[name].(string)
	return value
}

func TestAPageLoadIsSentToTheLoginAndAScriptIsNot(t *testing.T) {
	const page = "text/html,application/xhtml+xml,*/*;q=0.8"
	for _, c := range []struct {
		method, mode, accept string
		want                 int
	}{
		{"GET", "navigate", "*/*", 200},
		{"GET", "same-origin", page, 200}, // behind a service worker
		{"GET", "cors", page, 200},
		{"GET", "cors", "text/html", 401},
		{"GET", "same-origin", "application/json", 401},
		{"POST", "navigate", page, 401},
	} {
		t.Log(c)
		newSite(t, wiki).send(c.method, "/", c.want, "", "Sec-Fetch-Mode", c.mode, "Accept", c.accept)
	}
}

func TestAStaleCallbackStartsAgainAndReturnsToItsPage(t *testing.T) {
	for name, spoil := range map[string]func(s *site, callback string) string{
		"the cookie is gone": func(s *site, callback string) string {
			s.forgetCookies()
			return callback
		},
		"the attempt is old": func(s *site, callback string) string {
			s.pass(time.Hour)
			return callback
		},
		"the callback is repeated": func(s *site, callback string) string {
			s.open(callback, 200, "ann")
			return callback
		},
		"the route has changed": func(s *site, callback string) string {
			s.apply(wikiWith("scopes: [email]"))
			return callback
		},
		"Keycloak's page has expired": func(_ *site, callback string) string {
			return callback + "&error=temporarily_unavailable&error_description=authentication_expired"
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, wiki)
			s.open(spoil(s, s.step(s.step("/page?a=1"))), 200, "uri=/page?a=1.")
		})
	}
}

func TestABrowserWithoutCookiesGetsAPageAfterOneRetry(t *testing.T) {
	s := newSite(t, wiki)
	s.browser.Jar = nil
	s.open("/page", 400, `<a href="/.meshgw/login?rd=%2Fpage">`)
	s.expectCalls("/auth", 2)
	s.open("/.meshgw/callback?code=c", 400, `<a href="/.meshgw/login?rd=%2F">`)
	s.expectCalls("/auth", 2)
}

func TestFailuresAndDenialsArePagesThatErrorPagesCanReplace(t *testing.T) {
	s := newSite(t, wiki)
	s.set("groups", []string{"guests"})
	refused := s.step(s.step("/")) + "&error=access_denied&error_description=" + url.QueryEscape("<script>")
	s.open(refused, 403, "<p>The login failed: the provider answered access_denied (&lt;script&gt;).</p>")
	s.open("/", 403, `<a href="/.meshgw/logout">`)
	s.expect("/", 403, `"error":"denied"`)

	s.apply(strings.Replace(wiki, "upstream: up", `upstream: up, error_pages: [{on: [login_failed, denied], body: "Call the help desk."}]`, 1))
	s.open(refused, 403, "Call the help desk.")
	s.open("/", 403, "Call the help desk.")
}

func TestTheLoginPathReturnsOnlyToTheSameHost(t *testing.T) {
	s := newSite(t, wiki)
	for rd, want := range map[string]string{
		"": "/", "/a?b=c&d": "/a?b=c&d", s.URL + "/a": "/a", "///other.test/a": "/other.test/a", "/.meshgw/logout": "/",
	} {
		s.open("/.meshgw/login?rd="+url.QueryEscape(rd), 200, "uri="+want+".")
	}
	s.open("/.meshgw/login?rd=/a?x=1;2", 200, "uri=/a?x=1;2.")
	if got := s.step(s.step(s.step(`/.meshgw/login?rd=/%5Cother.test`))); got != "/%5Cother.test" {
		t.Errorf("a path with a backslash leads to %s", got)
	}
	for _, rd := range []string{"//other.test/a", "https://other.test/", "/\t/other.test", "javascript:alert(1)", "a", "http:other.test", "/a\r\nx: y"} {
		s.open("/.meshgw/login?rd="+url.QueryEscape(rd), 400, "must be a path on this host")
	}
}

func TestAScriptGetsTheAddressOfItsRoutesLogin(t *testing.T) {
	s := newSite(t, `routes:
- {name: wiki, upstream: up, auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true}}]}
- {name: api, upstream: up, match: [{path: /api}], auth: [{api_key: {}}, {login: {issuer: ISSUER, client_id: wiki, anyone: true, scopes: [api]}}]}`)
	body := s.send(http.MethodGet, "/api", 401, "", "Referer", s.URL+"/editor?page=1").Body
	s.open(member(t, body, "login_url"), 200, "uri=/editor?page=1.")
	s.expect("/api", 200, "")
}

func TestALongLinkSurvivesALoginThatEndsAtAnotherNode(t *testing.T) {
	s := newSite(t, wiki)
	other := s.addNode("b")
	link := "/explore?q="
	for len(link) < 8000 {
		link += rand.Text()
	}
	s.open(link, 200, "uri="+link+".")

	s.forgetCookies()
	callback := s.step(s.step(link))
	s.check(s.mesh.Sync())
	s.open(strings.Replace(callback, s.URL, other.URL, 1), 200, "uri="+link+".")
	s.open(callback, 200, "uri="+link+".") // the callback is stale now

	s.forgetCookies()
	callback = s.step(s.step(link))
	s.mesh.CutOff("a", true)
	s.open(strings.Replace(callback, s.URL, other.URL, 1), 200, "uri=/explore.")
}

func TestALogoutLeadsToTheChosenPage(t *testing.T) {
	for keys, want := range map[string]string{
		`lifetime: 1h`: "http://id.test/end?client_id=wiki&id_token_hint=",
		`logout_url: "http://id.test/out?logout_uri=x"`:      "http://id.test/out?client_id=wiki&id_token_hint=",
		`logout_url: none, after_logout: "http://bye.test/"`: "http://bye.test/",
		`logout_url: none`: "/.meshgw/logout",
	} {
		s := newSite(t, "")
		s.change(func() { s.metadata["end_session_endpoint"] = "http://id.test/end" })
		s.apply(wikiWith(keys))
		s.open("/", 200, "ann")
		body := s.send(http.MethodPost, "/.meshgw/logout", 200, "", "Sec-Fetch-Site", "same-origin", "Sec-Fetch-Mode", "cors").Body
		if got := member(t, body, "logout_url"); !strings.HasPrefix(got, want) || (strings.Contains(keys, "logout_uri") && !strings.HasSuffix(got, "&logout_uri=x")) {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
		s.expect("/", 401, "")
	}
}

func TestTheHostsOfACookieDomainShareALoginAndItsLogout(t *testing.T) {
	s := newSite(t, `routes:
- {name: apps, hosts: ["*.example.test"], upstream: up, auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true, cookie_domain: .Example.test}}]}
- {name: own, hosts: [own.example.test], upstream: up, auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true}}]}
- {name: public, hosts: [www.example.test], upstream: up}`)
	at := func(name string) string { return strings.Replace(s.URL, "127.0.0.1", name+".example.test", 1) }
	s.open(at("wiki"), 200, "cookies=.")
	s.expect(at("chat"), 200, "cookies=.")
	s.expect(at("www"), 200, "cookies=.")
	s.expect(at("own"), 401, "")
	s.expect(at("chat")+"/.meshgw/logout", 200, "You are logged out")
	s.expect(at("wiki"), 401, "")
}

func TestAnErrorPageOfHTMLLeavesAScriptItsLoginURL(t *testing.T) {
	s := newSite(t, strings.Replace(wiki, "upstream: up", `upstream: up, error_pages: [{on: [unauthenticated], body: "Call us."}]`, 1))
	s.expect("/", 401, `"login_url":"/.meshgw/login?rd=%2F"`)
	s.send(http.MethodPost, "/", 401, "Call us.", "Accept", "text/html")
	s.apply(strings.Replace(wiki, "upstream: up", `upstream: up, error_pages: [{on: [401], content_type: application/json, body: "[401]"}]`, 1))
	s.expect("/", 401, "[401]")
}

func TestAPublicSuffixIsRejectedAsTheCookieDomain(t *testing.T) {
	for domain, want := range map[string]bool{"duckdns.org": true, "me.duckdns.org": false} {
		s := newSite(t, `routes: [{name: wiki, hosts: [wiki.me.duckdns.org], upstream: up,
  auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true, cookie_domain: `+domain+`}}]}]`)
		if got := fmt.Sprint(s.feature.Lacks(s.Table.CompiledRoutes())); strings.Contains(got, "public suffix") != want {
			t.Errorf("%s: got %s", domain, got)
		}
	}
}

func TestTheLoginPathFindsTheRouteBehindAProxyThatEndsTLS(t *testing.T) {
	const other = `- {name: all, upstream: up, match: [{path: /other}], auth: [{login: {issuer: ISSUER, client_id: other, anyone: true}}]}`
	const wiki = `- {name: wiki, upstream: up, match: [{path: /wiki}], auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true}}]`
	for _, routes := range []string{
		wiki + ", listeners: [https]}",
		wiki + "}\n- {name: to-https, listeners: [http], precedence: 1, redirect: {scheme: https}}",
	} {
		s := newSite(t, "routes:\n"+other+"\n"+routes)
		location := s.Get("/.meshgw/login?rd=/wiki", "X-Forwarded-Proto: https").Header.Get("Location")
		if !strings.Contains(location, "client_id=wiki") {
			t.Errorf("%s\nleads to %s", routes, location)
		}
	}
}
