package proxy_test

import (
	"bufio"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

const smallPost = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}"

// answersOnce responds to the first request of each connection without announcing its end, as uWSGI does. It closes the
// connection at the worst moment, when the next request has been sent.
func answersOnce(head string, c net.Conn, r *bufio.Reader) bool {
	okay(head, c, r)
	_, _ = r.Peek(1)
	return false
}

func TestPOSTsReachAServerThatClosesWithoutNoticeOnceKeepAliveIsOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := newVirtualNet(t)
		up := network.startRecorder(answersOnce)
		spec := toUpstream(up.addr)
		g := network.startGateway(dataplane.Config{}, spec)
		failures := func() (n int) {
			for range 10 {
				if a, _, _ := g.dial(t).send(smallPost).answer("POST"); a.StatusCode != 200 {
					n++
				}
				time.Sleep(time.Millisecond)
			}
			return n
		}
		if n := failures(); n != 5 {
			t.Fatalf("%d requests have failed over reused connections, want 5", n)
		}
		if n := strings.Count(g.log.String(), "keepalive.enabled"); n != 1 || g.ReuseFailures()["up"].IsZero() {
			t.Errorf("the log names the key %d times, and the status has %v", n, g.ReuseFailures())
		}

		spec = toUpstream(up.addr)
		spec.Upstreams[0].KeepAlive = &routetable.KeepAlive{Enabled: new(false)}
		g.publish(t, spec)
		if n := failures(); n != 0 || len(g.ReuseFailures()) != 0 {
			t.Errorf("%d requests have failed without reuse, and the status has %v", n, g.ReuseFailures())
		}
		if heads := up.seen(); !strings.Contains(heads[len(heads)-1], "\r\nConnection: close\r\n") {
			t.Errorf("the endpoint got\n%s", heads[len(heads)-1])
		}
	})
}

func TestAConnectionIsNotReusedAfterTheIdleTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := newVirtualNet(t)
		var used net.Conn
		up := network.startRecorder(func(head string, c net.Conn, r *bufio.Reader) bool {
			used = c
			return always("HTTP/1.1 200 OK\r\nKeep-Alive: timeout=15\r\nContent-Length: 0\r\n\r\n")(head, c, r)
		})
		spec := toUpstream(up.addr)
		spec.Upstreams[0].KeepAlive = &routetable.KeepAlive{IdleTimeout: new(routetable.Duration(time.Second))}
		c := network.startGateway(dataplane.Config{}, spec).dial(t)
		c.send(get).answer("GET")
		for pause, want := range map[time.Duration]bool{900 * time.Millisecond: true, 1100 * time.Millisecond: false} {
			time.Sleep(pause)
			before := used
			c.send(get).answer("GET")
			if isReused := used == before; isReused != want {
				t.Errorf("after %v, the connection was reused: %t, want %t", pause, isReused, want)
			}
		}
	})
}

func TestACrashIsNotBlamedOnKeepAlive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startVirtual(t, dataplane.Config{}, toUpstream(nobodyListens), func(_ http.ResponseWriter, r *http.Request) {
			time.Sleep(100 * time.Millisecond)
			if r.URL.Path == "/crash" {
				panic(http.ErrAbortHandler)
			}
		})
		for _, path := range []string{"/", "/crash"} {
			var requests sync.WaitGroup
			for range 4 {
				requests.Go(func() {
					if a, err := g.client("HTTP/1.1").Post("http://app"+path, "", nil); err == nil {
						a.Body.Close()
					}
				})
			}
			requests.Wait()
			synctest.Wait()
		}
		if log := g.log.String(); strings.Count(log, `"status":502`) != 4 || strings.Contains(log, "keepalive") {
			t.Errorf("want four failures and no advice in\n%s", log)
		}
	})
}
