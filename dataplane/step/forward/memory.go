package forward

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/routetable"
)

// What the parts of an exchange hold beyond the basic cost of a request, in bytes.
const (
	goroutineCost = 8 << 10
	uploadCost    = goroutineCost + ReadBuffer
	tunnelCost    = 2 << 10 // the relay and its record; the relay pays for its goroutines and buffers itself
	streamCost    = upstream.SmallBufferSize
	mirrorCost    = 2*goroutineCost + upstream.BufferSize
)

// reserveForUpload counts the memory for sending a streamed body, and reports whether it fits. It does so
// before the request waits for a connection, or a burst of uploads would be admitted at half of their cost.
func reserveForUpload(x *exchange.Exchange) bool {
	if x.GRPC { // most calls are small
		x.Memory.Add(uploadCost)
		return true
	}
	return x.Memory.Take(uploadCost, x.Priority)
}

// reserveForResponse counts the memory for a response that is still arriving, which a slow client may
// hold for long. It returns false if the request has changed nothing at the endpoint, and there is no room even after a
// wait. It is called after the attempt, so that the wait does not count as the endpoint's latency.
func reserveForResponse(x *exchange.Exchange) bool {
	r := &x.Attempt.Response
	stream, isHTTP2 := x.Attempt.HTTP2.(*http2Exchange)
	cost := int64(0)
	perPiece := int64(streamCost) // held only while a piece is sent to the client
	switch {
	case r.Status == 101 && x.Target.Upstream.Protocol == routetable.TCP: // its relay is counted separately
		return true
	case r.Status == 101:
		cost = tunnelCost
		perPiece = 0
	case r.Length >= 0 && r.Length < upstream.SmallBufferSize, x.GRPC:
		return true
	case !isHTTP2 && r.HasArrived(), isHTTP2 && stream.hasEnded():
		return true
	}
	if x.Secure { // the piece is copied into a record, and once more when that is encrypted
		perPiece *= 3
	}
	cost += perPiece
	if !isHTTP2 {
		x.Attempt.Conn.RefundWhileWaiting(perPiece)
		if perPiece > 0 {
			cost += x.Attempt.Conn.ExpectStream()
		}
	}
	if isHTTP2 && x.Link { // other gateways are never delayed, so very many of their responses can begin at once
		stream.stream.PayInAdvance()
	}
	if string(x.Method) != "GET" || x.Body != nil {
		x.Memory.Add(cost)
		return true
	}
	if x.Memory.TakeForResponse(cost, r.Length, x.Priority) {
		return true
	}
	x.Attempt.MakeStream() // otherwise small requests would queue for the slots of the waiting responses
	if isHTTP2 {
		return x.ReserveResponse(cost, r.Length, stream.buffered)
	}
	return x.ReserveResponse(cost, r.Length, x.Attempt.Conn.SocketMemory)
}

// buffered returns how many bytes of the body have arrived and wait to be read.
func (c *http2Exchange) buffered() int64 {
	n, _ := c.stream.Waiting()
	return int64(n)
}

// rejectResponse drops a response for which there is no room. It returns false.
func (fw *Forwarder) rejectResponse(x *exchange.Exchange) bool {
	fw.discardResponse(x)
	if x.Disconnect.HasClosed() {
		return x.Result.Reject(exchange.ClientClosed())
	}
	return x.Result.Reject(exchange.OutOfMemory())
}

// costOfCopy returns the memory that a copy of x for a mirror holds. Its body is copied once more when it is sent.
func costOfCopy(x *exchange.Exchange) int64 {
	if x.Length < 0 {
		return mirrorCost + 2*exchange.MaxMirrorBody
	}
	return mirrorCost + 2*x.Length
}
