package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/gossip"
)

// longestHold is how long after the start the requests of shared limits may wait for the node to know its peers.
const longestHold = 5 * time.Second

// handOverTimeout limits how long a stopping node tries to give its last changes to another node. It is enough for
// several attempts across an ocean, and fits into the 60 seconds that the systemd unit allows for a stop.
const handOverTimeout = 5 * time.Second

// serve runs the node until ctx ends or the node leaves the mesh. It then stops the data plane, the limiter, the admin
// port and the loops of the parts. Only these can make changes, so the hand-over that follows includes every change
// that the node has acknowledged. The mesh stops last.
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
	var isOrderly atomic.Bool // false after an error: a node with another node's identity must not send its states
	mesh := startTask(inner, group, func(ctx context.Context) error {
		err := n.mesh.Run(ctx)
		if errors.Is(err, gossip.ErrLeft) { // Serf has stopped before the departure was complete
			isOrderly.Store(true)
			n.drainAfterLeaving(ctx)
		}
		return err
	})
	rest, endRest := context.WithCancel(inner)
	defer endRest()
	loops := n.startLoops(rest, group)
	group.Go(func() error {
		select {
		case <-ctx.Done():
			n.availability.DrainForStop(inner)
			n.limiter.Retire()
			n.handOverEnvoys(inner)
			// Leaving takes seconds, in which clients must still be accepted. So it comes before the data plane stops.
			n.mesh.Leave()
			isOrderly.Store(inner.Err() == nil)
		case <-n.mesh.LeftByCommand():
			n.drainAfterLeaving(inner)
			isOrderly.Store(true)
		case <-mesh.done:
		case <-inner.Done():
		}
		plane.stop()
		limiter.stop() // before the mesh, so that leases can be given back
		endRest()
		for _, loop := range loops {
			loop.stop()
		}
		if isOrderly.Load() {
			n.handOver(context.WithoutCancel(ctx))
		}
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

// startLoops starts the admin port, the startup and the loops of the parts. They run until ctx ends.
func (n *Node) startLoops(ctx context.Context, group *errgroup.Group) []task {
	loops := []task{
		startTask(ctx, group, func(ctx context.Context) error { return n.admin.serve(ctx, n) }),
		startTask(ctx, group, n.startup.Run),
	}
	if n.observability.Spans != nil {
		// Exporting the last spans makes no change, so the hand-over need not wait for a slow collector.
		group.Go(func() error { return n.observability.Spans.Run(ctx) })
	}
	for _, p := range n.parts {
		if p.Run != nil {
			loops = append(loops, startTask(ctx, group, func(ctx context.Context) error { p.Run(ctx); return nil }))
		}
	}
	return loops
}

// handOver gives another node the changes that gossip has not delivered yet.
func (n *Node) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	if missed := n.mesh.HandOver(ctx); len(missed) > 0 {
		n.self.Log.Warn().
			Strs("states", missed).
			Msg("no other node has confirmed this node's last changes: keep its data directory until it rejoins")
	}
}

func (n *Node) drainAfterLeaving(ctx context.Context) {
	n.handOverEnvoys(ctx)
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
