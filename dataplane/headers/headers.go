// Package headers writes the request line and headers of requests to endpoints and auth services, and the headers of
// responses, including those of CORS.
package headers

import (
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/internal/sched/pause"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// InterimFields returns the fields of an interim response that may be forwarded.
func (h *Writer) InterimFields(from []message.Field) []message.Field {
	var fields []message.Field
	tokens := message.ConnectionOptions(nil, from)
	for _, f := range from {
		if f.ID == message.Other && !message.ContainsToken(tokens, f.Name) {
			fields = append(fields, f)
		}
	}
	return fields
}

// Writer writes the requests for endpoints, and the headers of responses.
type Writer struct {
	node, region   string
	tracing        bool // this node takes part in traces; else it forwards their headers unchanged
	via            viaLines
	gatewayHeaders gatewayHeaders
	sticky         *live.StickySessions
	table          *atomic.Pointer[live.Table]
	pauses         *pause.Detector
}

// NewWriter returns the Writer of a node. via is the node's name in Via. If tracing is false, the headers
// of traces are forwarded unchanged.
func NewWriter(
	node, region string,
	via []byte,
	tracing bool,
	sticky *live.StickySessions,
	table *atomic.Pointer[live.Table],
	pauses *pause.Detector,
) *Writer {
	h := &Writer{
		node:    node,
		region:  region,
		tracing: tracing,
		via:     newViaLines(via),
		sticky:  sticky,
		table:   table,
		pauses:  pauses,
	}
	h.gatewayHeaders.init(node, region)
	return h
}

// viaLines are the lines of Via that this node adds to requests, by their protocol.
type viaLines struct{ http10, http11, http2, http3 []byte }

func newViaLines(node []byte) viaLines {
	line := func(version string) []byte { return []byte("via: " + version + " " + string(node) + "\r\n") }
	return viaLines{http10: line("1.0"), http11: line("1.1"), http2: line("2"), http3: line("3")}
}

func (v *viaLines) of(protocol string) []byte {
	switch protocol {
	case "HTTP/1.1":
		return v.http11
	case "HTTP/2":
		return v.http2
	case "HTTP/3":
		return v.http3
	}
	return v.http10
}

// BuildRequest writes the request for e to x.Scratch.Request: the head, and a small body. All its
// parts have been validated.
func (h *Writer) BuildRequest(x *exchange.Exchange, e *endpoint.Endpoint) {
	b := append(x.Scratch.Request[:0], x.Method...)
	b = append(b, ' ')
	b = append(b, e.Configured.BasePath...) // empty for a gateway, which adds its own
	if x.Route.HasURLTemplate() {
		b = x.Route.AppendTarget(b, h.templateOrigin(x, x.UpstreamPath))
	} else {
		b = appendPath(x, b, x.UpstreamPath)
		if x.HasQuery {
			b = append(b, '?')
			b = append(b, x.Query...)
		}
	}
	if len(x.QueryKeys) > 0 {
		b = appendPassedKeys(b, x)
	}
	b = append(b, " HTTP/1.1\r\nHost: "...)
	if e.HostHeader == "" && x.Route.RewriteHost == "" && len(x.Authority) > 0 { // the usual case; saves a call
		b = append(b, x.Authority...)
	} else {
		b = h.appendHost(b, x, e)
	}
	b = append(b, "\r\n"...)
	fields, port := h.clientFields(x, e)
	firstField := len(b)
	b = h.appendClientFields(b, x, e, fields)
	if withholdsClientKey(x, e) {
		b = removeClientCredentials(b, firstField, x)
	}
	replaced := x.ReplacedHeaders
	edit := x.Route.RequestHeaders
	if port != "" {
		b = append(append(append(b, "x-forwarded-port: "...), port...), "\r\n"...)
		replaced |= live.HeaderForwardedPort
		edit = withoutRequestPort(edit)
	}
	b = appendAuthFields(b, x, e)
	b = h.appendHops(b, x, x.ReplacedHeaders)
	if n := x.AttemptNumber(); n > 1 && x.ReplacedHeaders&live.HeaderAttempt == 0 {
		b = append(strconv.AppendInt(append(b, "x-meshgw-attempt: "...), int64(n), 10), "\r\n"...)
	}
	if x.Forwarded == nil {
		b = h.AppendForwarded(b, x, replaced)
	}
	if e.Gateway != "" {
		b = h.appendLink(b, x, e)
	}
	b = h.appendEditedFields(b, x, edit)
	if e.Credential != nil {
		b = setCredential(b, firstField, e.Credential)
		if route := x.ClientRoute(); route != nil && route.RoutesByModel() {
			b = declineCompression(b, firstField)
		}
	}
	b = appendFraming(b, x, e)
	b = append(b, "\r\n"...)
	if len(x.Buffered) > 0 {
		b = append(b, x.Buffered...)
	}
	x.Scratch.Request = b
}

// appendHost appends the Host for the endpoint.
func (h *Writer) appendHost(b []byte, x *exchange.Exchange, e *endpoint.Endpoint) []byte {
	switch {
	case e.HostHeader != "":
		return append(b, e.HostHeader...)
	case x.Route.RewriteHost != "":
		return h.appendRewrittenHost(b, x)
	case len(x.Authority) > 0:
		return append(b, x.Authority...)
	}
	return append(b, e.Configured.HostPort...)
}

// appendPath appends the path for the endpoint: the received one, with the rewrites of the rule.
func appendPath(x *exchange.Exchange, b, received []byte) []byte {
	if !x.Route.RewritesPath() {
		return append(b, received...)
	}
	return x.Route.RewritePath(b, received, PrefixIn(x, received))
}

// PrefixIn returns the length of the prefix that the rule has matched in the received path.
func PrefixIn(x *exchange.Exchange, received []byte) int {
	if x.MatchedPrefix < 0 {
		return x.MatchedPrefix // matched by something else than a prefix
	}
	return canonical.SentPrefix(received, x.MatchedPrefix)
}

// appendClientFields appends the client's headers that are forwarded.
func (h *Writer) appendClientFields(
	b []byte,
	x *exchange.Exchange,
	e *endpoint.Endpoint,
	fields []message.Field,
) []byte {
	x.Scratch.ConnectionOptions = x.Scratch.ConnectionOptions[:0]
	if x.FieldIDs.Has(message.Connection) {
		x.Scratch.ConnectionOptions = message.ConnectionOptions(x.Scratch.ConnectionOptions, x.Fields)
	}
	for i := range fields {
		f := &fields[i]
		switch f.ID {
		case message.Other, message.ClientIdentity, message.ContentType, message.Date, message.Via:
		case message.GRPCTimeout:
			if !x.GRPCDeadline.IsZero() && !live.IsEdited(x.Route.RequestHeaders, f.Name) {
				b = x.AppendGRPCTimeout(b)
				continue
			}
		case message.XForwardedFor, message.XForwardedHost, message.XForwardedProto, message.XForwardedOther:
			if x.Forwarded == nil {
				continue
			}
		case message.Traceparent:
			if h.tracing && !setByForwarder(x, f) {
				continue
			}
		case message.Tracestate:
			if h.tracing && !x.Trace.Continued {
				continue
			}
		case message.Trailer:
			if x.Length != message.Chunked {
				continue
			}
		case message.MaxForwards:
			if string(x.Method) == "OPTIONS" && !live.IsEdited(x.Route.RequestHeaders, f.Name) {
				b = appendMaxForwards(b, f.Value)
				continue
			}
		case message.TE:
			if acceptsTrailers(f.Value) {
				b = append(b, "te: trailers\r\n"...)
			}
			continue
		default:
			if !setByForwarder(x, f) && !keepsUnderscored(x, f, e) {
				continue
			}
		}
		if !message.ContainsToken(x.Scratch.ConnectionOptions, f.Name) &&
			!live.IsWithheld(x.Route.RequestHeaders, f) &&
			!x.IsReplacedByAuth(f.Name) {
			if x.HiddenCookies != "" && message.EqualFold(f.Name, "cookie") {
				b = appendVisibleCookies(b, f, x.HiddenCookies)
			} else {
				b = appendClientField(b, x, e, f)
			}
		}
	}
	return b
}

// setByForwarder reports whether the forwarding gateway has set f, by the route's request_headers or
// its authentication. Clients must not set it themselves.
func setByForwarder(x *exchange.Exchange, f *message.Field) bool {
	switch f.ID {
	case message.Forwarded, message.Underscored:
		return x.Forwarded != nil // that gateway has removed the client's own values
	case message.RequestID, message.Traceparent, message.HopByHop:
	case message.Internal:
		if message.EqualFold(f.Name, link.Name) {
			return false
		}
	default:
		return false // frames the message
	}
	return live.IsEdited(x.ForwarderEdits, f.Name) || live.IsAdded(x.ForwarderEdits, f.Name)
}

// appendMaxForwards decrements Max-Forwards (RFC 9110, section 7.6.2).
func appendMaxForwards(b, value []byte) []byte {
	n, err := message.ParseLength(value)
	if err != nil || n == 0 {
		return b
	}
	b = append(b, "max-forwards: "...)
	return append(strconv.AppendInt(b, n-1, 10), "\r\n"...)
}

func acceptsTrailers(te []byte) bool {
	for coding := range message.ListMembers(te) {
		if message.EqualFold(coding, "trailers") {
			return true
		}
	}
	return false
}

// appendHops appends the headers that every hop adds or replaces, without those in except.
func (h *Writer) appendHops(b []byte, x *exchange.Exchange, except live.GatewayHeaders) []byte {
	if except&live.HeaderVia == 0 {
		b = append(b, h.via.of(x.Protocol)...)
	}
	if except&live.HeaderRequestID == 0 {
		b = append(append(append(b, "x-request-id: "...), x.RequestID...), "\r\n"...)
	}
	if except&live.HeaderTraceparent == 0 && h.tracing {
		b = append(x.Trace.AppendTraceparent(append(b, "traceparent: "...)), "\r\n"...)
	}
	return b
}

// appendFraming appends the headers for the framing of the body, and Connection.
func appendFraming(b []byte, x *exchange.Exchange, e *endpoint.Endpoint) []byte {
	switch {
	case x.Length == message.Chunked:
		b = append(b, "Transfer-Encoding: chunked\r\n"...)
	case x.Length > 0 || !MayOmitLength(x.Method) || x.FieldIDs.Has(message.ContentLength):
		b = append(b, "Content-Length: "...)
		b = strconv.AppendInt(b, x.Length, 10)
		b = append(b, "\r\n"...)
	}
	te, _ := x.Find(message.TE)
	switch {
	case x.Upgrade != nil:
		b = append(b, "Connection: upgrade\r\nUpgrade: "...)
		b = append(append(b, x.Upgrade...), "\r\n"...)
	case acceptsTrailers(te) && e.Pool.IsSingleUse():
		b = append(b, "Connection: close, te\r\n"...)
	case acceptsTrailers(te):
		b = append(b, "Connection: te\r\n"...)
	case e.Pool.IsSingleUse():
		b = append(b, "Connection: close\r\n"...)
	}
	return b
}

// MayOmitLength reports whether a request with this method needs no Content-Length if it has no
// body (RFC 9110, section 8.6).
func MayOmitLength(method []byte) bool {
	switch string(method) {
	case "GET", "HEAD", "DELETE", "OPTIONS":
		return true
	}
	return false
}

// RelayedFields returns the headers of an endpoint's response for the client. Those of the gateway
// are prepared, unless the rule may change them or another gateway has sent some.
func (h *Writer) RelayedFields(x *exchange.Exchange) ([]message.Field, *exchange.PreparedHeaders) {
	from := x.Attempt.Response.Fields
	if x.Route.CORS != nil ||
		x.Route.ResponseHeaders != nil ||
		x.Route.ResponseCookies != nil ||
		x.Route.RewritesLocation() ||
		x.Attempt.Endpoint.Gateway != "" {
		return h.UpstreamFields(x, from), nil
	}
	older := sendsXRateLimit(x)
	fields, dated := appendRelayed(x.Scratch.ResponseFields[:0], x, from, false, older)
	fields = keepInScratch(x, h.appendDecisions(fields, x, older))
	if dated {
		return fields, &h.gatewayHeaders.undated
	}
	return fields, &h.gatewayHeaders.date(h.pauses.Now()).dated
}

// ResponseFields returns the headers of the response: own, which the gateway has made for it, those
// of from that may be forwarded, and those that every response gets. The rule's edit comes last, so
// that it applies to all of them.
func (h *Writer) ResponseFields(x *exchange.Exchange, own, from []message.Field) []message.Field {
	return h.responseFields(x, own, from, false)
}

// UpstreamFields is like ResponseFields for a response that an upstream has made, even if a cache has stored it since.
// Only such a response is subject to the rule's response_location.
func (h *Writer) UpstreamFields(x *exchange.Exchange, from []message.Field) []message.Field {
	return h.responseFields(x, nil, from, x.Route.RewritesLocation())
}

func (h *Writer) responseFields(x *exchange.Exchange, own, from []message.Field, editsLocation bool) []message.Field {
	cors := corsOf(x)
	older := sendsXRateLimit(x)
	fields, dated := appendRelayed(append(x.Scratch.ResponseFields[:0], own...), x, from, cors != nil, older)
	if x.Route != nil && x.Route.ResponseCookies != nil {
		editCookies(x, fields)
	}
	if editsLocation {
		h.editLocation(x, fields)
	}
	if !dated {
		fields = append(fields, h.gatewayHeaders.date(h.pauses.Now()).field)
	}
	fields = append(fields, message.Field{Name: h.gatewayHeaders.requestID, Value: x.RequestID})
	fields = h.appendServedBy(fields, x, from)
	fields = h.appendDecisions(fields, x, older)
	if cors != nil {
		fields = appendCORS(x, cors, fields)
	}
	// A fixed response of the route may replace the headers that every response gets.
	if len(own) > 0 && x.Result.Problem == nil {
		every := slices.DeleteFunc(fields[len(own):], func(f message.Field) bool { return HasField(own, f.Name) })
		fields = fields[:len(own)+len(every)]
	}
	if x.Route != nil && x.Route.ResponseHeaders != nil {
		fields = h.editResponse(x, fields)
	}
	return keepInScratch(x, fields)
}

// laterFields is how many headers package respond usually adds at most, such as Content-Encoding, Vary or Cache-Control.
const laterFields = 4

// keepInScratch returns the headers of a response with room for laterFields, and keeps their memory for later responses.
func keepInScratch(x *exchange.Exchange, fields []message.Field) []message.Field {
	x.Scratch.ResponseFields = slices.Grow(fields, laterFields)
	return x.Scratch.ResponseFields
}

// appendRelayed appends those headers of a response that are forwarded, and reports whether Date is
// one of them. If cors is set, the route decides about CORS; if older is, about X-RateLimit.
func appendRelayed(
	fields []message.Field,
	x *exchange.Exchange,
	from []message.Field,
	cors, older bool,
) (all []message.Field, dated bool) {
	x.Scratch.ConnectionOptions = message.ConnectionOptions(x.Scratch.ConnectionOptions[:0], from)
	for i := range from {
		f := &from[i]
		switch f.ID {
		case message.HopByHop, message.Internal, message.Connection, message.ContentLength,
			message.TransferEncoding, message.Upgrade, message.Trailer, message.TE, message.RequestID:
			continue
		case message.Date:
			dated = true
		}
		if cors && message.HasPrefixFold(f.Name, "access-control-") {
			continue
		}
		if older && isXRateLimit(x, f.Name) {
			continue // clients would mix up two sets of limits
		}
		if !message.ContainsToken(x.Scratch.ConnectionOptions, f.Name) {
			fields = append(fields, *f)
		}
	}
	return fields, dated
}

// appendDecisions appends the headers about limits, from auth services, and for sticky sessions. It leaves out
// the cookies, which package respond adds after the rule's edit.
func (h *Writer) appendDecisions(fields []message.Field, x *exchange.Exchange, older bool) []message.Field {
	fields = h.appendLimitFields(x, fields, older)
	for _, f := range x.AuthClientFields {
		if !message.EqualFold(f.Name, "set-cookie") {
			fields = append(fields, f)
		}
	}
	if x.Result.Problem == nil && x.Attempt.Endpoint != nil {
		fields = h.markSession(fields, x)
	}
	return fields
}
