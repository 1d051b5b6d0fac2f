package routetable_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

func oneRule(t *testing.T, r routetable.Route) *routetable.CompiledRoute {
	t.Helper()
	r.Name = "r"
	return compile(t, &routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "u", Endpoints: []routetable.Endpoint{{URL: "http://10.0.0.1"}}}},
		Routes:    []routetable.Route{r},
	}).CompiledRoutes()[0]
}

// The examples of ReplacePrefixMatch in the Gateway API.
func TestRewritePathFollowsGatewayAPI(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ path, prefix, replacement, want string }{
		{"/foo/bar", "/foo", "/xyz", "/xyz/bar"},
		{"/foo/bar", "/foo", "/xyz/", "/xyz/bar"},
		{"/foo/bar", "/foo/", "/xyz", "/xyz/bar"},
		{"/foo/bar", "/foo/", "/xyz/", "/xyz/bar"},
		{"/foo", "/foo", "/xyz", "/xyz"},
		{"/foo/", "/foo", "/xyz", "/xyz/"},
		{"/foo/bar", "/foo", "", "/bar"},
		{"/foo/", "/foo", "", "/"},
		{"/foo", "/foo", "", "/"},
		{"/foo/", "/foo", "/", "/"},
		{"/foo", "/foo", "/", "/"},
	} {
		route := routetable.Route{
			Name: "r", Upstream: "u", Match: []routetable.Match{{PathPrefix: c.prefix}},
			Rewrite: &routetable.Rewrite{PathPrefix: &c.replacement},
		}
		table := compile(t, &routetable.Spec{
			Upstreams: []routetable.Upstream{{Name: "u", Endpoints: []routetable.Endpoint{{URL: "http://10.0.0.1"}}}},
			Routes:    []routetable.Route{route},
		})
		hit, ok := table.Match(get("h", c.path))
		if !ok {
			t.Fatalf("%s does not match %s", c.path, c.prefix)
		}
		if got := hit.Rule.RewritePath(nil, []byte(c.path), hit.Prefix); string(got) != c.want {
			t.Errorf("%s, %s to %q: got %s, want %s", c.path, c.prefix, c.replacement, got, c.want)
		}
	}
}

func TestAPathNotMatchedByAPrefixIsKept(t *testing.T) {
	t.Parallel()
	r := oneRule(t, routetable.Route{
		Upstream: "u", Match: []routetable.Match{{PathPrefix: "/foo"}, {Path: "/bar"}}, Rewrite: &routetable.Rewrite{PathPrefix: new("/to")},
	})
	if got := r.RewritePath(nil, []byte("/bar"), -1); string(got) != "/bar" {
		t.Errorf("got %s", got)
	}
}

func TestGroupsOfThePatternFillTheTemplate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ pattern, template, path, want string }{
		{`/api/v([0-9]+)/(.*)`, "/$2/v$1", "/api/v2/users/7", "/users/7/v2"},
		{`/api(/.*)?`, "/inner/$1", "/api", "/inner/"},
		{`/api(/.*)?`, "/inner/$1", "/api/a", "/inner/a"}, // not /inner//a
		{`/api(/.*)?`, "/$1", "/api//%61", "/a"},          // as it was matched
		{`(?i)/Shop/(.*)`, "/$1$0$$1", "/sHOP/a%20b", "/a%20b$0$a%20b"},
		{`/caf(.)`, "/%7Ecafé/$1", "/cafe", "/~caf%C3%A9/e"},
		{`/img(.*)`, "/files/$1", "/img.png", "/files/.png"},
		{`/img(.*)`, "/files/$1", "/img../secret", ""}, // it would leave /files/
		{`/img(.*)`, "/files/$1", "/img./a", ""},
		{`/img(.*)`, "/files/$1", "/img%2Fa", ""},
	} {
		r := oneRule(t, routetable.Route{Upstream: "u", Match: []routetable.Match{{PathRegex: c.pattern}}, Rewrite: &routetable.Rewrite{PathTemplate: c.template}})
		got := ""
		if r.AcceptsPath([]byte(c.path)) {
			got = string(r.RewritePath([]byte("GET "), []byte(c.path), -1))[4:]
		}
		if got != c.want {
			t.Errorf("%s by %s to %s: got %q, want %q", c.path, c.pattern, c.template, got, c.want)
		}
	}
}

func TestRewritePathDoesNotAllocate(t *testing.T) {
	r := oneRule(t, routetable.Route{Upstream: "u", Rewrite: &routetable.Rewrite{PathPrefix: new("/to")}})
	dst, path := make([]byte, 0, 64), []byte("/from/here")
	if n := testing.AllocsPerRun(100, func() { dst = r.RewritePath(dst[:0], path, 0) }); n != 0 || string(dst) != "/to/from/here" {
		t.Errorf("got %s with %v allocations", dst, n)
	}
}

func TestLocation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		redirect routetable.Redirect
		from     routetable.Origin
		want     string
	}{
		{routetable.Redirect{Scheme: "https"}, routetable.Origin{Scheme: "http", Port: 8080}, "https://a.io/foo/bar?q=1"},
		{routetable.Redirect{Scheme: "https", Port: 8443}, routetable.Origin{Scheme: "http", Port: 80}, "https://a.io:8443/foo/bar?q=1"},
		{routetable.Redirect{Host: "b.io"}, routetable.Origin{Scheme: "http", Port: 8080}, "http://b.io:8080/foo/bar?q=1"},
		{routetable.Redirect{Host: "b.io"}, routetable.Origin{Scheme: "http", Port: 80}, "http://b.io/foo/bar?q=1"},
		{routetable.Redirect{Host: "b.io"}, routetable.Origin{Scheme: "https", Port: 443}, "https://b.io/foo/bar?q=1"},
		{routetable.Redirect{Port: 443}, routetable.Origin{Scheme: "http", Port: 80}, "http://a.io:443/foo/bar?q=1"},
		{routetable.Redirect{Path: "/new"}, routetable.Origin{Scheme: "http", Port: 80}, "http://a.io/new?q=1"},
		{routetable.Redirect{PathPrefix: new("/new")}, routetable.Origin{Scheme: "http", Port: 80}, "http://a.io/new/bar?q=1"},
		{routetable.Redirect{PathPrefix: new("")}, routetable.Origin{Scheme: "http", Port: 80}, "http://a.io/bar?q=1"},
	} {
		r := oneRule(t, routetable.Route{Match: []routetable.Match{{PathPrefix: "/foo"}}, Redirect: &c.redirect})
		c.from.Host, c.from.Path, c.from.Query, c.from.Prefix = []byte("a.io"), []byte("/foo/bar"), []byte("q=1"), 4
		if got := string(r.AppendLocation(nil, &c.from)); got != c.want {
			t.Errorf("%+v from %+v: got %s, want %s", c.redirect, c.from, got, c.want)
		}
		if r.Redirect.Status != 302 {
			t.Errorf("got status %d, want 302 by default", r.Redirect.Status)
		}
	}
}

func TestARedirectFillsItsTemplate(t *testing.T) {
	t.Parallel()
	r := oneRule(t, routetable.Route{Match: []routetable.Match{{PathRegex: "/(?:old|new)/(.*)"}}, Redirect: &routetable.Redirect{PathTemplate: "/new/$1"}})
	from := routetable.Origin{Scheme: "https", Host: []byte("a.io"), Port: 443, Path: []byte("/old/a/b"), Query: []byte("q=1"), Prefix: -1}
	if got := string(r.AppendLocation(nil, &from)); got != "https://a.io/new/a/b?q=1" || r.LeadsBack(&from) {
		t.Errorf("got %s", got)
	}
	from.Path = []byte("/new/a")
	if !r.LeadsBack(&from) {
		t.Error("the redirect to the same path is not recognized as a loop")
	}
	if problems := routetable.ValidateObject(&routetable.Route{Name: "a", Redirect: &routetable.Redirect{PathTemplate: "/new/$1"}}).Errors(); len(problems) != 1 || problems[0].Path != "redirect.path_template" {
		t.Errorf("without path_regex: got %v", problems)
	}
}
