package tcpproxy_test

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/tcpproxy"
	"github.com/meshgw/meshgw/internal/sched/pause"
	"github.com/meshgw/meshgw/test/poll"
)

// socketPair returns the two ends of a TCP connection. The relay gets the near end.
func socketPair(t *testing.T) (near, far *net.TCPConn) {
	t.Helper()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	far, err = net.DialTCP("tcp", nil, ln.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { far.Close() })
	near, err = ln.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close() })
	_ = far.SetDeadline(time.Now().Add(time.Minute))
	return near, far
}

// sendAndClose returns a connection whose peer has sent data and then closed or reset it.
func sendAndClose(t *testing.T, data string, resets bool) net.Conn {
	t.Helper()
	near, far := socketPair(t)
	if _, err := io.WriteString(far, data); err != nil {
		t.Fatal(err)
	}
	if resets {
		_ = far.SetLinger(0)
	}
	far.Close()
	poll.True(t, func() (ended bool) {
		_ = socket.Raw(near).Control(func(fd uintptr) { ended, _ = socket.HungUp(fd) })
		return ended
	})
	return near
}

// While a node is paused, the gateway at the other end of a link may give it up and move on to another primary. The
// data that has waited in the kernel must then not reach the old primary.
func TestAFencedRelayDropsTheDataOfAClientThatWasResetDuringAPause(t *testing.T) {
	t.Parallel()
	const data = "commit"
	for name, c := range map[string]struct {
		isFenced, resets bool
		pausedAgo        time.Duration
		want             string
	}{
		"the client was reset during a pause": {isFenced: true, resets: true},
		"the pause was long ago":              {isFenced: true, resets: true, pausedAgo: time.Hour, want: data},
		"the client has closed regularly":     {isFenced: true, want: data},
		"the relay is not fenced":             {resets: true, want: data},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client := sendAndClose(t, data, c.resets)
			endpoint, server := socketPair(t)
			var memory budget.Account
			memory.Open(budget.New(1<<30, new(atomic.Int64), 0))
			done := make(chan struct{})
			tcpproxy.New(tcpproxy.Config{
				Client: tcpproxy.Side{Conn: client}, Endpoint: tcpproxy.Side{Conn: endpoint},
				Idle: time.Hour, Pauses: pausedUntil(time.Now().Add(-c.pausedAgo)), Memory: &memory,
				IsStrict: true, IsFenced: c.isFenced,
				Done: func(tcpproxy.Result) { close(done) },
			}).Start()

			got, err := io.ReadAll(server)
			if string(got) != c.want || errors.Is(err, syscall.ECONNRESET) != c.resets {
				t.Errorf("the server got %q and the error %v, want %q and a reset only after the client's", got, err, c.want)
			}
			server.Close()
			<-done
		})
	}
}

// pausedUntil returns a detector that has seen one pause, and sees no further pause however slowly the test runs.
func pausedUntil(end time.Time) *pause.Detector {
	var pauses pause.Detector
	pauses.Start(end.Add(-20 * time.Second))
	pauses.Tick(end)
	pauses.Start(time.Now().Add(time.Hour))
	return &pauses
}
