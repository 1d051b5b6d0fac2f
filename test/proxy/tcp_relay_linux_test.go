package proxy_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// These tests check how long connections end. They need the kernel's resets, so they use real sockets.

func resetSocket(c net.Conn) {
	c.(*net.TCPConn).SetLinger(0)
	c.Close()
}

// wantReset reads r to its end, which must be a reset, and returns the number of bytes.
func wantReset(t *testing.T, r io.Reader) int {
	t.Helper()
	n, err := io.Copy(io.Discard, struct{ io.Reader }{r})
	if !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection ended with the error %v after %d bytes, want a reset", err, n)
	}
	return int(n)
}

// acceptingEndpoint returns a TCP endpoint whose connections the test serves itself. options are applied to its socket.
func acceptingEndpoint(t *testing.T, options ...func(fd int)) (addr string, accept func() net.Conn) {
	t.Helper()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	raw, _ := ln.SyscallConn()
	for _, option := range options {
		raw.Control(func(fd uintptr) { option(int(fd)) })
	}
	return ln.Addr().String(), func() net.Conn {
		t.Helper()
		ln.SetDeadline(time.Now().Add(patience))
		c, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(patience))
		return c
	}
}

// A tcpPath is a way from a client to an endpoint.
type tcpPath struct {
	entry   *gateway
	connect func() (client, server net.Conn)
}

// forEachTCPPath runs a test on one node, across a link, and across a link with a client that uses TLS.
func forEachTCPPath(t *testing.T, test func(*testing.T, tcpPath)) {
	t.Helper()
	for _, name := range []string{"one node", "link", "link and TLS"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, accept := acceptingEndpoint(t)
			var entry *gateway
			if name == "one node" {
				entry = startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(addr), "", ""))
			} else {
				eu, _ := pair(t, oneTCPRoute(t, `{url: "tcp://`+addr+`", region: us}`, "", ""), newAuthority(t))
				entry = eu.gateway
			}
			var secure *tls.Config
			if name == "link and TLS" {
				secure = testTLS(t, "gateway")
			}
			entry = entry.listenTCP(t, secure)
			test(t, tcpPath{entry, func() (net.Conn, net.Conn) {
				c := entry.dial(t).Conn
				if secure != nil {
					c = tls.Client(c, &tls.Config{InsecureSkipVerify: true})
				}
				io.WriteString(c, "?")
				server := accept()
				server.Read(make([]byte, 1))
				return c, server
			}})
		})
	}
}

// sendAndReset sends size bytes, and resets the connection as soon as the gateway's kernel has them all.
func sendAndReset(c net.Conn, size int) {
	c.Write(make([]byte, size))
	below := socket.Unwrap(c)
	for {
		if unacked, lost := socket.Unacked(socket.Raw(below)); unacked == 0 || lost {
			break
		}
		time.Sleep(time.Millisecond)
	}
	resetSocket(below)
}

func TestAResetReachesTheOtherSideAfterTheDataBeforeIt(t *testing.T) {
	t.Parallel()
	const size = 2 << 20
	forEachTCPPath(t, func(t *testing.T, path tcpPath) {
		t.Helper()
		client, server := path.connect()
		go sendAndReset(server, size)
		if n := wantReset(t, client); n != size {
			t.Errorf("the client got %d bytes, want %d", n, size)
		}
		path.entry.awaitLog(t, `"status":200,"error":"upstream_reset"`)

		client, server = path.connect()
		go sendAndReset(client, size)
		if n := wantReset(t, server); n != size {
			t.Errorf("the server got %d bytes, want %d", n, size)
		}
		path.entry.awaitLog(t, `"status":200,"error":"client_gone"`)
		poll.True(t, func() bool { used, _ := path.entry.Memory(); return used == 0 })
	})
}

// The kernel reports a reset only once. If the gateway's write gets the error, its read finds a regular end.
func TestAResetIsPassedOnWhileTheOtherSideIsSending(t *testing.T) {
	t.Parallel()
	forEachTCPPath(t, func(t *testing.T, path tcpPath) {
		t.Helper()
		client, server := path.connect()
		sendErr := make(chan error, 1)
		go func() {
			_, err := client.Write(make([]byte, 64<<20))
			sendErr <- err
		}()
		io.CopyN(io.Discard, server, 1<<20)
		resetSocket(server)
		_, readErr := io.ReadAll(client)
		if err := errors.Join(readErr, <-sendErr); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the client got %v, want a reset", err)
		}
	})
}

func TestAResetAfterTheClientHasFinishedIsPassedOnButIsNoFailure(t *testing.T) {
	t.Parallel()
	forEachTCPPath(t, func(t *testing.T, path tcpPath) {
		t.Helper()
		client, server := path.connect()
		socket.CloseWrite(client)
		io.Copy(io.Discard, server)
		resetSocket(server)
		wantReset(t, client)
		path.entry.awaitLog(t, `"status":200,"error":"","protocol":"TCP"`)
	})
}

func TestAClientThatResetsAfterItsHalfCloseFreesItsConnection(t *testing.T) {
	t.Parallel()
	forEachTCPPath(t, func(t *testing.T, path tcpPath) {
		t.Helper()
		client, server := path.connect()
		socket.CloseWrite(client)
		io.Copy(io.Discard, server)
		resetSocket(socket.Unwrap(client))
		poll.True(t, func() bool { return path.entry.Load().Clients == 0 })
	})
}

func TestANodeThatStopsResetsItsTCPConnections(t *testing.T) {
	t.Parallel()
	addr, accept := acceptingEndpoint(t)
	g := startGateway(t, dataplane.Config{DrainFinish: 50 * time.Millisecond}, oneTCPRoute(t, tcpURL(addr), "", "")).listenTCP(t, nil)
	c, server := g.dial(t), accept()
	fmt.Fprintln(server, "hello")
	c.wantLine("hello")
	g.stop()
	wantReset(t, c.r)
	wantReset(t, server)
}

// A slow server has not read what a client has sent before its close. Only a strict upstream may lose that data.
func TestANodeThatStopsLetsTheKernelDeliverAFinishedUpload(t *testing.T) {
	t.Parallel()
	const size = 30_000
	for _, isStrict := range []bool{false, true} {
		keys := strings.Replace(startRoleCheck(t, nil).key("/primary"), "true", fmt.Sprint(isStrict), 1)
		addr, accept := acceptingEndpoint(t, func(fd int) { unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 4<<10) })
		cfg := dataplane.Config{DrainFinish: 50 * time.Millisecond}
		g := startGateway(t, cfg, oneTCPRoute(t, tcpURL(addr), keys, "")).listenTCP(t, nil)
		c, server := g.dial(t), accept()
		c.Write(make([]byte, size))
		c.Close()
		g.stop()
		if isStrict {
			wantReset(t, server)
		} else if got, err := io.ReadAll(server); len(got) != size || err != nil {
			t.Errorf("the server got %d bytes and the error %v, want %d bytes and a regular end", len(got), err, size)
		}
	}
}

func TestTheIdleTimeoutResetsAStalledUpload(t *testing.T) {
	t.Parallel()
	addr, accept := acceptingEndpoint(t)
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(addr), "", "timeouts: {idle: 500ms}")).listenTCP(t, nil)
	c := g.dial(t)
	go io.Copy(c, zeros{}) // allocating the whole upload could take longer than the timeout
	server := accept()
	g.awaitLog(t, `"status":200,"error":"upstream_timeout"`)
	wantReset(t, server)
}

func TestTheRegularCloseOfAUnixSocketIsNoReset(t *testing.T) {
	t.Parallel()
	dir := socketDir(t)
	ln, err := net.Listen("unix", dir+"/s")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		if server, err := ln.Accept(); err == nil {
			fmt.Fprintln(server, "bye")
			server.Close()
		}
	}()
	spec := oneTCPRoute(t, `"unix:`+dir+`/s"`, "", "timeouts: {idle: 1500ms}") // the relay looks for resets once a second
	g := startGateway(t, dataplane.Config{SocketDirs: []string{dir}}, spec).listenTCP(t, nil)
	g.dial(t).wantLine("bye")
	g.awaitLog(t, `"status":200,"error":"upstream_timeout"`)
}

func TestATCPUpstreamAsksForItsApplicationProtocol(t *testing.T) {
	t.Parallel()
	secure := testTLS(t, "db")
	secure.NextProtos = []string{"postgresql"}
	addr := startTCPEndpoint(t, func(c net.Conn) {
		server := tls.Server(c, secure)
		server.Handshake()
		fmt.Fprintln(server, server.ConnectionState().NegotiatedProtocol)
	})
	spec := oneTCPRoute(t, `"tls://`+addr+`"`, "tls: {insecure_skip_verify: true, alpn: postgresql}", "")
	startGateway(t, dataplane.Config{}, spec).listenTCP(t, nil).dial(t).wantLine("postgresql")
}

//test:long
func TestTheDataOfAWaitingClientThatHasFinishedIsDelivered(t *testing.T) {
	if testing.Short() {
		t.Skip("the client has to wait for longer than a half-closed HTTP client may")
	}
	t.Parallel()
	addr, accept := acceptingEndpoint(t)
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(addr), "max_connections: 1", "")).listenTCP(t, nil)
	first, busy := g.dial(t), accept()
	g.dial(t).send("record").Close()
	poll.True(t, func() bool { return g.Upstreams()[0].Pending == 1 })
	gone := g.dial(t)
	poll.True(t, func() bool { return g.Upstreams()[0].Pending == 2 })
	resetSocket(gone.Conn)
	time.Sleep(4 * time.Second)
	poll.True(t, func() bool { return g.Upstreams()[0].Pending == 1 })
	first.Close()
	busy.Close()
	if got, err := io.ReadAll(accept()); string(got) != "record" || err != nil {
		t.Errorf("got %q and the error %v, want the record and a regular end", got, err)
	}
}

// roleCheck answers health checks as a database's manager does.
type roleCheck struct {
	isReplica atomic.Bool
	port      int
}

// startRoleCheck starts a check whose answers wait until answer is closed, unless answer is nil.
func startRoleCheck(t *testing.T, answer <-chan struct{}) *roleCheck {
	t.Helper()
	role := &roleCheck{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer != nil {
			<-answer
		}
		if role.isReplica.Load() != (r.URL.Path == "/replica") {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(s.Close)
	role.port = s.Listener.Addr().(*net.TCPAddr).Port
	return role
}

func (r *roleCheck) key(path string) string {
	return fmt.Sprintf("health_check: {path: %s, port: %d, strict: true, interval: 1s, timeout: 1s, unhealthy_after: 3}", path, r.port)
}

func TestAClientWaitsForTheFirstStrictCheck(t *testing.T) {
	t.Parallel()
	answer := make(chan struct{})
	role := startRoleCheck(t, answer)
	keys := strings.ReplaceAll(role.key("/primary"), "1s", "30s")
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(startTCPEndpoint(t, greeter("db"))), keys, "")).listenTCP(t, nil)
	c := g.dial(t)
	poll.True(t, func() bool { return g.Upstreams()[0].Pending == 1 })
	close(answer)
	c.wantLine("db")
}

func TestOpenConnectionsFollowTheirServerThroughEdits(t *testing.T) {
	t.Parallel()
	// The upstream "a-replicas" lists the same server, which fails its check. It must not take the connection over.
	const file = `
listeners: [{name: db, address: ":1", protocol: tcp}]
upstreams:
  - {name: a-replicas, protocol: tcp, endpoints: [%[1]s], %[2]s}
  - {name: %[3]s, protocol: tcp, endpoints: [{url: %[1]s, region: %[4]q}], %[5]s}
routes: [{name: %[6]s, listeners: [db], upstream: %[3]s}]`
	type version struct {
		upstream, route, region string
		maxConnections          int
	}
	for name, edit := range map[string][2]version{
		"the upstream is renamed":       {{"old", "db", "", 1}, {"new", "db", "", 1}},
		"the route is renamed too":      {{"old", "db", "", 1}, {"new", "other", "", 1}},
		"the endpoint gets its region":  {{"old", "db", "", 1}, {"old", "db", "eu", 1}},
		"the upstream gets a new limit": {{"old", "db", "", 0}, {"old", "db", "", 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			role := startRoleCheck(t, nil)
			endpoint := tcpURL(startTCPEndpoint(t, greeter("db")))
			spec := func(v version) *routetable.Spec {
				spec := tcpSpec(t, file, endpoint, role.key("/replica"), v.upstream, v.region, role.key("/primary"), v.route)
				spec.Upstreams[1].MaxConnections = v.maxConnections
				return spec
			}
			g := startGateway(t, dataplane.Config{Region: "eu"}, spec(edit[0])).listenTCP(t, nil)
			first := g.dial(t).wantLine("db").send("ping\n").wantLine("ping")
			g.publish(t, spec(edit[1]))
			status := func() dataplane.UpstreamStatus { return g.Upstreams()[1] }
			if got := status().Inflight; got != 1 {
				t.Errorf("a drain would see %d connections, want 1", got)
			}

			poll.True(t, func() bool { return status().State == "closed" && strings.Contains(g.Upstreams()[0].Reason, "503") })
			second := g.dial(t)
			poll.True(t, func() bool { return status().Pending == 1 })
			first.send("ping\n").wantLine("ping").Close()
			second.wantLine("db")

			g.publish(t, spec(edit[0]))
			role.isReplica.Store(true)
			wantReset(t, second.r)
			poll.True(t, func() bool { return status().Inflight == 0 })
		})
	}
}

func TestAWaitingClientFollowsARenamedUpstream(t *testing.T) {
	t.Parallel()
	spec := oneTCPRoute(t, tcpURL(startTCPEndpoint(t, greeter("db"))), "max_connections: 1", "")
	g := startGateway(t, dataplane.Config{}, spec).listenTCP(t, nil)
	first := g.dial(t).wantLine("db")
	second := g.dial(t)
	poll.True(t, func() bool { return g.Upstreams()[0].Pending == 1 })
	renamed := oneTCPRoute(t, `"`+spec.Upstreams[0].Endpoints[0].URL+`"`, "max_connections: 1", "")
	renamed.Upstreams[0].Name = "new"
	renamed.Routes[0].Upstream = "new"
	g.publish(t, renamed)
	poll.True(t, func() bool { return g.Upstreams()[0].Pending == 1 })
	first.Close()
	second.wantLine("db")
}

func TestAStrictCheckDropsTheUnsentData(t *testing.T) {
	t.Parallel()
	role := startRoleCheck(t, nil)
	addr, accept := acceptingEndpoint(t)
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(addr), role.key("/primary"), "")).listenTCP(t, nil)
	c, server := g.dial(t), accept()
	go c.Write(make([]byte, 64<<20)) // the server reads none of it yet
	role.isReplica.Store(true)
	g.awaitLog(t, `"status":200,"error":"no_healthy_upstream"`)
	var arrived int
	socket.Raw(server).Control(func(fd uintptr) { arrived, _ = unix.IoctlGetInt(int(fd), unix.SIOCINQ) })
	if n := wantReset(t, server); n != arrived {
		t.Errorf("the server got %d bytes, want only the %d that had arrived before the reset", n, arrived)
	}
}

func TestOnlyConnectionsOfAStrictUpstreamEndWithTheirGateway(t *testing.T) {
	t.Parallel()
	for _, isStrict := range []bool{true, false} {
		role := startRoleCheck(t, nil)
		keys := strings.Replace(role.key("/primary"), "true", fmt.Sprint(isStrict), 1)
		addr := startTCPEndpoint(t, greeter("us"))
		eu, _ := pair(t, oneTCPRoute(t, `{url: "tcp://`+addr+`", region: us}`, keys, ""), newAuthority(t))
		c := eu.listenTCP(t, nil).dial(t).wantLine("us")
		eu.SetMesh(&dataplane.Mesh{View: failover.NewView(failover.Peer{ID: "eu-1", Region: "eu", Ready: true}, nil), Words: 1})
		if isStrict {
			wantReset(t, c.r)
			continue
		}
		poll.True(t, func() bool { return eu.roomIn("us") <= 0 })
		c.send("ping\n").wantLine("ping").Close()
	}
}

func TestIdleTCPConnectionsDoNotReduceTheCapacityThatARegionOffers(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(startTCPEndpoint(t, greeter("db"))), "max_connections: 10", "")).listenTCP(t, nil)
	want := g.Loads(0, 0)[0].Headroom
	for range 9 {
		g.dial(t).wantLine("db")
	}
	poll.True(t, func() bool { return g.Loads(0, 0)[0].Demand > 0 }) // the traffic has been measured
	if got := g.Loads(0, 0)[0].Headroom; got != want {
		t.Errorf("the region offers %v connections a second, want %v as without connections", got, want)
	}
}

func TestLongConnectionsHaveTheirOwnKeepAlive(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string][3]int{"": {15, 15, 9}, "tcp_keepalive: {idle: 2m, probes: 20}": {120, 15, 20}} {
		dialed := make(chan net.Conn, 1)
		cfg := dataplane.Config{Dial: recordDials(dialed)}
		g := startGateway(t, cfg, oneTCPRoute(t, tcpURL(startTCPEndpoint(t, greeter("db"))), keys, "")).listenTCP(t, nil)
		g.dial(t).wantLine("db")
		raw := socket.Raw(<-dialed)
		poll.True(t, func() bool { // the values are set after a second
			var got [3]int
			raw.Control(func(fd uintptr) {
				for i, option := range []int{unix.TCP_KEEPIDLE, unix.TCP_KEEPINTVL, unix.TCP_KEEPCNT} {
					got[i], _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, option)
				}
			})
			return got == want
		})
	}
}

// recordDials returns a dialer with a short keep-alive, which offers each connection to a channel.
func recordDials(dialed chan<- net.Conn) func(context.Context, string, string) (net.Conn, error) {
	dialer := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 1}}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dialer.DialContext(ctx, network, address)
		select {
		case dialed <- c:
		default:
		}
		return c, err
	}
}

const webSocketRequest = "GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n"

func TestIdleWebSocketsHoldNoGoroutinesAndLittleMemory(t *testing.T) {
	const count, maxCost = 400, 12 << 10
	addr, accept := acceptingEndpoint(t)
	g := startGateway(t, dataplane.Config{DrainFinish: 50 * time.Millisecond}, toUpstream(addr))
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // the second collection empties the pools
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	stacks := make([]byte, 8<<20) // exists during both measurements, so that it does not count
	defer runtime.KeepAlive(stacks)
	before := heap()
	var clients, servers []net.Conn
	for i := range count {
		if i%4 == 0 {
			heap() // empties the pools, so that the WebSockets don't all refer to the same buffers
		}
		c, err := net.Dial("tcp", g.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(2 * patience))
		io.WriteString(c, webSocketRequest)
		server := accept()
		readHead(bufio.NewReader(server))
		io.WriteString(server, "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n")
		readHead(bufio.NewReader(c))
		clients = append(clients, c)
		servers = append(servers, server)
	}
	poll.True(t, func() bool {
		all := stacks[:runtime.Stack(stacks, true)]
		return !bytes.Contains(all, []byte("tcpproxy.")) && !bytes.Contains(all, []byte("(*clientConn).run("))
	})
	used, _ := g.Memory()
	held := heap() - before
	t.Logf("each WebSocket counts for %d bytes, and holds %d bytes together with its two peers", used/count, held/count)
	if used > count*maxCost || held > count*maxCost {
		t.Errorf("want at most %d bytes for each WebSocket", maxCost)
	}
	if got := g.Load().Inflight; got != count {
		t.Errorf("%d requests are in flight, want one for each of the %d WebSockets", got, count)
	}
	for i, c := range clients {
		const ping = "\x89\x00"
		servers[i].SetDeadline(time.Now().Add(patience))
		io.WriteString(servers[i], ping)
		got := make([]byte, len(ping))
		_, err := io.ReadFull(c, got)
		if string(got) != ping {
			t.Fatalf("got %q and the error %v, want the ping", got, err)
		}
	}
}

func TestATCPEndpointThatInsistsOnAnApplicationProtocolIsAFailedAttempt(t *testing.T) {
	t.Parallel()
	const noApplicationProtocol = "\x15\x03\x03\x00\x02\x02\x78" // a fatal alert of TLS
	addr := startTCPEndpoint(t, func(c net.Conn) {
		io.WriteString(c, noApplicationProtocol)
		io.Copy(io.Discard, c)
	})
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, `"tls://`+addr+`"`, "tls: {insecure_skip_verify: true}", "")).listenTCP(t, nil)
	g.dial(t).wantLine("")
	g.awaitLog(t, `"status":502`)
}
