package proxy_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// startHTTP2Gateway starts a gateway in front of an HTTP/2 endpoint, and returns its address.
func startHTTP2Gateway(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	spec := toUpstream(serveConns(t, serve))
	spec.Upstreams[0].Protocol = "h2c"
	return startGateway(t, dataplane.Config{AccessLog: dataplane.AccessLog{Off: true}}, spec).addr
}

// goAwayInTheBody rejects all requests of a connection as soon as a part of a body arrives.
func goAwayInTheBody(p *h2Conn) error {
	for {
		frame, err := p.ReadFrame()
		if err != nil {
			return err
		}
		if frame.Header().Type == http2.FrameData {
			return p.WriteGoAway(0, http2.ErrCodeNo, nil)
		}
	}
}

func TestAnUploadThatBreaksWhileItIsResentGetsAResponse(t *testing.T) {
	t.Parallel()
	var conns atomic.Int32
	redialed := make(chan struct{})
	addr := startHTTP2Gateway(t, func(c net.Conn) {
		peer := h2Peer{answer: (*h2Conn).well}
		switch conns.Add(1) {
		case 1:
			peer.begin = goAwayInTheBody
		case 2:
			close(redialed)
			time.Sleep(200 * time.Millisecond) // the body breaks during this handshake
		}
		peer.serve(c)
	})
	client, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_ = client.SetDeadline(time.Now().Add(20 * time.Second))
	_, _ = io.WriteString(client, "POST / HTTP/1.1\r\nHost: shop\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n")
	deadlineAfter(t, 20*time.Second, "a second connection", func() { <-redialed })
	_, _ = io.WriteString(client, "no chunk\r\n")

	resp, err := http.ReadResponse(bufio.NewReader(client), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusBadRequest {
		t.Errorf("got status %d, want 400", resp.StatusCode)
	}
}

func TestABurstIsServedByAnEndpointThatTakesOneRequestPerConnection(t *testing.T) {
	t.Parallel()
	peer := h2Peer{answer: func(p *h2Conn, stream uint32, path string) error {
		if stream > 1 {
			return nil
		}
		time.Sleep(10 * time.Millisecond) // the other requests join this connection
		_ = p.WriteGoAway(stream, http2.ErrCodeNo, nil)
		return p.well(stream, path)
	}}
	sendBurst(t, startHTTP2Gateway(t, peer.serve), 60)
}

// sendBurst sends concurrent requests, and checks that an endpoint answers each of them.
func sendBurst(t *testing.T, addr string, requests int) {
	t.Helper()
	clients := newCrowd(t, addr)
	var burst sync.WaitGroup
	for range requests {
		burst.Go(func() {
			if isAnswered, err := clients.one(0, "/burst"); !isAnswered {
				t.Errorf("the endpoint's response did not arrive (error: %v)", err)
			}
		})
	}
	burst.Wait()
}

func TestABurstMovesOnFromAnEndpointThatTakesOneRequestPerConnection(t *testing.T) {
	t.Parallel()
	const requests = 20
	var served atomic.Uint32
	narrow := h2Peer{answer: func(p *h2Conn, stream uint32, path string) error {
		if arrived := (stream + 1) / 2; arrived < requests-served.Load() {
			return nil // the rest of the burst joins this connection
		}
		served.Add(1)
		_ = p.WriteGoAway(1, http2.ErrCodeNo, nil)
		return p.well(1, path)
	}}
	idle := h2Peer{answer: (*h2Conn).well}
	var first atomic.Value // the address of the endpoint that the hash chooses for the whole burst
	serve := func(c net.Conn) {
		first.CompareAndSwap(nil, c.LocalAddr().String())
		if first.Load() == c.LocalAddr().String() {
			narrow.serve(c)
		} else {
			idle.serve(c)
		}
	}
	spec := toUpstream(serveConns(t, serve), serveConns(t, serve))
	spec.Upstreams[0].Protocol = "h2c"
	spec.Upstreams[0].Balance = &routetable.Balance{Policy: "consistent_hash"}
	sendBurst(t, startGateway(t, dataplane.Config{AccessLog: dataplane.AccessLog{Off: true}}, spec).addr, requests)
	if got := served.Load(); got == 0 || got > requests/2 {
		t.Errorf("the first endpoint served %d of %d requests, want a few", got, requests)
	}
}
