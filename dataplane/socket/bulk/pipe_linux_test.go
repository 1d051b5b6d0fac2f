package bulk_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/socket/bulk"
)

// size fits into the buffers of a new connection.
const size = 32 << 10

// memory is a budget with a limit.
type memory struct{ used, limit int64 }

func (m *memory) Add(n int64) { m.used += n }

func (m *memory) TakeOptional(n int64) bool {
	if m.used+n > m.limit {
		return false
	}
	m.used += n
	return true
}

// connect returns the two ends of a TCP connection. The first end is the gateway's.
func connect(t *testing.T) (near, far net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if far, err = net.Dial("tcp", ln.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if near, err = ln.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	if err := errors.Join(near.(*net.TCPConn).SetWriteBuffer(4*size), far.SetDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	return socket.Wrap(near), far
}

// arrived returns a connection at which random data has arrived, and that data.
func arrived(t *testing.T, seed byte) (net.Conn, []byte) {
	t.Helper()
	near, far := connect(t)
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	if _, err := far.Write(data); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		if n, _ := socket.Unacked(socket.Raw(far)); n == 0 {
			return near, data
		}
		if time.Now().After(deadline) {
			t.Fatal("the data has not arrived")
		}
	}
}

func mustSplice(t *testing.T, to, from net.Conn, most int64, m *memory) bulk.Pipe {
	t.Helper()
	pipe, ok := bulk.Splice(to, from, most, m)
	if !ok || int64(pipe.Len) != most {
		t.Fatalf("the pipe has taken %d of %d bytes", pipe.Len, most)
	}
	return pipe
}

func expect(t *testing.T, c net.Conn, want []byte) {
	t.Helper()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes that differ from the %d that were sent: %v", n, len(want), err)
	}
}

func TestAPipeKeepsItsDataWhenAWriteDeadlinePasses(t *testing.T) {
	from, data := arrived(t, 1)
	to, receiver := connect(t)
	m := &memory{limit: size}
	pipe := mustSplice(t, to, from, size-1, m)
	_ = to.SetWriteDeadline(time.Unix(1, 0))
	if err := pipe.Flush(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("after the deadline: %v", err)
	}
	_ = to.SetWriteDeadline(time.Time{})
	if err := pipe.Flush(); err != nil || pipe.Sent != size-1 {
		t.Fatalf("sent %d bytes: %v", pipe.Sent, err)
	}
	pipe.Release()
	if m.used != 0 {
		t.Errorf("%d bytes of the budget were not given back", m.used)
	}
	expect(t, receiver, data[:size-1])
	expect(t, from, data[size-1:])
}

func TestDataThatWasNotSentNeverReachesAnotherConnection(t *testing.T) {
	m := &memory{limit: size}
	from, _ := arrived(t, 1)
	closed, _ := connect(t)
	failed := mustSplice(t, closed, from, size, m)
	_ = closed.Close()
	if failed.Flush() == nil {
		t.Fatal("a closed connection has accepted data")
	}
	failed.Release()

	from, data := arrived(t, 2)
	to, receiver := connect(t)
	pipe := mustSplice(t, to, from, size, m)
	defer pipe.Release()
	if err := pipe.Flush(); err != nil {
		t.Fatal(err)
	}
	expect(t, receiver, data)
}

func TestNothingIsSplicedBeyondTheBudgetOrAfterReadingWasStopped(t *testing.T) {
	from, data := arrived(t, 1)
	to, _ := connect(t)
	if _, ok := bulk.Splice(to, from, size, &memory{limit: size / 4}); ok {
		t.Fatal("the pipe has exceeded the budget")
	}
	m := &memory{limit: size}
	_ = from.SetReadDeadline(time.Unix(1, 0))
	if _, ok := bulk.Splice(to, from, size, m); ok || m.used != 0 {
		t.Fatalf("after the read deadline: spliced %v, with %d bytes of the budget", ok, m.used)
	}
	_ = from.SetReadDeadline(time.Time{})
	expect(t, from, data)
}

func TestStalledTransfersHoldABoundedNumberOfPipes(t *testing.T) {
	const most = 32
	m := &memory{limit: 2 * most * size}
	to, _ := connect(t)
	var held []bulk.Pipe
	for len(held) <= most {
		from, _ := arrived(t, 1)
		pipe, ok := bulk.Splice(to, from, size, m)
		if !ok {
			break
		}
		held = append(held, pipe)
	}
	if len(held) == 0 || len(held) > most {
		t.Errorf("%d pipes are held, want 1 to %d", len(held), most)
	}
	for _, pipe := range held {
		pipe.Release()
	}
	if m.used != 0 {
		t.Errorf("%d bytes of the budget were not given back", m.used)
	}
	from, _ := arrived(t, 2)
	next := mustSplice(t, to, from, size, m)
	next.Release()
}
