package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/xds"

	"github.com/meshgw/meshgw/test/grpctest"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// startNode starts a node and waits until it serves. To form a mesh, pass --join.
func startNode(tb testing.TB, name, region string, args ...string) *nodetest.Node {
	tb.Helper()
	return nodetest.Start(tb, nodetest.Config{Program: meshgw(tb), Name: name, Args: append([]string{"--region", region}, args...)})
}

// program returns meshgw-xds beside a node, on free ports of loopback.
func program(n *nodetest.Node, args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], append([]string{"--node", n.Admin.Base(), "--listen", "127.0.0.1:0", "--metrics", "127.0.0.1:0"}, args...)...)
	cmd.Env = append(os.Environ(), asProgram+"=1")
	return cmd
}

// feeder is a meshgw-xds.
type feeder struct {
	*nodetest.Process
	address, metrics string
}

func startFeeder(tb testing.TB, n *nodetest.Node, args ...string) *feeder {
	tb.Helper()
	f := &feeder{Process: nodetest.Run(tb, "meshgw-xds", program(n, args...))}
	poll.NoError(tb, "meshgw-xds serves", func() error {
		f.metrics, f.address = f.logged("metrics are served"), f.logged("gRPC clients are served")
		if f.address == "" {
			return errors.New("it does not say so")
		}
		return nil
	})
	return f
}

// logged returns the address in the log line with a message.
func (f *feeder) logged(message string) string {
	for line := range strings.Lines(f.Log()) {
		var l struct{ Msg, Address string }
		if json.Unmarshal([]byte(line), &l) == nil && l.Msg == message {
			return l.Address
		}
	}
	return ""
}

// server is a gRPC server that answers every call with its name, and health checks too.
type server struct {
	name, address string
	grpc          *grpc.Server
	checked       atomic.Int64 // when the first health check since its start was good, in Unix nanoseconds
	holdsCalls    atomic.Bool  // whether calls get no response
	held          atomic.Int64 // the number of those calls
}

// startServers starts servers with these names.
func startServers(tb testing.TB, names ...string) []*server {
	tb.Helper()
	var all []*server
	for _, name := range names {
		// No other test may get the port while the server is stopped.
		s := &server{name: name, address: fmt.Sprint("127.0.0.1:", rig.FreePort(tb))}
		s.start(tb)
		tb.Cleanup(func() { s.grpc.Stop() })
		all = append(all, s)
	}
	return all
}

// start starts the server, or starts it again at the same address.
func (s *server) start(tb testing.TB) {
	tb.Helper()
	ln, err := rig.Listen(s.address)
	if err != nil {
		tb.Fatal(err)
	}
	s.checked.Store(0)
	s.grpc = grpc.NewServer(grpc.ForceServerCodec(grpctest.Plain{}), grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		var message []byte
		if err := stream.RecvMsg(&message); err != nil {
			return err
		}
		answer := []byte(s.name)
		if method, _ := grpc.MethodFromServerStream(stream); method == "/grpc.health.v1.Health/Check" {
			s.checked.CompareAndSwap(0, time.Now().UnixNano())
			answer = []byte{8, 1} // SERVING
		} else if s.holdsCalls.Load() {
			s.held.Add(1)
			<-stream.Context().Done()
			return stream.Context().Err()
		}
		return stream.SendMsg(&answer)
	}))
	go func() { _ = s.grpc.Serve(ln) }()
}

// endpoints returns the endpoints of an upstream, whose regions the names of the servers begin with.
func endpoints(all []*server) string {
	var list []string
	for _, s := range all {
		region, _, _ := strings.Cut(s.name, "-")
		list = append(list, fmt.Sprintf(`{url: "http://%s", region: %s}`, s.address, region))
	}
	return "[" + strings.Join(list, ", ") + "]"
}

// dial returns a client in a region, whose xDS server is at uri.
func dial(tb testing.TB, target, region, uri string) *grpc.ClientConn {
	tb.Helper()
	return dialWith(tb, map[string]any{"type": "insecure"}, target, region, uri)
}

// dialWith is dial with credentials as in a bootstrap file.
func dialWith(tb testing.TB, credentials map[string]any, target, region, uri string) *grpc.ClientConn {
	tb.Helper()
	bootstrap, err := json.Marshal(map[string]any{
		"xds_servers": []any{map[string]any{"server_uri": uri, "channel_creds": []any{credentials}, "server_features": []string{"xds_v3"}}},
		"node":        map[string]any{"id": tb.Name(), "locality": map[string]any{"region": region}},
	})
	if err != nil {
		tb.Fatal(err)
	}
	resolver, err := xds.NewXDSResolverWithConfigForTesting(bootstrap)
	if err != nil {
		tb.Fatal(err)
	}
	c, err := grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithResolvers(resolver), grpc.WithDefaultCallOptions(grpc.ForceCodec(grpctest.Plain{})))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = c.Close() })
	return c
}

// call returns the name of the server that answers a call with these headers.
func call(c *grpc.ClientConn, headers ...string) (string, error) {
	return callWithin(poll.Patience, c, headers...)
}

func callWithin(deadline time.Duration, c *grpc.ClientConn, headers ...string) (string, error) {
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(context.Background(), headers...), deadline)
	defer cancel()
	var question, answer []byte
	err := c.Invoke(ctx, "/shop.Orders/Get", &question, &answer)
	return string(answer), err
}

// awaitAnswer waits until a server answers whose name begins like this.
func awaitAnswer(tb testing.TB, c *grpc.ClientConn, name string) {
	tb.Helper()
	poll.NoError(tb, "an answer of "+name, func() error {
		got, err := call(c)
		if err == nil && !strings.HasPrefix(got, name) {
			err = errors.New("answered by " + got)
		}
		return err
	})
}
