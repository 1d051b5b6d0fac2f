package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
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

	"github.com/meshgw/meshgw/internal/testing/grpctest"
)

// How long the day lasts, and for how many clients; scripts/drill-grpc has a whole one.
var (
	dayLasts   = flag.Duration("day", 12*time.Second, "how long TestADayOfGRPC lasts")
	dayClients = flag.Int("day.clients", 40, "how many clients it has")
)

// dayFinish is how long a stopping node lets streams go on that never end. Clients keep calling that node meanwhile, and
// their last calls get only a sixth of this time. That has to be enough on a machine with little CPU.
const dayFinish = "24s"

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
}

func (d *grpcDay) fail(what string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed[what+": "+err.Error()]++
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
	nodes := make([]*process, 3)
	for i := range nodes {
		nodes[i] = w.start(fmt.Sprintf("day%d", i), "--routes", routes, "--drain-finish", dayFinish)
	}
	d := &grpcDay{t: t, over: make(chan struct{}), failed: map[string]int{}}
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
		if code := node.end(2 * patience); code != 0 {
			t.Errorf("%s ends with %d", node.name, code)
		}
		nodes[i%len(nodes)] = w.start(node.name, "--routes", routes, "--drain-finish", dayFinish, "--http", node.listen.HTTP)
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
		ctx, cancel := context.WithTimeout(context.Background(), dayHang)
		in, out := []byte("a"), []byte(nil)
		if err := c.Invoke(ctx, "/t.T/Echo", &in, &out); err != nil {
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
		s, err := c.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/t.T/Watch")
		if err == nil {
			_ = s.SendMsg(&[]byte{'a'}) // RecvMsg tells why it fails
			_ = s.CloseSend()
			err = s.RecvMsg(new([]byte))
		}
		if waited := time.Since(began); waited > dayHang {
			d.fail("a stream hangs", fmt.Errorf("it had no message for %v", waited.Round(time.Second)))
		}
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
