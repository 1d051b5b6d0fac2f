package proxy_test

import (
	"bufio"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
)

// serveNTLM returns the answers of a server with NTLM: it challenges once, and then knows the user by the
// connection.
func serveNTLM() func(head string, c net.Conn, _ *bufio.Reader) bool {
	var users sync.Map
	return func(head string, c net.Conn, _ *bufio.Reader) bool {
		switch head = strings.ToLower(head); {
		case strings.Contains(head, "authorization: ntlm one"):
			users.Store(c, "")
		case strings.Contains(head, "authorization: ntlm two"):
			if _, challenged := users.Load(c); challenged {
				users.Store(c, "amy")
			}
		}
		user, _ := users.Load(c)
		if user == nil || user == "" {
			_, err := fmt.Fprint(c, "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: NTLM\r\nContent-Length: 0\r\n\r\n")
			return err == nil
		}
		_, err := fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n%s", user)
		return err == nil
	}
}

func TestAConnectionOnWhichAClientHasLoggedInServesNoOther(t *testing.T) {
	t.Parallel()
	ntlm := serveNTLM()
	one, other := startRecorder(t, ntlm), startRecorder(t, ntlm)
	g := startGateway(t, dataplane.Config{}, toUpstream(one.addr, other.addr))
	ask := func(c *client, fields string) int {
		a, _, err := c.send("GET /v1/x HTTP/1.1\r\nHost: a.test\r\n" + fields + "\r\n").answer("GET")
		if err != nil {
			t.Fatal(err)
		}
		return a.StatusCode
	}
	if a, err := overHTTP2(t).Get("http://" + g.addr + "/v1/x"); err == nil {
		a.Body.Close()
		t.Errorf("over HTTP/2: %s", a.Status)
	} else if !strings.Contains(err.Error(), "HTTP_1_1_REQUIRED") {
		t.Errorf("over HTTP/2: %v", err)
	}
	amy, bob := g.dial(t), g.dial(t)
	for range 3 {
		ask(bob, "") // leaves idle connections
	}
	if first, second := ask(amy, "Authorization: NTLM one\r\n"), ask(amy, "Authorization: NTLM two\r\n"); first != 401 || second != 200 {
		t.Fatalf("amy logs in: %d, %d", first, second)
	}
	for range 4 {
		if got := ask(bob, ""); got != 401 {
			t.Errorf("bob, who has not logged in: %d", got)
		}
		if got := ask(amy, ""); got != 200 {
			t.Errorf("amy, who has logged in: %d", got)
		}
	}
}

func TestBehindAProxyALoginServesOneRequest(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, serveNTLM())
	balancer := startGateway(t, dataplane.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}, toUpstream(up.addr)).dial(t)
	for i, c := range []struct {
		client, fields string
		status         int
	}{
		{"192.0.2.1", "", 401},
		{"192.0.2.1", "Authorization: NTLM one\r\n", 401},
		{"192.0.2.1", "Authorization: NTLM two\r\n", 200},
		{"192.0.2.2", "", 401},
		{"192.0.2.1", "", 401}, // it may be somebody else in the same office
		{"192.0.2.1", "Authorization: NTLM one\r\n", 401},
		{"192.0.2.1", "Authorization: NTLM two\r\n", 200},
	} {
		a, _, err := balancer.send("GET /v1/x HTTP/1.1\r\nHost: a.test\r\nX-Forwarded-For: " + c.client + "\r\n" + c.fields + "\r\n").answer("GET")
		if err != nil || a.StatusCode != c.status {
			t.Errorf("request %d, of %s with %q: %d, %v; want %d", i, c.client, c.fields, a.StatusCode, err, c.status)
		}
	}
}
