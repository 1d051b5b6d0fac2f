package startup

import (
	"context"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
)

const (
	// statesTimeout is how long a complete node tries to fetch newer states before it serves those of its disk.
	statesTimeout = 30 * time.Second
	// statesPause is the time between two fetches of missing states.
	statesPause = 250 * time.Millisecond
)

// statesGoal is the goal of a restarted node to catch up on the states besides the route table.
type statesGoal struct {
	s *Startup
	// timeout limits the next fetch. It doubles up to statesTimeout.
	timeout time.Duration
}

// plan implements goal.
func (g *statesGoal) plan(waited time.Duration) (timeout time.Duration, isReached bool) {
	missing := g.s.missing()
	if missing == "" {
		return 0, true
	}
	g.s.reason.Store(new("fetching from the mesh: " + missing))
	if waited >= statesTimeout {
		g.s.log.Warn().
			Str("reason", "could not fetch from the mesh: "+missing).
			Msg("serving what this node has on its disk")
		return 0, true
	}
	return g.timeout, false
}

// review implements goal.
func (g *statesGoal) review(ctx context.Context, _ []gossip.FetchResult, _ time.Duration) (isReached bool) {
	if g.s.missing() == "" {
		return true
	}
	g.timeout = min(2*g.timeout, statesTimeout)
	loop.Pause(ctx, statesPause)
	return false
}
