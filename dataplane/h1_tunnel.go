package dataplane

import (
	"bytes"
	"net"
	"net/http"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/tcpproxy"
)

// tunnel sends the response 101, and hands the connection over to a relay. The relay keeps f until it ends.
func (f *downstreamH1) tunnel(r *exchange.Response) {
	s := f.server
	x := &f.x
	f.closeAfter = true
	head := f.appendFields(message.AppendStatusLine(nil, r.Status), r)
	if isTCP(x) {
		head = appendEndpointHeader(head, x.Attempt.Endpoint.State)
	}
	err := f.conn.send(append(head, "\r\n"...))
	if err == nil {
		err = f.awaitUpload()
	}
	if err != nil {
		f.finish(err)
		return
	}
	if isTCP(x) { // another gateway has forwarded the connection
		x.Memory.Add(relayCost)
		x.Result.Status = http.StatusOK
	}
	client := f.tunnelConn(r)

	// An idle tunnel holds neither the buffer for requests nor the buffers for responses.
	received := f.takeInput()
	r.Reason = nil
	r.Fields = nil
	s.responsePool.Put(x.Scratch.ResponseScratch)
	x.Scratch.ResponseScratch = nil
	f.conn.handOverToRelay(f.conn.planRelay(x, client, received), func(result tcpproxy.Result) {
		x.BeginResponse(&s.responsePool)
		f.finish(noteRelayEnd(x, result))
	})
}

// awaitUpload waits for the end of the request's body, after which the client speaks the new protocol.
func (f *downstreamH1) awaitUpload() error {
	upload := f.x.Attempt.Upload
	if upload == nil {
		return nil
	}
	<-upload.Done
	if !upload.Complete {
		return exchange.ErrClientClosed
	}
	return nil
}

// logAsTCP makes the access log show the connection that the request stands for.
func (f *downstreamH1) logAsTCP() {
	x := &f.x
	x.Protocol = protocolTCP
	x.Method = []byte(http.MethodConnect)
	x.Host = nil
	x.Path = nil
}

// tunnelConn returns the client's side of the tunnel.
func (f *downstreamH1) tunnelConn(r *exchange.Response) net.Conn {
	if to, _ := message.Find(r.Fields, message.Upgrade); !message.EqualFold(to, "websocket") {
		return f.conn.Conn
	}
	w := &webSocket{Conn: f.conn.Conn, spawn: f.server.spawn}
	f.conn.webSocket.Store(w)
	return w
}

// takeInput returns what has been read beyond the request, and gives the read buffer back.
func (f *downstreamH1) takeInput() []byte {
	if f.in == &f.noInput {
		return nil
	}
	buffered, _ := f.in.Peek(f.in.Buffered())
	received := bytes.Clone(buffered)
	f.x.Memory.Add(-int64(f.in.Size()))
	f.server.headBuffers.Put(f.in)
	f.in = &f.noInput
	return received
}
