package gather_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/feature/gather"
)

// partWith returns a response with the given header lines.
func partWith(status int, lines ...string) gather.Response {
	r := gather.Response{Status: status, Header: http.Header{}}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	return r
}

func TestAGatheredResponseIsNoMoreCacheableThanAnyPart(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	public := partWith(200, "Cache-Control: public, max-age=600")
	for _, c := range []struct {
		other      gather.Response
		authorized bool
		want       string
	}{
		{public, true, "public, max-age=600"},
		{partWith(200), false, "max-age=0"},
		{partWith(200, "Cache-Control: max-age=60"), false, "max-age=60"},
		{partWith(200, "Cache-Control: max-age=60"), true, "private, max-age=60"},
		{partWith(200, "Cache-Control: max-age=60", "Age: 45"), false, "max-age=15"},
		{partWith(200, "Cache-Control: max-age=60", "Age: 0", "Age: 100"), false, "max-age=0"},
		{partWith(200, "Cache-Control: max-age=60", "Age: 100, 0"), false, "max-age=0"},
		{partWith(200, `Cache-Control: max-age=60, note="open, no-cache`), false, "no-cache, max-age=60"},
		{partWith(200, "Cache-Control: max-age=60", "cache-control: No-Store"), false, "no-store"},
		{partWith(200, `Cache-Control: private="a, b", max-age="60"`), false, "private, max-age=60"},
		{partWith(200, "Cache-Control: max-age=soon"), false, "max-age=0"},
		{partWith(200, "Cache-Control: max-age=60, s-maxage=5"), false, "max-age=60, s-maxage=5, proxy-revalidate"},
		{partWith(200, "Cache-Control: no-cache, must-revalidate, no-transform"), false, "no-cache, max-age=0, must-revalidate, no-transform"},
		{partWith(200, "Pragma: no-cache"), false, "no-cache, max-age=0"},
		{partWith(200, "Expires: Thu, 01 Jan 2026 00:00:30 GMT"), false, "max-age=30"},
		{partWith(200, "Expires: 0"), false, "max-age=0"},
		{partWith(200, "Cache-Control: max-age=60", "Set-Cookie: a=b"), false, "private, max-age=60"},
		{partWith(200, "Cache-Control: max-age=60", "CDN-Cache-Control: no-store"), false, "private, max-age=60"},
		{partWith(503), false, "no-store"},
	} {
		for _, all := range [][]gather.Response{{public, c.other}, {c.other, public}} {
			if got := gather.CacheControl(all, c.authorized, now); got != c.want {
				t.Errorf("%v, authorized %t: got %q, want %q", c.other.Header, c.authorized, got, c.want)
			}
		}
	}
	if got := gather.CacheControl([]gather.Response{partWith(200), partWith(200)}, false, now); got != "" {
		t.Errorf("got %q for parts that say nothing about caching", got)
	}
}

func TestAGatheredResponseVariesByWhateverAPartDoes(t *testing.T) {
	t.Parallel()
	first := partWith(200, "Vary: Cookie, Accept", "Vary: Origin")
	for vary, want := range map[string]string{"cookie, X-Team": "Cookie, Accept, Origin, X-Team", "*": "*"} {
		if got := gather.Vary([]gather.Response{first, partWith(200, "Vary: "+vary)}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestADistantExpiryGivesALifetimeThatCachesCanParse(t *testing.T) {
	parts := []gather.Response{partWith(200, "Expires: Fri, 31 Dec 9999 23:59:59 GMT")}
	if got, want := gather.CacheControl(parts, false, time.Now()), "max-age=2147483648"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
