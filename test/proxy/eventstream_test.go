package proxy_test

import (
	"context"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/poll"
)

// Nothing is written to the clients that would fail. They are enough to open a breaker, if it were the endpoint's fault.
func TestSilentStreamsEndWithTheirClients(t *testing.T) {
	t.Parallel()
	const clients = 6
	for name, header := range map[string][2]string{
		"events":         {"Content-Type", "text/event-stream"},
		"chunks":         {"Content-Type", "application/x-ndjson"},
		"download":       {"Content-Length", "5000000"},
		"short response": {"Content-Length", "10"},
	} {
		for _, from := range bothProtocols() {
			for _, to := range bothProtocols() {
				t.Run(name+" from "+to+" to "+from, func(t *testing.T) {
					t.Parallel()
					left := make(chan struct{}, clients)
					g := startGateway(t, dataplane.Config{}, startEndpoint(t, to, false, func(w http.ResponseWriter, r *http.Request) {
						w.Header().Set(header[0], header[1])
						_, _ = io.WriteString(w, "begin")
						_ = http.NewResponseController(w).Flush()
						<-r.Context().Done()
						left <- struct{}{}
					}))
					ctx, leave := context.WithCancel(t.Context())
					defer leave()
					transport := &http.Transport{Protocols: protocolsOf(from, false)}
					defer transport.CloseIdleConnections()
					for range clients {
						req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+g.addr, nil)
						if err != nil {
							t.Fatal(err)
						}
						resp, err := transport.RoundTrip(req)
						if err != nil {
							t.Fatal(err)
						}
						defer resp.Body.Close()
					}
					leave()
					for range clients {
						select {
						case <-left:
						case <-time.After(patience):
							t.Fatal("the endpoint still sends")
						}
					}
					poll.Until(t, "the requests have ended", func() bool { return g.Load().Inflight == 0 })
					if e := g.Upstreams()[0]; e.State != "closed" || e.Inflight != 0 {
						t.Errorf("%+v", e)
					}
				})
			}
		}
	}
}
