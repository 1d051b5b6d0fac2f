package http3_test

import (
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// mortalSocket sends nothing once it is dead, like the socket of a killed process.
type mortalSocket struct {
	net.PacketConn
	isDead    atomic.Bool
	dropsData atomic.Bool // large packets do not arrive
}

func (s *mortalSocket) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		n, from, err := s.PacketConn.ReadFrom(p)
		if err != nil || n < 500 || !s.dropsData.Load() {
			return n, from, err
		}
	}
}

func (s *mortalSocket) WriteTo(p []byte, to net.Addr) (int, error) {
	if s.isDead.Load() {
		return len(p), nil
	}
	return s.PacketConn.WriteTo(p, to)
}

func (g *gateway) connectMortal(settings *quic.Config) (*quic.Conn, *mortalSocket) {
	g.t.Helper()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	check(g.t, err)
	socket := &mortalSocket{PacketConn: udp}
	config := g.trusting.Clone()
	config.NextProtos = []string{"h3"}
	conn, err := quic.Dial(patient(g.t), socket, g.udp.Socket.LocalAddr(), config, settings)
	check(g.t, err)
	g.t.Cleanup(func() {
		conn.CloseWithError(0x100, "")
		udp.Close()
	})
	return conn, socket
}

func (g *gateway) getOverTCP() error {
	r := g.request(http.MethodGet, "/", nil)
	r.URL.Host = g.tcp.String()
	_, _, err := send(&http.Transport{TLSClientConfig: g.trusting.Clone(), DisableKeepAlives: true}, r)
	return err
}

// counted returns the value of a counter with one label.
func (g *gateway) counted(name, label string) float64 {
	g.t.Helper()
	families, err := g.Registry.Gather()
	check(g.t, err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == name && m.GetLabel()[0].GetValue() == label {
				return m.GetCounter().GetValue()
			}
		}
	}
	return -1
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func TestADeadConnectionDoesNotLockItsClientOut(t *testing.T) {
	t.Parallel()
	for name, reconnect := range map[string]func(*gateway) error{
		"TCP": (*gateway).getOverTCP,
		"QUIC": func(g *gateway) error {
			time.Sleep(time.Second) // a connection that has answered more recently counts as alive
			_, _, err := send(g.client(), g.request(http.MethodGet, "/", nil))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Plane: dataplane.Config{MaxConnsPerIP: 1}})
			conn, socket := g.connectMortal(nil)
			begin(t, conn, head("POST", "shop.test")+data("first"))
			poll.Until(t, "the request has begun", func() bool { return g.Server.Load().Inflight == 1 })
			if reconnect(g) == nil {
				t.Error("a second connection is served while the first is alive")
			}
			socket.isDead.Store(true)
			time.Sleep(200 * time.Millisecond) // the last answer is no longer valid
			check(t, reconnect(g))
			if got := g.counted("meshgw_connections_closed_total", "unresponsive"); got != 1 {
				t.Errorf("%v connections are counted as unresponsive, want 1", got)
			}
		})
	}
}

func TestAnIdleConnectionMakesRoomOnAFullNode(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Plane: dataplane.Config{MaxConns: 2}})
	conn := g.connect()
	ask(t, conn, head("GET", "shop.test"))
	poll.Until(t, "the connection is evicted", func() bool {
		g.getOverTCP() // it takes the last free connection, or is refused
		return conn.Context().Err() != nil
	})
	if _, err := conn.AcceptStream(patient(t)); describe(err) != "closed 0x107" {
		t.Errorf("the connection has ended with %v, want H3_EXCESSIVE_LOAD", err)
	}
}

func TestHandshakesAreCountedByResult(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Plane: dataplane.Config{MaxConnsPerIP: 1}})
	if _, err := g.dial("127.0.0.1", "unknown.test"); err == nil {
		t.Fatal("the client has accepted the certificate of another host")
	}
	ask(t, g.connect(), head("GET", "shop.test"))
	g.dial("127.0.0.1", "shop.test") // it is refused during or after the handshake
	for _, result := range []string{"completed", "failed", "refused"} {
		poll.Until(t, "a handshake has the result "+result, func() bool { return g.counted("meshgw_http3_handshakes_total", result) >= 1 })
	}
}

// listenerAt has an address, and nothing else.
type listenerAt struct {
	net.Listener
	addr net.Addr
}

func (l listenerAt) Addr() net.Addr { return l.addr }

func TestARenamedListenerServesWhileItsOldRequestsContinue(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Routes: `
upstreams: [{name: shop, endpoints: ["${SERVICE}"]}]
listeners: [{name: renamed, address: "127.0.0.1:1"}]
routes:
  - {name: old, listeners: [https], upstream: shop}
  - {name: new, listeners: [renamed], respond: {status: 202}}`})
	old := g.connect()
	upload := begin(t, old, head("POST", "shop.test")+data("first"))
	poll.Until(t, "the request has begun", func() bool { return g.Server.Load().Inflight == 1 })
	g.Server.RemoveHTTP3(g.udp)
	renamed := &dataplane.Listener{Name: "renamed", Listener: listenerAt{addr: g.udp.Socket.LocalAddr()}, TLS: g.udp.TLS}
	if g.Server.ReopenHTTP3(renamed, 0) == nil {
		t.Fatal("the socket is not handed over")
	}
	conn := g.connect()
	if got := ask(t, conn, head("GET", "shop.test")); got != "202" {
		t.Errorf("a new client got %s, want 202", got)
	}
	upload.Close()
	if got := outcome(upload); got != "200" {
		t.Errorf("the old request got %s, want 200", got)
	}
	poll.Until(t, "the old connection is closed", func() bool { return old.Context().Err() != nil })
	if got := ask(t, conn, head("GET", "shop.test")); got != "202" {
		t.Errorf("after the old connection has ended, the new client got %s", got)
	}
}

func TestAStopLogsTheResponsesThatHaveNotArrived(t *testing.T) {
	t.Parallel()
	const window = 4 << 10
	for name, test := range map[string]struct {
		size   int
		isDead bool
		want   string
	}{
		"the end does not fit into the client's window": {size: window, want: `"error":"client_gone"`},
		"the client has gone silent":                    {size: 100, isDead: true, want: "response lost"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log logBuffer
			release := make(chan struct{})
			g := start(t, proxytest.Config{
				Log: zerolog.New(&log), Plane: dataplane.Config{DrainFinish: time.Second},
				Service: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					<-release
					io.WriteString(w, strings.Repeat("x", test.size))
				}),
			})
			conn, socket := g.connectMortal(&quic.Config{InitialStreamReceiveWindow: window, MaxStreamReceiveWindow: window})
			begin(t, conn, head("GET", "shop.test")).Close()
			poll.Until(t, "the request has begun", func() bool { return g.Server.Load().Inflight == 1 })
			socket.isDead.Store(test.isDead)
			time.Sleep(200 * time.Millisecond) // the client's last packets arrive
			close(release)
			if test.isDead {
				poll.Until(t, "the response is sent", func() bool { return g.Server.Load().Inflight == 0 })
			}
			g.Stop()
			if got := log.String(); !strings.Contains(got, test.want) {
				t.Errorf("the log lacks %s:\n%s", test.want, got)
			}
		})
	}
}

// Browsers keep their connection open after GOAWAY, as the client of this test does.
func TestAStopWaitsOnlyUntilADownloadHasArrived(t *testing.T) {
	t.Parallel()
	const size, tail = 1 << 20, 2000
	for name, loss := range map[string]time.Duration{"nothing is lost": 0, "the last packets are lost": time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			release := make(chan struct{})
			g := start(t, proxytest.Config{
				Plane: dataplane.Config{DrainFinish: time.Minute},
				Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					w.Write(make([]byte, size))
					w.(http.Flusher).Flush()
					select {
					case <-release:
						w.Write(make([]byte, tail))
					case <-r.Context().Done():
					}
				}),
			})
			conn, socket := g.connectMortal(nil)
			stream := begin(t, conn, head("GET", "shop.test"))
			stream.Close()
			_, err := io.CopyN(io.Discard, stream, size)
			check(t, err)
			socket.dropsData.Store(loss > 0)
			close(release)
			defer time.AfterFunc(loss, func() { socket.dropsData.Store(false) }).Stop()
			began := time.Now()
			g.Stop()
			if took := time.Since(began); took > 25*time.Second {
				t.Errorf("the stop took %v, as if the client did not answer", took)
			}
			if n, err := io.Copy(io.Discard, stream); n < tail || err != nil {
				t.Errorf("got %d of the last %d bytes, and the error %v", n, tail, err)
			}
		})
	}
}
