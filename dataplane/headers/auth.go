package headers

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
)

// AppendAuthRequest appends the request to an auth service: the client's headers, and X-Forwarded
// headers for method, URI and host. Services that were written for nginx read X-Original-URL and X-Original-Method.
// If the service gets the body, that must be held whole. The caller sends it after the result.
func (h *Writer) AppendAuthRequest(b []byte, x *exchange.Exchange, m *live.AuthMethod) []byte {
	defer x.EndSideRequest(x.BeginSideRequest())
	a, routeEdit := m.Service, routeEditFor(x, m)
	b = appendAuthTarget(b, x, a)
	firstField := len(b)
	b = append(append(b, "x-forwarded-method: "...), x.Method...)
	b = append(append(b, "\r\nx-forwarded-uri: "...), x.Path...)
	if x.HasQuery {
		b = append(append(b, '?'), x.Query...)
	}
	b = append(append(b, "\r\nx-original-method: "...), x.Method...)
	b = append(append(b, "\r\nx-original-url: "...), SchemeOf(x.HTTPS)...)
	b = append(append(b, "://"...), x.PublicAuthority(x.Authority)...)
	b = append(append(b, x.Proxied.Prefix...), x.Path...)
	if x.HasQuery {
		b = append(append(b, '?'), x.Query...)
	}
	b = append(b, "\r\n"...)
	if a.GetsBody {
		b = appendOriginalTarget(b, x)
	}
	b = h.appendHops(b, x, 0)
	b = h.appendForwardedToAuth(b, x, routeEdit)
	x.Scratch.ConnectionOptions = message.ConnectionOptions(x.Scratch.ConnectionOptions[:0], x.Fields)
	for i := range x.Fields {
		f := &x.Fields[i]
		isAboutBody := a.GetsBody && describesBody(f)
		if !isAboutBody && !h.sentToAuthService(x, f) && !isUnderscoredForAuth(x, f) {
			continue
		}
		isWithheld := isReplacedCertHeader(routeEdit, f) ||
			live.IsWithheld(a.Edit, f) ||
			message.ContainsToken(x.Scratch.ConnectionOptions, f.Name) ||
			x.IsReplacedByAuth(f.Name)
		if !isWithheld {
			b = f.AppendTo(b)
		}
	}
	for i := range x.AuthUpstreamFields { // an earlier auth service of the route has set these
		if f := &x.AuthUpstreamFields[i]; h.sentToAuthService(x, f) {
			b = f.AppendTo(b)
		}
	}
	if a.Edit != nil {
		b = h.appendEditedFields(removeEditedLines(b, firstField, a.Edit), x, a.Edit)
	}
	return append(b, "\r\n"...)
}

// routeEditFor returns the route's request_headers, or nil if the service of m must not see their effect. An area's
// service may decide by the client's address, host or certificate, so a team cannot change what it learns of them.
func routeEditFor(x *exchange.Exchange, m *live.AuthMethod) *routetable.HeaderEdit {
	if x.Route.Spec.Team != "" && !x.Route.IsTeamsMethod(m.Auth) {
		return nil
	}
	return x.Route.RequestHeaders
}

// appendAuthTarget appends the request line for an auth service, and the headers that a route cannot edit.
func appendAuthTarget(b []byte, x *exchange.Exchange, a *live.AuthService) []byte {
	switch {
	case a.IsExtAuthz:
		b = append(append(b, x.Method...), ' ')
		b = append(append(b, a.Target...), x.Path...)
		if x.HasQuery {
			b = append(append(b, '?'), x.Query...)
		}
	case a.GetsBody:
		b = append(append(b, "POST "...), a.Target...)
	default:
		b = append(append(b, "GET "...), a.Target...)
	}
	host := a.Host
	if a.GetsClientHost {
		host = x.PublicAuthority(x.Authority)
	}
	b = append(append(b, " HTTP/1.1\r\nHost: "...), host...)
	switch {
	case a.GetsBody:
		b = strconv.AppendInt(append(b, "\r\ncontent-length: "...), x.Length, 10)
	case a.IsExtAuthz:
		b = append(b, "\r\ncontent-length: 0"...)
	}
	return append(b, "\r\n"...)
}

// appendOriginalTarget appends X-Original-Target, with the path and the query as the client has spelled them, because
// signatures cover that spelling. Like every copy of the query, it lacks the route's API keys.
func appendOriginalTarget(b []byte, x *exchange.Exchange) []byte {
	path := x.UpstreamPath
	if client, ok := x.Downstream.(exchange.HTTPDownstream); ok {
		path = pathOf(client.RequestTarget())
	}
	b = append(append(b, "x-original-target: "...), path...)
	if x.HasQuery {
		b = append(append(b, '?'), x.Query...)
	}
	return append(b, "\r\n"...)
}

// pathOf returns the path of a valid request target, which may be an absolute URL.
func pathOf(target []byte) []byte {
	path, _ := message.CutByte(target, '?')
	if bytes.HasPrefix(path, []byte("/")) {
		return path
	}
	_, afterScheme, _ := bytes.Cut(path, []byte("://"))
	if i := bytes.IndexByte(afterScheme, '/'); i >= 0 {
		return afterScheme[i:]
	}
	return []byte("/")
}

// describesBody reports whether f belongs to the check of a body. Signatures cover headers such as Content-Digest, and
// the description of an API may require Content-Range or If-Match.
func describesBody(f *message.Field) bool {
	if f.ID != message.Other {
		return f.ID == message.ContentType
	}
	return message.HasPrefixFold(f.Name, "content-") || message.EqualFold(f.Name, "if-match")
}

// removeEditedLines removes the headers that edit sets or removes from the lines at head[from:], in place.
func removeEditedLines(head []byte, from int, edit *routetable.HeaderEdit) []byte {
	return removeLines(head, from, func(name []byte) bool {
		if live.IsEdited(edit, name) {
			return true
		}
		return bytes.IndexByte(name, '_') >= 0 && live.IsEdited(edit, message.AppendWithDashes(nil, name))
	})
}

// removeLines removes the headers whose names are unwanted from the lines at head[from:], in place.
func removeLines(head []byte, from int, isUnwanted func(name []byte) bool) []byte {
	kept := head[:from]
	for line := range bytes.Lines(head[from:]) {
		if name, _ := message.CutByte(line, ':'); !isUnwanted(name) {
			kept = append(kept, line...)
		}
	}
	return kept
}

// certHeaderPrefix begins the headers in which nginx describes the client certificate.
const certHeaderPrefix = "ssl-client-"

// isReplacedCertHeader reports whether the route sets or removes a header that describes the client certificate. An auth
// service may trust such a header, so it must not get the client's own value.
func isReplacedCertHeader(edit *routetable.HeaderEdit, f *message.Field) bool {
	return message.HasPrefixFold(f.Name, certHeaderPrefix) && live.IsWithheld(edit, f)
}

// appendForwardedToAuth appends the X-Forwarded and ssl-client headers, with the values that the route sets for
// the upstream: auth services use them, too.
func (h *Writer) appendForwardedToAuth(b []byte, x *exchange.Exchange, edit *routetable.HeaderEdit) []byte {
	var set live.GatewayHeaders
	if edit != nil {
		for i := range edit.Set {
			f := &edit.Set[i]
			isForwarded := strings.HasPrefix(f.Name, "x-forwarded-") && live.GatewayHeader(f.Name) != 0
			if isForwarded || strings.HasPrefix(f.Name, certHeaderPrefix) {
				set |= live.GatewayHeader(f.Name)
				b = append(append(b, f.Name...), ": "...)
				b = append(h.appendValue(b, x, f), "\r\n"...)
			}
		}
	}
	return h.AppendForwarded(b, x, set)
}

// sentToAuthService reports whether an auth service gets a header of the request. Left out are
// hop-by-hop headers, those about the body or the response, and those that the gateway sets itself.
func (h *Writer) sentToAuthService(x *exchange.Exchange, f *message.Field) bool {
	switch f.ID {
	case message.Traceparent:
		return !h.tracing
	case message.Tracestate:
		return !h.tracing || x.Trace.Continued
	}
	return (f.ID == message.Other || f.ID == message.ClientIdentity) && !isWithheldFromAuth(f.Name)
}

// isUnderscoredForAuth reports whether an auth service gets f although its name has an underscore.
func isUnderscoredForAuth(x *exchange.Exchange, f *message.Field) bool {
	if f.ID != message.Underscored || !x.Route.UnderscoresInHeaders {
		return false
	}
	return !isWithheldFromAuth(f.Name) && !isImitation(x, f.Name)
}

func isWithheldFromAuth(name []byte) bool {
	for _, prefix := range []string{"x-forwarded-", "x-original-", "content-", "if-", "range", "accept-encoding"} {
		if len(name) >= len(prefix) && message.SharesVariable(name[:len(prefix)], prefix) {
			return true
		}
	}
	return false
}

// appendAuthFields appends the headers for the upstream from auth services.
func appendAuthFields(b []byte, x *exchange.Exchange, e *endpoint.Endpoint) []byte {
	for i := range x.AuthUpstreamFields {
		if f := &x.AuthUpstreamFields[i]; !live.IsEdited(x.Route.RequestHeaders, f.Name) {
			b = appendClientField(b, x, e, f)
		}
	}
	return b
}
