package login_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestTheClientSecretIsSentInTheBodyIfTheProviderRefusesTheHeader(t *testing.T) {
	for status, body := range map[int]string{401: `{"error": "invalid_client"}`, 400: `{"error": "invalid_request"}`, 403: ""} {
		s := newSite(t, `routes: [{name: wiki, upstream: up, auth: [
  {introspect: {issuer: ISSUER, client_id: wiki, client_secret: "a+b", anyone: true, allow_untyped_tokens: true}},
  {login: {issuer: ISSUER, client_id: wiki, client_secret: "a+b", anyone: true}}]}]`)
		s.change(func() {
			s.override = func(w http.ResponseWriter, r *http.Request) bool {
				isRefused := r.Method == http.MethodPost && r.PostFormValue("client_secret") != "a+b"
				if isRefused {
					s.calls["refused"]++
					w.WriteHeader(status)
					fmt.Fprint(w, body)
				}
				return isRefused
			}
		})
		s.open("/", 200, "")
		s.pass(6 * time.Minute)
		s.expect("/", 200, "")
		s.expectCalls("refused", 1)
		s.forgetCookies()
		s.expect("/", 200, "", "Authorization", "Bearer good")
		s.expect("/", 401, "not active", "Authorization", "Bearer bad")
		s.expectCalls("refused", 2)
	}
}

func TestAnAnswerNeedsTheIssuerThatTheProviderPromises(t *testing.T) {
	s := newSite(t, "")
	s.change(func() { s.metadata["authorization_response_iss_parameter_supported"] = true })
	s.apply(wiki)
	s.open("/", 400, "lacks the parameter iss")
	s.open(s.step(s.step("/"))+"&iss="+s.issuer, 200, "ann")
}

func TestMaxAgeIsCheckedAgainstTheTimeOfAuthentication(t *testing.T) {
	s := newSite(t, wikiWith("parameters: {max_age: 300}"))
	s.open("/", 502, "lacks the claim auth_time")
	s.set("auth_time", s.now().Add(-time.Hour).Unix())
	s.open("/", 403, "older than max_age")
	s.set("auth_time", s.now().Add(-4*time.Minute).Unix())
	callback := s.step(s.step("/"))
	s.pass(10 * time.Minute) // on the provider's consent page
	s.open(callback, 200, "ann")
}

func TestARouteCanNameADiscoveryURLAndItsCA(t *testing.T) {
	s := newSite(t, "")
	internal := httptest.NewTLSServer(s.provider)
	t.Cleanup(internal.Close)
	s.change(func() {
		for member, path := range map[string]string{
			"authorization_endpoint": "/auth", "token_endpoint": "/token", "jwks_uri": "/keys", "introspection_endpoint": "/introspect", "userinfo_endpoint": "/userinfo",
		} {
			s.metadata[member] = internal.URL + path
		}
	})
	s.browser.Transport = internal.Client().Transport
	discovery := fmt.Sprintf("discovery_url: %q", internal.URL+"/.well-known/openid-configuration")
	s.apply(wikiWith(discovery))
	s.open("/", 503, "discovery document")
	want := "unknown authority"
	if runtime.GOOS == "darwin" {
		want = "x509: " // macOS verifies the certificate itself, and its errors have other words
	}
	if got := s.missing(); !strings.Contains(got, want) {
		t.Errorf("the status says %q", got)
	}

	file := filepath.Join(t.TempDir(), "ca.pem")
	s.apply(wikiWith(discovery + ", ca: " + file))
	if got := s.feature.Lacks(s.Table.CompiledRoutes()); len(got) != 1 || got[0].Field != "auth.login.ca" {
		t.Errorf("a missing file is reported as %+v", got)
	}
	s.apply("")
	s.check(os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: internal.Certificate().Raw}), 0o600))
	s.apply(wikiWith(discovery + ", ca: " + file))
	s.open("/", 200, "ann")

	s.apply(wiki)
	s.expect("/", 401, "") // another discovery document could have vouched for any user
	s.apply(wikiWith(discovery + `, client_secret: "secret:bound"`))
	if got := s.missing(); !strings.Contains(got, "discovery_url names another server") {
		t.Errorf("a secret of the issuer would be sent to another server: the status says %q", got)
	}
}

func TestIntrospectionAcceptsUntypedTokensOnlyIfTheRouteAllowsThem(t *testing.T) {
	const route = `routes: [{name: api, upstream: up, auth: [{introspect: {issuer: ISSUER, client_id: api, client_secret: s, cache: 0, %s}}]}]`
	for _, keys := range []string{"anyone: true", "audience: api, require: {groups: [staff]}"} {
		s := newSite(t, fmt.Sprintf(route, keys))
		s.expect("/", 401, "allow_untyped_tokens", "Authorization", "Bearer good")
		s.apply(fmt.Sprintf(route, keys+", allow_untyped_tokens: true"))
		s.expect("/", 200, "", "Authorization", "Bearer good")
		s.expect("/", 401, "limit of 16 KiB", "Authorization", "Bearer "+strings.Repeat("a", 17<<10))
		s.set("token_type", "refresh_token")
		s.expect("/", 401, "not a bearer access token", "Authorization", "Bearer good")
	}
	s := newSite(t, fmt.Sprintf(route, "audience: api, anyone: true, allow_untyped_tokens: true"))
	s.set("aud", "other")
	s.expect("/", 401, "does not match", "Authorization", "Bearer good")
}
