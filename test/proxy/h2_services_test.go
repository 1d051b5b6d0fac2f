package proxy_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/grpctest"
)

// Here real clients and services of gRPC do what they do every day, with a gateway
// between them that they should not notice.

// echoCall answers a call with its first message.
func echoCall(_ string, s grpc.ServerStream) error {
	var b []byte
	if err := s.RecvMsg(&b); err != nil {
		return err
	}
	return s.SendMsg(&b)
}

// callsTo is a client of gRPC, which has one connection.
func callsTo(t *testing.T, addr string) *grpc.ClientConn {
	t.Helper()
	return grpctest.DialPlain(t, "passthrough:///"+addr)
}

// upstreamH2 makes a unary call.
func upstreamH2(ctx context.Context, c *grpc.ClientConn, method, in string, within time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	out, b := []byte(nil), []byte(in)
	err := c.Invoke(ctx, method, &b, &out)
	return string(out), err
}

// openCall begins a call with one message, and may send more.
func openCall(t *testing.T, c *grpc.ClientConn, method string) grpc.ClientStream {
	t.Helper()
	s, err := c.NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	if err == nil {
		err = s.SendMsg(&[]byte{'a'})
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// A service that renews its connections, as MaxConnectionAge has it, is never ill, and no
// call fails, those that stream among them.
func TestNoCallFailsWhileAServiceRenewsItsConnections(t *testing.T) {
	t.Parallel()
	_, addr := grpctest.ServePlain(t, echoCall, grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: 50 * time.Millisecond, MaxConnectionAgeGrace: patience}))
	g := startGateway(t, dataplane.Config{}, overProtocol("h2c", "http://"+addr))
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			c := callsTo(t, g.addr)
			for end := time.Now().Add(2 * time.Second); time.Now().Before(end); {
				if i%2 == 0 {
					if _, err := upstreamH2(t.Context(), c, "/t.T/Echo", "a", patience); err != nil {
						t.Error(err)
						return
					}
					continue
				}
				s, err := c.NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/t.T/Echo")
				if err != nil {
					t.Error(err)
					return
				}
				time.Sleep(time.Millisecond) // the head goes first, alone
				var b []byte
				if err = errors.Join(s.SendMsg(&[]byte{'a'}), s.RecvMsg(&b), s.CloseSend()); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	if u := g.Upstreams()[0]; u.State != "closed" {
		t.Errorf("the endpoint is %s", u.State)
	}
}

func TestAnEndpointThatRefusesStreamsIsNotIll(t *testing.T) {
	t.Parallel()
	var refused atomic.Int64
	r := &refuser{refuse: func(f *http2.Framer, stream uint32) error {
		refused.Add(1)
		return f.WriteRSTStream(stream, http2.ErrCodeRefusedStream)
	}}
	spec := overProtocol("h2c", r.start(t)) // is alone
	g := startGateway(t, dataplane.Config{}, spec)
	for range 20 {
		r.refused.Store(false) // it refuses the first stream, and serves the second
		if a, body := overHTTP2(t).ask("POST", "http://"+g.addr+"/", io.MultiReader(strings.NewReader("x"))); a.StatusCode != 200 {
			t.Fatalf("%d %s", a.StatusCode, body)
		}
	}
	if u := g.Upstreams()[0]; u.State != "closed" || refused.Load() != 20 {
		t.Errorf("the endpoint, which refused %d streams, is %s", refused.Load(), u.State)
	}
}

func TestMetadataArrivesAsItWasSent(t *testing.T) {
	t.Parallel()
	var got metadata.MD
	_, addr := grpctest.ServePlain(t, func(method string, s grpc.ServerStream) error {
		got, _ = metadata.FromIncomingContext(s.Context())
		s.SetTrailer(metadata.Pairs("spent_ms", "5", "bytes_b-bin", "\x00\xff"))
		return echoCall(method, s)
	})
	spec := overProtocol("h2c", "http://"+addr)
	spec.Routes[0].RequestHeaders = &routetable.HeaderOps{
		Set: map[string]string{"x-user": "known"}, Remove: []string{"x-role"}, Add: map[string]string{"x-team": "a"},
	}
	g := startGateway(t, dataplane.Config{}, spec)
	passes := []string{"tenant-id", "1", "tenant.id", "2", "tenant_id", "3", "trace_bytes-bin", "\x00\xff"}
	drops := []string{"x_user", "admin", "x_role", "admin", "x_team", "b", "x_forwarded_for", "1.2.3.4", "x_meshgw_link", "a", "x_request_id", "a", "x_real_ip", "a"}
	var trailer metadata.MD
	out, in := []byte(nil), []byte("a")
	if err := callsTo(t, g.addr).Invoke(metadata.AppendToOutgoingContext(t.Context(), append(passes, drops...)...), "/t.T/Get", &in, &out, grpc.Trailer(&trailer)); err != nil {
		t.Fatal(err)
	}
	for field := range slices.Chunk(passes, 2) {
		if values := got.Get(field[0]); !slices.Equal(values, field[1:]) {
			t.Errorf("%s: %q arrives as %q", field[0], field[1], values)
		}
	}
	for field := range slices.Chunk(drops, 2) {
		if values := got.Get(field[0]); len(values) > 0 {
			t.Errorf("%s arrives, which may pass for what the gateway sets", field[0])
		}
	}
	if fmt.Sprint(trailer["spent_ms"], trailer["bytes_b-bin"]) != "[5] [\x00\xff]" {
		t.Errorf("trailers: %q", trailer)
	}
}

func TestAServiceThatDiesIsUnavailable(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"between messages": 1, "in the midst of one": 30_000} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, addr := grpctest.ServePlain(t, func(_ string, s grpc.ServerStream) error {
				for {
					if err := s.SendMsg(new(make([]byte, size))); err != nil {
						return err
					}
				}
			})
			g := startGateway(t, dataplane.Config{}, overProtocol("h2c", "http://"+addr))
			s := openCall(t, callsTo(t, g.addr), "/t.T/Watch")
			time.AfterFunc(100*time.Millisecond, server.Stop) // closes its connections, as the end of the process does
			for b := []byte(nil); ; {
				if err := s.RecvMsg(&b); err != nil {
					if status.Code(err) != codes.Unavailable {
						t.Error(err)
					}
					return
				}
			}
		})
	}
}

// Places at an endpoint may all be taken by streams without an end: who comes then is told.
func TestACallBeyondTheBoundIsRefused(t *testing.T) {
	t.Parallel()
	_, addr := grpctest.ServePlain(t, func(_ string, s grpc.ServerStream) error {
		_ = s.SendMsg(&[]byte{'a'})
		<-s.Context().Done()
		return nil
	})
	spec := overProtocol("h2c", "http://"+addr)
	spec.Upstreams[0].MaxConnections = 2
	g := startGateway(t, dataplane.Config{}, spec)
	c := callsTo(t, g.addr)
	var b []byte
	for range 2 {
		if err := openCall(t, c, "/t.T/Watch").RecvMsg(&b); err != nil {
			t.Fatal(err)
		}
	}
	if err := openCall(t, c, "/t.T/Watch").RecvMsg(&b); status.Code(err) != codes.Unavailable {
		t.Errorf("the third of two: %v", err)
	}
}

func TestCallsThatAreCancelledAreNoAttack(t *testing.T) {
	t.Parallel()
	_, addr := grpctest.ServePlain(t, func(method string, s grpc.ServerStream) error {
		if method == "/t.T/Echo" {
			return echoCall(method, s)
		}
		_ = s.SendMsg(&[]byte{'a'})
		<-s.Context().Done()
		return nil
	})
	g := startGateway(t, dataplane.Config{}, overProtocol("h2c", "http://"+addr))
	c := callsTo(t, g.addr)
	beside := openCall(t, c, "/t.T/Watch")
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			for range 60 { // 3,000 in a second or two, some of them nearly at once
				_, _ = upstreamH2(t.Context(), c, "/t.T/Slow", "a", time.Duration(1+i)*time.Millisecond)
			}
		})
	}
	all.Wait()
	if _, err := upstreamH2(t.Context(), c, "/t.T/Echo", "a", patience); err != nil {
		t.Error(err)
	}
	var b []byte
	if err := beside.RecvMsg(&b); err != nil {
		t.Errorf("the stream beside them: %v", err)
	}
}

// Idle is a stream on which neither side says anything.
func TestAStreamIsInUseWhileEitherSideSends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		ln := n.listenAnywhere()
		grpctest.ServePlainOn(t, ln, func(method string, s grpc.ServerStream) error {
			if err := s.SendHeader(nil); err != nil {
				return err
			}
			var b []byte
			for count := byte(0); ; count++ {
				if err := s.RecvMsg(&b); errors.Is(err, io.EOF) {
					return s.SendMsg(&[]byte{count})
				} else if err != nil {
					return err
				}
			}
		})
		spec := overProtocol("h2c", "http://"+ln.Addr().String())
		idle := routetable.Duration(time.Second)
		spec.Upstreams[0].Timeouts = &routetable.Timeouts{Idle: &idle}
		g := n.startGateway(dataplane.Config{}, spec)
		s := openCall(t, n.callsTo(g.addr), "/t.T/Log")
		for range 30 {
			_ = s.SendMsg(&[]byte{'a'})
			time.Sleep(100 * time.Millisecond)
		}
		var b []byte
		if err := errors.Join(s.CloseSend(), s.RecvMsg(&b)); err != nil || b[0] != 31 {
			t.Errorf("%v %v", b, err)
		}
		begun := time.Now()
		if err := openCall(t, n.callsTo(g.addr), "/t.T/Log").RecvMsg(&b); err == nil || time.Since(begun) > 2*time.Duration(idle) {
			t.Errorf("a silent stream ended after %v with %v", time.Since(begun), err)
		}
	})
}

// What is read slowly, or not at all, holds up nothing else on the same connection,
// whichever side of the gateway that is.
func TestSlowStreamsHoldUpNoOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		const slow, size = 60, 1 << 20
		stuck := make(chan struct{})
		spec := n.startHTTP2Upstream(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/large":
				_, _ = w.Write(make([]byte, size))
			case "/stuck":
				_ = http.NewResponseController(w).EnableFullDuplex()
				<-stuck
			default:
				_, _ = io.Copy(io.Discard, r.Body)
				_, _ = io.WriteString(w, "ok")
			}
		})
		g := n.startGateway(dataplane.Config{}, spec)
		defer close(stuck)
		for range slow { // each over a connection of its own: only that to the endpoint is shared
			resp, err := n.connect(overHTTP2(t)).Get("http://" + g.addr + "/large")
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
		}
		c := n.connect(overHTTP2(t))
		ctx, cancel := context.WithCancel(t.Context())
		var uploads sync.WaitGroup
		for range slow { // and here that of the client
			uploads.Go(func() {
				req, _ := http.NewRequestWithContext(ctx, "POST", "http://"+g.addr+"/stuck", io.LimitReader(zeros{}, size))
				if resp, err := c.Do(req); err == nil {
					resp.Body.Close()
				}
			})
		}
		time.Sleep(300 * time.Millisecond) // all windows fill, and the gateway notices that they stay full
		for range 20 {
			if a, body := c.ask("POST", "http://"+g.addr+"/", strings.NewReader(strings.Repeat("x", 100_000))); a.StatusCode != 200 || body != "ok" {
				t.Errorf("%d %q", a.StatusCode, body)
			}
		}
		cancel()
		uploads.Wait()
	})
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

func TestTheStreamAfterTheLastOneIsRefused(t *testing.T) {
	t.Parallel()
	spec := startHTTP2Upstream(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	spec.Upstreams[0].MaxConnections = 5000
	g := startGateway(t, dataplane.Config{}, spec)
	c := dialRawHTTP2(t, g.addr)
	allowed := uint32(0)
	c.until(patience, func(f http2.Frame) bool {
		s, ok := f.(*http2.SettingsFrame)
		if ok {
			allowed, _ = s.Value(http2.SettingMaxConcurrentStreams)
		}
		return ok
	})
	if allowed < 500 {
		t.Fatalf("%d streams are allowed", allowed)
	}
	for i := range allowed + 1 {
		if err := c.get(2*i+1, "/"); err != nil {
			t.Fatal(err)
		}
	}
	f := c.until(patience, func(f http2.Frame) bool { return f.Header().Type == http2.FrameRSTStream })
	if r, ok := f.(*http2.RSTStreamFrame); !ok || r.ErrCode != http2.ErrCodeRefusedStream || r.StreamID != 2*allowed+1 {
		t.Errorf("got %v", f)
	}
	families, _ := g.reg.Gather()
	if text := fmt.Sprint(families); !strings.Contains(text, "all_streams_open") || !strings.Contains(text, "too_many_streams") {
		t.Error("neither is counted")
	}
}
