package proxy_test

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestARouteIsTriedAgainAtItsOnlyEndpoint(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		if strings.Contains(head, "x-meshgw-attempt: 3\r\n") {
			return okay(head, c, r)
		}
		return always("HTTP/1.1 500 Oops\r\nContent-Length: 0\r\n\r\n")(head, c, r)
	})
	spec := toUpstream(up.addr)
	again := routetable.Route{Name: "again", Match: []routetable.Match{{PathPrefix: "/again"}}, Upstream: "up", Retries: &routetable.Retries{Attempts: 3, On: []string{"500"}}}
	spec.Routes = append(spec.Routes, again)
	g := startGateway(t, dataplane.Config{}, spec)
	for _, protocol := range bothProtocols() {
		client := clientOf(t, protocol)
		for _, c := range []struct {
			method, path     string
			status, attempts int
		}{{"GET", "/again", 200, 3}, {"PUT", "/again", 200, 3}, {"POST", "/again", 500, 1}, {"GET", "/", 500, 1}} {
			before := len(up.seen())
			a, _ := client.ask(c.method, "http://"+g.addr+c.path, nil)
			if n := len(up.seen()) - before; a.StatusCode != c.status || n != c.attempts {
				t.Errorf("%s %s %s: got %d after %d attempts, want %d after %d", protocol, c.method, c.path, a.StatusCode, n, c.status, c.attempts)
			}
		}
	}
}

func TestRetriesOfARouteKeepTheBudgetOfTheUpstream(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		up := n.startRecorder(always("HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n"))
		spec := toUpstream(up.addr)
		spec.Routes[0].Retries = &routetable.Retries{Attempts: 10}
		g := n.startGateway(dataplane.Config{}, spec)
		const requests = 200
		c := g.dial(t)
		for range requests {
			c.send(get).answer("GET")
		}
		if got := len(up.seen()); got <= requests || got > requests*12/10 {
			t.Errorf("%d requests reached the endpoint %d times", requests, got)
		}
	})
}
