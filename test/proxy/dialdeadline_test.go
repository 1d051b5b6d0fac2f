package proxy_test

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// slowDial returns a dial function that needs the given time to connect to one address.
func (n *virtualNet) slowDial(slow string, takes time.Duration) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == slow {
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-time.After(takes):
			}
		}
		return n.dial(ctx, network, address)
	}
}

func TestADeadlineDuringADialCountsOnlyIfTheDialHadMostOfTheTimeout(t *testing.T) {
	t.Parallel()
	forEachUpstreamProtocolInVirtualTime(t, func(t *testing.T, n *virtualNet, protocol string) {
		t.Helper()
		for spent, want := range map[time.Duration]string{500 * time.Millisecond: "open", 1500 * time.Millisecond: "closed"} {
			// The first attempt uses up some of the time, and the retry goes to the other region.
			first := n.listenAnywhere()
			server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				time.Sleep(spent)
				w.WriteHeader(http.StatusServiceUnavailable)
			})}
			server.Protocols.SetHTTP1(true)
			server.Protocols.SetUnencryptedHTTP2(true)
			go func() { _ = server.Serve(first) }()
			t.Cleanup(func() { _ = server.Close() })
			second := n.startService("us")

			spec := inTwoRegions(first.Addr().String(), second.addr)
			u := &spec.Upstreams[0]
			u.Protocol = protocol
			u.Timeouts = &routetable.Timeouts{Request: new(routetable.Duration(2 * time.Second))}
			u.CircuitBreaker = &routetable.CircuitBreaker{ConsecutiveFailures: 1}
			g := n.startGateway(dataplane.Config{Region: "eu", Dial: n.slowDial(second.addr, 1800*time.Millisecond)}, spec)
			resp, _, err := g.dial(t).send(get).answer("GET")
			if err != nil || resp.StatusCode != http.StatusGatewayTimeout {
				t.Fatalf("after %v at another endpoint: got %v, %v; want 504", spent, resp, err)
			}
			if got := g.Upstreams()[1].State; got != want {
				t.Errorf("after %v at another endpoint: the breaker is %s, want %s", spent, got, want)
			}
		}
	})
}
