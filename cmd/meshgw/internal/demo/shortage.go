package demo

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// smallCapacity is what a small region can serve, as a multiple of the requests of its own clients.
const smallCapacity = 1.15

// A shortage is the time in which one region is lost, and the others are too small for its requests.
type shortage struct {
	lostRegion string
	moved, own tally // the requests to the nodes of the lost region, and to the other nodes
}

// note counts the response of a node in region, and returns the outcome that applies during a shortage.
func (s *shortage) note(region string, status int, o outcome) outcome {
	if status == http.StatusServiceUnavailable {
		o = shed
	}
	if region == s.lostRegion {
		s.moved.add(o, 0, "")
	} else {
		s.own.add(o, 0, "")
	}
	return o
}

// String says which requests were served.
func (s *shortage) String() string {
	const format = "the other regions served %.0f %% of their own clients, and %.0f %% of the requests of %s; the rest got 503 at once"
	return fmt.Sprintf(format, s.own.read().servedPercent(), s.moved.read().servedPercent(), s.lostRegion)
}

func (d *demo) regionsAreTooSmall() scene {
	const region = "eu"
	const adaptsIn = 5 * time.Second
	n := d.mesh.node(region + "-1")
	s := &shortage{lostRegion: region}
	const format = "Region %s goes dark again, and the other regions are too small: each has only %.0f %% of spare capacity."
	return scene{
		happens: fmt.Sprintf(format, region, 100*(smallCapacity-1)),
		fault:   "regions too small",
		command: d.command("doctor", n),
		takes:   watching + adaptsIn + lingers + 2*triedAgain,
		longer:  adaptsIn,
		strike: func(context.Context) error {
			d.clients.shortage.Store(s)
			d.limitCapacityOutside(region)
			killAll(d.endpointsIn(region))
			return nil
		},
		repair: func(ctx context.Context) error {
			if ctx.Err() != nil {
				return nil
			}
			if err := startAll(d.endpointsIn(region)); err != nil {
				return err
			}
			d.screen.printf(
				"  Its endpoints are back. The traffic returns at once, because the other regions are full.\n",
			)
			d.waitAtHome(ctx, region, triedAgain)
			for _, e := range d.endpoints {
				e.worker.Store(nil)
			}
			d.clients.shortage.Store(nil)
			return nil
		},
		extra: s.String,
	}
}

// limitCapacityOutside gives all regions except one the capacity smallCapacity.
func (d *demo) limitCapacityOutside(region string) {
	perSecond := smallCapacity * float64(d.Rate) / float64(len(d.endpoints))
	for _, e := range d.endpoints {
		if e.region != region {
			e.worker.Store(&worker{takes: time.Duration(float64(time.Second) / perSecond)})
		}
	}
}

// A worker serves one request at a time, so that the other requests wait in a queue.
type worker struct {
	takes time.Duration

	mu     sync.Mutex // guards freeAt
	freeAt time.Time
}

// enqueue adds a request to the queue, and returns how long it has to wait for its turn.
func (w *worker) enqueue() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	wait := max(0, time.Until(w.freeAt))
	w.freeAt = time.Now().Add(wait + w.takes)
	return wait
}
