package proxy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/poll"
)

// A request that never ends uses up the whole drain, so the clients in the listener's queue are accepted at its very end.
func TestTheLastClientsOfAStoppingNodeGetTimeForTheirRequests(t *testing.T) {
	t.Parallel()
	var arrived sync.Map // by path
	up := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/endless" {
			<-r.Context().Done()
			return
		}
		arrived.Store(r.URL.Path, true)
		time.Sleep(100 * time.Millisecond)
	}))
	defer up.Close()
	g := startGateway(t, dataplane.Config{DrainFinish: 1200 * time.Millisecond}, toUpstream(up.Listener.Addr().String()))
	g.dial(t).send("GET /endless HTTP/1.1\r\nHost: a\r\n\r\n")
	poll.True(t, func() bool { return g.Load().Inflight == 1 })

	fresh := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	request := func(path string) {
		began := time.Now()
		response, err := fresh.Get("http://" + g.addr + path)
		if err == nil {
			response.Body.Close()
			return
		}
		if _, wasServed := arrived.Load(path); wasServed && time.Since(began) < 500*time.Millisecond {
			t.Errorf("a request is aborted after %v: %v", time.Since(began), err)
		}
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	stopped := make(chan struct{})
	clients.Go(func() {
		g.stop()
		close(stopped)
	})
	for i := 0; ; i++ {
		select {
		case <-stopped:
			return
		case <-time.After(30 * time.Millisecond):
			clients.Go(func() { request(fmt.Sprintf("/%d", i)) })
		}
	}
}
