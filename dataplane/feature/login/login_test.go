package login_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

const wiki = `routes: [{name: wiki, upstream: up, auth: [{login: {issuer: ISSUER, client_id: wiki, require: {groups: [staff]}, headers: {x-user: email}}}]}]`

func TestALoginOutlastsAnOutageOfTheProviderForAnHour(t *testing.T) {
	s := newSite(t, wiki)
	s.open("/", 200, "user=ann@example.com.")
	s.fail("down")
	s.pass(6 * time.Minute)
	for range 3 {
		s.expect("/", 200, "ann")
	}
	s.expectCalls("refresh_token", 1)
	if got := s.problems(); !strings.Contains(got, "status 503") || s.missing() != "" {
		t.Errorf("the status says %q, and that the route lacks %q", got, s.missing())
	}
	s.pass(time.Hour)
	s.expect("/", 503, "has not confirmed this login")
	s.fail("")
	s.pass(time.Minute)
	s.expect("/", 200, "ann")
	if got := s.missing() + s.problems(); got != "" {
		t.Errorf("after the outage, the status says %q", got)
	}
}

func TestARefreshAppliesWhatTheProviderHasChanged(t *testing.T) {
	for _, c := range []struct {
		want   int
		change func(*site)
	}{
		{200, func(*site) {}},
		{200, func(s *site) { s.answer("/token", 503, `{"error": "temporarily_unavailable"}`) }},
		{200, func(s *site) { s.answer("/token", 429, "") }},
		{200, func(s *site) { s.answer("/token", 404, "404 page not found") }},
		{200, func(s *site) { s.answer("/token", 404, `{"error": "no_route"}`) }},
		{200, func(s *site) { s.answer("/token", 404, `{"error": "Not Found"}`) }},
		{200, func(s *site) { s.answer("/token", 405, "<h1>405 Not Allowed</h1>") }},
		{401, func(s *site) { s.answer("/token", 404, `{"error": "user_not_found"}`) }},
		{401, func(s *site) { s.answer("/token", 410, "") }},
		{401, func(s *site) { s.answer("/token", 422, `{"detail": "The user is disabled."}`) }},
		{200, func(s *site) { s.answer("/token", 302, "") }},
		{200, func(s *site) { s.answer("/token", 200, "<h1>Maintenance</h1>") }},
		{401, func(s *site) { s.answer("/token", 404, `{"error": "invalid_grant"}`) }},
		{200, func(s *site) { s.fail("invalid_client") }},
		{200, func(s *site) { s.fail("unauthorized_client") }},
		{401, func(s *site) { s.fail("temporarily_unavailable") }},
		{401, func(s *site) { s.answer("/token", 400, "") }},
		{401, func(s *site) { s.answer("/token", 401, `{"error": "token_inactive"}`) }},
		{401, func(s *site) { s.answer("/token", 200, `{"error": "bad_refresh_token"}`) }},
		{401, func(s *site) { s.answer("/token", 200, `{"access_token": "a", "id_token": "not.a.token"}`) }},
		{401, func(s *site) { s.set("sub", "bob") }},
		{401, func(s *site) { s.fail("invalid_grant") }},
		{401, func(s *site) { s.fail("invalid_request") }},
		{401, func(s *site) { s.fail("interaction_required") }},
		{403, func(s *site) { s.set("groups", []string{"guests"}) }},
		{200, func(s *site) { s.change(func() { s.refreshesLackIDToken = true; delete(s.claims, "groups") }) }},
		{403, func(s *site) { s.change(func() { s.refreshesLackIDToken, s.userInfo["groups"] = true, []string{} }) }},
	} {
		s, want := newSite(t, wiki), c.want
		s.open("/", 200, "ann")
		c.change(s)
		s.expect("/", 200, "ann")
		s.pass(6 * time.Minute)
		s.expect("/", want, "")
		s.expect("/", want, "")
		s.expectCalls("refresh_token", 1)
	}
}

func TestAClientThatMissedItsNewCookieCausesNoSecondRefresh(t *testing.T) {
	s := newSite(t, wiki)
	s.open("/", 200, "ann")
	old := s.cookies()[0].String()
	s.browser.Jar = nil
	s.pass(6 * time.Minute)
	s.expect("/", 200, "ann", "Cookie", old)
	s.pass(2 * time.Minute)
	s.expect("/", 200, "ann", "Cookie", old)
	s.expectCalls("refresh_token", 1)
}

func TestACookieIsBoundToItsHostAndLifetimeAndEndsWithALogout(t *testing.T) {
	s := newSite(t, wiki)
	s.open("/", 200, "ann")
	s.pass(12*time.Hour + time.Second)
	s.expect("/", 401, "")
	s.open("/", 200, "ann")
	cookie := s.cookies()[0].String()
	s.browser.Jar = nil
	s.expect("/", 200, "ann", "Cookie", cookie)
	s.expect("/", 401, "", "Cookie", cookie, "Host", "other.test")
	s.expect("/", 401, "", "Cookie", cookie[:len(cookie)-4]+"AAAA")
	s.expect("/.meshgw/logout", 200, "You are logged out", "Cookie", cookie)
	s.expect("/", 401, "", "Cookie", cookie)
}

func TestARouteThatNeedsANewClaimLogsTheUserInAgain(t *testing.T) {
	s := newSite(t, wiki)
	s.set("org", "acme")
	s.open("/", 200, "ann")
	s.apply("tenants: [{name: acme, identify: {jwt_claim: {name: org, value: acme}}}]\n" + strings.Replace(wiki, "upstream: up", "upstream: up, tenants: [acme]", 1))
	s.open("/", 200, "ann")
	s.apply(strings.Replace(wiki, "groups: [staff]", "email_verified: [true]", 1))
	s.open("/", 403, "lacks the claim email_verified")
	s.expectCalls("authorization_code", 3)
}

func TestALargeLoginIsSplitOrGetsAnError(t *testing.T) {
	s := newSite(t, wiki)
	for _, c := range []struct {
		groups, status, cookies int
		text                    string
	}{{240, 200, 2, "ann"}, {0, 200, 1, "ann"}, {1000, 502, 2, "fewer groups"}} {
		groups := []string{"staff"}
		for range c.groups {
			groups = append(groups, rand.Text())
		}
		s.set("groups", groups)
		s.pass(13 * time.Hour)
		s.open("/", c.status, c.text)
		if len(s.cookies()) != c.cookies {
			t.Errorf("%d groups: got %d cookies, want %d", c.groups, len(s.cookies()), c.cookies)
		}
	}
}

func TestABrowserKeepsABoundedNumberOfAttempts(t *testing.T) {
	s := newSite(t, wiki)
	s.browser.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	for range 10 {
		s.open("/", 302, "")
	}
	if got := len(s.cookies()); got != 6 {
		t.Errorf("got %d cookies, want 6", got)
	}
	for range 6 {
		s.open("/?q="+strings.Repeat("a", 1500), 302, "")
	}
	if got := len(s.cookies()); got != 2 {
		t.Errorf("got %d cookies for long addresses, want 2", got)
	}
}

func TestFailuresNameTheirCauseInsteadOfRedirecting(t *testing.T) {
	s := newSite(t, wiki)
	s.fail("invalid_client")
	s.open("/", 502, "check client_id and client_secret")
	s.fail("invalid_grant")
	s.open("/", 400, "for the redirect URI "+s.URL+"/.meshgw/callback")
	s.browser.Jar = nil
	s.open("/", 400, "may block cookies")
	s.fail("")
	for suffix, want := range map[string]string{"/": "set issuer to exactly that value", "/realm": "cannot be loaded: status 404"} {
		s.apply(strings.Replace(wiki, "ISSUER", `"`+s.issuer+suffix+`"`, 1))
		s.open("/", 503, "discovery document")
		if !strings.HasSuffix(s.missing(), want) {
			t.Errorf("the status says %q, want %q", s.missing(), want)
		}
	}
}

func TestARouteCannotSendKeysPasswordsOrTheSecretsOfOthers(t *testing.T) {
	s := newSite(t, wiki)
	for _, c := range []struct{ secret, program, issuer, url, want string }{
		{secret: "bound"},
		{secret: "bound", issuer: "/", url: s.issuer + "/introspect"},
		{secret: "bound", issuer: "/other", want: "is only for the issuer"},
		{secret: "bound", url: s.Service.URL, want: "url must have the scheme, host and port of the issuer"},
		{secret: "client", want: "store it with meshgw secret put --issuer " + s.issuer},
		{secret: "none", want: "has no secret"},
		{secret: "key", want: "one line"},
		{secret: "users", want: "password file"},
		{secret: "key-set", want: "JSON object"},
		{secret: "client", program: "k8s", want: "does not belong to k8s"},
	} {
		method := routetable.Auth{Login: &loginspec.Login{Issuer: s.issuer + c.issuer, ClientID: "wiki", ClientSecret: "secret:" + c.secret, Anyone: true}}
		if c.url != "" {
			method = routetable.Auth{Introspect: &loginspec.Introspect{Issuer: s.issuer + c.issuer, URL: c.url, ClientID: "wiki", ClientSecret: "secret:" + c.secret, Anyone: true}}
		}
		route := &routetable.Route{Name: "r", Respond: &routetable.Respond{Status: 200}, Auth: []routetable.Auth{method}}
		objects := routetable.Objects{Routes: []*routetable.Route{route}, ProgramOf: func(routetable.ID) string { return c.program }}
		table := new(routetable.Table).Recompile(objects, crdt.Stamp{}, "")
		if got := s.feature.Lacks(table.CompiledRoutes()); (len(got) == 0) != (c.want == "") || (len(got) > 0 && !strings.Contains(got[0].Detail, c.want)) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestAForcedRouteDoesNotSendTheSecretOfAnotherIssuer(t *testing.T) {
	s := newSite(t, `routes: [{name: api, upstream: up, auth: [{introspect: {issuer: "https://id.test", url: ISSUER, client_id: a, client_secret: "secret:bound", anyone: true}}]}]`)
	s.expect("/", 503, "cannot be asked", "Authorization", "Bearer good")
	s.expectCalls("/", 0)
}

func TestIntrospectionCachesOnlyActiveTokensAndChecksTheAnswer(t *testing.T) {
	s := newSite(t, `routes: [{name: api, upstream: up, auth: [{introspect: {
  issuer: ISSUER, client_id: api, client_secret: s, audience: api, require: {scope: [write]}, headers: {x-user: sub}}}]}]`)
	ask := func(token string, status int, text string) {
		t.Helper()
		s.expect("/", status, text, "Authorization", "Bearer "+token, "X-User", "root")
	}
	good := map[string]any{"aud": "api", "scope": "read write", "exp": s.now().Add(time.Hour).Unix(), "token_type": "Bearer", "iss": s.issuer}
	for claim, value := range good {
		s.set(claim, value)
	}
	for range 2 {
		ask("good", 200, "user=ann.")
		ask("bad", 401, "not active")
	}
	s.expectCalls("/introspect", 3)
	for _, c := range []struct {
		claim  string
		value  any
		status int
	}{{"aud", "other", 401}, {"iss", "other", 401}, {"exp", 1, 401}, {"token_type", "Refresh", 401}, {"scope", "read", 403}} {
		s.set(c.claim, c.value)
		s.pass(31 * time.Second)
		ask("good", c.status, "")
		s.set(c.claim, good[c.claim])
	}
	s.fail("down")
	s.pass(31 * time.Second)
	ask("good", 503, "cannot be asked")
}

func TestWrongSettingsAreRejected(t *testing.T) {
	for want, change := range map[string]func(*loginspec.Login){
		"login: say who may enter":    func(l *loginspec.Login) { l.Anyone = false },
		"anyone: cannot be combined":  func(l *loginspec.Login) { l.Require = map[string][]string{"groups": {"a"}} },
		"require.groups: expected":    func(l *loginspec.Login) { l.Anyone, l.Require = false, map[string][]string{"groups": {}} },
		"write https://id.test":       func(l *loginspec.Login) { l.Issuer += "/.well-known/openid-configuration" },
		"headers.Host: host cannot":   func(l *loginspec.Login) { l.Headers = map[string]string{"Host": "sub"} },
		"parameters.state: cannot":    func(l *loginspec.Login) { l.Parameters = map[string]string{"state": "a"} },
		"logout_url: expected":        func(l *loginspec.Login) { l.LogoutURL = "off" },
		"discovery_url: expected":     func(l *loginspec.Login) { l.DiscoveryURL = "id.test" },
		"cookie_domain: needs hosts":  func(l *loginspec.Login) { l.CookieDomain = "example.com" },
		"cookie cannot carry":         func(l *loginspec.Login) { l.AccessTokenHeader = "Cookie" },
		"combined with email_domains": func(l *loginspec.Login) { l.EmailDomains = []string{"example.com"} },
		"email_domains[0]: expected":  func(l *loginspec.Login) { l.Anyone, l.EmailDomains = false, []string{"@example.com"} },
		"lifetime: expected":          func(l *loginspec.Login) { l.Lifetime = values.Duration(721 * time.Hour) },
	} {
		l := &loginspec.Login{Issuer: "https://id.test", ClientID: "a", Anyone: true}
		change(l)
		got := routetable.ValidateObject(&routetable.Route{Name: "r", Respond: &routetable.Respond{Status: 200}, Auth: []routetable.Auth{{Login: l}}}).Errors()
		if len(got) != 1 || !strings.Contains(got[0].Path+": "+got[0].Message, want) {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}

func TestAPatternInRequireGetsAWarningWithAHint(t *testing.T) {
	for _, c := range []struct{ claim, value, want string }{
		{"email", "*@example.com", "use email_domains"},
		{"email", "@example.com", "use email_domains"},
		{"email", "example.com", "use email_domains"},
		{"groups", "team-*", "not a wildcard"},
		{"email", "ann@example.com", ""},
	} {
		l := &loginspec.Login{Issuer: "https://id.test", ClientID: "a", Require: map[string][]string{c.claim: {c.value}}}
		got := routetable.ValidateObject(&routetable.Route{Name: "r", Respond: &routetable.Respond{Status: 200}, Auth: []routetable.Auth{{Login: l}}})
		if len(got.Errors()) > 0 || (len(got) == 0) != (c.want == "") || (len(got) > 0 && !strings.Contains(got[0].Message, c.want)) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestOnlyTheUserOrTheSiteItselfCanAskForALogout(t *testing.T) {
	s := newSite(t, wiki)
	for _, c := range []struct {
		method, headers string
		logsOut         bool
	}{
		{"GET", "Sec-Fetch-Site cross-site Sec-Fetch-Mode navigate", false},
		{"POST", "Sec-Fetch-Site same-site Sec-Fetch-Mode navigate", false},
		{"GET", "Sec-Fetch-Site same-origin Sec-Fetch-Mode no-cors", false}, // an image
		{"GET", "Sec-Fetch-Site none Sec-Fetch-Mode navigate Sec-Purpose prefetch", false},
		{"GET", "Referer http://other.test/", false},
		{"POST", "Origin null", false},
		{"GET", "Sec-Fetch-Site same-origin Sec-Fetch-Mode navigate", true},
		{"GET", "Sec-Fetch-Site none Sec-Fetch-Mode navigate", true},
		{"POST", "Sec-Fetch-Site same-origin Sec-Fetch-Mode cors", true},
		{"POST", "Origin " + s.URL, true},
	} {
		t.Log(c)
		s.open("/", 200, "ann")
		if c.logsOut {
			s.send(c.method, "/.meshgw/logout", 200, "You are logged out", strings.Fields(c.headers)...)
			s.expect("/", 401, "")
		} else {
			s.send(c.method, "/.meshgw/logout", 403, `<form method="post">`, strings.Fields(c.headers)...)
			s.expect("/", 200, "ann")
		}
	}
}

func TestOneUserCannotFillTheListOfLogouts(t *testing.T) {
	s := newSite(t, wiki)
	s.pass(time.Until(time.Now().Truncate(time.Hour).Add(time.Hour))) // logouts are counted by the hour
	logInAndOut := func(times int) (listSize int) {
		for range times {
			s.open("/", 200, "ann")
			copied := s.cookies()[0].String()
			s.expect("/.meshgw/logout", 200, "")
			s.expect("/", 401, "", "Cookie", copied)
		}
		all, err := s.feature.States[1].State.Delta(newSite(t, wiki).feature.States[1].State.Digest())
		s.check(err)
		return len(all)
	}
	if before, after := logInAndOut(101), logInAndOut(3); after != before {
		t.Errorf("the list has grown from %d to %d bytes", before, after)
	}
}

func TestAUserWhoseRefreshesKeepFailingCanLogInAgain(t *testing.T) {
	s := newSite(t, wiki)
	s.open("/", 200, "ann")
	s.fail("down")
	s.pass(2 * time.Hour)
	s.expect("/", 503, "has not confirmed this login")
	s.fail("")
	s.open("/", 200, "ann")
	s.expectCalls("authorization_code", 2)
}

func TestRequestsDoNotWaitAgainForAProviderThatHangs(t *testing.T) {
	s := newSite(t, wiki)
	s.open("/", 200, "ann")
	s.fail("down")
	s.pass(6 * time.Minute)
	s.expect("/", 200, "ann")
	s.pass(time.Minute)
	s.browser.Timeout = 5 * time.Second            // half of the time that the gateway gives the provider
	s.change(func() { s.expect("/", 200, "ann") }) // the provider waits for the lock
}

func TestAnotherNodeRefreshesIfTheHomeNodeFails(t *testing.T) {
	s := newSite(t, wiki)
	s.open("/", 200, "ann")
	for i := range 3 {
		s.addNode(fmt.Sprint("other", i))
	}
	s.losesReply.Store(true)
	logins := 0
	for ; s.losesReply.Load(); logins++ { // until the home of a login is another node than "a"
		s.expect("/.meshgw/logout", 200, "")
		s.open("/", 200, "ann")
		s.pass(6 * time.Minute)
		s.expect("/", 200, "ann")
	}
	s.expectCalls("refresh_token", logins+1)
	s.pass(6 * time.Minute)
	s.expect("/", 200, "ann")
	s.expectCalls("refresh_token", logins+2)

	// A provider that accepts each token only once rejects the second node. The user then logs in again.
	s.fail("invalid_grant")
	s.pass(6 * time.Minute)
	s.expect("/", 401, "requires a login")
	s.fail("")
	s.open("/", 200, "ann")
}

func TestClaimsThatAreTooLargeToReadBackCauseNoRedirectLoop(t *testing.T) {
	s := newSite(t, wiki)
	s.set("groups", append(slices.Repeat([]string{strings.Repeat("ou=europe,", 10)}, 3000), "staff"))
	s.open("/", 502, "fewer groups")
}

func TestAnOperatorCanNameAUserByAClaimThatOnlyUserInfoHas(t *testing.T) {
	s := newSite(t, wiki)
	s.change(func() { s.userInfo["preferred_username"] = "annie" })
	s.open("/", 200, "ann")
	s.logOut(`{"user": "Annie"}`)
	s.expect("/", 401, "")
}

func TestLoggingOutAllUsersAlsoEndsCookiesThatAreDatedAhead(t *testing.T) {
	s := newSite(t, wiki)
	s.pass(time.Minute) // like a cookie that was forged with a stolen key
	s.open("/", 200, "ann")
	s.pass(-time.Minute)
	s.logOut(`{"all": true}`)
	s.expect("/", 401, "")
	s.open("/", 200, "ann")
}

func FuzzCookies(f *testing.F) {
	s := newSite(f, wiki)
	s.open("/", 200, "ann")
	valid := s.cookies()[0]
	s.browser.Jar = nil
	for _, value := range []string{"", ".", valid.Value[:40], valid.Value[1:], strings.Repeat("A", 3800) + "; " + strings.TrimSuffix(valid.Name, "0") + "1=A"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		if len(value) > 8000 || strings.Contains(value, valid.Value) || strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			return // the header would not be sent or accepted, or it has the valid cookie
		}
		s.t = t
		s.expect("/", 401, "requires a login", "Cookie", valid.Name+"="+value)
		// The value begins with the ID of the node's key, because the callback would wait for an unknown key.
		s.expect("/.meshgw/callback?code=c&state=s", 400, "login_failed", "Cookie", "meshgw-login-attempt-s="+valid.Value[:16]+value)
	})
}
