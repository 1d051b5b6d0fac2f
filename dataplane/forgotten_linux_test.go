package dataplane_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/internal/testing/proxytest"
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
	if controlErr != nil || err != nil {
		t.Fatalf("attaching a filter: %v, %v", controlErr, err)
	}
}

//test:long
func TestARequestThatWasSentAgainDoesNotAlsoArriveOverItsFirstConnection(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the kernel's retransmissions; make test-long runs it")
	}
	t.Parallel()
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
	service.Start()
	defer service.Close()
	routes := `{upstreams: [{name: shop, endpoints: ["` + service.URL + `"]}], routes: [{name: shop, upstream: shop}]}`
	g := proxytest.Start(t, proxytest.Config{Routes: routes})
	g.Get("/")
	first := <-conns
	dropPackets(t, first, true)
	began := time.Now()
	if response, err := g.Do(g.NewRequest(http.MethodDelete, "/", nil)); err != nil || response.Status != http.StatusOK {
		t.Fatalf("got the status %d and the error %v, want 200", response.Status, err)
	}
	dropPackets(t, first, false)
	time.Sleep(time.Since(began) + time.Second) // the time between retransmissions doubles
	if got := deletions.Load(); got != 1 {
		t.Errorf("the service got the request %d times, want once", got)
	}
}
