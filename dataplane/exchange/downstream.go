package exchange

import (
	"io"
	"time"
)

// This file defines what every version of HTTP must do for a client's request.
//
// Add a method here if a step of the request needs something from the protocol. The compiler then finds each protocol
// that lacks it. Use an optional interface only for an optimisation that changes no result, such as splice.

// HTTPDownstream is the Downstream of a request that has arrived over HTTP/1.1, HTTP/2 or HTTP/3. TCP connections and the
// requests that the node makes itself have only an exchange.Downstream.
type HTTPDownstream interface {
	Downstream

	// RequestTarget returns the target as the client has sent it, even if it is malformed.
	RequestTarget() []byte

	// WithheldBody returns the body of a request with Expect: 100-continue. It is called at most once.
	WithheldBody() WithheldBody

	// AwaitData waits up to d until a body of unknown length can be read without waiting, and reports whether it can.
	// The body stays readable if the time passes.
	AwaitData(d time.Duration) bool
}

// WithheldBody is a body that the client sends only after 100 Continue. The first Read sends that response.
type WithheldBody interface {
	io.Reader

	// SendContinue sends 100 Continue, unless that was done.
	SendContinue() error

	// AwaitBody is like SendContinue, and reports whether some of the body arrives within d.
	AwaitBody(d time.Duration) bool

	// HasArrived reports whether some of the body has arrived without 100 Continue.
	HasArrived() bool
}
