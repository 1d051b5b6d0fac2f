package demo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
)

const (
	calm     = 3 * time.Second // how long the mesh runs before anything breaks, for comparison
	watching = 5 * time.Second // how long the demo measures what clients notice of a fault
	lingers  = 5 * time.Second // how long a fault remains after that, so that the user can look at it
)

// A scene breaks something, shows what clients notice, and repairs it.
type scene struct {
	happens string        // printed when the scene begins
	fault   string        // the fault's name in the table
	command string        // shows the fault
	takes   time.Duration // how long the scene and its repair take on an idle machine
	longer  time.Duration // how much longer than usual the clients are watched

	strike func(context.Context) error
	repair func(context.Context) error
	extra  func() string // returns further text to print; may be nil
}

// fit returns the scenes for which there is time, in order. One that is too long is left
// out; shorter ones after it may fit. 0 is without end.
func fit(scenes []scene, within time.Duration) (all []scene) {
	left := within - calm
	for _, s := range scenes {
		if within == 0 || s.takes <= left {
			all = append(all, s)
			left -= s.takes
		}
	}
	return all
}

// tell plays the scenes for which there is time, and ends with a table.
func (d *demo) tell(ctx context.Context) error {
	all := d.scenes()
	scenes := fit(all, d.For)
	if len(scenes) == 0 {
		return nil
	}
	d.screen.printf(
		"\nUp to %d requests/s arrive, as from a load balancer. Now watch what breaks, and what clients notice.\n",
		d.Rate,
	)
	rows := []row{{"none, for comparison", d.clients.count()}}
	d.countdown(ctx, calm, "the first fault comes")
	for _, s := range scenes {
		if err := d.waitWhole(ctx); err != nil {
			return err
		}
		if ctx.Err() != nil {
			break
		}
		t := d.clients.count()
		rows = append(rows, row{s.fault, t})
		if err := d.play(ctx, s, t); err != nil && ctx.Err() == nil {
			return err
		}
	}
	d.clients.count()
	d.screen.printf("\n%s", table(rows))
	for _, s := range all {
		if d.For > 0 && !slices.ContainsFunc(rows, func(r row) bool { return r.fault == s.fault }) {
			d.screen.printf("%-24s left out for lack of time\n", s.fault)
		}
	}
	d.screen.printf("\n")
	if ctx.Err() == nil {
		d.goOn(ctx)
	}
	return nil
}

// goOn says how long the mesh runs on, and what one can do with it.
func (d *demo) goOn(ctx context.Context) {
	ends := "until you press Ctrl-C"
	if deadline, set := ctx.Deadline(); set {
		left := time.Until(deadline)
		if left < lingers {
			return // nobody types as fast as that
		}
		ends = fmt.Sprintf("for %d s", int(left.Seconds()))
	}
	first := d.mesh.nodes[0]
	d.screen.printf("The mesh runs on %s. Try it:\n  curl -i http://%s/\n  %s\n\n",
		ends, first.target.listen.HTTP, d.command("status --watch", first))
}

func (d *demo) play(ctx context.Context, s scene, t *tally) error {
	d.screen.printf("\n%s\n", d.screen.styled(bold, s.happens))
	if err := s.strike(ctx); err != nil {
		return err
	}
	d.countdown(ctx, watching+s.longer, "watching the clients; the result comes")
	if ctx.Err() == nil {
		d.report(t, s.extra)
		d.screen.printf("  to see it: %s\n", s.command)
		d.countdown(ctx, lingers, "the repair comes")
	}
	return s.repair(ctx)
}

// report says what clients have noticed so far.
func (d *demo) report(t *tally, extra func() string) {
	n := t.read()
	color := green
	if n.lost() > 0 {
		color = red
	}
	d.screen.printf("  clients noticed: %s\n", d.screen.styled(color, n.String()))
	if extra != nil {
		d.screen.printf("  %s\n", extra())
	}
}

// countdown waits, and shows for how long.
func (d *demo) countdown(ctx context.Context, wait time.Duration, what string) {
	defer d.screen.hide()
	for ends := time.Now().Add(wait); time.Now().Before(ends) && ctx.Err() == nil; {
		left := time.Until(ends)
		d.screen.show("  %s in %d s", what, int(left.Seconds())+1)
		loop.Pause(ctx, min(left, left%time.Second+time.Millisecond))
	}
}

// command returns a command that the user can run as it stands, for a node.
func (d *demo) command(args string, n *node) string {
	return strings.Join([]string{d.Command, args, "--admin", n.target.listen.Admin}, " ")
}

func (d *demo) scenes() []scene {
	return []scene{
		d.endpointDies(),
		d.nodeIsKilled(),
		d.regionGoesDark(),
		d.tenantFloods(),
		d.regionsAreTooSmall(),
		d.serviceBreaks(),
	}
}

func (d *demo) endpointDies() scene {
	const region = "apac"
	dying := d.endpointsIn(region)[:1]
	return scene{
		happens: "An endpoint dies, one of two in " + region + ".",
		fault:   "dead endpoint",
		command: d.command("status --upstream "+upstreamName, d.mesh.node(region+"-1")),
		takes:   watching + lingers + triedAgain,
		strike:  func(context.Context) error { killAll(dying); return nil },
		repair:  func(context.Context) error { return startAll(dying) },
	}
}

func (d *demo) nodeIsKilled() scene {
	const name = "us-2"
	return scene{
		happens: "A node is killed: " + name + ", like a machine that loses its power.",
		fault:   "killed node",
		command: d.command("doctor", d.mesh.nodes[0]),
		takes:   watching + lingers + 2*time.Second,
		strike:  func(context.Context) error { d.mesh.node(name).kill(); return nil },
		repair: func(ctx context.Context) error {
			if ctx.Err() != nil {
				return nil
			}
			n := d.mesh.node(name)
			if err := n.start(d.mesh.program, d.mesh.seed()); err != nil {
				return err
			}
			if err := n.waitReady(ctx); err != nil {
				return err
			}
			d.clients.use(n.target)
			return nil
		},
	}
}

func (d *demo) regionGoesDark() scene {
	const region = "eu"
	n := d.mesh.node(region + "-1")
	return scene{
		happens: "Region " + region + " goes dark: all its endpoints die.",
		fault:   "region outage and return",
		command: d.command("status --upstream "+upstreamName, n),
		takes:   watching + lingers + returnTakes,
		strike:  func(context.Context) error { killAll(d.endpointsIn(region)); return nil },
		repair: func(ctx context.Context) error {
			if ctx.Err() != nil {
				return nil
			}
			if err := startAll(d.endpointsIn(region)); err != nil {
				return err
			}
			d.screen.printf(
				"  Its endpoints are back. The traffic returns slowly, so that they are not overrun: this takes over a minute.\n",
			)
			d.waitAtHome(ctx, region, returnTakes)
			return nil
		},
	}
}

func (d *demo) tenantFloods() scene {
	flood := &tally{}
	var stop func()
	var began time.Time
	const format = "A tenant floods: %s tries to send %d requests/s, and may send %d."
	return scene{
		happens: fmt.Sprintf(format, floodTenant, floodRate, floodLimit),
		fault:   "tenant flood",
		command: d.command("limits show tenant="+floodTenant, d.mesh.nodes[0]),
		takes:   watching + lingers + time.Second,
		strike: func(ctx context.Context) error {
			ctx, cancel := context.WithCancel(ctx)
			began = time.Now()
			var flooding sync.WaitGroup
			flooding.Go(func() { d.clients.load(ctx, floodRate, floodTenant, func() *tally { return flood }) })
			stop = func() { cancel(); flooding.Wait() }
			return nil
		},
		repair: func(context.Context) error { stop(); return nil },
		extra:  func() string { return describeFlood(flood.read(), time.Since(began)) },
	}
}

// serviceBreaks comes last, so that the story does not have to wait for the return of the traffic again.
func (d *demo) serviceBreaks() scene {
	const region = "apac"
	const verdictTakes = 5 * time.Second
	n := d.mesh.node(region + "-1")
	var status func() (api.Status, error)
	return scene{
		happens: "The service in " + region + " loses its database: it answers 500, but its health check passes.",
		fault:   "region answers 500",
		command: d.command("status --upstream "+upstreamName, n),
		takes:   watching + verdictTakes + lingers + time.Second,
		longer:  verdictTakes,
		strike: func(ctx context.Context) error {
			status = func() (api.Status, error) { return n.target.admin.Status(ctx) }
			setBroken(d.endpointsIn(region), true)
			return nil
		},
		repair: func(context.Context) error {
			setBroken(d.endpointsIn(region), false)
			return nil
		},
		extra: func() string {
			s, err := status()
			if err != nil {
				return n.name + " does not respond"
			}
			return fmt.Sprintf("%s now sends %.0f %% of its requests to other regions, and tests %s with a few of them",
				n.name, 100*(1-shareAtHome(s)), region)
		},
	}
}

// describeFlood reports the rates that the flood has achieved. A slow machine sends fewer requests than it tries to.
func describeFlood(n noticed, took time.Duration) string {
	admitted := n.requests - n.limited - n.lost()
	return fmt.Sprintf(
		"%s itself: sent %.0f requests/s, of which %.0f/s were admitted; %d of %d requests were rejected with status 429",
		floodTenant,
		float64(n.requests)/took.Seconds(),
		float64(admitted)/took.Seconds(),
		n.limited,
		n.requests,
	)
}

func (d *demo) endpointsIn(region string) (all []*endpoint) {
	for _, e := range d.endpoints {
		if e.region == region {
			all = append(all, e)
		}
	}
	return all
}

// The return of a region's traffic takes some time on purpose, so that it is not overrun.
const (
	returnTakes  = triedAgain + time.Minute
	returnWithin = 4 * time.Minute // the longest that the return may take on a busy machine
)

// waitAtHome waits until the nodes of a region send all their requests to its endpoints. That usually takes the given time.
func (d *demo) waitAtHome(ctx context.Context, region string, takes time.Duration) {
	defer d.screen.hide()
	for begins := time.Now(); ctx.Err() == nil && time.Since(begins) < returnWithin; loop.Pause(ctx, time.Second) {
		share := d.lowestShareAtHome(ctx, region)
		if share == 1 {
			return
		}
		left := max(time.Second, takes-time.Since(begins))
		d.screen.show("  %s serves %.0f %% of its requests again, all of them in about %.0f s",
			region, 100*share, left.Seconds())
	}
}

// lowestShareAtHome returns the lowest shareAtHome of a region's nodes. It is zero if a node does not respond.
func (d *demo) lowestShareAtHome(ctx context.Context, region string) float64 {
	lowest := 1.0
	for _, n := range d.mesh.nodes {
		if n.region != region {
			continue
		}
		status, err := n.target.admin.Status(ctx)
		if err != nil {
			return 0
		}
		lowest = min(lowest, shareAtHome(status))
	}
	return lowest
}
