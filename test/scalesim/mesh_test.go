package scalesim

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/valyala/fasthttp"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/logs"
	"github.com/meshgw/meshgw/node"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/meshtest"
)

func TestMain(m *testing.M) {
	_ = new(fasthttp.ResponseHeader).Header() // starts fasthttp's clock outside all bubbles
	m.Run()
}

// mesh has nodes in front of one service.
type mesh struct {
	t       *testing.T
	dir     string
	net     *meshtest.Network
	user    *meshtest.Host
	service *service
	nodes   map[int]*process
}

// process is one start of a node.
type process struct {
	admin *api.Client
	stop  func()
}

// simulate runs do with a mesh of the given size, whose service is running.
func simulate(t *testing.T, size int, p platform, do func(*mesh)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		m := &mesh{t: t, dir: dir, net: meshtest.NewNetwork(1), nodes: map[int]*process{}}
		m.user = m.net.Host("10.9.9.9")
		m.service = &service{mesh: m, platform: p}
		defer func() {
			m.service.close()
			for _, n := range m.nodes {
				n.stop()
			}
			time.Sleep(time.Minute) // timers of memberlist run out
		}()
		for i := range size {
			m.start(i)
		}
		m.service.open()
		m.apply(p.routes())
		time.Sleep(300 * time.Millisecond)
		do(m)
	})
}

func ipOf(node int) string { return fmt.Sprintf("10.0.0.%d", node+1) }

// start starts node i with what it has on disk, and waits until it is ready.
func (m *mesh) start(i int) {
	m.t.Helper()
	name, host := fmt.Sprint("n", i), m.net.Host(ipOf(i))
	c := settings.Config{DataDir: filepath.Join(m.dir, name), Insecure: true}
	c.Node = settings.Identity{Name: name, Region: "eu", Weight: 100}
	c.Listen = settings.Listen{HTTP: host.IP + ":8080", Admin: host.IP + ":9901"}
	c.Gossip = settings.Gossip{Bind: host.IP + ":7946", Profile: "lan"}
	for other := range m.nodes {
		if other != i {
			c.Gossip.Join = append(c.Gossip.Join, ipOf(other)+":7946")
		}
	}
	c.Drain = settings.Drain{AcceptFor: time.Millisecond, FinishIn: time.Second}
	// Only gossip is delayed. Go's HTTP/2 client holds a mutex while it writes, which would stop the virtual clock.
	gossip := m.net.Host(host.IP)
	gossip.Slow(time.Duration(1+i) * time.Millisecond)
	n := node.New(c, "sim", &logs.Log{Events: zerolog.Nop(), Requests: zerolog.Nop()}).WithEnvironment(node.Environment{
		Gossip: gossip, Listen: host.ListenStream, Dial: dialer(host), Resolve: resolver(host), Post: m.service.webhook,
	})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := n.Run(ctx); err != nil {
			m.t.Errorf("%s: %v", name, err)
		}
	}()
	admin, err := api.New(c.Listen.Admin, "", m.client(false))
	if err != nil {
		m.t.Fatal(err)
	}
	m.nodes[i] = &process{admin, func() { cancel(); <-ended }}
	m.await(name+" is ready", func() bool { ready, _ := n.Ready(); return ready })
}

func dialer(host *meshtest.Host) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, _, address string) (net.Conn, error) { return host.Dial(ctx, address) }
}

func resolver(host *meshtest.Host) func(context.Context, string) ([]netip.Addr, error) {
	return func(ctx context.Context, name string) (all []netip.Addr, err error) {
		ips, err := host.LookupHost(ctx, name)
		for _, ip := range ips {
			all = append(all, netip.MustParseAddr(ip))
		}
		return all, err
	}
}

func (m *mesh) client(http2 bool) *http.Client {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: dialer(m.user), Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(!http2)
	transport.Protocols.SetUnencryptedHTTP2(http2)
	return &http.Client{Transport: transport}
}

func (m *mesh) apply(routes string) {
	m.t.Helper()
	if _, err := m.nodes[0].admin.Apply(m.t.Context(), []byte(routes), api.ApplyOptions{Prune: true}); err != nil {
		m.t.Fatal(err)
	}
}

func (m *mesh) await(what string, holds func() bool) {
	m.t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			m.t.Fatalf("not within a minute: %s", what)
		}
	}
}

// post sends a request that no gateway may repeat, with a body of the given size. It returns an error unless the
// service has received all of the body.
func (m *mesh) post(node int, http2 bool, size int) error {
	resp, err := m.client(http2).Post("http://"+ipOf(node)+":8080/", "text/plain", strings.NewReader(strings.Repeat("x", size)))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != http.StatusOK || string(body) != fmt.Sprint(size)) {
		return fmt.Errorf("node %d: %s: %s", node, resp.Status, body)
	}
	return err
}

// serves checks that a request to a node is served.
func (m *mesh) serves(node int) {
	m.t.Helper()
	if err := m.post(node, false, 10); err != nil {
		m.t.Error(err)
	}
}
