package socket_test

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/dataplane/socket"
)

func TestOnlyAFastPeerGetsLargeWritesAndMoreUnsentData(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	dialed, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer dialed.Close()
	c := socket.Wrap(dialed).(*socket.Conn)
	for _, step := range []struct {
		name   string
		bytes  int
		took   time.Duration
		unsent int // the limit, or 0 for the system's default
		bulk   bool
		boost  bool
	}{
		{"a small response", 100 << 10, 0, 0, true, true},
		{"the beginning of a download", 1 << 20, 0, 128 << 10, false, true},
		{"a slow peer", 1 << 20, time.Second, 128 << 10, false, true},
		{"a paced reader", 400 << 10, 3 * time.Second, 32 << 10, false, true},
		{"a fast peer", 1 << 20, time.Millisecond, 512 << 10, true, false},
		{"a short delay", 1 << 20, 200 * time.Millisecond, 512 << 10, true, false},
		{"a boost", 4 << 20, time.Millisecond, 0, true, true},
		{"the end of a boost", 4 << 20, time.Millisecond, 512 << 10, true, false},
		{"another boost", 4 << 20, time.Millisecond, 0, true, true},
		{"a stall", 64 << 10, time.Hour, 32 << 10, false, true},
	} {
		c.RecordWrite(step.bytes, step.took)
		c.SetBoost(step.boost)
		var unsent int
		if controlErr := socket.Raw(c).Control(func(fd uintptr) {
			unsent, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
		}); controlErr != nil || err != nil {
			t.Fatal(controlErr, err)
		}
		if room := c.BulkRoom(); unsent != step.unsent || (room > 0) != step.bulk {
			t.Errorf("after %s: the limit of unsent data is %d and the room is %d, want %+v", step.name, unsent, room, step)
		}
	}
}
