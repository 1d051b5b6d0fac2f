//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// What gRPC is measured with: for each message that the server gets, it sends one.
const (
	grpcMethod   = "/bench.Answers/Answer"
	requestSize  = 128
	responseSize = 1 << 10
)

// grpc measures what a core can do for gRPC: calls of one message each, and calls
// that stay open, in which a message is sent when the one before is answered.
func (b *bench) grpc() error {
	pair, err := b.certificate()
	if err != nil {
		return err
	}
	for _, certificate := range []string{"", pair} {
		if err := b.grpcOver(certificate, pair); err != nil {
			return err
		}
		b.stopAll()
	}
	return nil
}

// grpcOver measures it over TLS where there is a certificate, else over HTTP/2 in
// clear. The proxies reach the server in clear.
func (b *bench) grpcOver(certificate, pair string) error {
	direct, err := b.startGRPCServer(pair)
	if err != nil {
		return err
	}
	direct.host = "localhost"
	direct.setup = &setup{Listen: grpcSecure, HTTP2: grpcInClear, Certificate: certificate}
	var proxies []*peer
	for _, p := range b.peers {
		if p.grpc {
			proxies = append(proxies, p.variant(p.name, func(s *setup) {
				s.GRPC = grpcInClear
				s.Certificate = certificate
			}))
		}
	}
	subjects, err := b.subjects(proxies, false)
	if err != nil {
		return err
	}
	over := certificate != ""
	all := append([]*process{direct}, subjects...)
	allPeers := append([]*peer{{name: "direct"}}, proxies...)
	ways := []way{
		{conns: 8, streams: 8, calls: "unary", tls: over},
		{conns: 8, streams: 8, calls: "streaming", tls: over},
	}
	return b.loadSubjects(all, allPeers, false, ways, b.reference())
}

// The addresses of the gRPC server.
const (
	grpcInClear = "127.0.0.1:9301"
	grpcSecure  = "127.0.0.1:9302"
)

func (b *bench) startGRPCServer(pair string) (*process, error) {
	command := b.part("answers", plan{Addr: grpcInClear, SecureAddr: grpcSecure, Certificate: pair})
	server, err := b.start(loadCore, command...)
	if err != nil {
		return nil, err
	}
	return server, errors.Join(reachable(grpcInClear), reachable(grpcSecure))
}

// message is one of so many bytes, as gRPC frames it.
func message(size int) []byte {
	m := make([]byte, 5+size)
	m[3], m[4] = byte(size>>8), byte(size)
	return m
}

// answer is a codec for which all messages received are alike, and all sent are it.
type answer []byte

func (a answer) Marshal(any) ([]byte, error) { return a, nil }
func (answer) Unmarshal([]byte, any) error   { return nil }
func (answer) Name() string                  { return "proto" }

// answers is the gRPC server.
func answers(p plan) error {
	pair, err := credentials.NewServerTLSFromFile(p.Certificate, p.Certificate)
	if err != nil {
		return err
	}
	ended := make(chan error, 2)
	for addr, options := range map[string][]grpc.ServerOption{p.Addr: nil, p.SecureAddr: {grpc.Creds(pair)}} {
		ln, err := net.Listen("tcp4", addr)
		if err != nil {
			return err
		}
		go func() { ended <- answerServer(answerAll, options...).Serve(ln) }()
	}
	return <-ended
}

// answerServer is a server that has every method.
func answerServer(does grpc.StreamHandler, options ...grpc.ServerOption) *grpc.Server {
	response := answer(make([]byte, responseSize))
	return grpc.NewServer(append(options, grpc.ForceServerCodec(response), grpc.UnknownServiceHandler(does))...)
}

func answerAll(_ any, s grpc.ServerStream) error {
	for {
		switch err := s.RecvMsg(nil); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if err := s.SendMsg(struct{}{}); err != nil {
			return err
		}
	}
}

// calls is the gRPC client.
func calls(p plan) error {
	run, err := p.calls()
	if err != nil {
		return err
	}
	return tell(run)
}

func (p plan) calls() (run loadRun, err error) {
	callers := make([]*caller, p.Conns)
	ended := make(chan error, p.Conns)
	for i := range callers {
		c, err := newHTTP2Client(p.Addr, nil, p.TLS)
		if err != nil {
			return run, err
		}
		callers[i] = &caller{http2Client: c, plan: p, request: message(requestSize), pending: map[uint32]*call{}}
	}
	began := time.Now()
	for _, c := range callers {
		c.until = began.Add(p.Length)
		go func() { ended <- c.run() }()
	}
	for range callers {
		err = errors.Join(err, <-ended)
	}
	if err != nil {
		return run, err
	}
	var took []time.Duration
	bad := 0
	for _, c := range callers {
		took = append(took, c.took...)
		bad += c.bad
	}
	run = newLoadRun(took, bad, time.Since(began))
	if len(took) == 0 {
		return run, fmt.Errorf("no call was answered, %d failed", bad)
	}
	return run, nil
}

// caller makes calls over one connection. Its messages are so small, and so few are
// on their way, that no window ever fills.
type caller struct {
	*http2Client
	plan
	until   time.Time
	request []byte

	pending map[uint32]*call
	took    []time.Duration // the time from each message to the end of its response
	bad     int             // calls that ended otherwise than with status 0
}

// call is one that was begun.
type call struct {
	at       time.Time // when the last message was sent
	received int       // the bytes received since then
	closed   bool      // the client has sent its last message
}

// run makes calls until it is time, and sees all of them to their end.
func (c *caller) run() error {
	if err := c.conn.SetDeadline(c.until.Add(5 * time.Second)); err != nil {
		return err
	}
	for range c.Streams {
		if err := c.begin(); err != nil {
			return err
		}
	}
	for len(c.pending) > 0 {
		frame, err := c.next()
		if err == nil {
			err = c.received(frame)
		}
		if err != nil {
			return fmt.Errorf("after %d answers: %w", len(c.took), err)
		}
	}
	_ = c.conn.Close()
	return nil
}

func (c *caller) begin() error {
	stream, err := c.open(
		false,
		hpack.HeaderField{Name: ":method", Value: "POST"},
		hpack.HeaderField{Name: ":scheme", Value: c.scheme},
		hpack.HeaderField{Name: ":path", Value: grpcMethod},
		hpack.HeaderField{Name: ":authority", Value: c.Host},
		hpack.HeaderField{Name: "content-type", Value: "application/grpc"},
		hpack.HeaderField{Name: "user-agent", Value: "bench"},
		hpack.HeaderField{Name: "te", Value: "trailers"},
	)
	if err != nil {
		return err
	}
	c.pending[stream] = &call{}
	return c.send(stream)
}

// send sends a message; the only one closes our side of the call.
func (c *caller) send(stream uint32) error {
	call := c.pending[stream]
	call.at = time.Now()
	call.received = 0
	call.closed = !c.Stay
	return c.framer.WriteData(stream, call.closed, c.request)
}

// received takes a frame of a call, and does what comes after it.
func (c *caller) received(frame http2.Frame) error {
	stream := frame.Header().StreamID
	call := c.pending[stream]
	if call == nil {
		return fmt.Errorf("a frame of stream %d, which has ended", stream)
	}
	whole := false
	switch f := frame.(type) {
	case *http2.DataFrame:
		call.received += len(f.Data())
		if f.StreamEnded() {
			return c.ended(stream, nil)
		}
		whole = len(f.Data()) > 0 && call.received == 5+responseSize
	case *http2.MetaHeadersFrame:
		if f.StreamEnded() {
			return c.ended(stream, f.Fields)
		}
	}
	if !whole || !c.Stay {
		return nil
	}
	c.took = append(c.took, time.Since(call.at))
	if time.Now().Before(c.until) {
		return c.send(stream)
	}
	call.closed = true
	return c.framer.WriteData(stream, true, nil)
}

// ended takes the trailers of a call, of which there may be none, and begins the next.
func (c *caller) ended(stream uint32, trailers []hpack.HeaderField) error {
	call := c.pending[stream]
	delete(c.pending, stream)
	okay := slices.ContainsFunc(trailers, func(f hpack.HeaderField) bool {
		return f.Name == "grpc-status" && f.Value == "0"
	})
	switch {
	case !okay || !call.closed || call.received != 5+responseSize:
		c.bad++
	case !c.Stay:
		c.took = append(c.took, time.Since(call.at))
	}
	if time.Now().After(c.until) {
		return nil
	}
	return c.begin()
}
