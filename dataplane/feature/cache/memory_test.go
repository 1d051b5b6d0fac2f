package cache_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

const largeBody = 512 << 10

func largeResponses(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Cache-Control", "max-age=60")
	_, _ = w.Write(make([]byte, largeBody))
}

func TestARemovedBodyCountsOnceWhileSlowClientsDownloadIt(t *testing.T) {
	g := start(t, plain, largeResponses)
	g.expect("fwd=miss; stored", "/")
	h2 := &http.Transport{Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 16 << 10}}
	h2.Protocols.SetUnencryptedHTTP2(true)
	defer h2.CloseIdleConnections()
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	for range 3 {
		resp, err := h2.RoundTrip(g.request(ctx, "GET", "/"))
		must(t, err)
		defer resp.Body.Close()
	}
	g.purge(api.PurgeRequest{})
	bodies := func() int64 {
		used, _ := g.Server.Memory()
		return used / largeBody
	}
	poll.Until(t, "one body is counted", func() bool { return bodies() == 1 })
	leave()
	poll.Until(t, "no body is counted", func() bool { return bodies() == 0 })
}

func TestANodeThatIsShortOfMemoryStoresNothing(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	g.expect("fwd=miss; stored", "/old")
	g.Server.Proxy().CountMemory(memoryBudget * 55 / 100)
	g.expect("hit", "/old")
	equal(t, "Cache-Status", g.send("GET", "/new").header.Get("Cache-Status"), "meshgw; fwd=miss")
	g.Server.Proxy().CountMemory(-memoryBudget * 55 / 100)
	g.expect("fwd=miss; stored", "/new")
}

func TestANodeWithoutRoomForDownloadsRefusesLargeHits(t *testing.T) {
	g := start(t, plain, largeResponses)
	g.expect("fwd=miss; stored", "/")
	used, _ := g.Server.Memory()
	ballast := memoryBudget*85/100 - used
	g.Server.Proxy().CountMemory(ballast)
	equal(t, "the error of GET", g.send("GET", "/").header.Get("X-Meshgw-Error"), "overloaded")
	equal(t, "the error of HEAD", g.send("HEAD", "/").header.Get("X-Meshgw-Error"), "")
	g.Server.Proxy().CountMemory(-ballast)
	g.expect("hit", "/")
}
