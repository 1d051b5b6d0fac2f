package failover_test

import (
	"testing"

	"github.com/meshgw/meshgw/failover"
)

func TestTheReasonsOfReleasedNodesAreRead(t *testing.T) {
	for _, c := range []struct {
		text, failure string
		isWrongAnswer bool
	}{
		{"health check fails at eu-1: status 503", failover.StatusReason(503), true},
		{"health check fails at eu-1: the answer lacks the expected text", failover.UnexpectedAnswer, true},
		{"health check fails at eu-1: dial tcp: connection refused", "dial tcp: connection refused", false},
		{"breaker open at eu-1: status 503", "status 503", false},
	} {
		got := failover.ParseReason(c.text)
		if got.Node != "eu-1" || got.Failure != c.failure || got.IsWrongAnswer() != c.isWrongAnswer || got.String() != c.text {
			t.Errorf("%q is read as %#v", c.text, got)
		}
	}
}
