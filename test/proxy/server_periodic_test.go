package proxy_test

import (
	"bufio"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

func TestChecksTakeEndpointsOutAndBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		var sick atomic.Bool
		up := n.startRecorder(func(head string, c net.Conn, r *bufio.Reader) bool {
			if sick.Load() && strings.HasPrefix(head, "GET /healthz ") {
				return always("HTTP/1.1 500 Internal Server Error\r\nContent-Length: 0\r\n\r\n")(head, c, r)
			}
			return okay(head, c, r)
		})
		other := n.startRecorder(nil)
		spec := toUpstream(up.addr, other.addr)
		spec.Upstreams[0].HealthCheck = &routetable.HealthCheck{Path: "/healthz", Interval: routetable.Duration(200 * time.Millisecond), Timeout: routetable.Duration(200 * time.Millisecond)}
		g := n.startGateway(dataplane.Config{}, spec)
		state := func() string { return g.Upstreams()[0].State }
		poll.True(t, func() bool { return len(g.Verdicts()) == 2 })
		sick.Store(true)
		poll.True(t, func() bool { return state() == "unhealthy" })
		poll.True(t, func() bool {
			v := g.Verdicts()
			return v[0].Check == failover.CheckDown && v[1].Check == failover.CheckUp
		})
		sick.Store(false)
		poll.True(t, func() bool { return state() == "closed" })
		poll.True(t, func() bool { return strings.Contains(g.log.String(), `"state":"unhealthy"`) })
	})
}

// An upstream without requests is looked at only once a second, unless a check is due.
func TestChecksOfAnIdleUpstreamKeepAShortInterval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		up := n.startRecorder(nil)
		spec := toUpstream(up.addr)
		spec.Upstreams[0].HealthCheck = &routetable.HealthCheck{Path: "/healthz", Interval: routetable.Duration(200 * time.Millisecond), Timeout: routetable.Duration(200 * time.Millisecond)}
		g := n.startGateway(dataplane.Config{}, spec)
		poll.True(t, func() bool { return len(g.Verdicts()) == 1 && len(up.seen()) >= 5 })
		before := len(up.seen())
		time.Sleep(2 * time.Second)
		if got := len(up.seen()) - before; got < 5 {
			t.Errorf("%d checks in two seconds, want at least 5", got)
		}
	})
}

func TestLastEndpointIsTriedInTheBackground(t *testing.T) {
	var down atomic.Bool
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		return !down.Load() && okay(head, c, r)
	})
	g := startGateway(t, dataplane.Config{}, toUpstream(up.addr))
	down.Store(true)
	c := g.dial(t)
	poll.True(t, func() bool {
		c.send(get).answer("GET")
		return g.Upstreams()[0].State == "open"
	})
	down.Store(false)
	poll.True(t, func() bool { return g.Upstreams()[0].State == "closed" })
	if resp, _, _ := c.send(get).answer("GET"); resp.StatusCode != 200 {
		t.Errorf("status %d", resp.StatusCode)
	}
}

func TestALongPollIsNotRepeatedWhileOtherRequestsAreAnswered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		var polls atomic.Int32
		service := func() string {
			return n.startRecorder(func(head string, c net.Conn, r *bufio.Reader) bool {
				if strings.HasPrefix(head, "GET /poll") {
					polls.Add(1)
					time.Sleep(2 * time.Second)
				}
				return okay(head, c, r)
			}).addr
		}
		spec := toUpstream(service(), service())
		poll := spec.Routes[0]
		poll.Name, poll.Match = "poll", []routetable.Match{{Path: "/poll"}}
		spec.Routes = append(spec.Routes, poll)
		g := n.startGateway(dataplane.Config{}, spec)
		polled := make(chan int)
		go func() {
			c := g.dial(t)
			for range 2 {
				resp, _, _ := c.send(strings.Replace(get, "GET /", "GET /poll", 1)).answer("GET")
				polled <- resp.StatusCode
			}
			close(polled)
		}()
		c := g.dial(t)
		for {
			select {
			case status, more := <-polled:
				if !more {
					if n := polls.Load(); n != 2 {
						t.Errorf("2 long polls were sent %d times", n)
					}
					return
				}
				if status != http.StatusOK {
					t.Errorf("status %d", status)
				}
			case <-time.After(20 * time.Millisecond):
				c.send(get).answer("GET")
			}
		}
	})
}
