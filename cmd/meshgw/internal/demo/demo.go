// Package demo runs a mesh on this machine, breaks parts of it, and reports what the clients notice.
package demo

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

// Config has the settings of a demo.
type Config struct {
	For   time.Duration // how long the demo runs; if zero, it runs until the context ends
	Every time.Duration // how often the state of all nodes is printed; if zero, it never is
	Rate  int           // requests/s to the whole mesh

	Command  string // how the user calls this program
	Out      io.Writer
	Terminal bool // Out can replace a line
	Colors   bool
}

// Run runs the demo. It returns an error if the mesh does not form or if requests fail,
// except for those that were under way at a node when it was killed, those that the broken service has answered, and
// those for which the small regions had no capacity.
func Run(ctx context.Context, c Config) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	dir, err := os.MkdirTemp("", "meshgw-demo-")
	if err != nil {
		return fmt.Errorf("make demo directory: %w", err)
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the directory is temporary anyway
	endpoints, err := startEndpoints()
	if err != nil {
		return err
	}
	defer killAll(endpoints)
	d := &demo{
		Config:    c,
		endpoints: endpoints,
		clients:   newClients(),
		mesh:      &mesh{program: program(self), dir: dir},
		screen:    &screen{out: c.Out, terminal: c.Terminal, colors: c.Colors},
	}
	defer d.mesh.stop()
	err = d.start(ctx)
	if err == nil {
		err = d.run(ctx)
	} else if ctx.Err() != nil {
		return nil // interrupted before the mesh was ready
	}
	return err
}

// demo is a running demo.
type demo struct {
	Config
	mesh      *mesh
	endpoints []*endpoint
	clients   *clients
	screen    *screen
}

// start starts the mesh, and names the status page as soon as there is one.
func (d *demo) start(ctx context.Context) error {
	d.screen.printf("Starting a mesh: %d regions with %d nodes each.\n", len(regions()), nodesPerRegion)
	if err := d.mesh.prepare(routeFile(d.endpoints)); err != nil {
		return err
	}
	err := d.mesh.start(ctx, func(n *node) {
		d.clients.use(n.target)
		if len(d.mesh.nodes) == 1 {
			d.screen.printf("Status page: %s\n", d.screen.styled(bold, "http://"+n.target.listen.Admin+"/"))
		}
	})
	if err != nil {
		return err
	}
	return d.waitWhole(ctx)
}

// run sends the load and tells the story. It goes on until ctx or the time ends.
func (d *demo) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if d.For > 0 {
		ctx, cancel = context.WithTimeout(ctx, d.For)
		defer cancel()
	}
	var wg sync.WaitGroup
	wg.Go(func() { d.clients.load(ctx, d.Rate, "", d.clients.current.Load) })
	wg.Go(func() { d.clients.check(ctx) })
	if d.Every > 0 {
		wg.Go(func() { d.printStates(ctx) })
	}
	if err := d.tell(ctx); err != nil {
		cancel()
		wg.Wait()
		return err
	}
	<-ctx.Done()
	wg.Wait()
	sum := d.clients.total.read()
	d.screen.printf("%s\n", sum.failures())
	return sum.err()
}

// waitWhole waits until all nodes see each other, serve the newest routes and have
// endpoints in each region. It returns nil if ctx ends before.
func (d *demo) waitWhole(ctx context.Context) error {
	defer d.screen.hide()
	for begins := time.Now(); ; loop.Pause(ctx, pollInterval) {
		missing := d.mesh.missing(ctx)
		switch name := d.mesh.crashed(); {
		case missing == "" || ctx.Err() != nil:
			return nil
		case name != "":
			return fmt.Errorf("node %s has stopped%s", name, d.mesh.logs())
		case time.Since(begins) > wholeWithin:
			return fmt.Errorf("the mesh is not whole after %s: %s%s", wholeWithin, missing, d.mesh.logs())
		}
		d.screen.show("  waiting until the mesh is whole: %s", missing)
	}
}
