package feed_test

import (
	"bytes"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/envoyproxy/go-control-plane/pkg/server/v3"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/rs/zerolog"
	"google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/feed"
	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

// mesh returns a mesh with upstreams of these names.
func mesh(names ...string) *translate.Mesh {
	spec := new(routetable.Spec)
	for _, name := range names {
		spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: name, Endpoints: []routetable.Endpoint{{URL: "http://10.0.0.1"}}})
	}
	m := &translate.Mesh{Region: "eu", Upstreams: map[string]*translate.Upstream{}}
	m.Table, _ = routetable.Compile(spec)
	for _, name := range names {
		m.Upstreams[name] = &translate.Upstream{CompiledUpstream: m.Table.CompiledUpstream(name)}
	}
	return m
}

// client speaks xDS as gRPC libraries do.
type client struct {
	t      *testing.T
	stream grpc.BidiStreamingClient[discovery.DiscoveryRequest, discovery.DiscoveryResponse]
	feed   *countingFeed
}

// countingFeed counts the requests that a feed has processed.
type countingFeed struct {
	*feed.Feed
	processed atomic.Int32
}

func (f *countingFeed) CreateWatch(r *cache.Request, sub cache.Subscription, to chan cache.Response) (func(), error) {
	defer f.processed.Add(1)
	return f.Feed.CreateWatch(r, sub, to)
}

// awaitProcessed waits until the feed has processed n requests of the client, and has queued its responses to them.
func (c *client) awaitProcessed(n int32) {
	c.t.Helper()
	for end := time.Now().Add(30 * time.Second); c.feed.processed.Load() < n; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatalf("the feed has processed %d requests, want %d", c.feed.processed.Load(), n)
		}
	}
}

func (c *client) ask(r *discovery.DiscoveryRequest) {
	c.t.Helper()
	r.TypeUrl, r.Node = resource.ListenerType, &core.Node{Id: "shop-1", UserAgentName: "gRPC Go"}
	if err := c.stream.Send(r); err != nil {
		c.t.Fatal(err)
	}
}

func (c *client) answer() *discovery.DiscoveryResponse {
	c.t.Helper()
	r, err := c.stream.Recv()
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

func start(t *testing.T, f *feed.Feed) *client {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g, counting := grpc.NewServer(), &countingFeed{Feed: f}
	discovery.RegisterAggregatedDiscoveryServiceServer(g, server.NewServer(t.Context(), counting, f.Callbacks()))
	go func() { _ = g.Serve(ln) }()
	t.Cleanup(g.Stop)
	conn, err := grpc.NewClient(ln.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return &client{t, stream, counting}
}

// buffer is a log that is read while it is written.
type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func TestWhatAClientRefusesIsLoggedAndCounted(t *testing.T) {
	t.Parallel()
	var log buffer
	registry := prometheus.NewRegistry()
	f := feed.New("a", mesh("orders"), zerolog.New(&log), registry)
	c := start(t, f)
	c.ask(&discovery.DiscoveryRequest{ResourceNames: []string{"orders"}})
	first := c.answer()
	c.ask(&discovery.DiscoveryRequest{ResourceNames: []string{"orders"}, ResponseNonce: first.GetNonce(), ErrorDetail: &status.Status{Message: "no such filter"}})
	want := `
# HELP meshgw_xds_refused_total xDS responses that a client has rejected, by type. The log has the reasons.
# TYPE meshgw_xds_refused_total counter
meshgw_xds_refused_total{type="Listener"} 1
`
	var err error
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if err = testutil.GatherAndCompare(registry, strings.NewReader(want), "meshgw_xds_refused_total"); err == nil && strings.Contains(log.String(), "no such filter") {
			break
		}
	}
	if text := log.String(); err != nil || !strings.Contains(text, `"client":"shop-1"`) || !strings.Contains(text, "no such filter") {
		t.Errorf("%v, and the log has: %s", err, text)
	}
}

func TestOnlyWhatHasChangedIsSentAgain(t *testing.T) {
	t.Parallel()
	f := feed.New("a", mesh("orders"), zerolog.Nop(), prometheus.NewRegistry())
	c := start(t, f)
	names := []string{"orders", "cart"}
	content := func(r *discovery.DiscoveryResponse) string {
		var all []string
		for _, listener := range r.GetResources() {
			all = append(all, string(listener.GetValue()))
		}
		slices.Sort(all)
		return strings.Join(all, "\n")
	}
	c.ask(&discovery.DiscoveryRequest{ResourceNames: names})
	first := c.answer()
	if n := len(first.GetResources()); n != 2 {
		t.Fatalf("got %d listeners, want one for each name", n)
	}
	f.Set(mesh("orders")) // as it was, before the client has acknowledged
	c.ask(&discovery.DiscoveryRequest{ResourceNames: names, ResponseNonce: first.GetNonce(), VersionInfo: first.GetVersionInfo()})
	c.awaitProcessed(2)
	f.Set(mesh("orders"))         // and after
	f.Set(mesh("orders", "cart")) // cart is no longer unknown
	if second := c.answer(); content(second) == content(first) {
		t.Errorf("got the same again: %v", second)
	}
}
