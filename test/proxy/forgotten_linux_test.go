package proxy_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/proxytest"
)

// dropPackets makes the kernel drop all packets that arrive for a connection, or deliver them again.
func dropPackets(t *testing.T, c net.Conn, drops bool) {
	t.Helper()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	verdict := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
	if !drops {
		verdict.K = 1 << 30 // the number of bytes to keep
	}
	controlErr := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &verdict})
	})
	needs.Privileges(t, err)
	if controlErr != nil || err != nil {
		t.Fatalf("attaching a filter: %v, %v", controlErr, err)
	}
}

//test:long
func TestAnAbandonedRequestDoesNotArriveWhenTheNetworkRecovers(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the kernel's retransmissions; make test-long runs it")
	}
	t.Parallel()
	for _, protocol := range []string{"http1", "h2c"} {
		t.Run(protocol+", sent again", func(t *testing.T) {
			t.Parallel()
			status, arrivals := deleteDuringOutage(t, protocol, "60s")
			if status != http.StatusOK || arrivals != 1 {
				t.Errorf("got the status %d and %d requests at the service, want 200 and one request", status, arrivals)
			}
		})
		t.Run(protocol+", timed out", func(t *testing.T) {
			t.Parallel()
			status, arrivals := deleteDuringOutage(t, protocol, "1500ms")
			if status != http.StatusGatewayTimeout || arrivals != 0 {
				t.Errorf("got the status %d and %d requests at the service, want 504 and no request", status, arrivals)
			}
		})
	}
}

// deleteDuringOutage sends a request while the packets of the gateway's only connection to the service are lost. The
// outage ends after the response. It returns how often the request has then arrived at the service.
func deleteDuringOutage(t *testing.T, protocol, timeout string) (status int, arrivals int64) {
	t.Helper()
	var deletions atomic.Int64
	conns := make(chan net.Conn, 10)
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			deletions.Add(1)
		}
	}))
	service.Config.ConnState = func(c net.Conn, state http.ConnState) {
		if state == http.StateNew {
			conns <- c
		}
	}
	service.Config.Protocols = new(http.Protocols)
	service.Config.Protocols.SetHTTP1(true)
	service.Config.Protocols.SetUnencryptedHTTP2(true)
	service.Start()
	defer service.Close()
	routes := `{upstreams: [{name: shop, protocol: ` + protocol + `, endpoints: ["` + service.URL + `"]}],
		routes: [{name: shop, upstream: shop, timeouts: {response: ` + timeout + `}}]}`
	g := proxytest.Start(t, proxytest.Config{Routes: routes})
	g.Get("/")
	first := <-conns
	dropPackets(t, first, true)
	began := time.Now()
	response, err := g.Do(g.NewRequest(http.MethodDelete, "/", nil))
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(100 * time.Millisecond) // an HTTP/2 connection is closed in the background
	dropPackets(t, first, false)
	time.Sleep(time.Since(began) + time.Second) // the time between retransmissions doubles
	return response.Status, deletions.Load()
}

const lastBytes = "the last bytes"

//test:long
func TestTheEndOfATCPUploadArrivesAfterPacketLoss(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the kernel's retransmissions; make test-long runs it")
	}
	t.Parallel()
	server := endUploadDuringOutage(t, "")
	if got, err := io.ReadAll(server); string(got) != lastBytes || err != nil {
		t.Errorf("the server got %q and the error %v, want %q", got, err, lastBytes)
	}
}

//test:long
func TestADelayedWriteDoesNotReachAStrictEndpointThatHasFinishedSending(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the kernel's retransmissions; make test-long runs it")
	}
	t.Parallel()
	server := endUploadDuringOutage(t, startRoleCheck(t, nil).key("/primary"))
	if err := server.SetReadDeadline(time.Now().Add(3 * time.Second)); err != nil { // time for the next retransmission
		t.Fatal(err)
	}
	if got, err := io.ReadAll(server); len(got) > 0 {
		t.Errorf("the server got %q and the error %v, want no data", got, err)
	}
}

// endUploadDuringOutage lets a client send lastBytes and close, while the packets to a server that has finished sending
// are lost. It returns the server's connection once the network has recovered.
func endUploadDuringOutage(t *testing.T, upstreamKeys string) net.Conn {
	t.Helper()
	addr, accept := acceptingEndpoint(t)
	g := startGateway(t, dataplane.Config{}, oneTCPRoute(t, tcpURL(addr), upstreamKeys, "")).listenTCP(t, nil)
	client := g.dial(t)
	server := accept()
	if err := server.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(client.Conn); err != nil {
		t.Fatal(err)
	}

	dropPackets(t, server, true)
	client.send(lastBytes)
	time.Sleep(time.Second) // the gateway's kernel begins to send the bytes again
	client.Close()
	g.awaitLog(t, `"status":200`)
	dropPackets(t, server, false)
	return server
}
