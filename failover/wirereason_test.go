package failover_test

import (
	"testing"

	"github.com/meshgw/meshgw/failover"
)

// The reasons are those that released nodes send.
func TestTheReasonOfABreakerSaysWhetherTheEndpointAcceptsConnections(t *testing.T) {
	for reason, isReached := range map[string]bool{
		"connect_failure":                     false,
		"connect_failure: connection refused": false,
		"timeout":                             true,
		"reset":                               true,
	} {
		reports := []failover.NodeReport{
			{ID: "a", Open: true, Reason: reason},
			{ID: "b", Open: true, Reason: reason},
			{ID: "c"},
		}
		if got := failover.Decide("c", false, reports, nil); !got.Peers || got.Reached != isReached {
			t.Errorf("%q: got %+v, want an endpoint that is ruled out, with Reached %v", reason, got, isReached)
		}
	}
}
