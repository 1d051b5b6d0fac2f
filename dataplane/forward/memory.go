package forward

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/upstream"
)

// What the parts of an exchange hold beyond the basic cost of a request, in bytes.
const (
	goroutineCost = 8 << 10
	uploadCost    = goroutineCost + ReadBuffer
	tunnelCost    = goroutineCost + 2*ReadBuffer
	streamCost    = upstream.SmallBufferSize
	tlsCost       = 32 << 10 // a record before and after its encryption
	mirrorCost    = 2*goroutineCost + upstream.BufferSize
)

// reserveForResponse counts the memory for a response that is still arriving, which a slow client may
// hold for long. If it does not fit, a request that has changed nothing at the endpoint is rejected.
func reserveForResponse(x *exchange.Exchange, c upstreamExchange) bool {
	r := &x.Attempt.Response
	cost := int64(streamCost)
	switch {
	case r.Status == 101:
		cost = tunnelCost
	case r.Length >= 0 && r.Length < upstream.SmallBufferSize, x.GRPC:
		return true
	case x.Attempt.HTTP2 == nil && r.HasArrived(), x.Attempt.HTTP2 != nil && c.hasEnded():
		return true
	}
	if x.Secure {
		cost += tlsCost
	}
	if string(x.Method) == "GET" && x.Body == nil {
		return x.Memory.Take(cost, x.Priority)
	}
	x.Memory.Add(cost)
	return true
}

// chargeUpload counts the memory for sending a streamed body. The basic cost of a request includes a
// buffer for the head, which HTTP/2 does not need and spends on the upload instead.
func chargeUpload(x *exchange.Exchange) {
	if x.Protocol != "HTTP/2" {
		x.Memory.Add(uploadCost)
	}
}

// costOfCopy returns the memory that a copy of x for a mirror holds. Its body is copied once more when it is sent.
func costOfCopy(x *exchange.Exchange) int64 {
	if x.Length < 0 {
		return mirrorCost + 2*exchange.MaxMirrorBody
	}
	return mirrorCost + 2*x.Length
}
