package startup

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// DataState returns the first state that applies to this node. It takes no lock and does no I/O, so requests can call
// it.
func (s *Startup) DataState() datastate.State {
	switch {
	case s.IsOutdated():
		return datastate.Outdated
	case s.AwaitsRoutes():
		return datastate.Empty
	case s.fetcher.cfg.Record.IsIncomplete():
		return datastate.Incomplete
	case s.damage.isPresent.Load():
		return datastate.Damaged
	}
	return datastate.Complete
}

// MisleadsPeers reports whether this node's data has gaps although its record may say that it is complete.
func (s *Startup) MisleadsPeers() bool { return s.IsOutdated() || s.damage.isPresent.Load() }

// statePollInterval is how often a waiting admin call looks at the data state.
const statePollInterval = 10 * time.Millisecond

// AwaitDataState waits a few seconds at most for the node to reach a state, and otherwise returns an *api.Problem.
// For the states that have the stored tenants, a restarted node must also have asked its peers for newer entries.
func (s *Startup) AwaitDataState(ctx context.Context, needed datastate.State) error {
	ctx, cancel := context.WithTimeout(ctx, awaitStartTimeout)
	defer cancel()
	for {
		state := s.DataState()
		isBehind := needed.HasTenants() && !s.fetcher.hasAsked()
		if state >= needed && !isBehind {
			return nil
		}
		if s.retired.IsOutdated() || !loop.Pause(ctx, statePollInterval) { // only an operator can replace the key
			return api.NewProblem(http.StatusServiceUnavailable, "%s", s.describe(state))
		}
	}
}

// describe tells the caller of an admin call why this node does not serve it.
func (s *Startup) describe(state datastate.State) string {
	const fetching = "this node is still fetching the state of the mesh, so try again or use another node"
	switch state {
	case datastate.Outdated:
		return s.whyOutdated()
	case datastate.Empty:
		const format = "this node is waiting for the routes of its mesh, so try again or use another node: %s. " +
			"To start a new mesh, leave the nodes that do not exist yet out of --join"
		return fmt.Sprintf(format, s.Reason())
	case datastate.Incomplete:
		if why := s.reason.Load(); why != nil {
			return fetching + ": " + *why
		}
	case datastate.Damaged:
		if why := s.WhyDamaged(); why != "" {
			return why
		}
	case datastate.Complete:
	}
	return fetching
}
