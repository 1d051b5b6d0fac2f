// Package problem defines the errors that the gateway itself responds with, including their codes and
// their bodies (RFC 9457).
package problem

import (
	"cmp"
	"net/http"
	"strconv"

	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Code is the reason for an error response of the gateway itself: the value of the header
// x-meshgw-error, and of error in the access log.
type Code uint8

// The error codes. Users rely on this list. The comments are in docs/reference/errors.md.
const (
	NoError             Code = iota
	NoRoute                  // No route matches the request. `meshgw routes explain` shows the routes that almost match. The status is 503 if the node has no routes yet.
	BadRequest               // The request is invalid or ambiguous. Depending on the cause, the status can also be 405, 414, 415, 417, 431, 501 or 505.
	TooLarge                 // The request body is larger than the route's `max_body`.
	Denied                   // The client is not allowed to make this request. Check `meshgw ban list`, the top-level `access` rules, and the route's `allow`, `deny`, `tenants` and `upgrade`.
	Unauthenticated          // The request has no valid credentials. The status is 503 if the credentials cannot be checked, because the keys or the auth service are unavailable.
	QuotaExceeded            // The request exceeds a rate limit. `meshgw limits show` shows who uses the limit.
	ConcurrencyExceeded      // The request exceeds a concurrency limit. `meshgw limits show` shows who uses the limit.
	Overloaded               // The node or the upstream is overloaded. `meshgw status` shows the reason.
	NoHealthyUpstream        // The upstream has no endpoint in service, or this node cannot serve the route. `meshgw status` shows the reason.
	CircuitOpen              // The upstream has no usable endpoint, and at least one endpoint has an open circuit breaker. `meshgw status` shows the reason.
	PendingFull              // Too many requests are already waiting for a connection to the upstream. Raise the upstream's `max_connections`, or add endpoints.
	ConnectFailure           // The node could not connect to an endpoint. If the endpoint does not support TLS or HTTP/2, the field `detail` of the response says so.
	UpstreamTimeout          // The endpoint did not respond in time. If the route is expected to be slow, raise its `timeouts`.
	UpstreamReset            // The endpoint closed the connection or sent an invalid response. Check the field `detail` of the response, the log of the service, and the upstream's `protocol`.
	ForwardLoop              // The request has already passed through this node ten times. A service is probably sending it back to the gateway.
	RedirectLoop             // The route would redirect the client to the URL that it requested. The usual cause is a proxy that terminates TLS but is not in `--trusted-proxies`.
	Maintenance              // The host is in maintenance mode. `meshgw maintenance list` shows who turned it on.
	FileNotFound             // The static file does not exist, or the route does not serve files with such a name. The field `detail` of the response gives the reason.
	FileUnreadable           // The node cannot read a static file, and its log gives the reason. The status is 403 if the node lacks permission, and 503 if the route's directory is unavailable.
	LoginFailed              // A login at an OpenID Connect provider could not be completed, and `detail` has the reason. The status is 400 if the browser's answer is wrong, and 403 if the provider has refused the user.
	PlanNotAllowed           // The `plans` of the route, or of the model's entry in `by_model`, do not list the plan of the request's tenant. `meshgw tenant show` gives the plan of a stored tenant.
	TenantSuspended          // The credentials belong to a suspended tenant. `meshgw tenant resume` ends the suspension.
	NoUpstreamForTenant      // The route's `cell_upstreams` do not list the tenant's cell, or the route has no upstream for its plan. `meshgw routes explain --tenant` shows the reason.
	ScopeNotAllowed          // The API key has scopes, and the route lists none of them. The field `detail` of the response names the route's scopes, and `meshgw tenant show` those of the key.
	ModelNotFound            // No entry of the route's `by_model` matches a model that the request names. `meshgw routes explain --model` shows the entry for a model.
	NoCredits                // The limit's rate is `0/month`, and the tenant's prepaid credits do not cover the request. `meshgw tenant usage` shows the balance, and `meshgw tenant credits` adds a purchase.
)

// String returns the code as users see it; empty for NoError.
func (c Code) String() string {
	if int(c) < len(names) {
		return names[c]
	}
	return ""
}

var names = [...]string{
	NoRoute:             "no_route",
	BadRequest:          "bad_request",
	TooLarge:            "too_large",
	Denied:              "denied",
	Unauthenticated:     "unauthenticated",
	QuotaExceeded:       "quota_exceeded",
	ConcurrencyExceeded: "concurrency_exceeded",
	Overloaded:          "overloaded",
	NoHealthyUpstream:   "no_healthy_upstream",
	CircuitOpen:         "circuit_open",
	PendingFull:         "pending_full",
	ConnectFailure:      "connect_failure",
	UpstreamTimeout:     "upstream_timeout",
	UpstreamReset:       "upstream_reset",
	ForwardLoop:         "forward_loop",
	RedirectLoop:        "redirect_loop",
	Maintenance:         "maintenance",
	FileNotFound:        "file_not_found",
	FileUnreadable:      "file_unreadable",
	LoginFailed:         "login_failed",
	PlanNotAllowed:      "plan_not_allowed",
	TenantSuspended:     "tenant_suspended",
	NoUpstreamForTenant: "no_upstream_for_tenant",
	ScopeNotAllowed:     "scope_not_allowed",
	ModelNotFound:       "model_not_found",
	NoCredits:           "no_credits",
}

// Status returns the default HTTP status for c. An error may have a more specific one, as 405 and
// 505 are for BadRequest.
func (c Code) Status() int {
	switch c {
	case NoError:
		return 200
	case NoRoute, FileNotFound, ModelNotFound:
		return 404
	case FileUnreadable:
		return 500
	case BadRequest:
		return 400
	case TooLarge:
		return 413
	case Denied, PlanNotAllowed, ScopeNotAllowed, TenantSuspended:
		return 403
	case Unauthenticated:
		return 401
	case NoCredits:
		return 402
	case QuotaExceeded, ConcurrencyExceeded:
		return 429
	case Overloaded, NoHealthyUpstream, CircuitOpen, PendingFull, Maintenance, NoUpstreamForTenant:
		return 503
	case UpstreamTimeout:
		return 504
	case ForwardLoop, RedirectLoop:
		return 508
	}
	return 502
}

// GRPCStatus returns the gRPC status for c: a specific one if there is one, else the one that gRPC
// maps the HTTP status to.
func (c Code) GRPCStatus() grpc.Status {
	switch c {
	case NoRoute, FileNotFound, ModelNotFound:
		return grpc.Unimplemented
	case Denied, PlanNotAllowed, ScopeNotAllowed, TenantSuspended:
		return grpc.PermissionDenied
	case Unauthenticated:
		return grpc.Unauthenticated
	case TooLarge, QuotaExceeded, ConcurrencyExceeded, NoCredits:
		return grpc.ResourceExhausted
	case UpstreamTimeout:
		return grpc.DeadlineExceeded
	case Overloaded, NoHealthyUpstream, CircuitOpen, PendingFull, ConnectFailure, UpstreamReset, Maintenance,
		NoUpstreamForTenant:
		return grpc.Unavailable
	}
	return grpc.Internal
}

// HasRetryAfter reports whether the response gets a Retry-After that the gateway computes. Only the operator knows
// how long a maintenance takes.
func (c Code) HasRetryAfter() bool {
	return (c.Status() == 503 && c != Maintenance) || c.Status() == 429
}

// Error is an error response that the gateway itself makes.
type Error struct {
	Code         Code
	Status       int    // 0 = that of the code
	Detail       string // a sentence for people; never quotes the request
	Close        bool   // the client's connection cannot be reused
	Fields       []message.Field
	AuthResponse *AuthResponse // sent instead; nil = none
	LoginURL     string        // where a browser can log in; the body has it unless it is empty
	MonthUsedUp  bool          // the client has to wait until a monthly quota starts again
	OutOfMemory  bool          // the request did not fit into the memory budget
}

// AuthResponse is the response of an auth service. It owns its bytes.
type AuthResponse struct {
	Status int
	Fields []message.Field
	Body   []byte // unless the request was accepted
}

// StatusCode returns the HTTP status of the response.
func (r Error) StatusCode() int {
	return cmp.Or(r.Status, r.Code.Status())
}

// GRPCStatus returns the gRPC status of the response.
func (r Error) GRPCStatus() grpc.Status {
	if r.Code == NoRoute && r.Status == 503 {
		return grpc.Unavailable
	}
	return r.Code.GRPCStatus()
}

// Invalid is the error for a request that cannot be parsed safely.
func Invalid(status int, detail string) *Error {
	return &Error{Code: BadRequest, Status: status, Detail: detail, Close: true}
}

// AppendBody appends the body of the response (RFC 9457).
func (r Error) AppendBody(dst []byte, requestID []byte) []byte {
	dst = append(r.appendUpToError(dst), '"')
	dst = append(dst, r.Code.String()...)
	return appendRequestID(append(dst, '"'), requestID)
}

// AppendModelBody is like AppendBody, but the member "error" is an object, whose message the SDKs of OpenAI and
// Anthropic show.
func (r Error) AppendModelBody(dst []byte, requestID []byte) []byte {
	dst = appendQuoted(append(r.appendUpToError(dst), `{"type":`...), r.Code.String())
	dst = appendQuoted(append(dst, `,"code":`...), r.Code.String())
	dst = appendQuoted(append(dst, `,"message":`...), r.Detail)
	return appendRequestID(append(dst, '}'), requestID)
}

// appendUpToError appends the body up to the value of "error".
func (r Error) appendUpToError(dst []byte) []byte {
	status := r.StatusCode()
	dst = append(dst, `{"type":"about:blank","title":"`...)
	dst = append(dst, http.StatusText(status)...)
	dst = append(dst, `","status":`...)
	dst = strconv.AppendInt(dst, int64(status), 10)
	dst = append(dst, `,"detail":`...)
	dst = appendQuoted(dst, r.Detail)
	if r.LoginURL != "" {
		dst = appendQuoted(append(dst, `,"login_url":`...), r.LoginURL)
	}
	return append(dst, `,"error":`...)
}

// appendRequestID appends the rest of the body after the value of "error".
func appendRequestID(dst, requestID []byte) []byte {
	dst = append(dst, `,"request_id":"`...)
	dst = append(dst, requestID...)
	return append(dst, "\"}\n"...)
}

// appendQuoted appends text in quotes. Most text needs no escapes, which is much cheaper to check than to decode it.
func appendQuoted(dst []byte, text string) []byte {
	if !message.NeedsNoEscapes(message.UnsafeBytes(text)) {
		return strconv.AppendQuoteToASCII(dst, text)
	}
	dst = append(append(dst, '"'), text...)
	return append(dst, '"')
}

// ParseCode returns the code with the given name; NoError if there is none.
func ParseCode(word []byte) Code {
	for c := NoRoute; int(c) < len(names); c++ {
		if string(word) == c.String() {
			return c
		}
	}
	return NoError
}

// LimitExceeded is the error for a request that a rate limit or a monthly quota has rejected.
func LimitExceeded(monthUsedUp bool) Error {
	if monthUsedUp {
		return Error{Code: QuotaExceeded, Detail: "The monthly quota is used up: see Retry-After.", MonthUsedUp: true}
	}
	return Error{Code: QuotaExceeded, Detail: "Rate limit exceeded: see Retry-After."}
}

// BodyTooLarge is the error for a body that is larger than max_body of the route.
func BodyTooLarge() Error {
	return Error{Code: TooLarge, Detail: "The body is larger than the route allows.", Close: true}
}
