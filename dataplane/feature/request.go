package feature

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// Filter handles the requests of one rule, except CORS preflights. It is called concurrently, and may block.
type Filter interface {
	// Request responds by returning a Response, rejects by calling x.Result.Reject, or lets the
	// request pass. Only a request that passes reaches the later filters and the upstream. In all
	// three cases, Request may return a Hook.
	Request(x *exchange.Exchange) (*Response, Hook)
}

// Func adapts a function to a Filter.
type Func func(x *exchange.Exchange) (*Response, Hook)

// Request implements Filter.
func (f Func) Request(x *exchange.Exchange) (*Response, Hook) { return f(x) }

// Hook holds a feature's state for one request.
type Hook interface {
	// Response is called after the request was forwarded. It is not called if the route or a filter
	// has responded instead of an upstream.
	//
	// If forwarding failed, x.Result.Problem is set. Otherwise the hook may change x.Attempt.Response
	// and wrap x.Attempt.Body. They do not have the gateway's headers, the route's header changes or
	// compression yet. The fields are only valid until the body is read, so copy what you keep.
	//
	// A result other than nil replaces the response or the error, and the remaining hooks are skipped.
	Response(x *exchange.Exchange) *Response

	// Finish is called exactly once, however the request ends. err is nil if the whole response was sent.
	Finish(x *exchange.Exchange, err error)
}

// Response is a response that a feature makes. The gateway treats it like the response of an upstream:
// it adds its own headers, applies the route's header changes, CORS and compression, and omits the
// body for HEAD. The gateway does not modify a Response, so requests may share one without a Stream.
type Response struct {
	Status int
	Fields []message.Field // without Content-Length
	Body   []byte

	// Stream replaces Body for a body that is too large for memory or has trailers. It may be read in
	// part or not at all, so release its resources in Hook.Finish.
	Stream message.Stream
	// Length is the size of Stream in bytes, or message.Chunked if the size is unknown.
	Length int64

	// VariesByEncoding says that the feature has chosen the encoding by Accept-Encoding. A Vary that the route sets then
	// keeps that name.
	VariesByEncoding bool

	// FromUpstream says that the feature passes on a response of the route's upstream, as a cache does. The route's
	// response_location applies only to such a response.
	FromUpstream bool
}

// AuthMethod is a method of authentication. It runs before tenants and limits are checked, and the
// route's satisfy combines it with the other methods. It is called concurrently, and may block.
type AuthMethod interface {
	// Authenticate returns nil if it accepts the request. It may then call x.SetTenant, set x.Claims, and append to
	// x.AuthUpstreamFields and x.AuthClientFields. Limits, request headers and tenants use the claims. Name a method
	// that sets claims in suppliesClaims of package routetable.
	//
	// A Set-Cookie in x.AuthClientFields or in the AuthResponse of an error reaches the client whatever the route's
	// response_headers say, and the gateway then keeps shared caches from storing the response.
	Authenticate(x *exchange.Exchange) *AuthError

	// Headers returns the lower-case names of the headers that the method sets for the upstream. The
	// client's headers with these names are dropped, whichever method accepts the request.
	Headers() []string
}

// AuthError is the response to a request that an AuthMethod rejects.
type AuthError struct {
	problem.Error
	Rank AuthRank
}

// AuthRank orders authentication errors by how specific they are. If all methods of a rule reject a
// request, the client gets the first error of the highest rank, or a browser the first redirect of that rank.
type AuthRank uint8

// The ranks, from lowest to highest.
const (
	NoCredentials AuthRank = iota
	BadCredentials
	NotAllowed
	Undecided // the credentials cannot be checked now
)
