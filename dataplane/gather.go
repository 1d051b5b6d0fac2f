package dataplane

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/internal/gather"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/match"
	"github.com/meshgw/meshgw/dataplane/message"
	"github.com/meshgw/meshgw/dataplane/problem"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/telemetry"
)

// maxPart is the largest body of a part in bytes. All parts are held in memory.
const maxPart = 1 << 20

// gather returns the headers and a body with the responses to several paths of the same host. They are requests of this node to itself,
// so that the routes of these paths decide on everything else. It returns false if it has rejected the request, as when a
// required part has failed.
func (s *Server) gather(x *exchange.Exchange) (fields []message.Field, body []byte, ok bool) {
	if _, isPart := x.Downstream.(*part); isPart {
		return nil, nil, x.Result.Reject(problem.Error{Code: problem.ForwardLoop, Detail: "A part of a gathered response cannot be gathered itself."})
	}
	if string(x.Method) != "GET" && !x.IsHead() {
		allowed := message.Append(nil, "allow", []byte("GET, HEAD"))
		return nil, nil, x.Result.Reject(problem.Error{Code: problem.BadRequest, Status: 405, Detail: "The route gathers responses: only GET and HEAD are allowed.", Fields: allowed})
	}
	parts := make([]part, len(x.Rule.Gather))
	done := make(chan struct{})
	var all sync.WaitGroup
	for i := range parts {
		p := &parts[i]
		p.prepare(s, x, &x.Rule.Gather[i])
		all.Go(func() { s.handle(&p.x) })
	}
	go func() {
		defer close(done)
		all.Wait()
	}()
	x.Disconnect.Start(s.pauses.Now())
	select {
	case <-done:
	case <-x.Disconnect.Done:
		for i := range parts {
			parts[i].disconnect.SetClosed()
		}
		<-done
		return nil, nil, x.Result.Reject(exchange.ClientClosed())
	}
	x.Disconnect.Stop()
	x.Scratch.Request = x.Scratch.Request[:0] // of an earlier request
	responses := make([]gather.Response, len(parts))
	for i := range parts {
		responses[i] = parts[i].response
		x.Scratch.Attempts = append(x.Scratch.Attempts, parts[i].attempt(x))
	}
	for i := range responses {
		if r := &responses[i]; x.Rule.Gather[i].Required && !r.IsSuccess() {
			return nil, nil, x.Result.Reject(problem.Error{Code: problem.UpstreamReset, Detail: fmt.Sprintf("The required part %s of the response failed with status %d.", r.Name, r.Status)})
		}
	}
	return gatheredFields(x, responses), gather.AppendObject(nil, responses), true
}

// gatheredFields returns the headers of a gathered response.
func gatheredFields(x *exchange.Exchange, responses []gather.Response) []message.Field {
	fields := message.Append(nil, "content-type", []byte("application/json"))
	_, authorizations := message.Named(x.Fields, "authorization")
	if value := gather.CacheControl(responses, authorizations > 0, time.Now()); value != "" {
		fields = message.Append(fields, "cache-control", []byte(value))
	}
	if value := gather.Vary(responses); value != "" {
		fields = message.Append(fields, "vary", []byte(value))
	}
	return fields
}

// part is the Downstream of a request for a part.
type part struct {
	server     *Server
	x          exchange.Exchange
	disconnect exchange.DisconnectWatcher
	span       uint64
	response   gather.Response
}

// prepare makes the request: what the client has sent, for another path and without what is about a body.
func (p *part) prepare(s *Server, from *exchange.Exchange, of *routetable.GatheredPart) {
	p.server, p.response.Name = s, of.Name
	p.disconnect.Reset()
	x := &p.x
	x.Reset()
	x.Downstream, x.Start, x.Disconnect, x.Priority = p, time.Now(), &p.disconnect, failover.Normal
	x.Listener, x.Peer, x.PeerHeaders, x.Secure, x.ClientCert, x.SNI = from.Listener, from.Peer, from.PeerHeaders, from.Secure, from.ConnCert, from.SNI
	x.Protocol, x.Method = from.Protocol, []byte("GET")
	x.Fields = p.appendFields(nil, from)
	x.FieldIDs = message.IDsOf(x.Fields)
	if len(from.Authority) > 0 {
		x.SetHost(from.Authority)
	}
	_, _, _ = x.SetTarget([]byte(of.Path)) // valid: the table was checked
	if !x.HasQuery {
		x.Query, x.HasQuery = from.Query, from.HasQuery
	}
}

// appendFields appends the fields of the request: those of the client, as the auth service of the route has changed them,
// with the same request id and, if this node takes part in traces, with a span of its own.
func (p *part) appendFields(fields []message.Field, from *exchange.Exchange) []message.Field {
	isTraced := p.server.cfg.Traced != nil
	hopByHop := message.ConnectionOptions(nil, from.Fields)
	identity := &p.server.settings.Load().identity
	isReplaced := func(f *message.Field) bool { return from.IsReplacedByAuth(f.Name) && !describesClient(identity, f) }
	for _, f := range from.Fields {
		switch {
		case f.ID == message.RequestID, f.ID == message.Connection, isTraced && f.ID == message.Traceparent, isOfBody(&f), isReplaced(&f):
		case f.ID == message.Other && message.ContainsToken(hopByHop, f.Name):
			f.ID = message.HopByHop // without Connection, which could also name the headers of the auth service
			fields = append(fields, f)
		default:
			fields = append(fields, f)
		}
	}
	for _, f := range from.AuthUpstreamFields {
		if isReplaced(&f) && !isOfBody(&f) {
			f.ID = message.Other // unlike a client, the auth service may set headers such as X-Forwarded-User
			fields = append(fields, f)
		}
	}
	fields = append(fields, message.Field{Name: []byte("x-request-id"), Value: from.RequestID, ID: message.RequestID})
	if isTraced {
		trace := from.Trace
		fields = append(fields, message.Field{Name: []byte("traceparent"), Value: trace.AppendTraceparent(nil), ID: message.Traceparent})
		p.span = trace.Span
	}
	return fields
}

// describesClient reports whether the gateway writes f itself, or reads from f what a trusted proxy says about the client.
// A part has the same client as the gathered request, so an auth service does not replace such a field.
func describesClient(id *match.Identifier, f *message.Field) bool {
	name := strings.ToLower(string(f.Name))
	return live.GatewayHeader(name) != 0 || name == id.ForwardedHost || name == id.ForwardedPrefix || name == id.ForwardedCert
}

// isOfBody reports whether a field is about the body of the client's request, or asks for a certain form of the response.
func isOfBody(f *message.Field) bool {
	switch f.ID {
	case message.ContentLength, message.ContentType, message.TransferEncoding, message.Trailer, message.TE, message.Expect, message.Upgrade:
		return true
	}
	for _, name := range [...]string{"accept-encoding", "content-encoding", "range", "if-range", "if-match", "if-none-match", "if-modified-since", "if-unmodified-since"} {
		if message.EqualFold(f.Name, name) {
			return true
		}
	}
	return false
}

// attempt returns what the record of the client's request says about the part.
func (p *part) attempt(x *exchange.Exchange) telemetry.Attempt {
	return telemetry.Attempt{
		Endpoint: headers.SchemeOf(x.HTTPS) + "://" + string(x.Authority) + string(p.x.Path), Region: p.server.cfg.Region, Outcome: failover.OK.String(), Status: p.response.Status,
		After: p.x.Start.Sub(x.Start), Took: time.Since(p.x.Start), SpanID: p.span,
	}
}

// Inform implements exchange.Downstream.
func (p *part) Inform(int, []message.Field) {}

// Trailers implements exchange.Downstream.
func (p *part) Trailers(dst []message.Field) ([]message.Field, error) { return dst, nil }

// Gone implements exchange.Downstream.
func (p *part) Gone() bool { return p.disconnect.HasClosed() }

// StopBody implements exchange.Downstream.
func (p *part) StopBody() {}

// Send implements exchange.Downstream.
func (p *part) Send(x *exchange.Exchange, r *exchange.Response) {
	p.response.Status, p.response.Header = r.Status, make(http.Header, len(r.Fields))
	for i := range r.Fields {
		p.response.Header.Add(string(r.Fields[i].Name), string(r.Fields[i].Value))
	}
	p.response.ContentType = []byte(p.response.Header.Get("Content-Type"))
	err := p.read(r)
	switch {
	case p.disconnect.HasClosed():
		err = exchange.ErrClientClosed
	case err != nil:
		_ = p.fail(problem.Error{Code: problem.UpstreamReset, Detail: "The response is incomplete."})
	case len(p.response.Body) > maxPart:
		err = p.fail(problem.Error{Code: problem.UpstreamReset, Detail: "The response has more than 1 MiB."})
	case !p.response.IsText():
		_ = p.fail(problem.Error{Code: problem.UpstreamReset, Detail: "The response is no text in UTF-8."})
	}
	p.server.finish(x, err)
	x.EndResponse(&p.server.responsePool)
}

// read keeps the body, up to a little more than maxPart.
func (p *part) read(r *exchange.Response) error {
	body := append([]byte(nil), r.Body...)
	for r.Stream != nil && len(body) <= maxPart {
		piece, err := r.Stream.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
		}
		body = append(body, piece...)
	}
	p.response.Body, p.x.Result.BytesOut = body, int64(len(body))
	return nil
}

// fail replaces the response by an error, which it returns.
func (p *part) fail(e problem.Error) error {
	p.x.Result.Problem, p.x.Result.Status = &e, e.StatusCode()
	p.response.Status, p.response.ContentType = e.StatusCode(), []byte("application/problem+json")
	p.response.Header.Set("Cache-Control", "no-store")
	p.response.Body = e.AppendBody(nil, p.x.RequestID)
	return errors.New(e.Detail)
}
