package proxy_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/grpctest"
)

// A laggingConn gets all its data late, as over a long distance.
type laggingConn struct {
	net.Conn
	late net.Conn
}

func (c laggingConn) Read(b []byte) (int, error) { return c.late.Read(b) }

func (c laggingConn) Close() error {
	_ = c.late.Close()
	return c.Conn.Close()
}

func withLag(c net.Conn, lag time.Duration) net.Conn {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 1<<14)
	late, in := net.Pipe()
	go func() {
		defer close(pieces)
		buf := make([]byte, 64<<10)
		for {
			n, err := c.Read(buf)
			if err != nil {
				return
			}
			pieces <- piece{data: append([]byte(nil), buf[:n]...), due: time.Now().Add(lag)}
		}
	}()
	go func() {
		defer in.Close()
		for p := range pieces {
			time.Sleep(time.Until(p.due))
			_, _ = in.Write(p.data)
		}
	}()
	return laggingConn{Conn: c, late: late}
}

// echoMessages is a gRPC handler that returns each message until the client ends the call.
func echoMessages(_ string, s grpc.ServerStream) error {
	for {
		m := new([]byte)
		if err := s.RecvMsg(m); err != nil {
			return err
		}
		if err := s.SendMsg(m); err != nil {
			return err
		}
	}
}

func TestLongStreamsOfOneUpstreamDoNotSlowAnotherUpstreamOnTheLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 80 * time.Millisecond
		const size = 2 << 20
		n := newVirtualNet(t)
		ln := n.listenAnywhere()
		grpctest.ServePlainOn(t, ln, echoMessages)
		spec := new(routetable.Spec)
		for _, name := range []string{"feed", "shop"} {
			endpoints := []routetable.Endpoint{{URL: "http://" + ln.Addr().String(), Region: "us"}}
			match := []routetable.Match{{Path: "/" + name + "/Echo"}}
			spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: name, Protocol: "h2c", Endpoints: endpoints})
			spec.Routes = append(spec.Routes, routetable.Route{Name: name, Upstream: name, Match: match})
		}
		distant := func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := n.dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return withLag(c, roundTrip), nil
		}
		us := n.startLinked("us-1", "us", spec)
		eu := startLinkedOn(t, dataplane.Config{Node: "eu-1", Region: "eu", Dial: distant}, spec, nil, n.listenAnywhere)
		eu.meets("eu-1", "eu", "us-1", "us", us.link)
		time.Sleep(2 * time.Second)
		t.Cleanup(func() { time.Sleep(roundTrip) })

		// echo begins a call that stays open, and returns how long its first message takes to come back.
		echo := func(upstream string) time.Duration {
			begun := time.Now()
			desc := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
			m := new(make([]byte, size))
			s, err := n.callsTo(eu.addr).NewStream(t.Context(), desc, "/"+upstream+"/Echo")
			if err != nil {
				t.Fatal(err)
			}
			if err = s.SendMsg(m); err != nil {
				t.Fatal(err)
			}
			if err = s.RecvMsg(m); err != nil {
				t.Fatal(err)
			}
			return time.Since(begun)
		}
		for range 20 {
			echo("feed")
		}
		const withoutGrowth = 2 * size / (64 << 10) * roundTrip
		if took := echo("shop"); took >= withoutGrowth {
			t.Errorf("a call takes %v, want less than the %v that it needs with windows of 64 KiB", took, withoutGrowth)
		}
	})
}
