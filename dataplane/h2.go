package dataplane

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/grpc"
	"github.com/meshgw/meshgw/dataplane/http2"
	"github.com/meshgw/meshgw/failover"
)

const (
	h2MaxStreams   = 1000             // concurrent requests of one connection: a waiting one costs some 25 KiB, and may have 64 KiB of unread input
	h2PingAfter    = 30 * time.Second // send a PING to a client that has been silent this long
	h2PingTimeout  = 10 * time.Second
	h2WriteTimeout = 10 * time.Second // for the client to accept some bytes
)

// h2Config returns the settings for the connection, if it speaks HTTP/2.
func (c *clientConn) h2Config() *http2.Config {
	return &http2.Config{
		HeadLimit: c.server.cfg.MaxHeader, Streams: h2MaxStreams, Pace: c.server.clients.pacer.Wait, ReadsWhole: isRateLimitCall,
		Silence: min(h2PingAfter, c.idleTimeout), Idle: c.idleTimeout, Reply: h2PingTimeout, Progress: h2WriteTimeout,
	}
}

// downstreamH2 is the Downstream of one HTTP/2 request.
type downstreamH2 struct {
	server          *Server
	conn            *h2Conn
	stream          *http2.Stream
	disconnect      exchange.DisconnectWatcher
	setClosed       func()             // disconnect.SetClosed, made once
	bodyBegan       time.Time          // when the body began
	bodyRead        int64              // bytes of the body
	grpcMessages    grpc.MessageBuffer // in the response to a gRPC call
	expectsContinue bool               // 100 Continue must be sent before the body is read
	body            h2Body
	x               exchange.Exchange
}

func newDownstreamH2(s *Server) *downstreamH2 {
	f := &downstreamH2{server: s}
	f.body.h2, f.setClosed = f, f.disconnect.SetClosed
	f.disconnect.Reset()
	f.x.Reset()
	return f
}

// Serve implements http2.Handler.
func (h *h2Conn) Serve(stream *http2.Stream) {
	s := h.client.server
	h.client.clearWaiting()
	if h.delayResetter(stream); !stream.Served { // the client has reset it already
		return
	}
	f := s.h2Pool.Get().(*downstreamH2) // the pool holds nothing else
	f.conn, f.stream, f.bodyRead, f.expectsContinue, f.grpcMessages = h, stream, 0, false, grpc.MessageBuffer{}
	stream.Watch(f.setClosed, http2.Limits{Read: exchange.BodyIdleTimeout, Write: writeTimeout})
	f.serve()
	if f.x.Body != nil && !f.x.GRPC && !f.expectsContinue { // the service did not read all, and some clients read the response only once they have sent all
		stream.Drain(lingerBytes, lingerSilence, time.Now().Add(s.lingerLimit()))
	}
	f.conn, f.stream = nil, nil
	f.disconnect.Reset()
	f.x.Reset()
	s.h2Pool.Put(f)
}

// serve serves the request.
func (f *downstreamH2) serve() {
	s, x := f.server, &f.x
	r := f.parseRequest()
	switch {
	case r != nil:
	case f.expectsContinue:
		x.Body = &f.body // 100 Continue is sent with the first read, if the request is admitted
	default:
		r = f.prepareBody()
	}
	if r != nil {
		x.Result.Problem = r
		s.sendParseError(x)
		return
	}
	s.handle(x)
}

func (f *downstreamH2) initExchange() {
	x, client := &f.x, f.conn.client
	x.Downstream, x.Start, x.Disconnect = f, time.Now(), &f.disconnect
	x.Listener, x.Peer, x.Secure = client.listener.Name, client.peer, client.secure || client.secureAtBalancer
	x.PeerHeaders = client.forwarded
	x.Link, x.Certificate, x.ClientCert = client.isLink, client.linkCert, client.clientCert
	x.Protocol, x.Priority, x.SNI = "HTTP/2", failover.Normal, client.serverName
}

// finish ends the exchange. If the client has disconnected, it first waits until the connection to
// the endpoint has been closed.
func (f *downstreamH2) finish(err error) {
	if !f.stream.StopWatching() {
		<-f.disconnect.Done
		f.disconnect.HasClosed() // waits until SetClosed has returned, since f is reused
		if err == nil {
			err = exchange.ErrClientClosed
		}
	}
	f.server.finish(&f.x, err)
	f.conn.client.lastMu.Lock()
	f.conn.client.requestEnded(f.x.RequestID, err)
	f.conn.client.lastMu.Unlock()
	f.x.EndResponse(&f.server.responsePool)
}

// Gone implements Downstream.
func (f *downstreamH2) Gone() bool { return f.disconnect.HasClosed() }

// StopBody implements Downstream.
func (f *downstreamH2) StopBody() { f.stream.StopReading() }
