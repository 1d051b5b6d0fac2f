package match

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// The client is the peer, is unknown, or is an entry with only trusted proxies to its right. The upstream gets one line
// of each header.
func FuzzForwardedFor(f *testing.F) {
	for _, s := range []string{"192.0.2.7", "1.2.3.4, 10.0.0.2", "[2001:db8::1]:80,10.0.0.2:81", ",, 10.0.0.2 ,", "unknown, 10.0.0.2", "::ffff:10.0.0.2", "fe80::1%a\tb"} {
		f.Add(s, "10.9.9.9")
	}
	id := Identifier{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}}
	f.Fuzz(func(t *testing.T, first, second string) {
		fields, err := message.ParseFields(nil, []byte("x-forwarded-for: "+first+"\r\nX-Forwarded-For: "+second+"\r\n\r\n"))
		if err != nil || len(fields) != 2 {
			return
		}
		x := &exchange.Exchange{Fields: fields, Peer: netip.MustParseAddr("10.0.0.1"), Identity: exchange.Identity{Trusted: true}}
		want := x.Peer
		hops := strings.Split(string(fields[0].Value)+","+string(fields[1].Value), ",")
		for i := len(hops) - 1; i >= 0 && id.IsTrustedProxy(want); i-- {
			beginsField := i == 0 || i == bytes.Count(fields[0].Value, []byte(","))+1
			if hops[i] == "" && beginsField {
				continue // an empty field, or a leading comma
			}
			ip, ok := exchange.ParseForwardedAddr([]byte(strings.Trim(hops[i], " \t")))
			if !ok {
				want = netip.IPv6Unspecified()
				break
			}
			want = ip
		}
		if got, _ := id.clientBehindProxies(x); got != want {
			t.Fatalf("%q, %q: %v, want %v", first, second, got, want)
		}
		sent := new(headers.Writer).AppendForwarded(nil, x, 0)
		again, err := message.ParseFields(nil, append(sent, "\r\n"...))
		if err != nil || len(again) != 2 || !bytes.HasSuffix(again[0].Value, []byte("10.0.0.1")) {
			t.Fatalf("%q, %q is sent on as %q: %v", first, second, sent, err)
		}
	})
}
