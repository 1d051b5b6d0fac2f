package e2e

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A node that goes on after it was frozen finds that its timeouts have passed, and
// in its sockets what came meanwhile.
func TestWhatCameWhileANodeStoodStillIsServed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const standstill = 11 * time.Second // more than a head may take, and than the endpoint may be silent
	frozen := make(chan struct{})
	slow := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(rw, "half,")
		_ = http.NewResponseController(rw).Flush()
		select {
		case <-frozen:
			_, _ = io.WriteString(rw, "whole")
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(slow.Close)
	path := filepath.Join(w.dir, "routes.yaml")
	doc := fmt.Sprintf(`upstreams:
  - name: slow
    timeouts: {idle: 3s, response: 3s}
    endpoints: [{url: %q}]
routes:
  - {name: slow, match: [{path: /slow}], upstream: slow}
  - {name: all, respond: {status: 200, body: "half,whole"}}
`, slow.URL)
	if err := os.WriteFile(path, []byte(doc), 0o600); err != nil {
		t.Fatal(err)
	}
	w.certificate("a.crt", "a.key")
	a := w.start("a", "--routes", path, "--https", "127.0.0.1:0", "--tls-cert", filepath.Join(w.dir, "a.crt"), "--tls-key", filepath.Join(w.dir, "a.key"))
	dialTo := func(addr string) net.Conn {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	dial := func() net.Conn { return dialTo(a.listen.HTTP) }
	send := func(c net.Conn, text string) {
		if _, err := io.WriteString(c, text); err != nil {
			t.Error(err)
		}
	}
	const head, host = "GET / HTTP/1.1\r\n", "Host: a\r\n\r\n"
	conns := map[string]net.Conn{
		"a first request": dial(), "the rest of a head": dial(), "the rest of an answer": dial(),
	}
	send(conns["the rest of a head"], head)
	begun, thawed := make(chan struct{}), make(chan struct{})
	interrupted := tls.Client(&interrupted{Conn: dialTo(a.listen.HTTPS), begun: begun, until: thawed}, &tls.Config{InsecureSkipVerify: true}) // see certificate
	conns["a handshake"] = interrupted
	shaken := make(chan error, 1)
	go func() { shaken <- interrupted.HandshakeContext(t.Context()) }()
	<-begun
	// A listener accepts connections in order, so a response on a new connection shows that the node has the earlier connections.
	awaitAccepted := func(c net.Conn) {
		_ = c.SetDeadline(time.Now().Add(patience))
		send(c, head+host)
		if _, err := c.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	awaitAccepted(tls.Client(dialTo(a.listen.HTTPS), &tls.Config{InsecureSkipVerify: true})) // see certificate
	awaitAccepted(dial())
	readers := map[string]*bufio.Reader{"the rest of an answer": bufio.NewReader(conns["the rest of an answer"])}
	send(conns["the rest of an answer"], "GET /slow HTTP/1.1\r\n"+host)
	_ = conns["the rest of an answer"].SetReadDeadline(time.Now().Add(patience))
	if _, err := readers["the rest of an answer"].Peek(1); err != nil {
		t.Fatalf("the first half of the response: %v", err)
	}
	if err := a.Freeze(); err != nil {
		t.Fatal(err)
	}
	close(frozen)
	send(conns["a first request"], head+host)
	send(conns["the rest of a head"], host)
	for i := range 20 {
		conns[fmt.Sprintf("new connection %d", i)] = dial()
	}
	time.Sleep(standstill)
	_ = a.Thaw()
	awaitAccepted(dial())
	time.Sleep(100 * time.Millisecond) // the clients stay silent for a moment after the pause
	close(thawed)
	if err := <-shaken; err != nil {
		t.Errorf("a handshake: %v", err)
	}
	for what, c := range conns {
		if strings.HasPrefix(what, "new") || what == "a handshake" {
			_, _ = io.WriteString(c, head+host) // a failure shows below
		}
		_ = c.SetReadDeadline(time.Now().Add(patience))
		resp, err := http.ReadResponse(cmp.Or(readers[what], bufio.NewReader(c)), nil)
		if err != nil {
			t.Errorf("%s: %v", what, err)
			continue
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || resp.StatusCode != 200 || string(body) != "half,whole" {
			t.Errorf("%s: status %d, %q, %v", what, resp.StatusCode, body, err)
		}
	}
}

// interrupted is a connection whose first write stops after a few bytes, until until is
// closed.
type interrupted struct {
	net.Conn
	until <-chan struct{}
	begun chan<- struct{} // closed when the first bytes have been sent
	cut   bool
}

func (c *interrupted) Write(p []byte) (int, error) {
	const few = 20
	if c.cut || len(p) <= few {
		return c.Conn.Write(p)
	}
	c.cut = true
	n, err := c.Conn.Write(p[:few])
	close(c.begun)
	if err != nil {
		return n, err
	}
	<-c.until
	rest, err := c.Conn.Write(p[few:])
	return n + rest, err
}
