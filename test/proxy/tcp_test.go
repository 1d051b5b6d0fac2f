package proxy_test

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/protocol/proxyproto"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/tabletest"
)

// startTCPEndpoint calls serve for each connection, and then closes the connection.
func startTCPEndpoint(t *testing.T, serve func(net.Conn)) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			wg.Go(func() {
				defer c.Close()
				c.SetDeadline(time.Now().Add(2 * patience))
				serve(c)
			})
		}
	})
	t.Cleanup(func() {
		ln.Close()
		wg.Wait()
	})
	return ln.Addr().String()
}

// greeter speaks first, echoes, and says goodbye after the client has half-closed.
func greeter(name string) func(net.Conn) {
	return func(c net.Conn) {
		fmt.Fprintln(c, name)
		io.CopyBuffer(struct{ io.Writer }{c}, struct{ io.Reader }{c}, make([]byte, 1024))
		fmt.Fprint(c, "bye")
	}
}

func tcpSpec(t *testing.T, format string, args ...any) *routetable.Spec {
	t.Helper()
	file, err := routefile.Decode(tabletest.Env, tabletest.File(fmt.Sprintf(format, args...)))
	if err != nil {
		t.Fatal(err)
	}
	return file.Spec
}

// oneTCPRoute has the listener db, whose route and upstream get further keys.
func oneTCPRoute(t *testing.T, endpoint, upstreamKeys, routeKeys string) *routetable.Spec {
	t.Helper()
	return tcpSpec(t, `
listeners: [{name: db, address: ":1", protocol: tcp}]
upstreams: [{name: up, protocol: tcp, endpoints: [%s], %s}]
routes: [{name: db, listeners: [db], upstream: up, %s}]`, endpoint, upstreamKeys, routeKeys)
}

func tcpURL(addr string) string { return `"tcp://` + addr + `"` }

// listenTCP opens the TCP listener db, and returns the gateway at its address. secure may be nil.
func (g *gateway) listenTCP(t *testing.T, secure *tls.Config) *gateway {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g.AddListener(&dataplane.Listener{Name: "db", Listener: ln, TLS: secure, TCP: true})
	at := *g
	at.addr = ln.Addr().String()
	return &at
}

// line returns the next line, or "" at the end of the connection.
func (c *client) line() string {
	text, _ := c.r.ReadString('\n')
	return strings.TrimSpace(text)
}

func (c *client) wantLine(want string) *client {
	c.t.Helper()
	if got := c.line(); got != want {
		c.t.Fatalf("got the line %q, want %q", got, want)
	}
	return c
}

func (g *gateway) awaitLog(t *testing.T, text string) {
	t.Helper()
	poll.True(t, func() bool { return strings.Contains(g.log.String(), text) })
}

func TestATCPServerMaySpeakFirstAndAnswerAfterAHalfClose(t *testing.T) {
	t.Parallel()
	endpoints := tcpURL(nobodyListens) + "," + tcpURL(startTCPEndpoint(t, greeter("hello")))
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, endpoints, "", "")).listenTCP(t, nil)
	data := make([]byte, 3<<20)
	rand.Read(data)
	for range 4 { // some connections try the unreachable endpoint first
		c := g.dial(t).wantLine("hello")
		go func() {
			c.Write(data)
			c.Conn.(*net.TCPConn).CloseWrite()
		}()
		if got := c.rest(); got != string(data)+"bye" {
			t.Fatalf("got %d bytes, want the %d that were sent and the goodbye", len(got), len(data))
		}
	}
	g.awaitLog(t, `"status":200,"error":"","protocol":"TCP"`)
	g.awaitLog(t, fmt.Sprintf(`"bytes_in":%d,"bytes_out":%d`, len(data), len(data)+len("hello\nbye")))
	poll.True(t, func() bool { used, _ := g.Memory(); return used == 0 })
}

func TestATCPRouteServesNoHTTPRequestAndAnHTTPRouteNoTCPConnection(t *testing.T) {
	t.Parallel()
	plain := startGateway(t, dataplane.Config{}, tcpSpec(t, `
listeners: [{name: db, address: ":1", protocol: tcp}]
upstreams: [{name: db, protocol: tcp, endpoints: [%s]}]
routes:
  - {name: all, respond: {status: 200, body: http}}
  - {name: mail, hosts: [mail.example.com], tls: passthrough, upstream: db}`, tcpURL(nobodyListens)))
	const request = "GET / HTTP/1.1\r\nhost: mail.example.com\r\n\r\n"
	if _, body, _ := plain.dial(t).send(request).answer("GET"); body != "http" {
		t.Errorf("plain HTTP for a passthrough host got %q, want the ordinary route", body)
	}
	if got := plain.listenTCP(t, nil).dial(t).send(request).rest(); got != "" {
		t.Errorf("a TCP listener without routes answered %q", got)
	}
	plain.awaitLog(t, `"error":"no_route","protocol":"TCP"`)
}

func TestTCPConnectionsAreRefusedByAddressAndByLimit(t *testing.T) {
	t.Parallel()
	endpoint := tcpURL(startTCPEndpoint(t, greeter("hello")))
	spec := oneTCPRoute(t, endpoint, "", "limits: [two]")
	spec.Limits = []routetable.Limit{perNode(routetable.Limit{Name: "two", Concurrency: 2})}
	g := startGateway(t, dataplane.Config{Limiter: newLone()}, spec).listenTCP(t, nil)
	first, second := g.dial(t).wantLine("hello"), g.dial(t).wantLine("hello")
	g.dial(t).wantLine("")
	first.Close()
	poll.True(t, func() bool { return g.dial(t).line() == "hello" })
	g.publish(t, oneTCPRoute(t, endpoint, "", `deny: {cidrs: ["127.0.0.0/8"]}`))
	g.dial(t).wantLine("")
	g.awaitLog(t, `"status":403`)
	second.send("still open\n").wantLine("still open")
}

func TestOverlappingTCPConnectionsKeepTheirOwnRecords(t *testing.T) {
	t.Parallel()
	const connections = 8
	addr := startTCPEndpoint(t, greeter("hello"))
	ended := make(chan *telemetry.Record, connections)
	cfg := dataplane.Config{Traced: func(r *telemetry.Record) { ended <- r.Clone() }, TraceRatio: 1}
	g := startGateway(t, cfg, oneTCPRoute(t, tcpURL(addr), "", "")).listenTCP(t, nil)
	var all []*client
	for range connections {
		all = append(all, g.dial(t).wantLine("hello"))
	}
	ids := map[string]bool{}
	for size, c := range all {
		c.send(strings.Repeat("x", size))
		c.Conn.(*net.TCPConn).CloseWrite()
		c.rest()
		r := <-ended
		if len(r.Attempts) != 1 {
			t.Fatalf("got the attempts %v, want one", r.Attempts)
		}
		got := fmt.Sprintln(r.Protocol, r.Listener, string(r.Route), r.Upstream, r.Client, r.Attempts[0].Endpoint, r.Status, r.Error, r.In, r.Out)
		want := fmt.Sprintln("TCP db db up 127.0.0.1", "tcp://"+addr, 200, "", size, len("hello\n")+size+len("bye"))
		if got != want {
			t.Errorf("got the record %q, want %q", got, want)
		}
		ids[string(r.RequestID)] = true
		ids[string(r.TraceID)] = true
	}
	if len(ids) != 2*connections {
		t.Errorf("got the IDs %v, want a request ID and a trace ID for each connection", ids)
	}
}

func TestAnIdleTCPConnectionIsClosedAfterItsTimeout(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(startTCPEndpoint(t, func(c net.Conn) { io.Copy(io.Discard, c) })), "", "timeouts: {idle: 50ms}"))
	g.listenTCP(t, nil).dial(t).wantLine("")
	g.awaitLog(t, `"status":200,"error":"upstream_timeout"`)
}

func TestIdleTCPConnectionsHoldNoGoroutinesAndSurviveTableChanges(t *testing.T) {
	needs.Linux(t) // connections are parked only on Linux
	endpoint := tcpURL(startTCPEndpoint(t, greeter("hello")))
	g := startGateway(t, dataplane.Config{DrainFinish: 100 * time.Millisecond}, oneTCPRoute(t, endpoint, "", "")).listenTCP(t, nil)
	var all []*client
	for range 20 {
		all = append(all, g.dial(t).wantLine("hello"))
	}
	awaitParked := func() {
		stacks := make([]byte, 4<<20)
		poll.True(t, func() bool { return !bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("tcpproxy.")) })
	}
	awaitParked()
	for i := range 100 {
		g.publish(t, oneTCPRoute(t, []string{endpoint, tcpURL(nobodyListens)}[i%2], fmt.Sprintf("max_pending: %d", i), ""))
	}
	for _, c := range all {
		c.send("ping\n").wantLine("ping")
	}
	awaitParked()
	g.stop()
	for _, c := range all {
		c.wantLine("")
	}
}

func TestAnOpenTCPConnectionDoesNotKeepItsRouteTableInMemory(t *testing.T) {
	t.Parallel()
	spec := oneTCPRoute(t, tcpURL(startTCPEndpoint(t, greeter("hello"))), "", "")
	g := startGateway(t, dataplane.Config{}, spec).listenTCP(t, nil)
	table, _ := routetable.Compile(spec)
	g.Publish(table, nil)
	old := weak.Make(table)
	c := g.dial(t).wantLine("hello")
	g.publish(t, spec)
	poll.True(t, func() bool { runtime.GC(); return old.Value() == nil })
	c.send("ping\n").wantLine("ping")
}

func TestTheLastWordsOfATCPEndpointReachAClientThatIsStillSending(t *testing.T) {
	t.Parallel()
	needs.Linux(t) // only Linux reports what a client has acknowledged
	endpoint := startTCPEndpoint(t, func(c net.Conn) {
		io.CopyN(io.Discard, c, 1<<20)
		fmt.Fprintln(c, "too large") // closing with unread input then resets the connection
	})
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(endpoint), "", "")).listenTCP(t, nil)
	c := g.dial(t)
	c.Write(make([]byte, 16<<20))
	c.wantLine("too large").Close()
	poll.True(t, func() bool { used, _ := g.Memory(); return used == 0 })
}

func TestAClientResetClosesTheConnectionToTheTCPEndpoint(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(startTCPEndpoint(t, greeter("hello"))), "", "")).listenTCP(t, nil)
	c := g.dial(t).wantLine("hello")
	c.Conn.(*net.TCPConn).SetLinger(0)
	c.Close()
	g.awaitLog(t, `"status":200,"error":"client_gone"`)
}

func TestAnEndpointHasConnectionsOnlyWhileItPassesAStrictCheck(t *testing.T) {
	t.Parallel()
	var isPrimary atomic.Bool
	check := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isPrimary.Load() || r.URL.Path != "/primary" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(check.Close)
	keys := fmt.Sprintf("health_check: {path: /primary, port: %d, strict: true, interval: 100ms, timeout: 100ms, unhealthy_after: 5}", check.Listener.Addr().(*net.TCPAddr).Port)
	endpoint := tcpURL(startTCPEndpoint(t, greeter("db")))
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, endpoint, keys, "")).listenTCP(t, nil)
	g.dial(t).wantLine("")
	isPrimary.Store(true)
	var c *client
	poll.True(t, func() bool { c = g.dial(t); return c.line() == "db" })
	g.publish(t, oneTCPRoute(t, "{weight: 0, url: "+endpoint+"}", keys, "")) // a drained endpoint is still checked
	isPrimary.Store(false)
	c.wantLine("")
	g.awaitLog(t, `"status":200,"error":"no_healthy_upstream"`)
	g.dial(t).wantLine("")
}

// reportsPROXYHeader answers with the addresses in the PROXY header, over TLS unless secure is nil.
func reportsPROXYHeader(secure *tls.Config, checks *atomic.Int32) func(net.Conn) {
	return func(c net.Conn) {
		from, err := proxyproto.ReadClient(c)
		if err == nil && !from.Addr.IsValid() {
			checks.Add(1)
		}
		if secure != nil {
			c = tls.Server(c, secure)
		}
		fmt.Fprintf(c, "%s:%d %s:%d %v\n", from.Addr, from.Port, from.To, from.ToPort, err)
	}
}

func testTLS(t *testing.T, name string) *tls.Config {
	t.Helper()
	return &tls.Config{Certificates: []tls.Certificate{pki.NewCA(t, "ca").Issue(name, 2).Pair()}}
}

func TestThePROXYHeaderPrecedesTLSAndHealthChecks(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"v1", "v2"} {
		var checks atomic.Int32
		addr := startTCPEndpoint(t, reportsPROXYHeader(testTLS(t, "db"), &checks))
		spec := oneTCPRoute(t, `"tls://`+addr+`"`, "tls: {insecure_skip_verify: true}, health_check: {}, proxy_protocol: "+version, "")
		c := startGateway(t, dataplane.Config{}, spec).listenTCP(t, nil).dial(t)
		c.wantLine(fmt.Sprintf("%s %s <nil>", c.LocalAddr(), c.RemoteAddr()))
		poll.True(t, func() bool { return checks.Load() > 0 })

		c = startGateway(t, balanced(dataplane.Config{}), spec).listenTCP(t, nil).dial(t)
		c.send("PROXY TCP6 2001:db8::7 2001:db8::1 8080 443\r\n").wantLine("2001:db8::7:8080 2001:db8::1:443 <nil>")
	}
}

func TestThePROXYHeaderHasThePublicPortOfTheListener(t *testing.T) {
	t.Parallel()
	addr := startTCPEndpoint(t, reportsPROXYHeader(nil, new(atomic.Int32)))
	spec := oneTCPRoute(t, `"tcp://`+addr+`"`, "proxy_protocol: v1", "")
	spec.Listeners[0].PublicPort = 5432
	c := startGateway(t, dataplane.Config{}, spec).listenTCP(t, nil).dial(t)
	c.wantLine(fmt.Sprintf("%s 127.0.0.1:5432 <nil>", c.LocalAddr()))
}

func TestATCPConnectionReachesAnotherRegionWithItsAddresses(t *testing.T) {
	t.Parallel()
	addr := startTCPEndpoint(t, func(c net.Conn) {
		reportsPROXYHeader(nil, new(atomic.Int32))(c)
		greeter("us")(c)
	})
	eu, us := pair(t, oneTCPRoute(t, `{url: "tcp://`+addr+`", region: us}`, "proxy_protocol: v2", ""), newAuthority(t))
	c := eu.listenTCP(t, nil).dial(t).send("early\n")
	c.wantLine(fmt.Sprintf("%s %s <nil>", c.LocalAddr(), c.RemoteAddr())).wantLine("us").wantLine("early")
	c.Conn.(*net.TCPConn).CloseWrite()
	if got := c.rest(); got != "bye" {
		t.Errorf("got %q after the half-close, want the goodbye", got)
	}
	eu.awaitLog(t, `"served_region":"us"`)

	web := startRecorder(t, nil)
	us.publish(t, tcpSpec(t, `upstreams: [{name: up, endpoints: [{url: "http://%s", region: us}]}]`, web.addr))
	c = eu.listenTCP(t, nil).dial(t)
	c.wantLine(fmt.Sprintf("%s %s <nil>", c.LocalAddr(), c.RemoteAddr())).wantLine("us") // from the previous table's endpoint
	if seen := web.seen(); len(seen) > 0 {
		t.Errorf("an HTTP upstream of the same name got %q", seen)
	}
}

func TestATCPConnectionCrossesALinkWhileOnlyOneGatewayHasRenamedItsUpstream(t *testing.T) {
	t.Parallel()
	const file = `
listeners: [{name: db, address: ":1", protocol: tcp}]
upstreams: [{name: %[1]s, protocol: tcp, endpoints: [{url: "tcp://%[3]s", region: us}]}]
routes: [{name: %[2]s, listeners: [db], upstream: %[1]s}]`
	addr := startTCPEndpoint(t, greeter("us"))
	eu, us := pair(t, tcpSpec(t, file, "up", "db", addr), newAuthority(t))
	at := eu.listenTCP(t, nil)
	us.publish(t, tcpSpec(t, file, "renamed", "db", addr))
	at.dial(t).wantLine("us").send("ping\n").wantLine("ping").Close()

	us.publish(t, tcpSpec(t, file, "replaced", "db", startTCPEndpoint(t, greeter("guarded"))))
	at.dial(t).wantLine("us")
}

func TestAConnectionThatTheReceivingGatewayRefusesIsLoggedAsTCP(t *testing.T) {
	t.Parallel()
	const file = `
listeners: [{name: db, address: ":1", protocol: tcp}]
upstreams: [{name: %[1]s, protocol: tcp, endpoints: [{url: "tcp://%[2]s", region: us}]}]
routes: [{name: %[1]s, listeners: [db], upstream: %[1]s}]`
	addr := startTCPEndpoint(t, greeter("us"))
	eu := startLinked(t, "eu-1", "eu", tcpSpec(t, file, "up", addr), nil)
	us := startLinked(t, "us-1", "us", tcpSpec(t, file, "unrelated", addr), nil)
	eu.knows("eu-1", "eu", "us-1", "us", us.link, 1000)
	eu.listenTCP(t, nil).dial(t).wantLine("")
	poll.True(t, func() bool {
		return strings.Contains(us.log.String(), `"status":503,"error":"no_healthy_upstream","protocol":"TCP"`)
	})
}

// fragments sends the first TLS record as many small records.
type fragments struct {
	net.Conn
	done bool
}

func (f *fragments) Write(p []byte) (int, error) {
	if f.done {
		return f.Conn.Write(p)
	}
	f.done = true
	for rest := p[5:]; len(rest) > 0; {
		n := min(len(rest), 50)
		if _, err := f.Conn.Write(append([]byte{p[0], p[1], p[2], 0, byte(n)}, rest[:n]...)); err != nil {
			return 0, err
		}
		rest = rest[n:]
	}
	return len(p), nil
}

// dialTLS returns a TLS connection with a fragmented ClientHello, and the name in the server's certificate.
func (g *gateway) dialTLS(t *testing.T, serverName string) (*client, string) {
	t.Helper()
	conn := tls.Client(&fragments{Conn: g.dial(t).Conn}, &tls.Config{ServerName: serverName, InsecureSkipVerify: true})
	if conn.Handshake() != nil {
		return nil, ""
	}
	return &client{Conn: conn, t: t, r: bufio.NewReader(conn)}, conn.ConnectionState().PeerCertificates[0].Subject.CommonName
}

func startTLSGreeter(t *testing.T, name string) string {
	t.Helper()
	secure := testTLS(t, name)
	return tcpURL(startTCPEndpoint(t, func(c net.Conn) { greeter(name)(tls.Server(c, secure)) }))
}

func TestPassthroughSharesTheHTTPSPort(t *testing.T) {
	t.Parallel()
	spec := tcpSpec(t, `
upstreams: [{name: mail, protocol: tcp, endpoints: [%s]}, {name: none, protocol: tcp}]
routes:
  - {name: mail, hosts: ["*.example.com"], tls: passthrough, upstream: mail}
  - {name: gone, hosts: [gone.example.com], tls: passthrough, upstream: none}
  - {name: web, hosts: [www.example.com, example.org], respond: {status: 200}}`, startTLSGreeter(t, "mail"))
	g := startSecureGateway(t, dataplane.Config{}, spec, testTLS(t, "gateway"))
	for name, want := range map[string]string{
		"Mail.example.com": "mail", "a.b.example.com": "mail", "gone.example.com": "",
		"www.example.com": "gateway", "example.com": "gateway", "": "gateway",
	} {
		if _, got := g.dialTLS(t, name); got != want {
			t.Errorf("%q got the certificate of %q, want %q", name, got, want)
		}
	}
	c, _ := g.dialTLS(t, "mail.example.com")
	c.wantLine("mail").send("ping\n").wantLine("ping")
	c, _ = g.dialTLS(t, "www.example.com")
	for host, want := range map[string]int{"www.example.com": 200, "mail.example.com": 421} {
		if got, _, _ := c.send("GET / HTTP/1.1\r\nhost: " + host + "\r\n\r\n").answer("GET"); got.StatusCode != want {
			t.Errorf("a request for %s got %d, want %d", host, got.StatusCode, want)
		}
	}
	if got := g.dial(t).send("GET / HTTP/1.1\r\nhost: a\r\n\r\n").rest(); !strings.Contains(got, "This port needs HTTPS") {
		t.Errorf("plain HTTP got %q", got)
	}
}

func TestATCPListenerTerminatesSomeNamesAndPassesOthersThrough(t *testing.T) {
	t.Parallel()
	const file = `
listeners: [{name: db, address: ":1", protocol: tcp, %s}]
upstreams: [{name: plain, protocol: tcp, endpoints: [%s]}, {name: mail, protocol: tcp, endpoints: [%s]}]
routes:
  - {name: mail, listeners: [db], hosts: ["*.example.com"], tls: passthrough, upstream: mail}
  - {name: plain, listeners: [db], upstream: plain, %s}`
	plain, mail := tcpURL(startTCPEndpoint(t, greeter("plain"))), startTLSGreeter(t, "mail")
	spec := tcpSpec(t, file, "tls: {certificates: [{cert: c, key: k}]}", plain, mail, "hosts: [db.example.com]")
	g := startGateway(t, dataplane.Config{}, spec).listenTCP(t, testTLS(t, "gateway"))
	for name, want := range map[string]string{"db.example.com": "plain", "mail.example.com": "mail", "example.org": ""} {
		c, _ := g.dialTLS(t, name)
		c.wantLine(want)
	}

	g = startGateway(t, dataplane.Config{}, tcpSpec(t, file, "", plain, mail, "")).listenTCP(t, nil)
	c, _ := g.dialTLS(t, "mail.example.com")
	c.wantLine("mail")
	g.dial(t).send("a\n").wantLine("plain").wantLine("a") // shorter than the header of a TLS record
}

func TestAClientThatHalfClosesInsteadOfSendingAClientHelloGetsTheRouteWithoutHosts(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, tcpSpec(t, `
listeners: [{name: db, address: ":1", protocol: tcp}]
upstreams: [{name: plain, protocol: tcp, endpoints: [%s]}, {name: mail, protocol: tcp}]
routes:
  - {name: mail, listeners: [db], hosts: [mail.example.com], tls: passthrough, upstream: mail}
  - {name: plain, listeners: [db], upstream: plain}`, tcpURL(startTCPEndpoint(t, greeter("hello"))))).listenTCP(t, nil)
	for _, sent := range []string{"", "\x16"} {
		c := g.dial(t).send(sent)
		c.Conn.(*net.TCPConn).CloseWrite()
		if got, want := c.rest(), "hello\n"+sent+"bye"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAPROXYHeaderMayPrecedeTheClientHelloOfAPassthroughRoute(t *testing.T) {
	t.Parallel()
	endpoint := startTCPEndpoint(t, reportsPROXYHeader(testTLS(t, "mail"), new(atomic.Int32)))
	g := startSecureGateway(t, balanced(dataplane.Config{}), tcpSpec(t, `
upstreams: [{name: mail, protocol: tcp, endpoints: [%s], proxy_protocol: v2}]
routes: [{name: mail, hosts: [mail.example.com], tls: passthrough, upstream: mail}]`, tcpURL(endpoint)), testTLS(t, "gateway"))
	raw := g.dial(t).send("PROXY TCP4 192.0.2.7 192.0.2.1 8080 443\r\n").Conn
	got, err := io.ReadAll(tls.Client(raw, &tls.Config{ServerName: "mail.example.com", InsecureSkipVerify: true}))
	if want := "192.0.2.7:8080 192.0.2.1:443 <nil>\n"; string(got) != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestATLSEndpointThatDemandsAClientCertificateIsReported(t *testing.T) {
	t.Parallel()
	secure := testTLS(t, "db")
	secure.ClientAuth = tls.RequireAnyClientCert
	endpoint := `"tls://` + startTCPEndpoint(t, func(c net.Conn) { greeter("db")(tls.Server(c, secure)) }) + `"`
	const keys, reason = "tls: {insecure_skip_verify: true}", "it ended the TLS handshake: tls: certificate required"
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, endpoint, keys, "")).listenTCP(t, nil)
	g.dial(t).wantLine("")
	g.awaitLog(t, reason)

	checked := startGateway(t, dataplane.Config{}, oneTCPRoute(t, endpoint, keys+", health_check: {unhealthy_after: 1}", ""))
	poll.True(t, func() bool {
		e := checked.Upstreams()[0]
		return e.State == "unhealthy" && strings.Contains(e.Reason, reason)
	})
}

// Otherwise other regions would reject connections to a new primary as overloaded, until the next load report.
func TestARegionWithOnlyAStandbyEndpointOffersItsCapacityInAdvance(t *testing.T) {
	t.Parallel()
	var isStandby atomic.Bool
	db := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if isStandby.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(db.Close)
	const keys = "health_check: {path: /primary, strict: true, interval: 100ms, timeout: 100ms, healthy_after: 1}"
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(db.Listener.Addr().String()), keys, ""))
	poll.True(t, func() bool { return g.RegionSplits()[0].Refused == 0 })
	isStandby.Store(true)
	poll.True(t, func() bool { return g.RegionSplits()[0].Refused == 1 })
	if load := g.Loads(0, 0)[0]; load.Headroom <= 0 {
		t.Errorf("the region offers no capacity: %+v", load)
	}
}

func TestASilentTCPConnectionCostsWhatTheReferenceSays(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux relays a silent connection without a goroutine")
	}
	const idleConnection, relay = 1536, 8 << 10
	endpoint := tcpURL(startTCPEndpoint(t, greeter("hello")))
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, endpoint, "", "")).listenTCP(t, nil)
	g.dial(t).wantLine("hello")
	poll.NoError(t, "the connection is counted as silent", func() error {
		if used, _ := g.Memory(); used != idleConnection+relay {
			return fmt.Errorf("%d bytes are in use, want %d", used, idleConnection+relay)
		}
		return nil
	})
}
