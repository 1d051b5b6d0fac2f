package observe

import (
	"net/netip"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

func TestAUserNameCannotForgeCombinedFields(t *testing.T) {
	x := &exchange.Exchange{Protocol: "HTTP/2", Method: []byte("GET"), Client: netip.MustParseAddr("fe80::1%eth0")}
	x.User = []byte("a [b]\n")
	got := string(appendCombined(nil, x, []byte("/"), keyMask{}, time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)))
	want := `fe80::1 - a\x20\x5Bb\x5D\x0A [01/Mar/2026:12:00:00 +0000] "GET / HTTP/2.0" 499 0 "-" "-"` + "\n"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
