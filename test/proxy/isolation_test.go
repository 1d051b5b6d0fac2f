package proxy_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/poll"
)

func specOfText(t *testing.T, format string, args ...any) *routetable.Spec {
	t.Helper()
	file, err := routefile.Decode(nil, routefile.Source{Name: "routes.yaml", Data: fmt.Appendf(nil, format, args...)})
	if err != nil {
		t.Fatal(err)
	}
	return file.Spec
}

// getWith sends a GET request with the given header lines on a new connection.
func (g *gateway) getWith(t *testing.T, path string, lines ...string) (Answer, string) {
	t.Helper()
	a, body, err := g.dial(t).send("GET " + path + " HTTP/1.1\r\nHost: a.test\r\n" + strings.Join(append(lines, "\r\n"), "\r\n")).answer("GET")
	if err != nil {
		t.Fatal(err)
	}
	return a, body
}

func TestAClientThatLeavesAGatheredResponseEndsOnlyItsOwnRequests(t *testing.T) {
	t.Parallel()
	ordered, slowEnded := make(chan struct{}), make(chan struct{})
	shop := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		if strings.HasPrefix(head, "POST") {
			close(ordered)
			<-slowEnded // the gateway has ended the parts, of which the slow one is the last
		}
		return okay(head, c, r)
	})
	slow := startRecorder(t, func(_ string, _ net.Conn, r *bufio.Reader) bool {
		_, _ = r.ReadByte() // until the gateway closes the connection
		close(slowEnded)
		return false
	})
	g := startGateway(t, dataplane.Config{}, specOfText(t, `
upstreams: [{name: shop, max_connections: 1, endpoints: ["http://%s"]}, {name: slow, endpoints: ["http://%s"]}]
routes:
  - {name: shop, upstream: shop}
  - {name: slow, match: [{path: /slow}], upstream: slow}
  - {name: home, match: [{path: /home}], gather: [{name: news, path: /news}, {name: slow, path: /slow}]}
`, shop.addr, slow.addr))
	leaving, err := net.Dial("tcp", g.addr)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(leaving, "GET /home HTTP/1.1\r\nHost: a.test\r\n\r\n")
	poll.Until(t, "both parts are requested", func() bool { return len(shop.seen()) == 1 && len(slow.seen()) == 1 })
	other := g.dial(t).send("POST /order HTTP/1.1\r\nHost: a.test\r\nContent-Length: 0\r\n\r\n") // gets the only connection after the part
	<-ordered
	_ = leaving.(*net.TCPConn).SetLinger(0)
	_ = leaving.Close()
	if a, body, err := other.answer("POST"); err != nil || a.StatusCode != 200 {
		t.Errorf("the other client got %v, %s, %v", a, body, err)
	}
}

func TestAGatheredResponseCarriesTheCachingRulesOfItsParts(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, specOfText(t, `
routes:
  - {name: news, match: [{path: /news}], respond: {status: 200, headers: {cache-control: "public, max-age=600", vary: Accept-Language}}}
  - {name: me, match: [{path: /me}], respond: {status: 200, headers: {cache-control: "private, max-age=5", vary: Cookie}}}
  - {name: home, match: [{path: /home}], cors: {origins: ["https://app.test"]}, gather: [{name: news, path: /news}, {name: me, path: /me}]}
  - {name: broken, match: [{path: /broken}], gather: [{name: news, path: /news}, {name: gone, path: /gone}]}
`))
	for path, want := range map[string]string{"/home": "private, max-age=5 | Accept-Language, Cookie, origin", "/broken": "no-store | Accept-Language"} {
		a, _ := g.getWith(t, path)
		if got := a.Header.Get("Cache-Control") + " | " + strings.Join(a.Header["Vary"], ", "); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestDecisionsAfterForwardAuthReadTheHeadersOfTheAuthService(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	service := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		set := ""
		if _, user, found := strings.Cut(head, "session="); found {
			set = "X-User: " + user[:3] + "\r\nX-Api-Key: acme-key\r\n"
		}
		return always("HTTP/1.1 200 OK\r\n"+set+"Content-Length: 0\r\n\r\n")(head, c, r)
	})
	spec := specOfText(t, `
upstreams: [{name: up, endpoints: ["http://%[1]s"]}]
limits: [{name: per-user, rate: 1/h, key: ["header:x-user"]}]
tenants: [{name: ann, identify: {header: x-user, value: ann}}, {name: acme, identify: {api_key_sha256: ["%[3]s"]}}]
routes:
  - {name: up, upstream: up}
  - {name: limited, match: [{path: /limited}], upstream: up, limits: [per-user], auth: [{forward: {url: "http://%[2]s", copy_headers: [X-User]}}]}
  - {name: tenant, match: [{path: /tenant}], upstream: up, tenants: [ann], auth: [{forward: {url: "http://%[2]s", copy_headers: [X-User]}}]}
  - {name: chain, match: [{path: /chain}], upstream: up, satisfy: all, auth: [{forward: {url: "http://%[2]s", copy_headers: [x-api-key]}}, {api_key: {}}]}
  - {name: gather, match: [{path: /gather}], gather: [{name: part, path: /part}], auth: [{forward: {url: "http://%[2]s", copy_headers: [X-User]}}]}
  - name: placeholder
    match: [{path: /placeholder}]
    upstream: up
    request_headers: {set: {x-who: "<${request.header.x-user}>"}}
    auth: [{forward: {url: "http://%[2]s", copy_headers: [X-User]}}]
`, up.addr, service.addr, sum("acme-key"))
	g := startGateway(t, dataplane.Config{Limiter: newLone(), TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}, spec)
	for _, c := range []struct {
		path, cookie, sent string
		status             int
		upstreamGets       string
	}{
		{"/limited", "session=ann", "X-User: eve", 200, "x-user: ann"},
		{"/limited", "session=ann", "X-User: eve2", 429, ""},
		{"/limited", "session=bob", "X-User: eve", 200, "x-user: bob"},
		{"/tenant", "session=ann", "X-User: eve", 200, ""},
		{"/tenant", "session=bob", "X-User: ann", 403, ""},
		{"/tenant", "none", "X-User: ann", 403, ""},
		{"/chain", "session=ann", "X-Api-Key: eve", 200, "x-api-key: acme-key"},
		{"/chain", "none", "X-Api-Key: acme-key", 401, ""},
		{"/placeholder", "session=ann", "X-User: eve", 200, "x-who: <ann>"},
		{"/placeholder", "none", "X-User: eve", 200, "x-who: <>"},
		{"/gather", "session=ann", "X-User: eve\r\nConnection: x-user", 200, "x-user: ann"},
		{"/gather", "none", "X-User: eve", 200, "/part"},
	} {
		before := len(up.seen())
		a, _ := g.getWith(t, c.path, "Cookie: "+c.cookie, c.sent)
		if head := strings.Join(up.seen()[before:], ""); a.StatusCode != c.status || !strings.Contains(head, c.upstreamGets) || strings.Contains(head, ": eve") {
			t.Errorf("%+v: got %d, and the upstream got:\n%s", c, a.StatusCode, head)
		}
	}
}

func TestThePartsOfAGatheredResponseGetEveryKindOfHeaderFromTheAuthService(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, nil)
	service := startRecorder(t, always("HTTP/1.1 200 OK\r\nX-Forwarded-User: ann\r\nRemote_User: ann\r\nX-SSL-Client-DN: ann\r\nX-Forwarded-Proto: https\r\nContent-Length: 0\r\n\r\n"))
	g := startGateway(t, dataplane.Config{}, specOfText(t, `
upstreams: [{name: up, endpoints: ["http://%s"]}]
routes:
  - {name: up, upstream: up}
  - name: gather
    match: [{path: /gather}]
    gather: [{name: part, path: /part}]
    auth: [{forward: {url: "http://%s", copy_headers: [x-forwarded-user, remote_user, x-ssl-client-dn, x-forwarded-proto]}}]
`, up.addr, service.addr))
	g.getWith(t, "/gather", "X-Forwarded-User: eve", "Remote_User: eve", "X-SSL-Client-DN: eve")
	head := strings.Join(up.seen(), "")
	for text, want := range map[string]int{"x-forwarded-user: ann": 1, "remote_user: ann": 1, "x-ssl-client-dn: ann": 1, "x-forwarded-proto:": 1, ": eve": 0} {
		if got := strings.Count(head, text); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", text, got, want, head)
		}
	}
}

func TestAStickySessionFollowsTheHeaderOfTheAuthService(t *testing.T) {
	t.Parallel()
	issues := always("HTTP/1.1 200 OK\r\nX-Session: s1\r\nContent-Length: 0\r\n\r\n")
	ups := []*recorder{startRecorder(t, issues), startRecorder(t, issues)}
	service := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		_, session, _ := strings.Cut(head, "session=")
		session, _, _ = strings.Cut(session, "\r\n")
		return always("HTTP/1.1 200 OK\r\nX-Session: "+session+"\r\nContent-Length: 0\r\n\r\n")(head, c, r)
	})
	g := startGateway(t, dataplane.Config{}, specOfText(t, `
upstreams: [{name: up, endpoints: ["http://%s", "http://%s"], balance: {policy: round_robin, sticky: {header: x-session}}}]
routes:
  - {name: start, match: [{path: /start}], upstream: up}
  - {name: up, upstream: up, auth: [{forward: {url: "http://%s", copy_headers: [x-session]}}]}
`, ups[0].addr, ups[1].addr, service.addr))
	started, _ := g.getWith(t, "/start")
	for range 3 {
		g.getWith(t, "/", "Cookie: session="+started.Header.Get("X-Session"))
	}
	all := append(ups[0].seen(), ups[1].seen()...)
	if len(ups[0].seen())*len(ups[1].seen()) != 0 || strings.Count(strings.Join(all, ""), "x-session: s1\r\n") != 3 {
		t.Errorf("want one endpoint to get its own session id three times, got %q and %q", ups[0].seen(), ups[1].seen())
	}
}

func TestALoginPageOnAnotherHostGetsTheHostOfTheRequest(t *testing.T) {
	t.Parallel()
	service := startRecorder(t, always("HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n"))
	g := startGateway(t, dataplane.Config{}, specOfText(t,
		`routes: [{name: all, respond: {status: 200}, auth: [{forward: {url: "http://%s", login_url: //login.test/start}}]}]`, service.addr))
	if a, _ := g.getWith(t, "/x"); a.Header.Get("Location") != "//login.test/start?rd=http%3A%2F%2Fa.test%2Fx" {
		t.Errorf("got %d to %q", a.StatusCode, a.Header.Get("Location"))
	}
}

func TestTheReturnAddressOfALoginStaysOnTheHost(t *testing.T) {
	t.Parallel()
	service := startRecorder(t, always("HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n"))
	g := startGateway(t, dataplane.Config{}, specOfText(t,
		`routes: [{name: all, encoded_slashes: keep, respond: {status: 200}, auth: [{forward: {url: "http://%s", login_url: /login}}]}]`, service.addr))
	for _, path := range []string{"//other.example/x", "///other.example/x", "/.//other.example/x", "/a/..//other.example/x", `/\other.example/x`, "http://a.test//other.example/x"} {
		a, _ := g.getWith(t, path)
		if to := a.Header.Get("Location"); a.StatusCode != 400 && to != "/login?rd=%2Fother.example%2Fx" && to != "/login?rd=%2F%255Cother.example%2Fx" {
			t.Errorf("%s: got %d to %q", path, a.StatusCode, to)
		}
	}
}

func TestACertificateCountsOnlyWhereItsCAIsTrusted(t *testing.T) {
	t.Parallel()
	shop, pay, edge := certificateFile(t, "acme.test"), certificateFile(t, "other.test"), certificateFile(t, "edge.test") // each is its own CA
	spec := specOfText(t, `
listeners:
  - {name: optional, address: ":1", tls: {certificates: [{cert: c, key: k}], client_ca: %[2]q, host_client_cas: {shop.test: %[1]q}}}
  - {name: required, address: ":2", tls: {certificates: [{cert: c, key: k}], client_ca: %[2]q, host_client_cas: {shop.test: %[1]q}, client_cert_required: true}}
  - {name: prog, address: ":3", tls: {certificates: [{cert: c, key: k}], client_ca: %[1]q}}
tenants: [{name: acme, identify: {mtls_san: acme.test}}]
routes:
  - {name: open, respond: {status: 200}, response_headers: {set: {x-tenant: "${tenant.name}"}}}
  - {name: tenant, match: [{path: /tenant}], tenants: [acme], respond: {status: 200}}
  - {name: mtls, match: [{path: /mtls}], auth: [{mtls: {}}], respond: {status: 200}}
  - {name: named, match: [{path: /named}], listeners: [prog], auth: [{mtls: {}}], respond: {status: 200}}
  - {name: prog, match: [{path: /own}], auth: [{mtls: {}}], respond: {status: 200}}
  - {name: gather, match: [{path: /gather}], gather: [{name: part, path: /tenant, required: true}]}
`, shop.Cert, pay.Cert)
	g := startGateway(t, dataplane.Config{}, spec)
	objects := spec.Objects()
	objects.Routes = nil
	table, _ := routetable.Compile(spec)
	for _, r := range table.CompiledRoutes() { // sorted by name
		objects.Routes = append(objects.Routes, new(*r.Spec))
	}
	objects.ProgramOf = func(id routetable.ID) string { return map[string]string{"prog": "prog"}[id.Name] }
	g.Publish(table.Recompile(objects, crdt.Stamp{Version: 2}, "with owners"), nil)
	addresses := map[string]string{}
	for _, l := range spec.Listeners {
		certificates, err := edgetls.New(edgetls.Options{Files: []edgetls.File{edge}, ClientCAs: l.TLS.CAs()})
		if err != nil {
			t.Fatal(err)
		}
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		addresses[l.Name] = ln.Addr().String()
		g.AddListener(&dataplane.Listener{Name: l.Name, Listener: ln, TLS: certificates.Config()})
	}
	pair, err := tls.LoadX509KeyPair(shop.Cert, shop.Key)
	if err != nil {
		t.Fatal(err)
	}
	for _, protocol := range bothProtocols() {
		transport := &http.Transport{ForceAttemptHTTP2: protocol == "HTTP/2", TLSClientConfig: &tls.Config{ServerName: "shop.test", InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}}}
		defer transport.CloseIdleConnections()
		for _, c := range []struct{ listener, host, path, want string }{
			{"optional", "shop.test", "/", "200 acme"},
			{"optional", "shop.test", "/gather", "200 "},
			{"optional", "pay.test", "/", "200 "},
			{"optional", "pay.test", "/tenant", "421 "},
			{"optional", "pay.test", "/mtls", "421 "},
			{"optional", "pay.test", "/gather", "502 "},
			{"required", "shop.test", "/gather", "200 "},
			{"required", "pay.test", "/", "421 "},
			{"prog", "shop.test", "/", "200 "},
			{"prog", "shop.test", "/tenant", "403 "},
			{"prog", "shop.test", "/mtls", "401 "},
			{"prog", "shop.test", "/named", "200 "},
			{"prog", "shop.test", "/own", "200 "},
		} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+addresses[c.listener]+c.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Host = c.host
			a, _ := httpClient{&http.Client{Transport: transport}, t}.do(r)
			if got := fmt.Sprint(a.StatusCode, " ", a.Header.Get("X-Tenant")); got != c.want {
				t.Errorf("%s %+v: got %q", protocol, c, got)
			}
		}
	}
}
