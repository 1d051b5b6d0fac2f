package endpoint

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/failover"
)

// ConnectOutcome returns the outcome of an attempt that got no connection.
func ConnectOutcome(err error) failover.OutcomeKind {
	if dial.IsLocalFailure(err) {
		return failover.Canceled
	}
	return failover.ConnectFailed
}

// AdjustForPause returns the outcome to record for an attempt that began at begun. If the
// process was paused meanwhile, a failure says nothing about the endpoint.
func (n *Node) AdjustForPause(outcome failover.OutcomeKind, begun time.Time) failover.OutcomeKind {
	if outcome.Failed() && n.Pauses.Since(begun) {
		return failover.Canceled
	}
	return outcome
}
