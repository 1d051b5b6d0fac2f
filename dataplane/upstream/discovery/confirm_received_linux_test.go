package discovery

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"
)

func TestAnOpenConnectionThatHasFallenSilentDoesNotConfirmItsAddress(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	own := netip.MustParseAddr("127.0.0.1")
	var failure error
	name := ConfirmationFor("web", func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{own}, failure })
	connect := func(netip.Addr) (net.Conn, error) { return net.Dial("tcp", ln.Addr().String()) }
	first, err := name.Dial(t.Context(), own, connect)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()

	failure = errors.New("SERVFAIL")
	name.endedAt = time.Time{} // the last lookup is no longer fresh
	name.maxSilence = 10 * time.Millisecond
	time.Sleep(30 * time.Millisecond) // the kernel measures the silence, so virtual time does not help
	if _, err := name.Dial(t.Context(), own, connect); !errors.Is(err, failure) {
		t.Errorf("got the error %v, want the failure of the lookup", err)
	}
}
