package e2e

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"

	"github.com/meshgw/meshgw/test/grpctest"
)

// How long the day lasts, and for how many clients.
var (
	dayLasts   = flag.Duration("day", sized(12*time.Second, 3*time.Minute), "how long TestADayOfGRPC lasts")
	dayClients = flag.Int("day.clients", sized(40, 1000), "how many clients it has")
)

// dayFinish is how long a stopping node lets streams go on that never end. Clients keep calling that node meanwhile, and
// their last calls get only a sixth of this time. That has to be enough on a machine with little CPU.
var dayFinish = flag.String("day.finish", "24s", "the --drain-finish of its nodes")

// dayHang is the time after which a call, or a stream without its first message, counts as hanging.
const dayHang = 10 * time.Second

// grpcDay is what became of the calls of a day.
type grpcDay struct {
	t       *testing.T
	over    chan struct{}
	calls   atomic.Int64
	streams atomic.Int64 // that were opened
	ends    atomic.Int64 // of streams, with UNAVAILABLE
	slowest atomic.Int64 // ns that a stream took to begin

	mu     sync.Mutex // guards the rest
	failed map[string]int
	admins map[string]string // the address of each node's admin API
}

// fail counts a failure. At the first one, it also logs what the nodes are doing.
func (d *grpcDay) fail(what string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.failed) == 0 {
		for name, admin := range d.admins {
			d.t.Logf("the goroutines of %s at %s:\n%s", name, time.Now().Format(time.RFC3339Nano), goroutinesAt(admin))
		}
	}
	d.failed[what+": "+err.Error()]++
}

// failIfHanging counts a failure unless done is called within dayHang. The call is then still in progress, so the
// goroutines show where it hangs.
func (d *grpcDay) failIfHanging(what string, cancel func()) (done func()) {
	reported := make(chan struct{})
	timer := time.AfterFunc(dayHang, func() {
		defer close(reported)
		d.fail(what, fmt.Errorf("it had no message for %v", dayHang))
		cancel()
	})
	return func() {
		if !timer.Stop() {
			<-reported
		}
	}
}

func (d *grpcDay) start(w *world, name string, args ...string) *process {
	node := w.start(name, append(args, "--drain-finish", *dayFinish)...)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.admins[name] = node.listen.Admin
	return node
}

// goroutinesAt returns the stacks of the node with that admin address, or why there are none.
func goroutinesAt(admin string) string {
	client := http.Client{Timeout: dayHang}
	resp, err := client.Get("http://" + admin + "/debug/pprof/goroutine?debug=1")
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	stacks, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return string(stacks)
}

// Clients keep their connections for a day, with streams and calls, while services renew
// theirs and nodes restart one after the other. No call fails. A stream ends with
// UNAVAILABLE alone, and can be opened again at once.
func TestADayOfGRPC(t *testing.T) {
	t.Parallel()
	renew := max(time.Second, *dayLasts/60)
	var urls []string
	for range 2 {
		_, addr := grpctest.ServePlain(t, serveDay, grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: renew, MaxConnectionAgeGrace: max(2*renew, patience)}))
		urls = append(urls, "{url: http://"+addr+"}")
	}
	w := newWorld(t)
	routes := w.serviceFile("h2c", "    max_connections: 5000\n    timeouts: {connect: 10s}\n", urls...)
	d := &grpcDay{t: t, over: make(chan struct{}), failed: map[string]int{}, admins: map[string]string{}}
	nodes := make([]*process, 3)
	for i := range nodes {
		nodes[i] = d.start(w, fmt.Sprintf("day%d", i), "--routes", routes)
	}
	var all sync.WaitGroup
	for i := range *dayClients {
		c := d.client(i, nodes)
		all.Go(func() { d.call(c) })
		all.Go(func() { d.watch(c) })
	}
	for began, i := time.Now(), 0; time.Since(began) < *dayLasts; i++ {
		time.Sleep(*dayLasts / 12)
		node := nodes[i%len(nodes)]
		node.terminate()
		if code := node.endWithin(2 * patience); code != 0 {
			t.Errorf("%s ends with %d", node.name, code)
		}
		nodes[i%len(nodes)] = d.start(w, node.name, "--routes", routes, "--http", node.listen.HTTP)
	}
	close(d.over)
	all.Wait()
	t.Logf("%d calls; %d streams, %d of which ended early, the slowest to begin took %v", d.calls.Load(), d.streams.Load(), d.ends.Load(), time.Duration(d.slowest.Load()).Round(time.Millisecond))
	for what, n := range d.failed {
		t.Errorf("%d times %s", n, what)
	}
	if d.calls.Load() < int64(*dayClients) || d.ends.Load() == 0 {
		t.Error("there was no day")
	}
}

// serveDay echoes calls, and sends news over streams as long as they are open.
func serveDay(method string, s grpc.ServerStream) error {
	var b []byte
	if err := s.RecvMsg(&b); err != nil {
		return err
	}
	if err := s.SendMsg(&b); err != nil || method == "/t.T/Echo" {
		return err
	}
	for {
		select {
		case <-s.Context().Done():
			return s.Context().Err()
		case <-time.After(time.Duration(rand.Int64N(int64(20 * time.Second)))):
			if err := s.SendMsg(&b); err != nil {
				return err
			}
		}
	}
}

// client knows all nodes, and pings the one it is connected to as often as gRPC allows.
func (d *grpcDay) client(i int, nodes []*process) *grpc.ClientConn {
	r := manual.NewBuilderWithScheme("day")
	var state resolver.State
	for n := range nodes {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: nodes[(i+n)%len(nodes)].listen.HTTP})
	}
	r.InitialState(state)
	return grpctest.DialPlain(d.t, "day:///gateway", grpc.WithResolvers(r),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 20 * time.Second, PermitWithoutStream: true}))
}

// call makes short calls, together some 200 a second.
func (d *grpcDay) call(c *grpc.ClientConn) {
	pause := time.Duration(*dayClients) * 10 * time.Millisecond
	for {
		select {
		case <-d.over:
			return
		case <-time.After(time.Duration(rand.Int64N(int64(pause)))):
		}
		began := time.Now()
		ctx, cancel := context.WithCancel(context.Background())
		in, out := []byte("a"), []byte(nil)
		done := d.failIfHanging("a call hangs", cancel)
		err := c.Invoke(ctx, "/t.T/Echo", &in, &out)
		done()
		if err != nil {
			d.fail(fmt.Sprintf("a call fails after %v", time.Since(began).Round(100*time.Millisecond)), err)
		}
		cancel()
		d.calls.Add(1)
	}
}

// watch has a stream open, and opens another one when that ends.
func (d *grpcDay) watch(c *grpc.ClientConn) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		<-d.over
		cancel()
	}()
	for {
		began := time.Now()
		done := d.failIfHanging("a stream hangs", cancel)
		s, err := c.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/t.T/Watch")
		if err == nil {
			_ = s.SendMsg(&[]byte{'a'}) // RecvMsg tells why it fails
			_ = s.CloseSend()
			err = s.RecvMsg(new([]byte))
		}
		done()
		if ctx.Err() != nil {
			return
		}
		switch {
		case err != nil && strings.Contains(err.Error(), "error reading from server"): // its node ended just then
			d.ends.Add(1)
			continue
		case err != nil:
			d.fail("a stream cannot be opened", err)
			continue
		}
		d.streams.Add(1)
		for took := int64(time.Since(began)); ; {
			if slowest := d.slowest.Load(); took <= slowest || d.slowest.CompareAndSwap(slowest, took) {
				break
			}
		}
		for err == nil {
			err = s.RecvMsg(new([]byte))
		}
		switch {
		case ctx.Err() != nil:
			return
		case status.Code(err) == codes.Unavailable:
			d.ends.Add(1)
		default:
			d.fail("a stream ends otherwise", err)
		}
	}
}
