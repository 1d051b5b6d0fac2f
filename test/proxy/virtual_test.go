package proxy_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"

	"google.golang.org/grpc"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/grpctest"
	"github.com/meshgw/meshgw/test/meshtest"
)

// A virtualNet is a network in memory. Unlike sockets, it lets a test run in virtual time.
type virtualNet struct {
	t       *testing.T
	network *meshtest.Network
	ports   int // in use so far
}

// newVirtualNet returns a network for a test in a synctest bubble.
func newVirtualNet(t *testing.T) *virtualNet {
	t.Helper()
	network := meshtest.NewNetwork(1)
	network.Delay(0, 0) // time stands still while a goroutine waits for the lock of a writer
	return &virtualNet{t: t, network: network}
}

func (n *virtualNet) listen(address, port string) net.Listener {
	n.t.Helper()
	ln, err := n.network.Host(address).ListenStream(net.JoinHostPort(address, port))
	if err != nil {
		n.t.Fatal(err)
	}
	return ln
}

func (n *virtualNet) listenAnywhere() net.Listener {
	n.t.Helper()
	n.ports++
	return n.listen("127.0.0.1", fmt.Sprint(8000+n.ports))
}

func (n *virtualNet) startRecorder(answer func(head string, c net.Conn, r *bufio.Reader) bool) *recorder {
	n.t.Helper()
	return startRecorderOn(n.t, n.listenAnywhere(), answer)
}

func (n *virtualNet) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return n.network.Host("127.0.0.1").Dial(ctx, address)
}

// startGateway starts a gateway on the network. If cfg has a Dial, it must end in n.dial.
func (n *virtualNet) startGateway(cfg dataplane.Config, spec *routetable.Spec) *gateway {
	n.t.Helper()
	if cfg.Dial == nil {
		cfg.Dial = n.dial
	}
	g := startGatewayOn(n.t, n.listenAnywhere(), cfg, spec, nil)
	g.connect = n.dial
	return g
}

// startEndpoints starts an endpoint at port 80 of each address. Each responds with its address.
func (n *virtualNet) startEndpoints(addresses ...string) {
	n.t.Helper()
	for _, address := range addresses {
		ln := n.listen(address, "80")
		server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, address) })}
		server.Protocols.SetHTTP1(true)
		server.Protocols.SetUnencryptedHTTP2(true)
		go func() { _ = server.Serve(ln) }()
		n.t.Cleanup(func() { _ = server.Close() })
	}
}

// startHTTP2Upstream starts an endpoint that speaks only unencrypted HTTP/2, and returns a table with a route to it.
func (n *virtualNet) startHTTP2Upstream(handler http.HandlerFunc) *routetable.Spec {
	n.t.Helper()
	ln := n.listenAnywhere()
	server := &http.Server{Protocols: new(http.Protocols), Handler: handler}
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(ln) }()
	n.t.Cleanup(func() { _ = server.Close() })
	return overProtocol("h2c", "http://"+ln.Addr().String())
}

// connect makes an HTTP client use the network.
func (n *virtualNet) connect(c httpClient) httpClient {
	c.Transport.(*http.Transport).DialContext = n.dial
	return c
}

// callsTo returns a gRPC client on the network.
func (n *virtualNet) callsTo(addr string) *grpc.ClientConn {
	n.t.Helper()
	return grpctest.DialPlain(n.t, "passthrough:///"+addr, grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return n.dial(ctx, "tcp", addr)
	}))
}
