package main

import (
	"cmp"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/meshgw/meshgw/test/dockertest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
)

const (
	enable     = "traefik.enable=true"
	router     = "traefik.http.routers."
	middleware = "traefik.http.middlewares."
)

// startTraefikHost starts a host with the listener https. Its ACME server is a local server that issues nothing.
func startTraefikHost(t *testing.T, name string, seed *host) *host {
	t.Helper()
	acme := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(acme.Close)
	identity := pki.ForHosts(t, "shop.test", "safe.test")
	both := filepath.Join(t.TempDir(), "tls.pem")
	if err := os.WriteFile(both, append(identity.CertPEM(), identity.KeyPEM()...), 0o600); err != nil {
		t.Fatal(err)
	}
	return startHost(t, name, seed, "--https", "127.0.0.1:0", "--tls-cert", both, "--tls-key", both, "--acme-directory", acme.URL)
}

func TestTraefiksLabelsAreServed(t *testing.T) {
	t.Parallel()
	h := startTraefikHost(t, "a", nil)
	auth := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Remote-User", "ann")
		if r.Header.Get("Cookie") == "" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer auth.Close()
	hash, _ := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	password := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ann:secret"))

	h.up("web-1", enable, router+"web.rule=Host(`shop.test`) || Host(`www.shop.test`)", router+"web.entryPoints=web,websecure", router+"web.middlewares=www", router+"web.priority=1",
		middleware+`www.redirectregex.regex=^https?://www\.(.+)`, middleware+"www.redirectregex.replacement=https://${1}",
		middleware+"office.ipallowlist.sourcerange=192.0.2.0/24, 10.0.0.1", middleware+"guards.chain.middlewares=office@docker")
	h.up("api-1", enable, router+"api.rule=Host(`shop.test`) && PathPrefix(`/api`) && !Path(`/api/old`)", router+"api.middlewares=strip,add,head",
		middleware+"strip.stripprefix.prefixes=/api", middleware+"add.addprefix.prefix=/v2",
		middleware+"head.headers.customRequestHeaders.X-Mode=on", middleware+"head.headers.frameDeny=true")
	h.up("admin-1", enable, router+"admin.rule=PathPrefix(`/admin`)", router+"admin.priority=1000", router+"admin.middlewares=guards")
	h.up("post-1", enable, router+"post.rule=Host(`shop.test`) && Method(`POST`)")
	h.up("safe-1", enable, router+"safe.rule=Host(`safe.test`)", router+"safe.tls=true", router+"safe.middlewares=users",
		router+"plain.rule=Host(`safe.test`)", router+"plain.entrypoints=web", router+"plain.middlewares=https,unknown@file",
		middleware+"https.redirectscheme.scheme=https", middleware+"users.basicauth.users=ann:"+string(hash))
	h.up("sso-1", enable, router+"sso.rule=Host(`sso.test`)", router+"sso.middlewares=clean,sso",
		middleware+"clean.headers.customRequestHeaders.Remote-User=", middleware+"sso.forwardauth.maxResponseBodySize=8192",
		middleware+"sso.forwardauth.address="+auth.URL, middleware+"sso.forwardauth.authResponseHeaders=Remote-User")
	h.up("cloud-1", enable, router+"cloud.rule=Host(`cloud.test`)", router+"cloud.middlewares=dav,start,proxy",
		middleware+"dav.redirectregex.regex=http://(.*)/.well-known/(?:card|cal)dav", middleware+"dav.redirectregex.replacement=http://${1}/remote.php/dav",
		middleware+"start.redirectregex.regex=^http://([^/]+)/$", middleware+"start.redirectregex.replacement=http://$1/apps/",
		middleware+"proxy.headers.sslProxyHeaders.X-Forwarded-Proto=https", middleware+"proxy.headers.customRequestHeaders.Host=inner.test",
		middleware+"proxy.headers.customRequestHeaders.Connection=Upgrade")
	h.up("slow-1", enable, router+"slow.rule=Host(`slow.test`)", router+"slow.middlewares=rate",
		middleware+"rate.ratelimit.average=1", middleware+"rate.ratelimit.period=1h", middleware+"rate.ratelimit.burst=2")
	h.up("file-1", enable, router+"file.rule=Host(`shop.test`) && PathPrefix(`/file`)", router+"file.middlewares=auth@file")
	h.up("plugin-1", enable, router+"plugin.rule=Host(`plugin.test`)", router+"plugin.middlewares=bouncer", middleware+"bouncer.plugin.bouncer.enabled=true")
	h.up("ip-1", enable, router+"ip.rule=Host(`shop.test`) && PathPrefix(`/ip`) && ClientIP(`10.0.0.0/8`)")
	h.up("hidden-1", router+"hidden.rule=Host(`hidden.test`)")
	h.follow("--traefik")
	h.await(shop, "web-1")

	for _, test := range []struct{ url, send, want, header, value string }{
		{url: "https://shop.test/", want: "web-1"},
		{url: "http://www.shop.test/a?b", want: "307", header: "Location", value: "https://shop.test/a?b"},
		{url: shop + "api/users?a=b", want: "api-1", header: "X-Uri", value: "/v2/users?a=b"},
		{url: shop + "apiary", want: "api-1", header: "X-Uri", value: "/v2/ary"},
		{url: shop + "api", want: "api-1", header: "X-Got-X-Forwarded-Prefix", value: "/api"},
		{url: shop + "api", want: "api-1", header: "X-Got-X-Mode", value: "on"},
		{url: shop + "api", want: "api-1", header: "X-Frame-Options", value: "DENY"},
		{url: shop + "api../secret", want: "400"},
		{url: shop + "api/old", want: "web-1"},
		{url: shop + "admin", want: "403"},
		{url: "http://safe.test/a", want: "307", header: "Location", value: "https://safe.test/a"},
		{url: "https://safe.test/", want: "401"},
		{url: "https://safe.test/", send: password, want: "safe-1"},
		{url: "http://sso.test/", want: "401"},
		{url: "http://sso.test/", send: "Cookie: a=b", want: "sso-1", header: "X-Got-Remote-User", value: "ann"},
		{url: "http://cloud.test/.well-known/caldav/a?b", want: "307", header: "Location", value: "http://cloud.test/remote.php/dav/a?b"},
		{url: "http://cloud.test/.well-known/carddav", want: "307", header: "Location", value: "http://cloud.test/remote.php/dav"},
		{url: "http://cloud.test/", want: "307", header: "Location", value: "http://cloud.test/apps/"},
		{url: "http://cloud.test/apps/", want: "cloud-1", header: "X-Host", value: "inner.test"},
		{url: "http://slow.test/", want: "slow-1"},
		{url: "http://slow.test/", want: "slow-1"},
		{url: "http://slow.test/", want: "429"},
		{url: shop + "file", want: "503"},
		{url: shop + "ip", want: "503"},
		{url: "http://plugin.test/", want: "503"},
		{url: "http://hidden.test/", want: "404"},
	} {
		var headers []string
		if test.send != "" {
			headers = append(headers, test.send)
		}
		if got, header := h.get(test.url, headers...); got != test.want || header.Get(test.header) != test.value {
			t.Errorf("%s: got %s with %q, want %s with %q", test.url, got, header.Get(test.header), test.want, test.value)
		}
	}
	h.awaitLog("file-1", "traefik.http.routers.file", "auth@file")
}

// site returns the labels of a router for NAME.test on the entry point web, followed by further labels.
func site(name, middlewares string, labels ...string) []string {
	prefix := router + name + "."
	return append([]string{enable, prefix + "rule=Host(`" + name + ".test`)", prefix + "entrypoints=web", prefix + "middlewares=" + middlewares}, labels...)
}

func TestMiddlewaresBehaveAsInTraefikOrCloseTheirRouter(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil, "--trusted-proxies", "127.0.0.0/8")
	file := filepath.Join(t.TempDir(), "dynamic.yml")
	writeFile := func(network string) {
		text := "http:\n  middlewares:\n    guards: {chain: {middlewares: [office]}}\n    office: {ipAllowList: {sourceRange: [" + network + "]}}\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	writeFile("192.0.2.0/24")
	users := middleware + "users.basicauth.users=" + userLine(t, "ann")
	h.up("file-1", site("file", "guards@file")...)
	h.up("proxied-1", site("proxied", "secure", middleware+"secure.redirectscheme.scheme=https")...)
	h.up("half-1", site("half", "secure", router+"other.rule=Host(`half.test`)", router+"other.entrypoints=unknown", router+"other.middlewares=users")...)
	h.up("guess-1", site("guess", "rate,users", users, middleware+"rate.ratelimit.average=1", middleware+"rate.ratelimit.period=1h")...)
	h.up("forged-1", site("forged", "login,users", middleware+"login.headers.customRequestHeaders.Authorization=")...)
	h.up("rewrite-1", site("rewrite", "v2", middleware+"v2.replacepathregex.regex=^/api/v1/(.*)", middleware+"v2.replacepathregex.replacement=/v2/$1")...)
	h.up("narrow-1", enable, router+"narrow.rule=Host(`rewrite.test`) && PathPrefix(`/img`)", router+"narrow.middlewares=png",
		middleware+`png.replacepathregex.regex=/(\w+)\.gif$`, middleware+"png.replacepathregex.replacement=/${1}.png")
	h.up("moved-1", site("moved", "old,home,docs", middleware+"old.redirectregex.regex=^https?://([^/]+)/old/([0-9]+)/(.*)", middleware+"old.redirectregex.replacement=https://$1/new/$3?id=$2",
		middleware+`home.redirectregex.regex=^https?://moved\.test/?$`, middleware+"home.redirectregex.replacement=/admin/",
		middleware+"docs.redirectregex.regex=^http://moved.test(/docs.*)", middleware+"docs.redirectregex.replacement=https://docs.test${1}")...)
	h.up("blog-1", site("blog", "hide,panel,alias,preflight",
		middleware+"hide.redirectregex.regex=^http://(.*)wp-login(.*)$", middleware+"hide.redirectregex.replacement=http://blog.test/",
		middleware+"panel.redirectregex.regex=(?i)^http://(.*)-panel/users", middleware+"panel.redirectregex.replacement=http://blog.test/",
		middleware+`alias.redirectregex.regex=^http://(.+\.old\.test)/(.*)`, middleware+"alias.redirectregex.replacement=http://blog.test/$2",
		middleware+"preflight.headers.accessControlAllowMethods=GET,PUT", middleware+"preflight.headers.accessControlMaxAge=100")...)
	h.up("upload-1", site("upload", "again,small", middleware+"again.retry.attempts=4", middleware+"small.buffering.maxRequestBodyBytes=10")...)
	h.up("shared-1", site("shared", "", "traefik.http.services.shared.loadbalancer.passhostheader=true")...)
	h.up("private-1", site("private", "users", "traefik.http.services.private.loadbalancer.passhostheader=true")...)
	h.up("borrow-1", site("borrow", "", router+"borrow.service=shared")...)
	h.up("steal-1", site("steal", "", router+"steal.service=private")...)
	h.up("pause-1", enable, router+"pause.rule=Host(`shared.test`)", router+"pause.priority=1000").Stop()
	h.up("stopped-1", site("stopped", "")...).Stop()
	h.follow("--traefik", "--traefik-file", file)
	h.await("http://file.test/", "403")

	const viaProxy = "X-Forwarded-Proto: https"
	wrongPassword := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ann:wrong"))
	for _, test := range []struct{ url, send, want, header, value string }{
		{url: "http://proxied.test/a", want: "307", header: "Location", value: "https://proxied.test/a"},
		{url: "http://proxied.test/", send: viaProxy, want: "proxied-1"},
		{url: "http://proxied.test/", send: "X-Forwarded-Proto: wss", want: "proxied-1"},
		{url: "http://blog.test/", want: "blog-1"},
		{url: "http://blog.test/wp-login.php", want: "503"},
		{url: "http://blog.test/admin-Panel/users/1", want: "503"},
		{url: "http://half.test/", send: viaProxy, want: "404"},
		{url: "http://guess.test/", want: "401"},
		{url: "http://guess.test/", send: wrongPassword, want: "401"},
		{url: "http://guess.test/", send: wrongPassword, want: "429"},
		{url: "http://forged.test/", want: "503"},
		{url: "http://rewrite.test/api/v1/users?a=b", want: "rewrite-1", header: "X-Uri", value: "/v2/users?a=b"},
		{url: "http://rewrite.test/a/api/v1/b.gif", want: "rewrite-1", header: "X-Uri", value: "/a/api/v1/b.gif"},
		{url: "http://rewrite.test/img/a/b.gif", want: "narrow-1", header: "X-Uri", value: "/img/a/b.png"},
		{url: "http://rewrite.test/img/b.jpg", want: "narrow-1", header: "X-Uri", value: "/img/b.jpg"},
		{url: "http://moved.test/old/7/a/b", want: "307", header: "Location", value: "https://moved.test/new/a/b?id=7"},
		{url: "http://moved.test/old/x/a", want: "moved-1"},
		{url: "http://moved.test/", want: "307", header: "Location", value: "http://moved.test/admin/"},
		{url: "http://moved.test/docs/a?b", want: "307", header: "Location", value: "https://docs.test/docs/a?b"},
		{url: "http://upload.test/", want: "upload-1"},
		{url: "http://borrow.test/", want: "shared-1"},
		{url: "http://steal.test/", want: "503"},
		{url: "http://shared.test/", want: "shared-1"},
		{url: "http://stopped.test/", want: "503"},
	} {
		if got, header := h.get(test.url, cmp.Or(test.send, "Accept: */*")); got != test.want || header.Get(test.header) != test.value {
			t.Errorf("%s: got %s with %q, want %s with %q", test.url, got, header.Get(test.header), test.want, test.value)
		}
	}
	upload := newRequest(http.MethodPost, "http://upload.test/", nil)
	upload.Body = io.NopCloser(strings.NewReader("more than ten bytes"))
	if got := h.listeners().respond(t, upload); got != "413" {
		t.Errorf("a large body got %s, want 413", got)
	}

	writeFile("127.0.0.0/8")
	h.up("event-1") // has the file read again at once
	h.await("http://file.test/", "file-1")
}

func TestAForgedProtocolDoesNotBypassAGuardOutsideTheContainer(t *testing.T) {
	t.Parallel()
	h := startTraefikHost(t, "a", nil)
	h.node.Apply("routes: [{name: own, hosts: [own.test], listeners: [https], respond: {status: 403}}]")
	secure := middleware + "secure.redirectscheme.scheme=https"
	users := middleware + "users.basicauth.users=" + userLine(t, "ann")
	for _, name := range []string{"open", "own", "login", "part"} {
		h.up(name+"-1", site(name, "secure", secure)...)
	}
	h.up("tcp-1", site("tcp", "secure", "traefik.tcp.routers.tcp.rule=HostSNI(`tcp.test`)")...)
	h.up("proxy-1", enable, router+"proxy.rule=Host(`login.test`)", router+"proxy.tls=true").Stop()
	h.up("admin-1", site("admin", "users", users, router+"admin.rule=Host(`part.test`) && PathPrefix(`/admin`)")...)
	h.up("deep-1", site("deep", "secure", router+"deep.rule=Host(`a.zone.test`)")...)
	h.up("zone-1", enable, router+"zone.rule=Host(`*.zone.test`)", router+"zone.priority=1", router+"zone.tls=true", router+"zone.middlewares=users")
	h.follow("--traefik")
	h.await("http://open.test/", "307")
	for url, want := range map[string]string{
		"https://open.test/":      "open-1",
		"https://own.test/":       "403",
		"https://login.test/":     "503",
		"https://tcp.test/":       "404",
		"https://part.test/":      "part-1",
		"https://part.test/admin": "503",
		"https://a.zone.test/":    "401",
	} {
		if got, _ := h.get(url, "X-Forwarded-Proto: https"); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
	h.awaitLog("open-1", "any client can reach it")
	h.awaitLog("login-1", "the container proxy-1 has one")
}

func TestARouterDoesNotBorrowTheServiceOfAHostWithOtherRouters(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil)
	b := startHost(t, "b", a)
	service := "traefik.http.services.db.loadbalancer.passhostheader=true"
	a.up("db-a", enable, service)
	a.up("front-a", site("open", "", router+"open.service=db")...)
	b.up("db-b", enable, service)
	b.up("front-b", site("guarded", "users", router+"guarded.service=db", middleware+"users.basicauth.users="+userLine(t, "ann"))...)
	a.follow("--traefik")
	b.follow("--traefik")
	for _, h := range []*host{a, b} {
		h.await("http://guarded.test/", "401")
		h.await("http://open.test/", "db-a")
	}
}

func TestARouterDoesNotBypassTheOtherLabelsOfItsContainer(t *testing.T) {
	t.Parallel()
	h := startTraefikHost(t, "a", nil)
	guard := "meshgw.route={allow: {cidrs: [192.0.2.0/24]}}"
	h.up("route-1", site("route", "", guard)...)
	h.up("typo-1", site("typo", "", "meshgw.host=typo.test")...)
	h.up("named-1", site("named", "", "meshgw.service=other")...)
	h.up("hide-1", enable, router+"all.rule=Host(`hide.test`)", router+"all.entrypoints=web,websecure",
		router+"admin.rule=Host(`hide.test`) && PathPrefix(`/admin`)", router+"admin.middlewares=gone", middleware+"gone.replacepath.path=/gone",
		router+"debug.rule=Host(`hide.test`) && PathPrefix(`/debug`)", router+"debug.middlewares=away",
		middleware+"away.replacepathregex.regex=^/debug(.*)", middleware+"away.replacepathregex.replacement=/gone")
	h.follow("--traefik")
	h.await("http://named.test/", "named-1")
	for _, url := range []string{"http://route.test/", "http://typo.test/"} {
		if got, _ := h.get(url); got != "503" {
			t.Errorf("%s: got %s, want 503", url, got)
		}
	}
	h.awaitLog("route-1", "meshgw.route", "respond with 503")
	for _, url := range []string{"https://hide.test/admin", "https://hide.test/debug"} {
		if got, header := h.get(url); header.Get("X-Uri") != "/gone" {
			t.Errorf("%s: got %s for the path %q, want the path /gone", url, got, header.Get("X-Uri"))
		}
	}
}

func TestARefusedListOfUsersDoesNotLeaveThePreviousUsersInForce(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil)
	const url = "http://wiki.test/"
	up := func(name, users string) *dockertest.Container {
		return h.up(name, site("wiki", "users", middleware+"users.basicauth.users="+users)...)
	}
	logIn := func(user string) string {
		got, _ := h.get(url, "Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte(user+":secret")))
		return got
	}
	old := up("wiki-1", userLine(t, "ann"))
	h.follow("--traefik")
	poll.Until(t, "ann can log in", func() bool { return logIn("ann") == "wiki-1" })

	old.Stop()
	broken := up("wiki-2", "bob:$2y$05$truncated")
	h.awaitLog("wiki-2", "the mesh refuses")
	h.await(url, "503")
	if got := logIn("ann"); got != "503" {
		t.Errorf("the removed user got %s, want 503", got)
	}

	broken.Stop()
	up("wiki-3", userLine(t, "bob"))
	poll.Until(t, "bob can log in", func() bool { return logIn("bob") == "wiki-3" })
	if got := logIn("ann"); got != "401" {
		t.Errorf("the removed user got %s, want 401", got)
	}
}
