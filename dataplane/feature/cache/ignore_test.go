package cache_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/cachespec"
	"github.com/meshgw/meshgw/test/poll"
)

const website = `"upstream": "a", "cache": {"default_ttl": "1m", "ignore_cookies": ["_ga", "_ga_*"], "ignore_query": ["utm_*", "gclid"]}`

// echo responds with the target and the cookies that the service has received.
func echo(w http.ResponseWriter, r *http.Request) {
	w.Header()["Vary"] = r.Header["Vary-By"]
	_, _ = fmt.Fprint(w, r.RequestURI, " ", r.Header["Cookie"], r.Header.Get("Copy"))
}

func TestIgnoredCookiesAndParametersReachNeitherTheKeyNorTheUpstream(t *testing.T) {
	g := start(t, website+`, "request_headers": {"set": {"copy": "${request.query}"}}, "response_headers": {"set": {"asked": "${request.query}"}}`, echo)
	first := g.expect("fwd=miss; stored", "/a?utm_source=mail&page=2&%67clid", "Cookie: _ga=1; _ga_X=2", "Cookie: _ga=3", "Vary-By: Cookie")
	equal(t, "what the upstream got", first.body, "/a?page=2 []page=2")
	equal(t, "query in response_headers of a miss", first.header.Get("Asked"), "utm_source=mail&page=2&%67clid")
	second := g.expect("hit", "/a?page=2&utm_medium=x", "Cookie: _ga=4")
	equal(t, "query in response_headers of a hit", second.header.Get("Asked"), "page=2&utm_medium=x")
	g.expect("hit", "/a?page=2")
	equal(t, "other cookies", g.expect("fwd=miss", "/a?page=2", "Cookie: _ga=1; _gat=2; id=3").body, "/a?page=2 [_gat=2; id=3]page=2")

	equal(t, "only ignored parameters", g.expect("fwd=miss", "/b?utm_source=mail").body, "/b []")
	g.expect("hit", "/b")
	equal(t, "a POST", g.send("POST", "/b?gclid=1", "Cookie: _ga=1").body, "/b?gclid=1 [_ga=1]gclid=1")
	g.expect("fwd=miss", "/b")
	g.purge(api.PurgeRequest{URLs: []string{"/b?utm_campaign=spring"}})
	g.expect("fwd=miss", "/b")
}

func TestABackgroundRefreshSendsNothingThatIsIgnored(t *testing.T) {
	g := start(t, website, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=0, stale-while-revalidate=60")
		echo(w, r)
	})
	g.expect("fwd=miss; stored", "/a")
	poll.Until(t, "the response is refreshed", func() bool {
		a := g.expect("hit", "/a?gclid=1", "Cookie: _ga=1")
		equal(t, "body", a.body, "/a []")
		return a.header.Get("Fetch") != "1"
	})
}

func TestOnlyCookiesThatReachTheUpstreamMakeARequestPrivate(t *testing.T) {
	const cached = `"upstream": "a", "cache": {"default_ttl": "1m"}, "request_headers": `
	g := start(t, plain, echo)
	for _, c := range []struct{ edit, header, want string }{
		{`{"remove": ["Cookie"]}`, "Cookie: id=1", "hit"},
		{`{"set": {"cookie": "same=for-all"}}`, "Cookie: id=1", "hit"},
		{`{"add": {"cookie": "same=for-all"}}`, "Cookie: id=1", "fwd=miss"},
		{`{"remove": ["cookie"], "set": {"copy": "${request.header.Cookie}"}}`, "Cookie: id=1", "fwd=miss"},
		{`{"remove": ["authorization"]}`, "Authorization: Bearer ann", "fwd=miss"},
	} {
		g.route(cached + c.edit)
		g.expect("fwd=miss", "/", c.header)
		g.expect(c.want, "/", c.header)
	}
}

func TestTheStickyCookieDoesNotMakeARequestPrivate(t *testing.T) {
	g := start(t, `"upstream": "sticky", "cache": {"default_ttl": "1m"}`, echo)
	cookie, _, _ := strings.Cut(g.expect("fwd=miss; stored", "/").header.Get("Set-Cookie"), ";")
	g.expect("hit", "/", "Cookie: "+cookie)
	g.expect("fwd=miss", "/", "Cookie: "+cookie+"; session=ann")
	g.expect("fwd=miss", "/", "Cookie: at=a-value-of-the-service")
}

func TestTheStickyCookieWithTheDefaultNameDoesNotMakeARequestPrivate(t *testing.T) {
	g := start(t, `"upstream": "sticky-by-default", "cache": {"default_ttl": "1m"}`, echo)
	cookie, _, _ := strings.Cut(g.expect("fwd=miss; stored", "/").header.Get("Set-Cookie"), ";")
	g.expect("hit", "/", "Cookie: "+cookie)
	g.expect("fwd=miss", "/", "Cookie: "+cookie+"; meshgw-sticky-12345678=of-another-gateway")
}

func TestARouteCanIgnoreTheCacheControlOfClients(t *testing.T) {
	g := start(t, `"upstream": "a", "cache": {"ignore_client_cache_control": true}`, with(oneMinute))
	g.expect("fwd=miss", "/")
	for _, line := range []string{"Cache-Control: no-cache", "Cache-Control: max-age=0", "Cache-Control: no-store", "Pragma: no-cache"} {
		g.expect("hit", "/", line)
	}
}

func TestMistakesInTheIgnoredNamesAreRejected(t *testing.T) {
	for field, cache := range map[string]cachespec.Cache{
		"cache.ignore_query[1]":   {IgnoreQuery: []string{"utm_*", "^utm_.*"}},
		"cache.ignore_query[0]":   {IgnoreQuery: []string{"a,b"}},
		"cache.ignore_cookies[0]": {IgnoreCookies: []string{"sess*"}, Per: []string{"cookie:session"}},
		"cache.ignore_cookies":    {IgnoreCookies: make([]string, 65)},
	} {
		errs := routetable.ValidateObject(&routetable.Route{Name: "shop", Upstream: "a", Cache: &cache}).Errors()
		if len(errs) != 1 || !strings.HasSuffix(errs[0].Path, field) {
			t.Errorf("%+v: got %v, want an error at %s", cache, errs, field)
		}
	}
}
