package limits

import (
	"context"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/members/reach"
)

// monitoredMesh is a Mesh whose members a monitor can connect to.
type monitoredMesh interface {
	Mesh
	RefusesConnection(ctx context.Context, addr string) bool
}

// withoutPings gives a monitor only the results of connections.
type withoutPings struct{ monitoredMesh }

func (withoutPings) Ping(context.Context) map[string]bool { return nil }
func (withoutPings) MissesAnswers() bool                  { return false }
func (withoutPings) Unheard(time.Time) []string           { return nil }

func newLimiter(id datadir.Identity, mesh monitoredMesh, state *State) *Limiter {
	return Config{Reach: reach.NewMonitor(withoutPings{mesh})}.New(id, mesh, state, zerolog.Nop())
}

// runWithMonitor runs a Limiter and its monitor, as a node does.
func runWithMonitor(ctx context.Context, l *Limiter) {
	var wg sync.WaitGroup
	wg.Go(func() { l.reach.Run(ctx) })
	l.Run(ctx)
	wg.Wait()
}
