package node

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/members"
)

// longestHold is how long after the start the requests of shared limits may wait for the node to know its peers.
const longestHold = 5 * time.Second

// serve runs all parts until ctx ends or the node leaves the mesh, and then stops them in
// order. admin and loops run beside them.
func (g *gateway) serve(ctx context.Context, admin func(context.Context) error, loops ...func(context.Context)) error {
	group, inner := errgroup.WithContext(context.WithoutCancel(ctx))
	g.releaseRequests = g.limiter.HoldRequests(longestHold)
	defer g.releaseRequests()
	plane := startTask(inner, group, func(ctx context.Context) error {
		return g.plane.Serve(ctx, g.ports.ForRequests...)
	})
	limiter := startTask(inner, group, func(ctx context.Context) error { g.limiter.Run(ctx); return nil })
	mesh := startTask(inner, group, func(ctx context.Context) error {
		err := g.mesh.Run(ctx)
		if errors.Is(err, gossip.ErrLeft) { // Serf has stopped before the departure was complete
			g.drainAfterLeaving(ctx)
		}
		return err
	})
	rest, endRest := context.WithCancel(inner)
	defer endRest()
	group.Go(func() error { return admin(rest) })
	group.Go(func() error { return g.startup.Run(rest) })
	if g.observability.spans != nil {
		group.Go(func() error { return g.observability.spans.Run(rest) })
	}
	for _, run := range append(loops, g.loops()...) {
		group.Go(func() error { run(rest); return nil })
	}
	group.Go(func() error {
		defer endRest()
		select {
		case <-ctx.Done():
			g.availability.DrainForStop(inner)
			g.limiter.Retire()
			// Leaving takes seconds, in which clients must still be accepted. So it comes before the data plane stops.
			g.mesh.Leave()
		case <-g.mesh.LeftByCommand():
			g.drainAfterLeaving(inner)
		case <-mesh.done:
		case <-inner.Done():
		}
		plane.stop()
		limiter.stop() // before the mesh, so that leases can be given back
		mesh.stop()
		return nil
	})
	select {
	case <-g.mesh.Started():
	case <-inner.Done():
		return group.Wait()
	}
	g.startup.Wait(rest)
	if ctx.Err() == nil && rest.Err() == nil { // not stopped meanwhile
		if g.startup.IsDone() {
			g.availability.StartServing()
		} else {
			group.Go(func() error { g.availability.BecomeReady(rest); return nil }) // inner lasts until it returns
		}
		g.addresses.Announce(g.routes.Table().Version())
	}
	err := group.Wait()
	if errors.Is(err, gossip.ErrLeft) {
		err = nil
	}
	return err
}

func (g *gateway) drainAfterLeaving(ctx context.Context) {
	g.self.Log.Info().Msg("left the mesh because of serf leave")
	g.availability.DrainForStop(ctx)
}

// loops returns the parts that need no special order at the end.
func (g *gateway) loops() []func(context.Context) {
	health := healthExchange{
		health:  g.health,
		mesh:    g.mesh.Mesh,
		plane:   g.plane,
		members: g.members,
		reach:   g.reach,
		self:    g.report.State,
		trials:  g.trials.Holders,
	}
	if g.enrollment != nil {
		health.revoked = g.enrollment.Shunned
	}
	sendTally := func(node string, message []byte) { g.mesh.SendDatagram(node, nodesState, message) }
	all := []func(context.Context){
		func(ctx context.Context) { g.tallies.Run(ctx, g.self.Identity.ID, g.members, sendTally) },
		g.routes.Run,
		g.states.Run,
		g.record.Run,
		g.establishment.Run,
		health.run,
		g.peers.Run,
		g.credentials.Run,
		g.bans.Run,
		g.observability.reports.Run,
		g.trials.Run,
		g.tickets.Run,
		g.reach.Run,
		g.report.Introduce,
		g.availability.FollowRotationRequests,
		func(ctx context.Context) { loop.Every(ctx, diskProbeInterval, func(time.Time) { g.self.Dir.Probe() }) },
		func(ctx context.Context) { g.availability.ReportLoad(ctx, &g.drift) },
		func(ctx context.Context) { members.WarnIsolated(ctx, g.mesh.Mesh, g.self.Log) },
		func(ctx context.Context) { members.LogUnsupported(ctx, g.members, g.self.Log) },
		func(ctx context.Context) { g.convergence.Run(ctx, g.members.ServedTables) },
		func(ctx context.Context) { g.sets.Run(ctx, g.self.Log) },
		func(ctx context.Context) {
			loop.Every(ctx, time.Second, func(time.Time) { members.MarkStopped(g.mesh.Mesh, g.members, g.self.Log) })
		},
		g.tableListeners.Run,
	}
	all = append(all, g.dns.loops()...)
	if c := g.automatic.certificates; c != nil {
		all = append(all, c.Run)
	}
	if !g.self.IsSimulated { // there is a real network to test
		all = append(all, g.regionLinks.Run)
	}
	return all
}

// task is a goroutine that can be stopped by itself.
type task struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when it has ended
}

// startTask runs f in group until the task is stopped or ctx ends.
func startTask(ctx context.Context, group *errgroup.Group, f func(context.Context) error) task {
	ctx, end := context.WithCancel(ctx)
	p := task{cancel: end, done: make(chan struct{})}
	group.Go(func() error {
		defer close(p.done)
		return f(ctx)
	})
	return p
}

// stop ends the task and waits for it.
func (p task) stop() {
	p.cancel()
	<-p.done
}
