package proxy_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// Each node looks for the function by itself, so this holds in a mesh of any size.
func TestWaitingRequestsAreAnsweredWithinHalfASecondOfAFunctionsStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		function := make(memoryListener)
		server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
		go func() { _ = server.Serve(function) }()
		t.Cleanup(func() { _ = server.Close() })
		var runs atomic.Bool
		dial := func(_ context.Context, network, _ string) (net.Conn, error) {
			if !runs.Load() {
				return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
			}
			near, far := net.Pipe()
			function <- far
			return near, nil
		}
		spec := toUpstream(nobodyListens)
		spec.Upstreams[0].HealthCheck = &routetable.HealthCheck{Path: "/healthz"}
		spec.Upstreams[0].OnDemand = &routetable.OnDemand{Start: "http://" + nobodyListens + "/start"}
		ln := make(memoryListener)
		startGatewayOn(t, ln, dataplane.Config{Dial: dial, AccessLog: dataplane.AccessLog{Off: true}}, spec, nil)

		var clients sync.WaitGroup
		for range 500 {
			near, far := net.Pipe()
			ln <- far
			clients.Go(func() {
				defer near.Close()
				_, _ = io.WriteString(near, get) // an error shows in the response
				resp, err := http.ReadResponse(bufio.NewReader(near), nil)
				if err != nil {
					t.Error(err)
					return
				}
				defer resp.Body.Close()
				if resp.StatusCode != http.StatusOK {
					t.Errorf("got status %d, want 200", resp.StatusCode)
				}
			})
		}
		time.Sleep(2*time.Second + time.Millisecond) // just after one of the gateway's looks
		runs.Store(true)
		started := time.Now()
		clients.Wait()
		if late := time.Since(started); late > 500*time.Millisecond {
			t.Errorf("the last response came %v after the start, want at most 0.5 s", late)
		}
	})
}
