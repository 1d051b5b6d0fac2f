package admit_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/test/poll"
)

const teamsToken = `{jwt: {secret: "secret:a.key", issuer: "https://id.test", algorithms: HS256}}`

func TestBothTheAreaAndTheRouteGuardARequest(t *testing.T) {
	p := startPlatform(t, `
teams:
- name: a
  uses: [upstream/api, upstream/side]
  areas:
  - {path_prefixes: /keyed, auth: {api_key: {}}, plans: pro}
  - {path_prefixes: /office, allow: 10.0.0.0/8}
  - {path_prefixes: /open}
routes:
- {name: a.keyed, team: a, match: {path: /keyed}, auth: `+teamsToken+`, upstream: api, error_pages: {upstream: side}}
- {name: a.office, team: a, match: {path: /office}, auth: `+teamsToken+`, upstream: api}
- {name: a.all, team: a, match: {path: /open}, gather: {name: part, path: /keyed, required: true}}`)
	p.expect(403, "", "/office", p.token(nil))
	p.expect(401, "", "/keyed", p.token(nil))
	p.expect(401, "", "/keyed", "X-API-Key: key-acme")
	p.expect(502, "", "/open", p.token(nil))
	if got := p.received.String(); got != "" {
		t.Errorf("the team's upstreams got rejected requests: %s", got)
	}
	p.expect(200, "/keyed", "/keyed", "X-API-Key: key-acme", p.token(nil))
	p.expect(200, "/keyed", "/open", "X-API-Key: key-acme", p.token(nil))
}

func TestATeamsOwnIssuerIdentifiesNoTenant(t *testing.T) {
	p := startPlatform(t, `
tenants: {name: big, identify: {jwt_claim: {name: sub, value: ann}}}
teams:
- {name: a, areas: [{path_prefixes: /own, tenants: big}, {path_prefixes: /area, tenants: big, auth: `+teamsToken+`}]}
routes:
- {name: a.own, team: a, match: {path: /own}, auth: `+teamsToken+`, respond: {status: 200}}
- {name: a.area, team: a, match: {path: /area}, respond: {status: 200}}`)
	p.expect(200, "", "/area", p.token(nil))
	if got := p.Get("/own", p.token(nil)); got.Status == 200 {
		t.Error("the team's own token has made the client a tenant")
	}
}

func TestATeamsIdentityHeaderIsWithheldOnlyOnItsRoutes(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer service.Close()
	p := startPlatform(t, fmt.Sprintf(`
teams: {name: a, areas: {path_prefixes: /a}, uses: upstream/api, addresses: 127.0.0.1}
routes:
- {name: a.auth, team: a, match: {path: /a/auth}, auth: {forward: {url: %q, copy_headers: x-user}}, upstream: api}
- {name: a.open, team: a, match: {path: /a/open}, upstream: api}
- {name: site, upstream: api}`, service.URL))
	p.expect(200, "for eve,", "/site", "X-User: eve")
	p.expect(200, "for ,", "/a/open", "X-User: eve")
}

func TestAnAreaHasItsLoginAndMetadataWithoutAnyRoute(t *testing.T) {
	p := startPlatform(t, `
teams:
- name: a
  areas:
  - {hosts: app.test, auth: {login: {issuer: "${PROVIDER}", client_id: a, client_secret: b, anyone: true}}}
  - {hosts: api.test, auth: {jwt: {`+signed+`, audience: "https://api.test/mcp", resource_metadata: true}}}`)
	p.expect(200, "https://id.test", metadataPath+"/mcp", "Host: api.test")
	p.expect(404, "no_route", "/.meshgw/login", "Host: api.test")
	if got := p.Get("/.meshgw/login", "Host: app.test"); strings.Contains(got.Body, "no_route") {
		t.Errorf("the area has no login path: %s", got.Body)
	}
}

func TestATeamsOwnAuthServiceIdentifiesNoTenant(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("x-org", "big")
	}))
	defer service.Close()
	p := startPlatform(t, fmt.Sprintf(`
tenants: {name: big, identify: {header: x-org, value: big}}
teams:
- name: a
  addresses: 127.0.0.1
  areas:
  - {path_prefixes: /own, tenants: big}
  - {path_prefixes: /area, tenants: big, auth: &auth {forward: {url: %q, copy_headers: x-org}}}
routes:
- {name: a.own, team: a, match: {path: /own}, auth: *auth, respond: {status: 200}}
- {name: a.area, team: a, match: {path: /area}, respond: {status: 200}}`, service.URL),
		func(_ *platform, cfg *dataplane.Config) {
			cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		})
	p.expect(200, "", "/area")
	p.expect(200, "", "/own", "X-Org: big")
	if got := p.Get("/own"); got.Status == 200 {
		t.Error("the team's own auth service has made the client a tenant")
	}
}

func TestAnAreasLimitCountsTheUserOfTheArea(t *testing.T) {
	p := startPlatform(t, `
limits:
- {name: per-user, key: "claim:sub", rate: 2/h, scope: node}
- {name: a.per-token, team: a, key: "claim:sub", rate: 1/h, scope: node}
teams:
- name: a
  areas: {limits: per-user, auth: {login: {issuer: "${PROVIDER}", client_id: site, anyone: true}}}
routes:
- {name: a.all, team: a, auth: `+teamsToken+`, limits: a.per-token, respond: {status: 200}}`,
		func(_ *platform, cfg *dataplane.Config) {
			cfg.Limiter = &limiter{engine: quota.New(0, quota.Config{Self: 1, Incarnation: 1})}
		})
	cookie, _ := p.logIn("/")
	p.expect(200, "", "/", cookie, p.token(claims{"sub": "one"}))
	p.expect(200, "", "/", cookie, p.token(claims{"sub": "two"}))
	p.expect(429, "", "/", cookie, p.token(claims{"sub": "three"}))
}

func TestATeamsAPIKeyCannotReplaceTheTenantOfTheArea(t *testing.T) {
	p := startPlatform(t, `
teams: {name: a, areas: {auth: {api_key: {}}, plans: pro}}
routes: {name: a.all, team: a, auth: {api_key: {header: x-second}}, respond: {status: 200}}`)
	p.expect(200, "", "/", "X-API-Key: key-acme", "X-Second: key-acme")
	p.expect(403, "tenants", "/", "X-API-Key: key-acme", "X-Second: key-globex")
}

func TestATeamsRequestHeadersDoNotReachTheAuthServiceOfTheArea(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(r.URL.Query().Get("trust")) != "10.0.0.1" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer service.Close()
	for _, header := range []string{"x-forwarded-for", "x-forwarded-host", "ssl-client-subject-dn"} {
		p := startPlatform(t, fmt.Sprintf(`
teams:
- name: a
  addresses: 127.0.0.1
  uses: upstream/api
  areas: [{path_prefixes: /own}, {path_prefixes: /area, auth: &auth {forward: {url: "%s/?trust=%s"}}}]
routes:
- {name: a.area, team: a, match: {path: /area}, upstream: api, request_headers: &edit {set: {%[2]s: 10.0.0.1}}}
- {name: a.own, team: a, match: {path: /own}, auth: *auth, upstream: api, request_headers: *edit}`,
			service.URL, header))
		p.expect(200, "", "/own")
		p.expect(403, "", "/area")
	}
}

func TestTheLogNamesTheUserOfTheArea(t *testing.T) {
	p := startPlatform(t, `
teams: {name: a, areas: {auth: {login: {issuer: "${PROVIDER}", client_id: site, anyone: true}}}}
routes: {name: a.all, team: a, auth: `+teamsToken+`, respond: {status: 200}}`)
	cookie, _ := p.logIn("/")
	p.expect(200, "", "/both", cookie, p.token(claims{"sub": "eve"}))
	poll.Until(t, "the request is logged", func() bool { return strings.Contains(p.log.String(), "/both") })
	for line := range strings.Lines(p.log.String()) {
		if strings.Contains(line, "/both") && !strings.Contains(line, `"user":"ann`) {
			t.Errorf("the log has %s", line)
		}
	}
}

func TestAnAreasIdentityHeaderIsWithheldOnAllRoutesToTheTeamsUpstreams(t *testing.T) {
	p := startPlatform(t, `
upstreams:
- {name: api, endpoints: ["${SERVICE}"]}
- {name: a.own, team: a, endpoints: ["${SERVICE}"]}
teams:
- name: a
  addresses: 127.0.0.1
  uses: upstream/api
  areas: {path_prefixes: /a, auth: {forward: {url: "${SERVICE}", copy_headers: x-user}}}
- {name: b, areas: {path_prefixes: /b}, uses: [upstream/api, upstream/a.own]}
routes:
- {name: b.api, team: b, match: {path: /b/api}, upstream: api}
- {name: b.own, team: b, match: {path: /b/own}, upstream: a.own}
- {name: site, upstream: api}`)
	for _, path := range []string{"/site", "/b/api", "/b/own"} {
		p.expect(200, "for ,", path, "X-User: eve")
	}
}
