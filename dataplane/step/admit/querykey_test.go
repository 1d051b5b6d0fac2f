package admit_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/test/poll"
)

const queryRoutes = `
defaults:
  route: {plans: pro, auth: {api_key: {query: apikey}}, access_log: {request_headers: [referer]}}
routes:
  - {name: api, match: {path: /}, upstream: api, request_headers: {set: {x-tenant: "${tenant.name}"}}}
  - {name: header, match: {path: /header}, upstream: api, auth: {api_key: {}}}
  - {name: bearer, match: {path: /bearer}, upstream: api, auth: {api_key: {header: authorization, query: apikey}}}
  - {name: passed, match: {path: /passed}, upstream: api, auth: &passed {api_key: {query: apikey, pass_query: true}}}
  - {name: rewritten, match: {path: /rewritten}, upstream: api, auth: *passed, rewrite: {query: "v=2"}}
  - {name: public, hosts: passed.test, upstream: api, auth: *passed, cache: {}}
  - {name: shared, hosts: shared.test, upstream: api, cache: {}}
  - {name: parts, match: {path: /parts}, gather: [{name: a, path: /}, {name: b, path: /passed}]}
  - {name: mirrored, match: {path: /mirrored}, upstream: api, mirror: {upstream: side, percent: 100}}
  - {name: asked, match: {path: /asked}, upstream: api, satisfy: all, auth: [{forward: {url: "${SERVICE}"}}, {api_key: {query: apikey}}]}
  - {name: paged, match: {path_prefix: /paged}, upstream: api, error_pages: [{on: [400, 403], upstream: side}], plans: gold}
  - name: login
    match: {path: /login}
    upstream: api
    auth: [{api_key: {query: apikey}}, {login: {issuer: "${PROVIDER}", client_id: site, anyone: true}}]
`

func TestAKeyInTheQueryIdentifiesItsTenant(t *testing.T) {
	p := startPlatform(t, queryRoutes)
	p.expect(200, "/ for acme,", "/?apikey=key-acme")
	p.expect(200, "/?a=%2f+&&b for acme,", "/?a=%2f+&api%6Bey=key%2Dacme&&b")
	p.expect(200, "/?a for acme,", "/?a", "x-api-key: key-acme")
	p.expect(200, "/ for acme,", "/?apikey=key-acme", "x-api-key: key-acme")
	p.expect(200, "/bearer for", "/bearer?apikey=key-acme", "Authorization: Bearer key-acme")
	p.expect(401, "more than one", "/?apikey=key-acme&apikey=key-acme")
	p.expect(401, "more than one", "/?apikey=key-acme", "x-api-key: key-globex")
	p.expect(401, "not valid", "/?apikey")
	p.expect(401, "not valid", "/?apikey=%zz")
	p.expect(401, "requires credentials", "/?APIKEY=key-acme")
	p.expect(401, "requires credentials", "/header?apikey=key-acme")
	p.isIncomplete.Store(true)
	p.expect(503, "has not received", "/?apikey=unknown")
}

func TestPassQueryGivesTheUpstreamTheKey(t *testing.T) {
	p := startPlatform(t, queryRoutes)
	p.expect(200, "/passed?apikey=key-acme for", "/passed?apikey=key-acme")
	p.expect(200, "/passed?vsn=1&apikey=key-acme for", "/passed?apikey=key-acme&vsn=1")
	p.expect(200, "/passed for", "/passed", "x-api-key: key-acme")
	p.expect(200, "/rewritten?v=2&apikey=key-acme for", "/rewritten?apikey=key-acme&vsn=1")
}

func TestEachPartOfAGatheredResponseFollowsItsOwnRoute(t *testing.T) {
	p := startPlatform(t, queryRoutes)
	p.expect(200, "/?a=1 for acme,", "/parts?apikey=key-acme&a=1")
	p.expect(200, "apikey=key-acme for", "/parts?apikey=key-acme")
}

func TestAPartWithItsOwnQueryKeepsTheClientsKey(t *testing.T) {
	p := startPlatform(t, `
routes:
  - name: page
    match: {path: /page}
    gather: [{name: a, path: "/orders?user=7", required: true}, {name: b, path: "/news?count=5", required: true}]
  - {name: news, match: {path: /news}, upstream: api}
  - name: orders
    match: {path: /orders}
    upstream: api
    plans: pro
    auth: {api_key: {query: apikey}}
    request_headers: {set: {x-tenant: "${tenant.name}"}}`)
	p.expect(200, "/orders?user=7 for acme,", "/page?apikey=key-acme")
	p.expect(200, "/orders?user=7 for globex,", "/page?a=1&apikey=key-globex")
	p.expect(502, "status 401", "/page?apikey=key-wrong")
	p.expect(502, "status 401", "/page")
	if got := p.received.String(); strings.Contains(got, "apikey") {
		t.Errorf("a service got the key:\n%s", got)
	}
}

func TestTheKeyForOnePartDoesNotReachTheServiceOfAnother(t *testing.T) {
	p := startPlatform(t, `
routes:
  - {name: page, match: {path: /page}, gather: [{name: a, path: /news}, {name: b, path: /orders, required: true}]}
  - {name: open, match: {path: /open}, gather: [{name: a, path: /news}, {name: b, path: /missing}]}
  - {name: news, match: {path: /news}, upstream: api}
  - {name: orders, match: {path: /orders}, upstream: api, plans: pro, auth: {api_key: {query: key}}}`)
	p.expect(200, "/news for", "/page?key=key-acme")
	p.expect(200, "/news?a=1 for", "/page?key=key-acme&a=1")
	p.expect(200, "/news?key=title for", "/open?key=title") // no part reads this parameter as an API key
}

func TestTheCacheSharesResponsesUnlessTheUpstreamGetsTheKey(t *testing.T) {
	p := startPlatform(t, queryRoutes)
	p.expect(200, "number 1", "/public?apikey=key-acme", "Host: shared.test")
	p.expect(200, "number 1", "/public?apikey=key-globex", "Host: shared.test")
	for range 2 {
		p.expect(200, "key-acme for , number 2", "/public?apikey=key-acme", "Host: passed.test")
		p.expect(200, "key-globex for , number 3", "/public?apikey=key-globex", "Host: passed.test")
	}
}

func TestACacheByTheKeysHeaderSeparatesKeysInTheQuery(t *testing.T) {
	p := startPlatform(t, `
routes:
  - name: api
    upstream: api
    plans: pro
    auth: {api_key: {query: apikey}}
    cache: {per: "header:x-api-key"}
    request_headers: {set: {x-tenant: "${tenant.name}"}}`)
	for range 2 {
		p.expect(200, "for acme, number 1", "/public?apikey=key-acme")
		p.expect(200, "for globex, number 2", "/public?apikey=key-globex")
	}
}

func TestAKeyInTheQueryReachesNoOtherServiceAndNoLog(t *testing.T) {
	combined := func(p *platform, c *dataplane.Config) { c.AccessLog.Combined = &p.log }
	for format, p := range map[string]*platform{"JSON": startPlatform(t, queryRoutes), "combined": startPlatform(t, queryRoutes, combined)} {
		p.expect(200, "", "/mirrored?apikey=key-acme")
		poll.Until(t, "the mirror has its copy", func() bool { return strings.Count(p.received.String(), "/mirrored") == 2 })
		p.expect(200, "", "/asked?apikey=key-acme")
		p.expect(403, "number", "/paged?apikey=key-acme")
		p.expect(400, "number", "/paged/a%2Fb?apikey=key-acme") // matching itself rejects this request
		p.expect(404, "", "/nowhere?a=1&%61pikey=key-acme")
		p.expect(400, "", "/../malformed?apikey=key-acme")
		if _, page := p.logIn("/login?apikey=key-wrong&a=1"); !strings.HasSuffix(page, "/login?a=1") {
			t.Errorf("the login led back to %s, want the page without the key", page)
		}
		if got := p.received.String(); strings.Contains(got, "key-acme") {
			t.Errorf("a service got the key:\n%s", got)
		}
		p.expect(401, "", "/header", "Referer: https://app.test/page?apikey=key-acme&last=1")
		p.Stop()
		if log := p.log.String(); strings.Contains(log, "key-acme") || !strings.Contains(log, "/page?apikey=REDACTED&last=1") {
			t.Errorf("the %s log has the key, or lacks the masked Referer:\n%s", format, log)
		}
	}
}

func TestALimitByTheKeysHeaderCountsAKeyInTheQuery(t *testing.T) {
	withLimiter := func(_ *platform, c *dataplane.Config) {
		c.Limiter = &limiter{engine: quota.New(0, quota.Config{Self: 1, Incarnation: 1})}
	}
	p := startPlatform(t, `
limits: [{name: calls, key: "header:X-Api-Key", rate: 2/h, scope: node}]
routes: [{name: api, upstream: api, plans: pro, auth: {api_key: {query: apikey}}, limits: calls}]`, withLimiter)
	for _, key := range []string{"key-acme", "key-globex"} {
		p.expect(200, "", "/", "x-api-key: "+key)
		p.expect(200, "", "/?apikey="+key)
		p.expect(429, "", "/?apikey="+strings.Replace(key, "-", "%2D", 1))
		p.expect(429, "", "/", "x-api-key: "+key)
	}
}

func TestAResponseThatVariesByTheKeysHeaderSeparatesKeysInTheQuery(t *testing.T) {
	p := startPlatform(t, `
routes:
  - name: api
    upstream: api
    plans: pro
    auth: {api_key: {query: apikey}}
    cache: {}
    request_headers: {set: {x-tenant: "${tenant.name}"}}`)
	for range 2 {
		p.expect(200, "for acme, number 1", "/public?vary=X-Api-Key&apikey=key-acme")
		p.expect(200, "for globex, number 2", "/public?vary=X-Api-Key&apikey=key-globex")
	}
	p.expect(200, "number 3", "/public?vary=Accept&apikey=key-acme")
	p.expect(200, "number 3", "/public?vary=Accept&apikey=key-globex")
}

func TestConsistentHashingSeesAKeyInTheQuery(t *testing.T) {
	var endpoints []string
	for i := range 4 {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, i) }))
		t.Cleanup(server.Close)
		endpoints = append(endpoints, `"`+server.URL+`"`)
	}
	p := startPlatform(t, fmt.Sprintf(`
upstreams:
  - {name: header, endpoints: [%[1]s], balance: {policy: consistent_hash, hash: {header: X-Api-Key}}}
  - {name: query, endpoints: [%[1]s], balance: {policy: consistent_hash, hash: {query: apikey}}}
defaults: {route: {plans: pro, auth: {api_key: {query: apikey}}}}
routes:
  - {name: header, match: {path: /header}, upstream: header}
  - {name: query, match: {path: /query}, upstream: query}`, strings.Join(endpoints, ", ")))
	byHeader := p.expect(200, "", "/header", "x-api-key: key-acme").Body
	byQuery := p.expect(200, "", "/query?apikey=key-acme").Body
	for range 10 {
		p.expect(200, byHeader, "/header?apikey=key-acme")
		p.expect(200, byQuery, "/query?apikey=key-acme")
	}
}
