package availability

import (
	"context"
	"net/http"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/settings"
)

// DrainForStop takes the node out of rotation, so that the mesh and load balancers stop sending
// requests, and waits for the requests in progress. The node still accepts clients when it returns.
func (a *Manager) DrainForStop(ctx context.Context) {
	a.routes.Stop()
	a.Drain()
	if err := machine.NotifySystemd("STOPPING=1"); err != nil {
		a.self.Log.Warn().Err(err).Msg("systemd does not know that this node is stopping; stopping anyway")
	}
	drain := a.self.Live.Load().Drain
	a.self.Log.Info().Dur("accept_for_ms", drain.AcceptFor).Dur("finish_in_ms", drain.FinishIn).Msg("draining")
	loop.Pause(ctx, drain.AcceptFor)
	a.plane.FinishRequests()
}

// Drain takes this node out of rotation. It still serves the requests that arrive.
func (a *Manager) Drain() {
	a.rotation.setDrained(true, a.self.Now())
	a.report.setPhase(roster.Draining)
	a.plane.SetDraining(true)
}

// undrain puts this node into rotation, or lets it go on starting.
func (a *Manager) undrain() {
	a.rotation.setDrained(false, time.Time{})
	a.plane.SetDraining(false)
	if a.startup.IsDone() {
		a.report.setPhase(roster.Serving)
	} else {
		a.report.setPhase(roster.Starting)
	}
}

// SetWeight changes the capacity of this node relative to other nodes. It returns an *api.Problem for an invalid weight.
func (a *Manager) SetWeight(weight int) error {
	if weight < 1 || weight > settings.MaxWeight {
		return api.NewProblem(http.StatusUnprocessableEntity, "weight %d: want 1 to %d", weight, settings.MaxWeight)
	}
	if was := a.report.weight.Swap(int64(weight)); was != int64(weight) {
		a.self.Log.Info().Int("weight", weight).Int64("earlier_weight", was).Msg("weight changed")
		a.report.Publish()
	}
	return nil
}
