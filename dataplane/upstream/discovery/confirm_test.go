package discovery

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"
)

func TestAnAddressNeedsALookupOnceItsConnectionsAreLost(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	own := netip.MustParseAddr("127.0.0.1")
	answer, failure := own, error(nil)
	name := ConfirmationFor("web", func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{answer}, failure })
	name.maxSilence = time.Hour
	var ends [][2]net.Conn
	expect := func(when string, connects bool) {
		t.Helper()
		name.endedAt = time.Time{} // the last lookup is no longer fresh
		c, err := name.Dial(t.Context(), own, func(to netip.Addr) (net.Conn, error) {
			if to != own {
				return nil, errors.New("another address was dialed")
			}
			return net.Dial("tcp", ln.Addr().String())
		})
		if (err == nil) != connects {
			t.Fatalf("%s: got the error %v", when, err)
		}
		if connects {
			server, _ := ln.Accept()
			ends = append(ends, [2]net.Conn{c, server})
			t.Cleanup(func() { _ = errors.Join(c.Close(), server.Close()) })
		}
	}
	expect("at first", true)
	failure = errors.New("SERVFAIL")
	expect("without a name server, while a connection is open", true)
	for _, pair := range ends {
		pair[1].Close()
		io.Copy(io.Discard, pair[0])
	}
	expect("without a name server, after the container has stopped", false)
	failure = nil
	answer = netip.MustParseAddr("127.0.0.2")
	expect("after the name has moved", false)
	answer = own
	expect("after the container is back", true)
}

func TestOnlyNamesWithoutADotAreGuarded(t *testing.T) {
	for _, host := range []string{"web.internal", "web.", "localhost", "::1", "127.0.0.1"} {
		if ConfirmationFor(host, nil) != nil {
			t.Errorf("%s is guarded", host)
		}
	}
}

func TestAnAddressThatTheAnswerLacksIsReplacedByOneThatItHas(t *testing.T) {
	current := netip.MustParseAddr("127.0.0.2")
	name := ConfirmationFor("web", func(context.Context, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.IPv6Loopback(), current}, nil
	})
	var dialed netip.Addr
	_, err := name.Dial(t.Context(), netip.MustParseAddr("127.0.0.1"), func(to netip.Addr) (net.Conn, error) {
		dialed = to
		return nil, io.EOF
	})
	if dialed != current || !errors.Is(err, io.EOF) {
		t.Errorf("dialed %v and got the error %v, want %v", dialed, err, current)
	}
}
