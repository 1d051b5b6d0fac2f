package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpoint "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

// load is a steady load of calls.
type load struct {
	stop chan struct{}
	wait sync.WaitGroup

	mu     sync.Mutex
	good   int
	failed []error
}

// callers is the number of calls that a load can have in flight.
const callers = 8

// startLoad makes 480 calls a second.
func startLoad(c *grpc.ClientConn) *load {
	l := &load{stop: make(chan struct{})}
	for range callers {
		l.wait.Go(func() {
			tick := time.NewTicker(time.Second / 60)
			defer tick.Stop()
			for {
				select {
				case <-l.stop:
					return
				case <-tick.C:
				}
				_, err := call(c)
				l.mu.Lock()
				if err != nil {
					l.failed = append(l.failed, err)
				} else {
					l.good++
				}
				l.mu.Unlock()
			}
		})
	}
	return l
}

// awaitMore waits until n more calls have succeeded.
func (l *load) awaitMore(tb testing.TB, n int) {
	tb.Helper()
	before := l.succeeded()
	poll.NoError(tb, "the calls of the load succeed", func() error {
		if more := l.succeeded() - before; more < n {
			return fmt.Errorf("%d of %d have", more, n)
		}
		return nil
	})
}

func (l *load) succeeded() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.good
}

// end stops the load and returns the errors.
func (l *load) end() (good int, failed []error) {
	close(l.stop)
	l.wait.Wait()
	return l.good, l.failed
}

// awaitEndpoints waits until the clients in a region are sent exactly n endpoints of an upstream.
func (f *feeder) awaitEndpoints(tb testing.TB, upstream, region string, n int) {
	tb.Helper()
	conn, err := grpc.NewClient(f.address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		tb.Fatal(err)
	}
	defer conn.Close()
	poll.NoError(tb, fmt.Sprintf("clients are sent %d endpoints", n), func() error {
		ctx, cancel := context.WithTimeout(tb.Context(), poll.Patience)
		defer cancel()
		stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
		if err != nil {
			return err
		}
		client := &core.Node{Id: "observer", Locality: &core.Locality{Region: region}}
		if err := stream.Send(&discovery.DiscoveryRequest{Node: client, TypeUrl: resource.EndpointType, ResourceNames: []string{upstream}}); err != nil {
			return err
		}
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		sent := 0
		for _, r := range response.GetResources() {
			var assignment endpoint.ClusterLoadAssignment
			if err := r.UnmarshalTo(&assignment); err != nil {
				return err
			}
			for _, locality := range assignment.GetEndpoints() {
				sent += len(locality.GetLbEndpoints())
			}
		}
		if sent != n {
			return fmt.Errorf("they are sent %d", sent)
		}
		return nil
	})
}

// killTogether kills servers at what is one moment for the callers. On a busy machine the servers take a while to stop,
// and a caller could otherwise lose a call to each of them.
func (l *load) killTogether(servers []*server) {
	l.mu.Lock() // each caller waits here after its current call
	defer l.mu.Unlock()
	var dying sync.WaitGroup
	for _, s := range servers {
		dying.Go(s.grpc.Stop)
	}
	dying.Wait()
}

// killDuringCalls kills one server after another, each while all callers wait for its response. These calls can always
// be retried. gRPC does not retry a call whose response has begun, or a retry that meets a second closing connection.
func (l *load) killDuringCalls(tb testing.TB, servers []*server) {
	tb.Helper()
	for _, s := range servers {
		s.holdsCalls.Store(true)
		poll.NoError(tb, "all callers wait for "+s.name, func() error {
			if held := s.held.Load(); held < callers {
				return fmt.Errorf("%d of them do", held)
			}
			return nil
		})
		s.grpc.Stop()
		s.holdsCalls.Store(false)
		l.awaitMore(tb, 100)
	}
}

func TestNearEndpointsDieAndComeBack(t *testing.T) {
	t.Parallel()
	for retries, most := range map[string]int{"": 15, "retries: {attempts: 3}, ": 0} {
		t.Run(retries, func(t *testing.T) {
			t.Parallel()
			killAndRestartNearEndpoints(t, retries, most)
		})
	}
}

func BenchmarkReturnAfterAGoodHealthCheck(b *testing.B) {
	reportMeanDelay(b, func() time.Duration { return killAndRestartNearEndpoints(b, "", 15) })
}

// reportMeanDelay reports the mean of the delays that a scenario returns, in place of the time for its whole run.
func reportMeanDelay(b *testing.B, scenario func() time.Duration) {
	b.Helper()
	var total time.Duration
	for b.Loop() {
		total += scenario()
	}
	b.ReportMetric(float64(total)/float64(b.N), "ns/op")
}

// killAndRestartNearEndpoints checks that calls move to another region and back, and that no more than most calls fail.
// It returns the time from the first good health check until the calls were back.
func killAndRestartNearEndpoints(tb testing.TB, retries string, most int) (took time.Duration) {
	tb.Helper()
	all := startServers(tb, "eu-1", "eu-2", "eu-3", "us-1", "us-2", "us-3")
	n := startNode(tb, "node", "eu")
	n.Apply(fmt.Sprintf(`{upstreams: [{name: orders, protocol: h2c, health_check: {grpc: {}, interval: 500ms, timeout: 500ms}, %sendpoints: %s}]}`, retries, endpoints(all)))
	f := startFeeder(tb, n, "--upstreams", "orders")
	c := dial(tb, "xds:///orders", "eu", f.address)
	awaitAnswer(tb, c, "eu-")
	l := startLoad(c)
	l.awaitMore(tb, 100)
	if retries == "" {
		l.killTogether(all[:3])
	} else {
		l.killDuringCalls(tb, all[:3])
	}
	awaitAnswer(tb, c, "us-")
	poll.NoError(tb, "the node knows that they are dead", func() error {
		upstreams, err := n.Admin.Upstreams(tb.Context())
		if err == nil && slices.ContainsFunc(upstreams[0].Endpoints, func(e api.Endpoint) bool { return e.Region == "eu" && e.Healthy }) {
			err = errors.New("it does not")
		}
		return err
	})
	f.awaitEndpoints(tb, "orders", "eu", 3) // otherwise the client would reconnect to the dead endpoints by itself
	l.awaitMore(tb, 100)
	for _, s := range all[:3] {
		s.start(tb)
	}
	awaitAnswer(tb, c, "eu-")
	for _, s := range all[:3] {
		if at := s.checked.Load(); at != 0 { // 0: calls came back before it
			took = max(took, time.Since(time.Unix(0, at)))
		}
	}
	if good, failed := l.end(); len(failed) > most || good < 100 {
		tb.Errorf("%d calls failed and %d did not; want at most %d: %v", len(failed), good, most, failed[:min(1, len(failed))])
	} else {
		tb.Logf("%d calls failed, %d did not", len(failed), good)
	}
	return took
}

// Clients know the feeders by one name, which has the addresses of all.
func TestAFeederAndThenANodeDie(t *testing.T) {
	t.Parallel()
	all := startServers(t, "eu-1", "eu-2", "eu-3")
	first := startNode(t, "first", "eu")
	second := startNode(t, "second", "eu", "--join", first.Listen.Gossip)
	table := func(s *server) string {
		return fmt.Sprintf(`{upstreams: [{name: orders, protocol: h2c, endpoints: %s}]}`, endpoints([]*server{s}))
	}
	first.Apply(table(all[0]))
	feeders := []*feeder{startFeeder(t, first, "--upstreams", "orders"), startFeeder(t, second, "--upstreams", "orders")}
	names := manual.NewBuilderWithScheme("feeders")
	names.InitialState(resolver.State{Addresses: []resolver.Address{{Addr: feeders[0].address}, {Addr: feeders[1].address}}})
	resolver.Register(names)
	c := dial(t, "xds:///orders", "eu", "feeders:///all")
	awaitAnswer(t, c, "eu-1")

	l := startLoad(c)
	feeders[0].Kill()
	second.Apply(table(all[1]))
	awaitAnswer(t, c, "eu-2")
	second.Kill() // the node of the feeder that is left
	l.awaitMore(t, 240)
	if good, failed := l.end(); len(failed) > 0 || good < 100 {
		t.Errorf("%d calls failed and %d did not: %v", len(failed), good, failed[:min(1, len(failed))])
	}
}

func TestAChangeOfManyUpstreamsReachesAllClients(t *testing.T) {
	t.Parallel()
	upstreams := 20
	clients := 5
	if os.Getenv("MESHGW_FULL") != "" {
		upstreams = 200
		clients = 50
	}
	changeManyUpstreams(t, upstreams, clients, func(_, _ *nodetest.Process) {})
}

// The benchmark also reports the CPU usage of both processes while nothing changes.
func BenchmarkAChangeOf200UpstreamsFor50Clients(b *testing.B) {
	reportMeanDelay(b, func() time.Duration {
		return changeManyUpstreams(b, 200, 50, func(node, feeder *nodetest.Process) {
			b.ReportMetric(100*cpuShare(b, node), "idle-node-%cpu")
			b.ReportMetric(100*cpuShare(b, feeder), "idle-xds-%cpu")
		})
	})
}

// changeManyUpstreams replaces one of six endpoints in each upstream, and returns the time until all clients used the
// new endpoint. It calls whileIdle before the change.
func changeManyUpstreams(tb testing.TB, upstreams, clients int, whileIdle func(node, feeder *nodetest.Process)) time.Duration {
	tb.Helper()
	all := startServers(tb, "eu-old", "eu-new")
	n := startNode(tb, "node", "eu")
	var names []string
	for i := range upstreams {
		names = append(names, fmt.Sprint("service-", i))
	}
	table := func(near *server) string {
		var text strings.Builder
		text.WriteString("upstreams:\n")
		for i, name := range names {
			fmt.Fprintf(&text, "  - {name: %s, protocol: h2c, endpoints: [{url: \"http://%s\", region: eu}", name, near.address)
			for k := range 5 {
				fmt.Fprintf(&text, `, {url: "http://127.%d.%d.%d:9", region: us}`, k+1, i/250, i%250+1)
			}
			text.WriteString("]}\n")
		}
		return text.String()
	}
	n.Apply(table(all[0]))
	f := startFeeder(tb, n, "--upstreams", strings.Join(names, ","))
	var conns []*grpc.ClientConn
	for i := range clients {
		conns = append(conns, dial(tb, "xds:///"+names[i], "eu", f.address))
	}
	awaitAll := func(name string) {
		var waiting sync.WaitGroup
		for _, c := range conns {
			waiting.Go(func() { awaitAnswer(tb, c, name) })
		}
		waiting.Wait()
	}
	awaitAll("eu-old")
	whileIdle(n.Process, f.Process)
	n.Apply(table(all[1]))
	begun := time.Now()
	awaitAll("eu-new")
	return time.Since(begun)
}

// cpuShare returns the share of a core that a process takes over 10 s.
func cpuShare(tb testing.TB, p *nodetest.Process) float64 {
	tb.Helper()
	used := func() (ticks float64) {
		stat, err := os.ReadFile("/proc/" + strconv.Itoa(p.PID()) + "/stat")
		if err != nil {
			tb.Fatal(err)
		}
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')'):]))
		for _, f := range fields[12:14] { // utime and stime
			n, _ := strconv.ParseFloat(f, 64)
			ticks += n
		}
		return ticks / 100
	}
	const span = 10 * time.Second
	before := used()
	time.Sleep(span)
	return (used() - before) / span.Seconds()
}
