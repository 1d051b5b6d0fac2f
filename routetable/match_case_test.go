package routetable_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func decodeRoutes(t rapid.TB, routes string) *routefile.File {
	t.Helper()
	file, err := routefile.Decode(nil, tabletest.File(twoUpstreams+"routes:\n"+routes))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// servedBy returns the name of the route that serves a request, as the data plane determines it, or the status.
func servedBy(table *routetable.Table, r routetable.Request) string {
	hit, ok := table.Match(&r)
	if !ok {
		return "404"
	}
	lookUp := table.ProtectedSpelling
	if bytes.Contains(r.Path, []byte(";")) || bytes.HasSuffix(r.Path, []byte("%0A")) {
		lookUp = table.ProtectedPath
	}
	switch path, canHandOver := lookUp(&r, hit.Rule); {
	case canHandOver:
		r.Path = path
		hit, _ = table.Match(&r)
	case path != nil:
		return "400"
	}
	return hit.Rule.Name
}

func requestOn(listener, host, path string) routetable.Request {
	listener, isAtProxy := strings.CutSuffix(listener, " behind TLS")
	return routetable.Request{Listener: listener, HTTPS: isAtProxy, Method: []byte("GET"), Host: []byte(host), Path: []byte(path)}
}

const (
	openSite   = "- {name: site, upstream: app}\n"
	keyedAdmin = "- {name: admin, upstream: app, auth: [{api_key: {}}], match: [{path_prefix: /admin}]}\n"
)

func guardFor(match string) string {
	return "- {name: guard, upstream: app, auth: [{api_key: {}}], " + match + "}\n"
}

func TestCaseDoesNotHideAGuard(t *testing.T) {
	t.Parallel()
	const httpsOnly = "listeners: [https], match: [{path_prefix: /admin}]"
	for _, c := range []struct {
		routes, listener string
		want             map[string]string
	}{
		{openSite + keyedAdmin + "- {name: health, upstream: app, match: [{path: /admin/health}]}", "http", map[string]string{
			"/ADMIN/users": "admin", "/Admin": "admin", "/ADMIN;x/users": "400", "/ADMIN%0A": "400", "/admin;ID=1": "admin",
			"/Administrator": "site", "/Blog;X": "site", "/ADMIN/HEALTH": "site", "/admin/HEALTH": "admin",
		}},
		{openSite + guardFor("match: [{path_prefix: /Billing}, {path: /café}]"), "http", map[string]string{"/billing/1": "guard", "/CAF%C3%A9": "guard"}},
		{openSite + guardFor("match: [{path_regex: '/users/[0-9]+/export'}, {path_regex: '/Ids/[^A-Z]+'}, {path_regex: '/[A-C]{2}'}]"), "http", map[string]string{
			"/users/7/EXPORT": "400", "/users/7/export/": "guard", "/users/7/EXPORT/": "400", "/USERS/7": "site", "/ids/abc": "400", "/ab": "400", "/xy": "site",
		}},
		{openSite + keyedAdmin + "- {name: a-page, upstream: app, match: [{path_prefix: /ADMIN}]}", "http", map[string]string{"/ADMIN/1": "a-page", "/Admin": "admin"}},
		{openSite + keyedAdmin + "- {name: z-page, upstream: app, match: [{path_prefix: /ADMIN}]}", "http", map[string]string{"/ADMIN/1": "z-page", "/Admin": "admin"}},
		{openSite + "- {name: closed, respond: {status: 404}, match: [{path_prefix: /metrics}]}", "http", map[string]string{"/METRICS": "400"}},
		{openSite + guardFor("rewrite: {path_prefix: /x}, match: [{path_prefix: /admin}]"), "http", map[string]string{"/ADMIN": "400"}},
		{
			"- {name: item, upstream: app, match: [{path_regex: '/items/[A-Z]+'}]}\n" + guardFor("match: [{path_prefix: /items/export}]"), "http",
			map[string]string{"/items/EXPORT": "guard", "/items/SOFA": "item"},
		},
		{
			"- {name: item, upstream: app, match: [{path_regex: '/items/[A-Z][A-Z0-9]{3,11}'}]}\n" + guardFor("match: [{path_regex: '/items/(ex|im)port'}]"), "http",
			map[string]string{"/items/EXPORT": "400", "/items/SOFA": "item"},
		},
		{
			"- {name: item, upstream: app, match: [{path_regex: '/shop/[A-Z]+'}]}\n" + guardFor("match: [{path_regex: '/[^/]+/settings'}]"), "http",
			map[string]string{"/shop/SETTINGS": "400", "/shop/SOFA": "item"},
		},
		{
			"- {name: page, upstream: app, match: [{path_regex: '/Admin/[0-9]+'}]}\n" + guardFor("match: [{path_regex: '/admin/.*'}]"), "http",
			map[string]string{"/Admin/1": "page"},
		},
		{keyedAdmin + "- {name: page, upstream: app, match: [{path_regex: '/Admin(/.*)?'}]}", "http", map[string]string{"/Admin/1": "page"}},
		{
			openSite + keyedAdmin + "- {name: short, upstream: other, match: [{path_regex: '/[A-Z]{5}'}]}", "http",
			map[string]string{"/Admin": "admin", "/ADMIN": "short", "/About": "site"},
		},
		{
			openSite + keyedAdmin + "- {name: reports, upstream: other, match: [{path_prefix: /admin/reports}, {path_prefix: /cdn}]}", "http",
			map[string]string{"/ADMIN/reports": "400", "/CDN": "site", "/admin;x/reports": "400", "/admin/reports/1;x": "reports", "/cdn;x": "site"},
		},
		{openSite + "- {name: keys, respond: {status: 404}, match: [{path_regex: '/.*[.]pem'}]}", "http", map[string]string{
			"/key.pem/": "400", "/KEY.PEM/": "400", "/key.pem/;x": "400", "/docs/": "site", "/": "site", "/key.pem": "keys",
		}},
		{openSite + guardFor("match: [{path_regex: '/admin/.*'}]"), "http", map[string]string{
			"/admin": "guard", "/ADMIN": "400", "/admin;x": "400", "/admins": "site", "/blog/": "site",
		}},
		{openSite + guardFor(`match: [{path_regex: '/v[0-9]+/(admin|ops)/.*'}, {path_regex: '.*/\.git/.*'}]`), "http", map[string]string{
			"/v1/ops": "guard", "/a/.git": "guard", "/ops": "site", "/v1": "site",
		}},
		{openSite + guardFor("match: [{path_regex: '/[^/]+/.*'}]"), "http", map[string]string{"/about": "site"}},
		{
			openSite + guardFor("match: [{path_regex: '/users/.*'}]") + "- {name: list, upstream: app, match: [{path: /users}]}", "http",
			map[string]string{"/users": "list"},
		},
		{"- {name: site, upstream: other}\n" + keyedAdmin, "http", map[string]string{"/ADMIN": "site"}},
		{"- {name: site, upstream: app, allow: [10.0.0.0/8]}\n" + keyedAdmin, "http", map[string]string{"/ADMIN": "400"}},
		{"- {name: site, upstream: app, auth: [{api_key: {}}]}\n" + keyedAdmin, "http", map[string]string{"/ADMIN": "site"}},
		{
			"- {name: site, upstream: app, match: [{path_prefix: /}, {path_prefix: /admin}]}\n" + guardFor("match: [{path_prefix: /admin, methods: [GET]}]"), "http",
			map[string]string{"/ADMIN": "guard"},
		},
		{
			"- {name: docs, upstream: app, match: [{path_prefix: /docs, exclude: [{path_prefix: /docs/Drafts}]}]}\n" + guardFor("hosts: ['*']"), "http",
			map[string]string{"/docs/drafts": "400", "/docs/DRAFTS": "400", "/docs/Drafts": "guard", "/docs/Intro": "docs"},
		},
		{openSite + guardFor(httpsOnly), "http behind TLS", map[string]string{"/ADMIN": "guard"}},
		{
			openSite + guardFor(httpsOnly) + "- {name: up, listeners: [http], match: [{path_prefix: /admin}], redirect: {scheme: https}}", "http",
			map[string]string{"/ADMIN": "400", "/admin": "up", "/Blog": "site"},
		},
		{
			"- {name: site, upstream: app, listeners: [https]}\n- {name: plain, listeners: [http], respond: {status: 403}}", "http behind TLS",
			map[string]string{"/Blog": "site"},
		},
	} {
		table := compile(t, decodeRoutes(t, c.routes).Spec)
		for path, want := range c.want {
			if got := servedBy(table, requestOn(c.listener, "a.test", path)); got != want {
				t.Errorf("%s on %s got %s, want %s, with\n%s", path, c.listener, got, want, c.routes)
			}
		}
	}
}

func TestAnEndingDoesNotHideAGuardOrALimit(t *testing.T) {
	t.Parallel()
	const files = "- {name: site, files: {dir: /srv}}\n"
	for routes, paths := range map[string]map[string]string{
		openSite + keyedAdmin + "- {name: style, upstream: app, match: {path_prefix: /admin.css}}": {
			"/admin.json": "admin", "/admin.json/": "admin", "/admin.html.gz": "admin", "/Admin.json": "400", "/admin.json;x": "400",
			"/admin.css": "style", "/admin.css/": "style", "/admin-guide.html": "site", "/admin.d/x": "site",
		},
		openSite + guardFor("match: [{path: /metrics}, {path: /users/}, {path: /setup.php}]"): {
			"/metrics/": "guard", "/metrics/x": "site", "/users": "guard", "/users.json": "guard", "/setup.php/x/y": "guard",
		},
		openSite + guardFor("match: [{path_regex: '/users/.*'}, {path_regex: '/orders/[0-9]+/'}, {path_regex: '/up/[^/]+'}]"): {
			"/users.json": "guard", "/orders/7": "guard", "/orders/7.json": "guard", "/up/a.php/x": "guard", "/up/a/x": "site",
		},
		openSite + "- {name: login, upstream: app, limits: slow, match: {path: /login}}\nlimits: [{name: slow, rate: 1/s}]": {
			"/LOGIN": "login", "/login/": "login", "/login.json": "login", "/logins": "site",
		},
		files + "- {name: inner, files: {dir: /srv/}, allow: 10.0.0.0/8, match: {path: /internal}}": {
			"/internal.html": "400", "/internal/": "400", "/index.html": "site",
		},
		files + "- {name: maps, respond: {status: 404}, match: {path_regex: '.*[.]map'}}": {"/app.js.map.gz": "400", "/app.js.gz": "site"},
		"- {name: site, upstream: other}\n" + keyedAdmin:                                  {"/admin.json": "site"},
	} {
		table := compile(t, decodeRoutes(t, routes).Spec)
		for path, want := range paths {
			if got := servedBy(table, requestOn("http", "a.test", path)); got != want {
				t.Errorf("%s got %s, want %s, with\n%s", path, got, want, routes)
			}
		}
	}
}

func TestTheFrontControllerOfPHPDoesNotHideAGuardOrALimit(t *testing.T) {
	t.Parallel()
	openBelow := func(prefix string) string {
		return "- {name: open, upstream: app, match: {path_prefix: " + prefix + "}}\n"
	}
	for routes, paths := range map[string]map[string]string{
		openSite + keyedAdmin + openBelow("/admin/health"): {
			"/index.php/admin": "admin", "/index.phpadmin": "admin", "/INDEX.PHP/admin/users/": "admin", "/index.php/admin.json": "admin",
			"/index.php/ADMIN": "400", "/index.php/admin;x": "400",
			"/index.php": "site", "/index.php/blog": "site", "/index.php/admin/health": "site", "/blog/index.php/admin": "site",
		},
		openSite + guardFor("match: [{path: /shop/orders}, {path_regex: '/users/[0-9]+/.*'}]"): {
			"/shop/index.php/orders": "guard", "/shop/index.php/orders/": "guard", "/index.php/users/7/": "guard", "/index.php/users/7": "site",
		},
		openSite + "- {name: login, upstream: app, limits: slow, match: {path: /login}}\nlimits: [{name: slow, rate: 1/s}]": {
			"/index.php/login": "login",
		},
		keyedAdmin + openBelow("/index.php"):               {"/index.php/admin": "admin", "/index.php/blog": "open"},
		keyedAdmin + openBelow("/index.php/admin/help"):    {"/index.php/admin/help/1": "open"},
		guardFor("hosts: ['*']") + openBelow("/index.php"): {"/index.php/s/1": "open"},
		"- {name: site, upstream: other}\n" + keyedAdmin:   {"/index.php/admin": "site"},
	} {
		table := compile(t, decodeRoutes(t, routes).Spec)
		for path, want := range paths {
			if got := servedBy(table, requestOn("http", "a.test", path)); got != want {
				t.Errorf("%s got %s, want %s, with\n%s", path, got, want, routes)
			}
		}
	}
}

func TestARecompiledTableIgnoresTheCaseOfItsNewRoutes(t *testing.T) {
	t.Parallel()
	all := decodeRoutes(t, keyedAdmin+guardFor("hosts: [a.test], match: [{path_prefix: /Billing}]")+openSite).Spec.Objects()
	admin, billing, site := all.Routes[0], all.Routes[1], all.Routes[2]
	table := new(routetable.Table)
	for _, step := range []struct {
		routes []*routetable.Route
		want   string
	}{
		{[]*routetable.Route{site}, "site site"},
		{[]*routetable.Route{admin, site}, "admin site"},
		{[]*routetable.Route{admin, billing, site}, "admin guard"},
		{[]*routetable.Route{billing, site}, "site guard"},
		{[]*routetable.Route{admin, site}, "admin site"},
	} {
		all.Routes = step.routes
		table = table.Recompile(all, crdt.Stamp{}, "")
		got := servedBy(table, requestOn("http", "a.test", "/ADMIN")) + " " + servedBy(table, requestOn("http", "a.test", "/billing"))
		if got != step.want {
			t.Errorf("got %s, want %s", got, step.want)
		}
	}
}

func TestIgnoringCaseDoesNotAllocate(t *testing.T) {
	table := compile(t, decodeRoutes(t, openSite+keyedAdmin+
		"- {name: shop, upstream: app, hosts: ['*.test'], match: [{path_prefix: /shop}]}\n"+
		guardFor("match: [{path_regex: '/Users/[0-9]+'}]")).Spec)
	for _, path := range []string{"/", "/Blog/ReadMe", "/SHOP/cart", "/admin/Users", "/Users/me", "/blog/", "/users", "/users/me.json"} {
		r := requestOn("http", "a.test", path)
		hit, _ := table.Match(&r)
		if n := testing.AllocsPerRun(100, func() { table.ProtectedSpelling(&r, hit.Rule) }); n > 0 {
			t.Errorf("%s takes %v allocations", path, n)
		}
	}
}

// drawSpelling returns a path that a lenient server reads as path.
func drawSpelling(t *rapid.T, path string) string {
	spelled := []byte(path)
	if rapid.IntRange(0, 3).Draw(t, "all capitals") == 0 {
		spelled = bytes.ToUpper(spelled)
	}
	for i, c := range spelled {
		if 'a' <= c && c <= 'z' && rapid.IntRange(0, 3).Draw(t, "capital") == 0 {
			spelled[i] = c - 'a' + 'A'
		}
	}
	segments := strings.Split(string(spelled), "/")
	if last := &segments[len(segments)-1]; *last != "" {
		*last += rapid.SampledFrom([]string{"", "", ".json", ".png", ".json/", ".js.gz"}).Draw(t, "suffix")
	}
	segments[1] += rapid.SampledFrom([]string{"", "", ";x", ";ID=1"}).Draw(t, "parameter")
	return strings.Join(segments, "/") + rapid.SampledFrom([]string{"", "", "", "%0A"}).Draw(t, "ending")
}

func TestATableIsRefusedOrNoSpellingGetsPastItsGuard(t *testing.T) {
	t.Parallel()
	accepted := 0
	rapid.Check(t, func(t *rapid.T) {
		draw := func(label string, choices ...string) string { return rapid.SampledFrom(choices).Draw(t, label) }
		drawPlace := func() string {
			return draw("hosts", "", "hosts: [a.test], ", "hosts: [a.test, b.test], ") + draw("listeners", "", "", "listeners: [https], ")
		}
		place := drawPlace()
		guardPlace := draw("place", place, place, drawPlace())
		guard := draw("guard", "auth: [{api_key: {}}]", "allow: [10.0.0.0/8]", "deny: [192.0.2.0/24]")
		match := draw("match", "path_prefix: /admin", "path_prefix: /Admin", "path_regex: '/admin(/.*)?'", "path_regex: '/[A-C]dmin(/.*)?'",
			"path_regex: '/[a-c]dmin(/.*)?'", "path_regex: /a.min", "path: /admin", "path_prefix: /admin*", "path_regex: ^/admin")
		routes := fmt.Sprintf("- {name: guard, %s%s%s, upstream: app, match: [{%s}]}\n",
			guardPlace, draw("precedence", "", "precedence: 1, "), guard, match)
		routes += "- {name: site, " + place + draw("other guard", "", "auth: [{api_key: {header: x-other}}], ") + "upstream: app}\n"
		routes += draw("rival", "", "",
			"- {name: images, "+place+"upstream: app, match: [{path_regex: '/.*[.]png'}]}\n",
			"- {name: images, "+drawPlace()+"upstream: app, match: [{path_regex: '/.*[.]png'}]}\n",
			"- {name: images, "+place+"upstream: app, match: [{path_regex: '/[A-Z]{5}'}]}\n",
			"- {name: images, "+place+"upstream: app, match: [{path_regex: '/[A-Z][A-Z0-9]{2,9}(/[A-Z]+)?'}]}\n",
			"- {name: reports, "+place+"upstream: other, match: [{path_prefix: /admin/users}]}\n",
			"- {name: before, "+guardPlace+"upstream: app, match: [{"+match+"}]}\n")
		routes += draw("redirect", "", "- {name: up, hosts: [a.test, b.test, c.test], precedence: 2, listeners: [http], redirect: {scheme: https}}\n")

		file := decodeRoutes(t, routes)
		if file.Validate().Err() != nil {
			return
		}
		accepted++
		table, _ := routetable.Compile(file.Spec)
		for range 20 {
			path := draw("path", "/admin", "/admin/", "/admin/users", "/admin/scan.png")
			if match == "path_regex: /a.min" || match == "path: /admin" {
				path = draw("path of the pattern", "/admin", "/admin/")
			}
			path = drawSpelling(t, path)
			r := requestOn(draw("listener", "http", "https", "http behind TLS"), draw("host", "a.test", "b.test", "c.test"), path)
			if got := servedBy(table, r); got == "site" || got == "images" || got == "before" {
				t.Fatalf("%s%s on %s (TLS at a proxy: %t) is served by %s, with\n%s", r.Host, path, r.Listener, r.HTTPS, got, routes)
			}
		}
	})
	if accepted == 0 {
		t.Error("every table was refused")
	}
}
