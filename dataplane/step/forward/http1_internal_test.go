package forward

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/upstream"
)

// closedIdleConn returns a connection that the endpoint has closed while it was idle.
func closedIdleConn(t *testing.T) *upstream.Conn {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = server.Close()
	if _, err := io.ReadAll(client); err != nil { // waits until the close has arrived
		t.Fatal(err)
	}
	conn, err := upstream.NewCheckConn(client, new(upstream.Registry))
	if err != nil {
		t.Fatal(err)
	}
	conn.MarkIdle(time.Now())
	return conn
}

// A node that is short of CPU can take a long time between the start of an attempt and its first write.
func TestARequestThatWasNeverWrittenIsSentAgainHoweverLateItIs(t *testing.T) {
	conn := closedIdleConn(t)
	conn.Begin(new(sync.Pool))
	_, err := conn.Write([]byte("GET / HTTP/1.1\r\n\r\n"))
	if err == nil {
		t.Fatal("the request was written to a closed connection")
	}
	x := new(exchange.Exchange)
	x.Method = []byte("GET")
	x.Attempt.Conn = conn
	begun := time.Now().Add(-2 * lateAfter)
	if !(http1Exchange{x}).mayResend(err, begun, 0) {
		t.Errorf("the request is not sent again after the error %q", err)
	}
}
