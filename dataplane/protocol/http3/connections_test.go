package http3_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

func TestResponsesAnnounceThePortWhileItIsOpen(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{
		Service: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Alt-Svc", "upstream") }),
		Routes: `
upstreams: [{name: shop, endpoints: ["${SERVICE}"]}]
routes:
  - {name: shop, upstream: shop}
  - {name: own, hosts: [own.test], upstream: shop, response_headers: {set: {Alt-Svc: clear}}}`,
	})
	expect := func(host, want string) {
		t.Helper()
		for _, isHTTP2 := range []bool{false, true} {
			client := &http.Transport{TLSClientConfig: g.trusting.Clone(), ForceAttemptHTTP2: isHTTP2}
			r := g.request(http.MethodGet, "/", nil)
			r.URL.Host = g.tcp.String()
			r.Host = host
			response, _, err := send(client, r)
			client.CloseIdleConnections()
			check(t, err)
			if got := response.Header.Values("Alt-Svc"); !slices.Equal(got, []string{want}) {
				t.Errorf("%s over %s: got %q, want %s", host, response.Proto, got, want)
			}
		}
	}
	expect("shop.test", `h3=":443"; ma=86400`)
	expect("[::1]", `h3=":443"; ma=86400`)
	expect("shop.test:8443", `h3=":8443"; ma=86400`)
	expect("own.test", "clear")
	if got := g.Get("/").Header.Get("Alt-Svc"); got != "upstream" {
		t.Errorf("the listener http has sent %q", got)
	}
	g.Server.AddHTTP3(g.udp, 4443)
	expect("shop.test:8443", `h3=":4443"; ma=86400`)
	g.Server.RemoveHTTP3(g.udp)
	expect("shop.test", "upstream")
}

func TestAPassthroughHostIsNotServed(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Routes: `
upstreams:
  - {name: shop, endpoints: ["${SERVICE}"]}
  - {name: vault, protocol: tcp, endpoints: ["tcp://127.0.0.1:1"]}
routes:
  - {name: shop, upstream: shop}
  - {name: vault, hosts: [vault.test], tls: passthrough, upstream: vault}`})
	if _, err := g.dial("127.0.0.1", "Vault.test"); err == nil || !strings.Contains(err.Error(), "CRYPTO_ERROR") {
		t.Errorf("the handshake for the host has ended with %v", err)
	}
	if got := ask(t, g.connect(), head("GET", "vault.test")); got != "421" {
		t.Errorf("got %s on the connection of another host, want 421", got)
	}
}

func TestABanFollowsAClientToItsNewAddress(t *testing.T) {
	t.Parallel()
	needs.LoopbackAddresses(t)
	banned := func(client netip.Addr) bool { return client.String() == "127.0.0.2" }
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Plane: dataplane.Config{Banned: banned}})
	conn := g.connect()
	if got := ask(t, conn, head("GET", "shop.test")); got != "200" {
		t.Fatalf("got %s before the move", got)
	}
	path, err := conn.AddPath(socketAt(t, "127.0.0.2"))
	check(t, err)
	check(t, path.Probe(patient(t)))
	check(t, path.Switch())
	poll.Until(t, "the client gets 403", func() bool { return ask(t, conn, head("GET", "shop.test")) == "403" })
}

func TestConnectionsCountAgainstTheLimits(t *testing.T) {
	t.Parallel()
	needs.LoopbackAddresses(t)
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Plane: dataplane.Config{
		MaxConns: 4, MaxConnsPerIP: 1, ProxyProtocol: []netip.Prefix{netip.MustParsePrefix("127.0.0.9/32")},
	}})
	var open []*quic.Conn
	for _, step := range []struct {
		from, why  string
		isAccepted bool
	}{
		{"127.0.0.9", "a balancer that must send PROXY headers", false},
		{"127.0.0.1", "the first connection", true},
		{"127.0.0.1", "a second connection of one client", false},
		{"127.0.0.2", "another client", true},
		{"127.0.0.3", "more than half of all connections", false},
	} {
		conn, err := g.dial(step.from, "shop.test")
		if err == nil && !step.isAccepted { // after a pause, the node first checks whether the other connection is alive
			_, err = conn.AcceptStream(patient(t))
			if describe(err) != "closed 0x10c" {
				t.Fatalf("%s: the connection has ended with %v", step.why, err)
			}
		}
		if (err == nil) != step.isAccepted {
			t.Fatalf("%s: the handshake has ended with %v", step.why, err)
		}
		if err == nil {
			ask(t, conn, head("GET", "shop.test"))
			open = append(open, conn)
		}
	}
	open[0].CloseWithError(0x100, "")
	poll.Until(t, "one connection is left", func() bool { return g.Server.Load().Clients == 1 })
	g.connect()
}

// goAways returns the stream IDs in the server's GOAWAY frames, until it has read n of them.
func goAways(t *testing.T, conn *quic.Conn, n int) (ids []uint64) {
	t.Helper()
	control, err := conn.AcceptUniStream(patient(t))
	check(t, err)
	deadline, _ := patient(t).Deadline()
	control.SetReadDeadline(deadline)
	in := quicvarint.NewReader(control)
	number := func() uint64 {
		value, err := quicvarint.Read(in)
		check(t, err)
		return value
	}
	number() // the type of the stream
	for len(ids) < n {
		if kind, length := number(), number(); kind == 7 {
			ids = append(ids, number())
		} else {
			io.CopyN(io.Discard, in, int64(length))
		}
	}
	return ids
}

func TestARemovedListenerFinishesItsRequests(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo)})
	conn := g.connect()
	upload := begin(t, conn, head("POST", "shop.test")+data("first"))
	poll.Until(t, "the request has begun", func() bool { return g.Server.Load().Inflight == 1 })
	g.Server.RemoveHTTP3(g.udp)
	if got := goAways(t, conn, 2); got[0] != quicvarint.Max-3 || got[1] != 4 {
		t.Errorf("got GOAWAY with the streams %d, want the last possible stream and then 4", got)
	}
	if got := ask(t, conn, head("GET", "shop.test")); got != "reset 0x10b" {
		t.Errorf("a later request got %s, want H3_REQUEST_REJECTED", got)
	}
	if _, err := g.dial("127.0.0.1", "shop.test"); err == nil || !strings.Contains(err.Error(), "CONNECTION_REFUSED") {
		t.Errorf("a new handshake has ended with %v", err)
	}
	upload.Close()
	if got := outcome(upload); got != "200" {
		t.Errorf("the request in progress got %s", got)
	}
	if _, err := conn.AcceptStream(patient(t)); describe(err) != "closed 0x100" {
		t.Errorf("the connection has ended with %v", err)
	}
}

func TestAnIdleConnectionIsAskedToLeave(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo), Plane: dataplane.Config{IdleTimeout: time.Millisecond}})
	if got := goAways(t, g.connect(), 2); got[1] != 0 {
		t.Errorf("got GOAWAY with the streams %d", got)
	}
}

func TestStalledUploadsAreResetWhenMemoryIsShort(t *testing.T) {
	t.Parallel()
	const size = 2 << 20
	var arrived atomic.Int64
	g := start(t, proxytest.Config{Plane: dataplane.Config{MemoryBudget: size}, Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		echo(w, r)
	})})
	conn := g.connect()
	var uploads []*quic.Stream
	isReset := func() bool {
		return slices.ContainsFunc(uploads, func(s *quic.Stream) bool {
			return s.Context().Err() != nil && describe(context.Cause(s.Context())) == "reset 0x107"
		})
	}
	// The uploads begin one by one, because a burst could exhaust the budget, which closes the whole connection.
	for used := int64(0); used < size*2/3 && !isReset(); used, _ = g.Server.Memory() {
		uploads = append(uploads, begin(t, conn, head("POST", "shop.test", "content-length", "1000000")+data("first")))
		poll.Until(t, "the service has the upload", func() bool { return arrived.Load() == int64(len(uploads)) || isReset() })
	}
	poll.Until(t, "an upload is reset", isReset)
	if got := ask(t, conn, head("GET", "shop.test")); got != "200" {
		t.Errorf("another request of the connection got %s", got)
	}
	conn.CloseWithError(0x100, "")
	poll.Until(t, "the memory is given back", func() bool {
		used, _ := g.Server.Memory()
		return used < 32<<10 // an idle connection to the service may be left
	})
}

func TestASteadyDownloadIsNotResetWhenMemoryIsShort(t *testing.T) {
	t.Parallel()
	const size = 4 << 20
	var arrived atomic.Int64
	g := start(t, proxytest.Config{Plane: dataplane.Config{MemoryBudget: size}, Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			arrived.Add(1)
			echo(w, r)
			return
		}
		for err, piece := error(nil), make([]byte, 64<<10); err == nil; {
			_, err = w.Write(piece)
		}
	})})
	download := begin(t, g.connect(), head("GET", "shop.test"))
	check(t, download.Close())
	_, err := io.CopyN(io.Discard, download, 500_000) // enough for a minute
	check(t, err)
	conn := g.connect()
	for range 2 { // the second round begins after the download has been silent for a second
		var uploads []*quic.Stream
		isReset := func() bool {
			return slices.ContainsFunc(uploads, func(s *quic.Stream) bool { return s.Context().Err() != nil })
		}
		for used := int64(0); used < size*2/3 && !isReset(); used, _ = g.Server.Memory() {
			before := arrived.Load()
			uploads = append(uploads, begin(t, conn, head("POST", "shop.test", "content-length", "1000000")+data("first")))
			poll.Until(t, "the service has the upload", func() bool { return arrived.Load() > before || isReset() })
		}
		poll.Until(t, "an upload is reset", isReset)
		for _, s := range uploads {
			s.CancelWrite(0)
			s.CancelRead(0)
		}
		poll.Until(t, "the uploads have ended", func() bool {
			used, _ := g.Server.Memory()
			return used < size/4
		})
	}
	_, err = io.CopyN(io.Discard, download, 8<<20)
	check(t, err)
}

func TestUploadsThatWaitDoNotBlockTheirConnection(t *testing.T) {
	t.Parallel()
	const waiting, size = 12, 32 << 20
	done := make(chan struct{})
	defer close(done)
	g := start(t, proxytest.Config{
		Routes: `routes: [{name: shop, upstream: "${SERVICE}", buffer_body: 0}]`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				<-done
				return
			}
			echo(w, r)
		}),
	})
	conn := g.connect()
	var blocked errgroup.Group
	for range waiting {
		upload := begin(t, conn, head("PUT", "shop.test"))
		blocked.Go(func() error {
			piece := data(strings.Repeat("x", 64<<10))
			for sent := 0; sent < size; sent += len(piece) {
				upload.SetWriteDeadline(time.Now().Add(300 * time.Millisecond))
				if _, err := io.WriteString(upload, piece); errors.Is(err, os.ErrDeadlineExceeded) {
					return nil
				}
			}
			return errors.New("an upload that nobody reads was not held back")
		})
	}
	check(t, blocked.Wait())
	if got := ask(t, conn, head("POST", "shop.test")+data(strings.Repeat("x", 1<<20))); got != "200" {
		t.Errorf("another upload got %s", got)
	}
}

// tunnelledSocket silently loses the packets that do not fit into an MTU of 1280 bytes.
type tunnelledSocket struct{ net.PacketConn }

func (s tunnelledSocket) ReadFrom(p []byte) (int, net.Addr, error) {
	const ipv6AndUDPHeaders = 48
	for {
		if n, from, err := s.PacketConn.ReadFrom(p); err != nil || n <= 1280-ipv6AndUDPHeaders {
			return n, from, err
		}
	}
}

func TestAClientBehindATunnelIsServed(t *testing.T) {
	t.Parallel()
	g := start(t, proxytest.Config{Service: http.HandlerFunc(echo)})
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	check(t, err)
	defer socket.Close()
	config := g.trusting.Clone()
	config.NextProtos = []string{"h3"}
	conn, err := quic.Dial(patient(t), tunnelledSocket{socket}, g.udp.Socket.LocalAddr(), config, nil)
	check(t, err)
	defer conn.CloseWithError(0x100, "")
	if got := ask(t, conn, head("POST", "shop.test")+data(strings.Repeat("x", 100<<10))); got != "200" {
		t.Errorf("got %s", got)
	}
}
