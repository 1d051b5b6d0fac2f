package link_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/failover"
)

func FuzzParseLink(f *testing.F) {
	whole := link.Header{
		Hop: 1, Node: []byte("eu-1"), Region: []byte("eu"), Upstream: []byte("orders"), Route: []byte("r"), Tenant: []byte("acme"), Version: 12,
		Priority: failover.High, Attempt: 2, Deadline: 2950 * time.Millisecond, Client: netip.MustParseAddr("2001:db8::1"),
	}
	f.Add(whole.Append(nil))
	f.Add([]byte("hop=1;node=a;region=b;upstream=c;colour=blue"))
	f.Add([]byte("hop=1;node=a;region=b;upstream=c;moved=2"))
	f.Add([]byte("hop=1;node=a;region=b;upstream=c;returning=5;wait=300"))
	f.Add([]byte("hop=99999999999999999999;;=;node"))
	f.Fuzz(func(t *testing.T, value []byte) {
		l, err := link.Parse(value)
		if err != nil {
			return
		}
		again, err := link.Parse(l.Append(nil))
		if err != nil || string(again.Append(nil)) != string(l.Append(nil)) {
			t.Errorf("%q reads as %+v and again as %+v, %v", value, l, again, err)
		}
	})
}
