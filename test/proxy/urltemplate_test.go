package proxy_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache"
	"github.com/meshgw/meshgw/test/proxytest"
)

// startRewriting starts a gateway with one route, whose service responds with the host, target and Destination that it got.
func startRewriting(t *testing.T, keys string, features ...proxytest.Constructor) *proxytest.Gateway {
	t.Helper()
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		_, _ = fmt.Fprint(w, strings.TrimSpace(r.Host+r.RequestURI+" "+r.Header.Get("Destination")))
	})
	routes := `{upstreams: [{name: app, endpoints: ["${SERVICE}"]}], routes: [{name: app, ` + keys + `}]}`
	return proxytest.Start(t, proxytest.Config{Routes: routes, Service: service}, features...)
}

func TestRewritesAndRedirectsFillInTheirTemplates(t *testing.T) {
	t.Parallel()
	const (
		byOrg     = `upstream: app, rewrite: {path_format: "/orgs/${request.header.x-org}${request.path}"}`
		withUser  = `upstream: app, rewrite: {query: "user=${request.header.x-org}&${request.query}"}`
		toArticle = `redirect: {path_format: "/articles/${request.query.id}", query: ""}`
	)
	for name, tt := range map[string]struct{ keys, target, org, want string }{
		"a new query":                {`upstream: app, rewrite: {query: "a=1"}`, "/p?b=2", "", "200 a.test:81/p?a=1"},
		"no query":                   {`upstream: app, rewrite: {query: ""}`, "/p?b=2", "", "200 a.test:81/p"},
		"a query with a prefix":      {`upstream: app, match: [{path_prefix: /v1}], rewrite: {path_prefix: /, query: v=1}`, "/v1/p", "", "200 a.test:81/p?v=1"},
		"a group in the query":       {`upstream: app, match: [{path_regex: "/u/(.*)"}], rewrite: {path: /u.php, query: "id=$1"}`, "/u/7&x=1", "", "200 a.test:81/u.php?id=7%26x%3D1"},
		"the client's query as well": {withUser, "/p?b=%20&c", "ann", "200 a.test:81/p?user=ann&b=%20&c"},
		"an empty client's query":    {withUser, "/p", "ann", "200 a.test:81/p?user=ann"},
		"a value adds no parameter":  {withUser, "/p", "a&admin=1 #", "200 a.test:81/p?user=a%26admin%3D1%20%23"},
		"the route's parameter wins": {withUser, "/p?user=e&%75SER=e&user[]=e&a=1;user=e&users=2", "ann", "200 a.test:81/p?user=ann&users=2"},
		"a segment":                  {byOrg, "/a%3Bb/c?q", "x y?;", "200 a.test:81/orgs/x%20y%3F%3B/a%3Bb/c?q"},
		"a group and a value":        {`upstream: app, match: [{path_regex: "/u/(.*)"}], rewrite: {path_format: "/${request.header.x-org}/$1"}`, "/u/a/b", "x", "200 a.test:81/x/a/b"},
		"an empty segment":           {byOrg, "/a", "", "400"},
		"a dot segment":              {byOrg, "/a", "..", "400"},
		"a hidden dot segment":       {byOrg, "/a", "..;", "400"},
		"an escaped dot segment":     {byOrg, "/a", "%2e%2e", "200 a.test:81/orgs/%252e%252e/a"},
		"two segments":               {byOrg, "/a", "x/y", "400"},
		"a host without its port":    {`upstream: app, rewrite: {host: "${request.host}"}`, "/p?q", "", "200 a.test/p?q"},
		"a host with a port":         {`upstream: app, rewrite: {host: "in.${request.host}:${request.port}"}`, "/p", "", "200 in.a.test:81/p"},
		"a parameter in the path":    {toArticle, "/a.php?id=7", "", "302 http://a.test:81/articles/7"},
		"a line break":               {toArticle, "/a.php?id=%0D%0Ax:1", "", "302 http://a.test:81/articles/%0D%0Ax%3A1"},
		"another host in the path":   {`redirect: {path_format: "/${request.query.to}"}`, "/?to=/b.test", "", "400"},
		"the old URL in the query":   {`redirect: {path: /login, query: "next=${request.uri}"}`, "/p?a=1&b", "", "302 http://a.test:81/login?next=%2Fp%3Fa%3D1%26b"},
		"a host from the route":      {`hosts: [a.test], redirect: {host: "www.${request.host}"}`, "/p?q", "", "302 http://www.a.test:81/p?q"},
		"only the query differs":     {`redirect: {query: "lang=en&${request.query}"}`, "/p?q", "", "302 http://a.test:81/p?lang=en&q"},
		"nothing differs":            {`redirect: {query: "lang=en&${request.query}"}`, "/p?lang=en&q", "", "508"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRewriting(t, tt.keys).Get(tt.target, "Host: a.test:81", "X-Org: "+tt.org)
			got := fmt.Sprint(r.Status)
			if r.Status < http.StatusBadRequest {
				got += " " + r.Header.Get("Location") + r.Body
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestATemplateAlsoAppliesToTheDestinationOfAMove(t *testing.T) {
	t.Parallel()
	gateway := startRewriting(t, `upstream: app, rewrite: {path_format: "/orgs/${request.header.x-org}${request.path}", query: a=1}`)
	got, err := gateway.Do(gateway.NewRequest("MOVE", "/old", nil, "Host: a.test", "X-Org: acme", "Destination: http://a.test/new"))
	if want := "a.test/orgs/acme/old?a=1 http://a.test/orgs/acme/new"; err != nil || got.Body != want {
		t.Errorf("got %q and the error %v, want %q", got.Body, err, want)
	}
}

func TestTheCacheKeepsRewrittenURLsApart(t *testing.T) {
	t.Parallel()
	withCache := func(host *feature.Host) feature.Feature { return cache.New(host, 1<<20) }
	gateway := startRewriting(t, `upstream: app, cache: {}, rewrite: {query: "org=${request.header.x-org}"}`, withCache)
	hits := 0
	for _, org := range []string{"a", "a", "a", "b", "b", "a"} {
		got := gateway.Get("/p", "Host: a.test", "X-Org: "+org)
		if want := "a.test/p?org=" + org; got.Body != want {
			t.Errorf("got %q, want %q", got.Body, want)
		}
		if strings.Contains(got.Header.Get("Cache-Status"), "hit") {
			hits++
		}
	}
	if hits == 0 {
		t.Error("no response came from the cache")
	}
}
