//go:build root

package e2e

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

func TestLoginWithAnOpenIDConnectProvider(t *testing.T) {
	s := startLoginSite(t)
	for _, step := range []struct {
		name string
		run  func(*loginSite)
	}{
		{"a browser logs in at three nodes and in two tabs, and logs out", logInWithABrowser},
		{"claims reach headers and limits", useClaims},
		{"twenty requests cause one refresh", refreshAtOnce},
		{"wrong answers of the provider are rejected", rejectWrongAnswers},
		{"the provider logs a user out by the back channel", logOutByBackChannel},
		{"opaque tokens are introspected", introspectTokens},
		{"status names a wrong client secret", reportWrongSecret},
		{"logins and logouts outlast a restart of all nodes", logOutAndRestart},
	} {
		t.Log(step.name) // not a subtest, because the steps share the nodes
		step.run(s)
	}
}

// reaches waits until a tab has loaded a page with a text. The page may be replaced meanwhile.
func (p *tab) reaches(text string) {
	p.t.Helper()
	eventually(p.t, "the tab shows "+text, func() error {
		got, err := chromedp.Run(p.ctx, chromedp.Evaluate[string]("document.body.innerText"))
		if err == nil && !strings.Contains(got, text) {
			err = fmt.Errorf("got %q", got)
		}
		return err
	})
}

// sessionCookie returns the Cookie header of a tab's login.
func (p *tab) sessionCookie() (header string) {
	p.t.Helper()
	p.run(func(ctx context.Context, t *chromedp.Target) (chromedp.Void, error) {
		result, err := cdp.Call(ctx, t, network.GetCookies, network.GetCookiesParams{})
		for _, c := range result.Cookies {
			if strings.HasPrefix(c.Name, "__Host-meshgw-login-") && c.HTTPOnly && c.Secure {
				header += c.Name + "=" + c.Value + "; "
			}
		}
		return chromedp.Void{}, err
	})
	return header
}

func logInWithABrowser(s *loginSite) {
	t := s.t
	browser := startBrowser(t, chromedp.IgnoreCertErrors)
	first := openTab(browser, t, s.origin+"/first?a=1", 800, 600)
	second := openTab(browser, t, s.origin+"/second", 800, 600) // both logins are in progress now
	for path, p := range map[string]*tab{"/first?a=1": first, "/second": second} {
		is[string](p, "document.querySelector('#user').value = 'ann'")
		p.press("#login")
		p.reaches(path + " user=[ann@example.com] groups=staff,dev cookies=.")
	}
	cookie := second.sessionCookie()
	if err := s.allAnswer(cookie, 200); err != nil {
		t.Fatal(err)
	}

	first.run(chromedp.Navigate(s.origin + "/.meshgw/logout"))
	eventually(t, "all nodes reject a copy of the cookie", func() error { return s.allAnswer(cookie, 401) })
	first.press("#yes")
	first.reaches("/bye user=[]")

	s.mu.Lock()
	s.served = nil
	s.mu.Unlock()
	first.run(chromedp.Navigate(s.origin + "/again"))
	is[string](first, "document.querySelector('#user').value = 'bob'") // the provider asks again
	first.press("#login")
	first.reaches("/again user=[bob@example.com]")
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := strings.Join(s.served, " "); got != "a b c" {
		t.Errorf("the redirect, the callback and the page were served by %q, want one node for each", got)
	}
}

func useClaims(s *loginSite) {
	a, ann, bob := s.nodes[0], s.cookieOf("ann"), s.cookieOf("bob")
	s.expect("a forged header", s.ask(a, "/page", "Cookie", "x=1; "+ann+"; y=2", "X-User", "root"), 200, "user=[ann@example.com] groups=staff,dev cookies=x=1; y=2.")
	s.expect("a route without login", s.ask(a, "/bye", "Cookie", ann), 200, "cookies=.")
	s.expect("a script without a login", s.ask(a, "/page", "Accept", "text/html", "Sec-Fetch-Mode", "cors"), 401, "requires a login")
	s.expect("ann's first request", s.ask(a, "/limited", "Cookie", ann), 200, "")
	s.expect("ann's second request", s.ask(a, "/limited", "Cookie", ann), 429, "")
	s.expect("bob's first request", s.ask(a, "/limited", "Cookie", bob), 200, "")
	s.expect("a user of another group", s.newVisitor().logIn("eve", "/page"), 403, "the claim groups")
	s.says(a, 0, []string{"routes", "explain", "GET", "http://gw.example.com/.meshgw/logout"}, "the gateway answers /.meshgw/logout itself")
	s.says(a, 0, []string{"trace", s.newVisitor().logIn("eve", "/.meshgw/callback").header.Get("X-Request-Id")}, "login_failed")
}

func refreshAtOnce(s *loginSite) {
	s.control(`{"ttl": 1}`)
	v := s.newVisitor()
	v.logIn("ann", "/page")
	// The node started the token's lifetime of one second before it responded, so the token has expired by this time.
	// The test cannot poll for the expiry, because the first request after the expiry would refresh the token.
	expires := time.Now().Add(time.Second)
	before, cookie := s.control(`{"ttl": 3600}`), v.cookie()
	time.Sleep(time.Until(expires))
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			got := s.ask(s.nodes[i%3], "/page", "Cookie", cookie)
			s.expect("a request with an expired token", got, 200, "ann@example.com")
			if got.header.Get("Set-Cookie") == "" {
				s.t.Error("the response has no new cookie")
			}
		})
	}
	all.Wait()
	if after := s.control("{}"); after.Refreshes != before.Refreshes+1 || after.Refused != 0 {
		s.t.Errorf("the provider saw %d refreshes and refused %d, want 1 and 0", after.Refreshes-before.Refreshes, after.Refused)
	}
}

func rejectWrongAnswers(s *loginSite) {
	rejected := func(what string, v *visitor, status int, text string) {
		s.t.Helper()
		s.expect(what, v.logIn("ann", "/page"), status, text)
		if v.cookie() != "" {
			s.t.Errorf("%s: the browser got a session", what)
		}
	}
	for claims, want := range map[string]string{
		`{"nonce": "other"}`:                         "nonce",
		`{"iss": "http://127.0.0.1/other"}`:          "different provider",
		`{"aud": "other"}`:                           "expected audience",
		`{"aud": ["wiki", "other"], "azp": "other"}`: "azp",
		`{"exp": 1700000000}`:                        "expired",
		`{"otherKey": true}`:                         "signature",
	} {
		s.control(`{"tamper": ` + claims + `}`)
		rejected(claims, s.newVisitor(), 502, want)
	}
	s.control(`{"tamper": {}}`)
	s.cookieOf("ann") // signing a token again does not spoil it
	s.control(`{"tamper": null}`)
	for name, want := range map[string]string{"state": "state does not match", "iss": "another issuer", "code": "invalid_grant"} {
		v := s.newVisitor()
		v.edit = func(callback *url.URL) {
			query := callback.Query()
			query.Set(name, query.Get(name)+"x")
			callback.RawQuery = query.Encode()
		}
		rejected("a wrong "+name, v, 400, want)
	}
	for _, path := range []string{"//other.test/x", "///other.test", "/page?rd=https://other.test/"} {
		s.expect("the return address "+path, s.newVisitor().logIn("ann", path), 200, "ann@example.com") // logIn stops at another host
	}
}

func logOutByBackChannel(s *loginSite) {
	v, otherDevice := s.newVisitor(), s.cookieOf("dora")
	v.logIn("dora", "/page")
	s.control(`{"logouts": []}`)
	_, form, _ := strings.Cut(s.send(v.client, http.MethodGet, s.issuer+"/session/end", "").body, `name="xsrf" value="`)
	xsrf, _, _ := strings.Cut(form, `"`)
	const formType = "application/x-www-form-urlencoded"
	s.send(v.client, http.MethodPost, s.issuer+"/session/end/confirm", "logout=yes&xsrf="+xsrf, "Content-Type", formType)
	logouts := s.control("{}").Logouts
	if len(logouts) != 1 {
		s.t.Fatalf("the provider made %d back-channel requests, want 1", len(logouts))
	}
	deliver := func(body string) answerOf {
		return s.send(s.newVisitor().client, http.MethodPost, s.origin+"/.meshgw/backchannel", body, "Content-Type", formType)
	}
	s.expect("a logout token with a wrong signature", deliver(logouts[0][:len(logouts[0])-8]+"AAAAAAAA"), 400, "signature")
	if err := s.allAnswer(v.cookie(), 200); err != nil {
		s.t.Error(err)
	}
	s.expect("the logout token", deliver(logouts[0]), 200, "")
	eventually(s.t, "all nodes reject the cookie", func() error { return s.allAnswer(v.cookie(), 401) })
	if err := s.allAnswer(otherDevice, 200); err != nil {
		s.t.Errorf("the user's other session: %v", err)
	}
}

func introspectTokens(s *loginSite) {
	s.cookieOf("ann")
	tokens := s.control("{}")
	with := func(token string) answerOf { return s.ask(s.nodes[1], "/api", "Authorization", "Bearer "+token) }
	s.expect("an access token", with(tokens.AccessToken), 200, "user=[ann]")
	s.expect("a refresh token", with(tokens.RefreshToken), 401, "access token")
	s.expect("no token", s.ask(s.nodes[1], "/api"), 401, "requires credentials")
	s.send(http.DefaultClient, http.MethodPost, s.issuer+"/token/revocation", "token="+tokens.AccessToken, "Content-Type", "application/x-www-form-urlencoded",
		"Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("wiki:"+url.QueryEscape(clientSecret))))
	s.expect("a revoked token", with(tokens.AccessToken), 401, "not active")
}

func reportWrongSecret(s *loginSite) {
	a := s.nodes[0]
	put := func(secret string) {
		s.run("meshgw", "secret", "put", "wiki-client", s.save("secret", []byte(secret)), "--admin", a.listen.Admin)
	}
	put("wrong")
	s.expect("a token", s.ask(a, "/api", "Authorization", "Bearer any"), 503, "meshgw status")
	for _, command := range []string{"status", "doctor"} {
		if out, _ := s.try("meshgw", command, "--admin", a.listen.Admin); !strings.Contains(out, "check client_id and client_secret") {
			s.t.Errorf("%s does not name the cause:\n%s", command, out)
		}
	}
	put(clientSecret)
	for _, p := range s.nodes {
		eventually(s.t, p.name+" has the right secret", func() error {
			if got := s.ask(p, "/api", "Authorization", "Bearer any"); got.status != 401 {
				return fmt.Errorf("got %+v", got)
			}
			return nil
		})
	}
	if out, err := s.try("meshgw", "secret", "remove", "wiki-client", "--admin", a.listen.Admin); err == nil || !strings.Contains(out, "is in use") {
		s.t.Errorf("removing the secret: got %v and %s", err, out)
	}
}

func logOutAndRestart(s *loginSite) {
	byCommand, byBrowser, stays := s.cookieOf("carl"), s.cookieOf("ann"), s.cookieOf("bob")
	s.says(s.nodes[1], 0, []string{"logout", "Carl@example.com"}, "have ended on 3 nodes")
	if err := s.allAnswer(byCommand, 401); err != nil { // without waiting, because the command waits for all nodes
		s.t.Error(err)
	}
	s.ask(s.nodes[0], "/.meshgw/logout", "Cookie", byBrowser)
	for _, p := range s.nodes {
		p.kill()
	}
	s.startNodes()
	for cookie, status := range map[string]int{byCommand: 401, byBrowser: 401, stays: 200, s.cookieOf("carl"): 200} {
		if err := s.allAnswer(cookie, status); err != nil {
			s.t.Error(err)
		}
	}
	s.says(s.nodes[2], 0, []string{"logout", "--all"}, "all logins of all users have ended on 3 nodes")
	if err := s.allAnswer(stays, 401); err != nil {
		s.t.Error(err)
	}
}
