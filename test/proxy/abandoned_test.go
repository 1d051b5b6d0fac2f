package proxy_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/telemetry"
)

func TestARequestFailsOnlyIfItsClientLeavesAfterALongWaitForTheService(t *testing.T) {
	t.Parallel()
	unfinished := func() io.ReadCloser {
		body, _ := io.Pipe()
		return body
	}
	complete := func() io.ReadCloser { return io.NopCloser(strings.NewReader("an order")) }
	for _, tt := range []struct {
		name       string
		hasHistory bool
		body       func() io.ReadCloser
		patience   time.Duration
		want       uint64
	}{
		{name: "a long wait", hasHistory: true, patience: 2 * time.Second, want: 1},
		{name: "a short wait", hasHistory: true, patience: 500 * time.Millisecond},
		{name: "a long wait without earlier responses", patience: 5 * time.Second, want: 1},
		{name: "a short wait without earlier responses", patience: 3 * time.Second},
		{name: "a long wait after the body", hasHistory: true, body: complete, patience: 2 * time.Second, want: 1},
		{name: "a client that does not finish its body", hasHistory: true, body: unfinished, patience: 10 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				var hangs atomic.Bool
				spec := n.startHTTP2Upstream(func(_ http.ResponseWriter, r *http.Request) {
					if hangs.Load() {
						<-r.Context().Done()
					}
				})
				traffic := telemetry.NewTraffic()
				g := n.startGateway(dataplane.Config{Traffic: traffic}, spec)
				for c, i := g.dial(t), 0; tt.hasHistory && i < 10; i++ {
					if _, _, err := c.send(get).answer("GET"); err != nil {
						t.Fatal(err)
					}
				}
				hangs.Store(true)
				ctx, cancel := context.WithTimeout(t.Context(), tt.patience)
				defer cancel()
				request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+g.addr, nil)
				if tt.body != nil {
					request.Body = tt.body()
					context.AfterFunc(ctx, func() { _ = request.Body.Close() })
				}
				if response, err := n.connect(overHTTP2(t)).Do(request); err == nil {
					_ = response.Body.Close()
					t.Fatalf("got the status %d, want no response", response.StatusCode)
				}
				time.Sleep(5 * time.Second)
				if got := traffic.Failures()[spec.Routes[0].Name]; got != tt.want {
					t.Errorf("got %d failures, want %d", got, tt.want)
				}
			})
		})
	}
}
