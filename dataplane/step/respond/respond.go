// Package respond builds the response for a client, from an endpoint's response, a route's fixed
// response or an error.
package respond

import (
	"slices"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/compress"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/routetable"
)

// Responder sends the responses to clients.
type Responder struct {
	Log         zerolog.Logger
	Headers     *headers.Writer
	compressors compress.Pool
	Draining    *atomic.Bool // connections close after their response
	IsStarting  func() bool  // reports whether the node has not become ready yet; may be nil

	// ErrorBodies are the ErrorBody functions of the features.
	ErrorBodies []func(*exchange.Exchange) *feature.Response
}

// Send sends the response of the endpoint, or that of the rule.
func (rs *Responder) Send(x *exchange.Exchange) {
	switch {
	case x.Preflight:
		rs.SendLocal(x, 204, nil, nil)
	case x.IsFinalHop():
		rs.SendLocal(x, 200, message.Append(nil, "allow", []byte(allowedMethods)), nil)
	case x.Route.Respond != nil:
		rs.sendFixedResponse(x, x.Route.Respond)
	case x.Route.Redirect != nil:
		rs.sendRedirect(x)
	default:
		rs.relay(x)
	}
}

// allowedMethods is the value of Allow in responses of the gateway itself.
const allowedMethods = "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"

// sendFixedResponse sends the fixed response of a rule. Its headers replace those that every
// response gets.
func (rs *Responder) sendFixedResponse(x *exchange.Exchange, from *routetable.Response) {
	if rs.sendNotReady(x, from) {
		return
	}
	fields := make([]message.Field, 0, len(from.Headers))
	for _, f := range from.Headers {
		fields = message.Append(fields, f.Name, []byte(f.Value))
	}
	rs.SendLocal(x, from.Status, fields, from.Body)
}

// sendRedirect sends the redirect of a rule, with host, port and path as the client knows them.
func (rs *Responder) sendRedirect(x *exchange.Exchange) {
	location := x.Scratch.Location[:0]
	if x.Route.HasURLTemplate() {
		location = x.Route.AppendLocation(location, rs.Headers.Origin(x))
	} else {
		origin := x.Origin(x.MatchedPrefix, x.HTTPS)
		location = x.Route.AppendLocation(location, &origin)
	}
	x.Scratch.Location = location
	rs.SendLocal(x, x.Route.Redirect.Status, message.Append(nil, "location", location), nil)
}

// relay forwards the endpoint's response.
func (rs *Responder) relay(x *exchange.Exchange) {
	a := &x.Attempt.Response
	x.Result.Status = a.Status
	r := &x.Result.Response
	r.Status = a.Status
	r.Reason = a.Reason
	r.Length = a.Length
	web := nameGRPCWeb(x)
	r.Fields, r.Prepared = rs.Headers.RelayedFields(x)
	if a.Status == 101 {
		r.Tunnel = true
		to, count := message.Find(a.Fields, message.Upgrade)
		if count == 0 { // WebSocket over HTTP/2
			to = x.Upgrade
		}
		r.Fields = message.Append(message.Append(r.Fields, "Connection", []byte("upgrade")), "Upgrade", to)
		rs.send(x, r, false)
		return
	}
	if x.IsHead() || a.Status == 304 {
		r.Length = declaredLength(a)
	}
	if a.Status == 304 && (x.Protocol == "HTTP/2" || x.Protocol == "HTTP/3") {
		r.Length = message.UntilClose // HTTP/2 clients, such as Go's, would wait for the body
	}
	if body, ok := x.Attempt.Body.Whole(); ok {
		r.Body = body
		x.Result.BytesOut = int64(len(body))
	} else {
		r.Stream = x.Attempt.Body
	}
	if web && r.Stream != nil {
		r.Stream = &grpcWebBody{Stream: r.Stream, format: x.GrpcWeb, status: &x.Scratch.Tally.WebStatus}
		r.Length = message.Chunked
	}
	r.Close = rs.Draining.Load() || x.Attempt.IsUploading() || x.IsBodyUnsent()
	x.Result.IsRelayedError = x.IsErrorOfGateway()
	rs.send(x, r, x.Result.IsRelayedError)
}

// declaredLength returns the Content-Length of a response without a body, as to HEAD; UntilClose if
// it has none.
func declaredLength(a *upstream.Response) int64 {
	length, declared, err := message.Framing(a.Fields, false)
	if err != nil || !declared {
		return message.UntilClose
	}
	return length
}

// SendError sends the error response for x.Result.Problem.
func (rs *Responder) SendError(x *exchange.Exchange) {
	r := x.Result.Problem
	x.Result.Status = r.StatusCode()
	p := x.ErrorPage(r)
	if said := r.AuthResponse; said != nil && !x.GRPC {
		isSelfContained := len(said.Body) > 0 || said.Status/100 == 3
		if p == nil || isSelfContained {
			rs.sendAuthResponse(x, r)
			return
		}
	}
	fields, body := rs.errorBody(x, p)
	hasPageStatus := p != nil && p.IsInline() && p.Status != 0
	if hasPageStatus && x.Forwarded == nil && x.Result.Status != exchange.StatusClientClosed {
		x.Result.Status = p.Status
	}
	if x.GRPC && x.Result.Status != exchange.StatusClientClosed {
		fields = x.Result.GRPCErrorFields(r)
		x.Result.Status = 200
		body = nil
	}
	fields = message.Append(fields, "x-meshgw-error", message.UnsafeBytes(r.Code.String()))
	if r.Code.HasRetryAfter() {
		fields = message.Append(fields, "retry-after", headers.RetryAfter(x))
	}
	fields = append(fields, r.Fields...)
	fields = discourageRetry(x, fields)
	if r.AuthResponse != nil {
		fields = appendChallenges(fields, r.AuthResponse.Fields)
	}
	if r.Status == 405 && !headers.HasField(r.Fields, []byte("allow")) {
		fields = message.Append(fields, "allow", []byte(allowedMethods))
	}
	rs.writeLocal(x, rs.Headers.ResponseFields(x, fields, nil), body, r.Close)
}

// errorBody returns the body for x.Result.Problem, and the headers that describe it. page may be nil.
func (rs *Responder) errorBody(
	x *exchange.Exchange,
	page *routetable.CompiledPage,
) (fields []message.Field, body []byte) {
	if !x.GRPC && x.Forwarded == nil {
		for _, replace := range rs.ErrorBodies {
			if own := replace(x); own != nil {
				x.Result.Status = own.Status
				return slices.Clip(own.Fields), own.Body
			}
		}
	}
	kind := "application/problem+json"
	switch {
	case page != nil && page.IsInline():
		kind = page.ContentType
		x.Scratch.ErrorBody = rs.Headers.AppendParts(x.Scratch.ErrorBody[:0], x, page.Body)
	case servesModels(x):
		x.Scratch.ErrorBody = x.Result.Problem.AppendModelBody(x.Scratch.ErrorBody[:0], x.RequestID)
	default:
		x.Scratch.ErrorBody = x.Result.Problem.AppendBody(x.Scratch.ErrorBody[:0], x.RequestID)
	}
	fields = message.Append(x.Scratch.ErrorFields[:0], "content-type", message.UnsafeBytes(kind))
	return fields, x.Scratch.ErrorBody
}

// servesModels reports whether the client has called a route for language models, at this gateway or at another.
func servesModels(x *exchange.Exchange) bool {
	route := x.ClientRoute()
	return route != nil && route.ServesModels()
}

// SendLocal sends a response of the gateway itself that is not an error.
func (rs *Responder) SendLocal(x *exchange.Exchange, status int, fields []message.Field, body []byte) {
	x.Result.Status = status
	rs.writeLocal(x, rs.Headers.ResponseFields(x, fields, nil), body, false)
}

func (rs *Responder) writeLocal(x *exchange.Exchange, fields []message.Field, body []byte, closeAfter bool) {
	if !x.IsHead() {
		x.Result.BytesOut = int64(len(body))
	}
	x.Result.Response = exchange.Response{
		Status: x.Result.Status,
		Fields: fields,
		Length: int64(len(body)),
		Body:   body,
		Close:  closeAfter || rs.mustClose(x),
	}
	rs.send(x, &x.Result.Response, x.Result.Problem != nil)
}

// sendAuthResponse sends the response with which an auth service has rejected the request.
func (rs *Responder) sendAuthResponse(x *exchange.Exchange, r *problem.Error) {
	own := append(message.Append(nil, "x-meshgw-error", []byte(r.Code.String())), r.Fields...)
	others := slices.DeleteFunc(slices.Clone(r.AuthResponse.Fields), isCookie) // send adds the cookies
	rs.writeLocal(x, rs.Headers.ResponseFields(x, own, others), r.AuthResponse.Body, r.Close)
}

// appendChallenges appends the WWW-Authenticate headers of an auth service whose response an error page replaces.
// Without them, a browser would not ask for a password.
func appendChallenges(fields, from []message.Field) []message.Field {
	for _, f := range from {
		if message.EqualFold(f.Name, "www-authenticate") {
			fields = append(fields, f)
		}
	}
	return fields
}
