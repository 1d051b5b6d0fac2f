package proxy_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/step/admit"
	"github.com/meshgw/meshgw/failover"
)

func TestFullSocketBuffersRejectOnlyRequestsWhoseResponseCouldNotBeRefused(t *testing.T) {
	t.Parallel()
	const limit = 100 << 20
	load := new(admit.Load)
	load.Memory = budget.New(limit, &load.Inflight, 8<<10)
	budget.NewMeter(load.Memory, limit).ObserveSockets(3 * limit)
	for _, test := range []struct {
		method, upgrade string
		want            bool
	}{{"GET", "", true}, {"HEAD", "", true}, {"POST", "", false}, {"GET", "websocket", false}} {
		x := new(exchange.Exchange)
		x.Method = []byte(test.method)
		x.Priority = failover.Normal
		x.Link = true // so that it does not wait
		if test.upgrade != "" {
			x.Upgrade = []byte(test.upgrade)
		}
		if got := load.HasCapacity(x); got != test.want {
			t.Errorf("%s %s: got %t, want %t", test.method, test.upgrade, got, test.want)
		}
	}
}
