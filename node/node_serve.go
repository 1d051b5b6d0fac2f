package node

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/gossip"
)

// longestHold is how long after the start the requests of shared limits may wait for the node to know its peers.
const longestHold = 5 * time.Second

// serve runs the node until ctx ends or the node leaves the mesh. It then stops the data plane, the limiter and the
// mesh in this order, and last the admin port and the loops of the parts.
func (n *Node) serve(ctx context.Context) error {
	group, inner := errgroup.WithContext(context.WithoutCancel(ctx))
	n.releaseRequests = n.limiter.HoldRequests(longestHold)
	defer n.releaseRequests()
	plane := startTask(inner, group, func(ctx context.Context) error {
		n.startup.AwaitCatchUp(ctx) // clients wait in the queues of the listeners meanwhile
		return n.plane.Serve(ctx, n.ports.ForRequests...)
	})
	// The limiter outlasts the data plane even after an error, so that it counts the last requests.
	limiter := startTask(context.WithoutCancel(ctx), group, func(ctx context.Context) error {
		n.limiter.Run(ctx)
		return nil
	})
	mesh := startTask(inner, group, func(ctx context.Context) error {
		err := n.mesh.Run(ctx)
		if errors.Is(err, gossip.ErrLeft) { // Serf has stopped before the departure was complete
			n.drainAfterLeaving(ctx)
		}
		return err
	})
	rest, endRest := context.WithCancel(inner)
	defer endRest()
	group.Go(func() error { return n.admin.serve(rest, n) })
	group.Go(func() error { return n.startup.Run(rest) })
	if n.observability.Spans != nil {
		group.Go(func() error { return n.observability.Spans.Run(rest) })
	}
	for _, p := range n.parts {
		if p.Run != nil {
			group.Go(func() error { p.Run(rest); return nil })
		}
	}
	group.Go(func() error {
		defer endRest()
		select {
		case <-ctx.Done():
			n.availability.DrainForStop(inner)
			n.limiter.Retire()
			// Leaving takes seconds, in which clients must still be accepted. So it comes before the data plane stops.
			n.mesh.Leave()
		case <-n.mesh.LeftByCommand():
			n.drainAfterLeaving(inner)
		case <-mesh.done:
		case <-inner.Done():
		}
		plane.stop()
		limiter.stop() // before the mesh, so that leases can be given back
		mesh.stop()
		return nil
	})
	select {
	case <-n.mesh.Started():
	case <-inner.Done():
		return group.Wait()
	}
	n.startup.Wait(rest)
	if ctx.Err() == nil && rest.Err() == nil { // not stopped meanwhile
		if n.startup.IsDone() {
			n.availability.StartServing()
		} else {
			group.Go(func() error { n.availability.BecomeReady(rest); return nil }) // inner lasts until it returns
		}
		n.addresses.Announce(n.routes.Table().Version())
	}
	err := group.Wait()
	if errors.Is(err, gossip.ErrLeft) {
		err = nil
	}
	return err
}

func (n *Node) drainAfterLeaving(ctx context.Context) {
	n.self.Log.Info().Msg("left the mesh because of serf leave")
	n.availability.DrainForStop(ctx)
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
