package login_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

const openWiki = `routes: [{name: wiki, upstream: up, auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true, headers: {x-user: email, x-groups: groups}}}]}]`

// newSiteWithUserInfo returns a site whose provider has the groups only at its UserInfo endpoint.
func newSiteWithUserInfo(t *testing.T, routes string) *site {
	t.Helper()
	s := newSite(t, routes)
	s.change(func() {
		s.userInfo["groups"] = s.claims["groups"]
		delete(s.claims, "groups")
	})
	return s
}

func TestANewAnswerOfUserInfoReplacesItsClaims(t *testing.T) {
	for _, lacksIDToken := range []bool{false, true} {
		s := newSiteWithUserInfo(t, wiki)
		s.change(func() { s.refreshesLackIDToken = lacksIDToken })
		s.open("/", 200, "ann")
		s.pass(6 * time.Minute)
		s.expect("/", 200, "ann")
		s.change(func() { delete(s.userInfo, "groups") })
		s.pass(6 * time.Minute)
		s.expect("/", 403, "lacks the claim groups")
	}
}

func TestAFailureOfUserInfoKeepsNoOldGroups(t *testing.T) {
	for routes, want := range map[string]int{wiki: 401, openWiki: 200} {
		s := newSiteWithUserInfo(t, routes)
		s.open("/", 200, "ann")
		s.answer("/userinfo", 503, "")
		s.pass(6 * time.Minute)
		if body := s.send(http.MethodGet, "/", want, "").Body; strings.Contains(body, "staff") {
			t.Errorf("the application got %s", body)
		}
		if got := s.problems(); !strings.Contains(got, "UserInfo endpoint failed") {
			t.Errorf("the status says %q", got)
		}
		s.change(func() { s.override = nil })
		s.pass(6 * time.Minute)
		s.expect("/", 200, "ann")
		s.expectCalls("authorization_code", 1)
	}
}

func TestAFailureOfUserInfoFailsOnlyALoginThatRequiresItsClaims(t *testing.T) {
	s := newSiteWithUserInfo(t, `routes:
- {name: wiki, upstream: up, auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true, headers: {x-user: email, x-groups: groups}}}]}
- {name: admin, upstream: up, match: [{path: /admin}], auth: [{login: {issuer: ISSUER, client_id: wiki, require: {groups: [staff]}}}]}`)
	s.set("email_verified", true)
	s.answer("/userinfo", 500, "")
	s.open("/", 200, "user=ann@example.com. groups=.")
	s.open("/admin", 502, "UserInfo endpoint failed")
	s.expect("/", 200, "ann")
}

func TestARefreshThatOmitsClaimsKeepsTheUsersNames(t *testing.T) {
	for routes, want := range map[string]int{wiki: 401, openWiki: 200} {
		s := newSite(t, routes)
		s.open("/", 200, "ann")
		all := s.claims
		s.change(func() { s.claims = map[string]any{"sub": "ann"} })
		s.pass(6 * time.Minute)
		s.expect("/", want, "")
		s.change(func() { s.claims = all })
		s.open("/", 200, "user=ann@example.com.")
		s.logOut(`{"user": "ann@example.com"}`)
		s.expect("/", 401, "")
	}
}

func TestAnOperatorCanNameAUserByAFormerAddress(t *testing.T) {
	s := newSite(t, wiki)
	s.open("/", 200, "ann")
	s.set("email", "new@example.com")
	s.pass(6 * time.Minute)
	s.expect("/", 200, "user=new@example.com.")
	s.logOut(`{"user": "ann@example.com"}`)
	s.expect("/", 401, "")
}

func TestAnUnverifiedAddressIsNotUsedUnlessTheRouteAllowsIt(t *testing.T) {
	const route = `routes: [{name: wiki, upstream: up, request_headers: {set: {x-groups: "${claim.email}"}},
  auth: [{login: {issuer: ISSUER, client_id: wiki, headers: {x-user: email}, %s}}]}]`
	for name, mark := range map[string]func(*site){
		"in the ID token": func(s *site) { s.claims["email_verified"] = false },
		"as a string":     func(s *site) { s.claims["email_verified"] = "false" },
		"in UserInfo":     func(s *site) { s.userInfo["email_verified"] = false },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, fmt.Sprintf(route, "anyone: true"))
			s.open("/", 200, "user=ann@example.com. groups=ann@example.com.")
			s.change(func() { mark(s) })
			s.pass(6 * time.Minute)
			s.expect("/", 200, "user=. groups=.")
			for _, keys := range []string{"require: {email: [ann@example.com]}", "email_domains: [example.com]"} {
				s.forgetCookies()
				s.apply(fmt.Sprintf(route, keys))
				s.open("/", 403, "allow_unverified_email")
				s.apply(fmt.Sprintf(route, keys+", allow_unverified_email: true"))
				s.expect("/", 200, "user=ann@example.com.")
			}
		})
	}
}

func TestEmailDomainsAdmitOnlyTheirAddresses(t *testing.T) {
	s := newSite(t, wikiWith(`email_domains: [example.com, "*.example.org"]`))
	for address, want := range map[string]int{
		"a@example.com": 200, "a@EXAMPLE.com": 200, "a@eu.example.org": 200,
		"a@example.org": 403, "a@eu.example.com": 403, "a@badexample.com": 403, "a@badexample.org": 403, "a@example.com.other.test": 403,
		"a@other.test@example.com": 403, "example.com": 403,
	} {
		t.Log(address)
		s.forgetCookies()
		s.set("email", address)
		s.open("/", want, "")
	}
	s.forgetCookies()
	s.set("email", "a@example.com")
	s.set("groups", []string{"guests"})
	s.open("/", 403, "the claim groups")
}

func TestTheApplicationGetsTheCurrentAccessTokenIfTheRouteSaysSo(t *testing.T) {
	s := newSite(t, wiki)
	s.open("/", 200, "authorization=.")
	s.apply(wikiWith("access_token_header: Authorization"))
	s.expect("/", 401, "") // the cookie has no access token yet
	s.open("/", 200, "authorization=Bearer a2.")
	s.pass(280 * time.Second) // shortly before the token expires
	s.expect("/", 200, "authorization=Bearer a3.", "Authorization", "Bearer forged")
}

func TestTheAccessLogNamesTheUser(t *testing.T) {
	s := newSite(t, wiki)
	s.set("groups", []string{"guests"})
	s.open("/", 403, "")
	poll.Until(t, "the log has the user", func() bool { return s.log.has(`"user":"ann@example.com"`) })
}

func TestAnOutageOfUserInfoAdmitsNoAddressThatItMayCallUnverified(t *testing.T) {
	s := newSite(t, `routes:
- {name: wiki, upstream: up, auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true}}]}
- {name: staff, upstream: up, match: [{path: /staff}], auth: [{login: {issuer: ISSUER, client_id: wiki, email_domains: [example.com]}}]}`)
	s.answer("/userinfo", 503, "")
	s.open("/", 200, "")
	s.open("/staff", 502, "UserInfo endpoint failed")
	s.pass(6 * time.Minute)
	s.expect("/staff", 401, "")

	s.change(func() { s.override = nil })
	s.pass(6 * time.Minute)
	s.expect("/staff", 200, "")
	s.answer("/userinfo", 503, "")
	s.pass(6 * time.Minute)
	s.expect("/staff", 200, "") // the endpoint has already answered about this address

	for _, status := range []int{200, 404} { // a proxy in front of the endpoint may answer with any status
		s.forgetCookies()
		s.answer("/userinfo", status, "<h1>Maintenance</h1>")
		s.open("/staff", 502, "UserInfo endpoint failed")
	}

	s.forgetCookies()
	s.answer("/userinfo", 401, "") // an endpoint that does not accept the access token will never answer
	s.open("/staff", 200, "")
}

func TestUserInfoMayGiveItsClaimsUnusualTypes(t *testing.T) {
	for verified, want := range map[any]int{nil: 200, 1: 200, "True": 200, 0: 403, "False": 403} {
		s := newSite(t, wikiWith("email_domains: [example.com]"))
		s.change(func() {
			s.userInfo = map[string]any{"email_verified": verified, "profile": map[string]any{"team": "web"}}
		})
		s.open("/", want, "")
	}
}

func TestASignedAnswerOfUserInfoNeedsAValidSignature(t *testing.T) {
	s := newSiteWithUserInfo(t, wiki)
	s.change(func() { s.signsUserInfo = true })
	s.open("/", 200, "ann")

	s.forgetCookies()
	s.change(func() {
		s.override = func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path != "/userinfo" {
				return false
			}
			encode := base64.RawURLEncoding.EncodeToString
			w.Header().Set("Content-Type", "application/jwt")
			fmt.Fprintf(w, "%s.%s.%s", encode([]byte(`{"alg":"EdDSA"}`)), encode([]byte(`{"sub":"ann","groups":["staff"]}`)), encode(make([]byte, 64)))
			return true
		}
	})
	s.open("/", 502, "the signed response cannot be verified")
}

func TestUserInfoMustDescribeTheUserOfTheIDToken(t *testing.T) {
	s := newSiteWithUserInfo(t, wiki)
	s.change(func() { s.userInfo["sub"] = "bob" })
	s.open("/", 502, "describes another user")
}

func TestStatus500IsAnOutageWhateverItsErrorCode(t *testing.T) {
	for _, code := range []string{"invalid_request", "invalid_grant", "server_error"} {
		s := newSite(t, wiki)
		s.open("/", 200, "ann")
		s.answer("/token", 500, `{"error": "`+code+`"}`)
		s.pass(6 * time.Minute)
		s.expect("/", 200, "ann")
		s.pass(time.Hour)
		s.expect("/", 503, "")
	}
}

func TestTheApplicationGetsAnAddressOnlyOnceUserInfoHasAnswered(t *testing.T) {
	const route = `routes: [{name: wiki, upstream: up, request_headers: {set: {x-groups: "${claim.email}"}},
  auth: [{login: {issuer: ISSUER, client_id: wiki, anyone: true, headers: {x-user: email}, allow_unverified_email: %t}}]}]`
	const with, without = "user=ann@example.com. groups=ann@example.com.", "user=. groups=."
	for isVerified, want := range map[bool]string{true: with, false: without} {
		s := newSite(t, fmt.Sprintf(route, false))
		s.change(func() { s.userInfo["email_verified"] = isVerified })
		s.answer("/userinfo", 503, "")
		s.open("/", 200, without)
		s.apply(fmt.Sprintf(route, true))
		s.expect("/", 200, with)
		s.apply(fmt.Sprintf(route, false))
		s.pass(6 * time.Minute)
		s.expect("/", 200, without)
		s.change(func() { s.override = nil })
		s.pass(6 * time.Minute)
		s.expect("/", 200, want)
	}
}

func TestAnAddressThatUserInfoHasVerifiedOutlastsItsOutage(t *testing.T) {
	s := newSite(t, wikiWith("email_domains: [example.com]"))
	s.change(func() { s.userInfo["email_verified"] = true })
	s.open("/", 200, "user=ann@example.com.")
	s.answer("/userinfo", 503, "")
	for range 2 {
		s.pass(6 * time.Minute)
		s.expect("/", 200, "user=ann@example.com.")
	}
}

func TestAUserWithoutGroupsIsDeniedIfUserInfoRejectsTheAccessToken(t *testing.T) {
	s := newSite(t, wiki)
	s.change(func() { delete(s.claims, "groups") })
	s.answer("/userinfo", 401, "")
	s.open("/", 403, "lacks the claim groups")
}

func TestAClaimThatIsAnObjectIsNotCalledMissing(t *testing.T) {
	s := newSite(t, wiki)
	s.set("groups", map[string]any{"staff": false})
	s.open("/", 403, "has an object in the claim groups")
	s.forgetCookies()
	s.set("groups", map[string]any{"staff": map[string]any{"id": "7"}})
	s.open("/", 200, "ann")
}
