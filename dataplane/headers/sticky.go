package headers

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// appendClientField appends a header of the client. A service gets its session id unwrapped, whereas a remote gateway
// needs the wrapped id to find the endpoint.
func appendClientField(b []byte, x *exchange.Exchange, e *endpoint.Endpoint, f *message.Field) []byte {
	if x.SessionHeader == "" || e.Gateway != "" || !message.EqualFold(f.Name, x.SessionHeader) {
		return f.AppendTo(b)
	}
	_, id := exchange.UnwrapSessionID(f.Value)
	return message.AppendField(b, f.Name, id)
}

// markSession names the endpoint in its response, if the upstream has sticky sessions. In a response from another
// region, the gateway there has already done so.
func (h *Writer) markSession(fields []message.Field, x *exchange.Exchange) []message.Field {
	switch sticky := x.Target.Upstream.Sticky; {
	case x.Attempt.TestsRegion && x.Attempt.Response.Status >= 500:
		x.Result.StickyCookies = nil // a session would keep the client in the failing region
	case sticky == nil || x.Attempt.Endpoint.Gateway != "":
	case sticky.Header == "":
		x.Result.StickyCookies = h.appendCookie(nil, x)
	default:
		h.wrapSessionID(fields, x, sticky.Header)
	}
	if len(x.Result.StickyCookies) > 0 && x.Route.Spec != nil {
		h.endOtherSessions(x)
	}
	return fields
}

// wrapSessionID wraps the session id in the response header of that name, if there is one.
func (h *Writer) wrapSessionID(fields []message.Field, x *exchange.Exchange, header string) {
	name := h.sticky.Cookies(x.Target.Upstream).Values[x.Attempt.Endpoint]
	if x.Attempt.Endpoint == x.StickyEndpoint {
		// An endpoint may have two names, and the client's id must not change.
		name = string(x.SessionEndpointName(header))
	}
	for i := range fields {
		if f := &fields[i]; len(f.Value) > 0 && message.EqualFold(f.Name, header) {
			f.Value = exchange.WrapSessionID(name, f.Value)
		}
	}
}

// appendCookie appends the cookie for the endpoint that has responded, unless the client has it.
func (h *Writer) appendCookie(fields []message.Field, x *exchange.Exchange) []message.Field {
	sticky := x.Target.Upstream.Sticky
	cookies := h.sticky.Cookies(x.Target.Upstream)
	if hasCookie(x, cookies) {
		return fields
	}
	value := stickyCookie(x, sticky, cookies.Name, cookies.Values[x.Attempt.Endpoint])
	if age := time.Duration(sticky.MaxAge); age > 0 {
		value = strconv.AppendInt(append(value, "; Max-Age="...), int64(age/time.Second), 10)
	}
	return message.Append(fields, "set-cookie", value)
}

// endOtherSessions expires the client's cookies for the other upstreams of the split, including those with weight 0.
// Otherwise the client would return to its old session when such an upstream gets requests again. Cookies that the
// route file names are left alone, because the user decides by their names whether they replace each other.
func (h *Writer) endOtherSessions(x *exchange.Exchange) {
	for i := range x.Route.Spec.Split {
		u := x.Route.Table.UpstreamByName[x.Route.Spec.Split[i].Upstream]
		if u == nil || u.Name == x.Target.Upstream.Name {
			continue
		}
		if u.Sticky == nil || u.Sticky.Header != "" || u.Spec.Balance.Sticky.Cookie != "" {
			continue
		}
		name := h.sticky.Cookies(u).Name
		for range x.StickyCookies(name) {
			if !setsCookie(x.Result.StickyCookies, name) {
				expired := append(stickyCookie(x, u.Sticky, name, ""), "; Max-Age=0"...)
				x.Result.StickyCookies = message.Append(x.Result.StickyCookies, "set-cookie", expired)
			}
		}
	}
}

// setsCookie reports whether one of the Set-Cookie headers in fields is for the cookie called name.
func setsCookie(fields []message.Field, name string) bool {
	return slices.ContainsFunc(fields, func(f message.Field) bool { return bytes.HasPrefix(f.Value, []byte(name+"=")) })
}

// stickyCookie returns the value of a Set-Cookie header with all attributes except Max-Age.
func stickyCookie(x *exchange.Exchange, sticky *routetable.Sticky, name, value string) []byte {
	b := append(append([]byte(name), '='), value...)
	if sticky.Domain != "" {
		b = append(append(b, "; Domain="...), sticky.Domain...)
	}
	b = append(append(b, "; Path="...), sticky.Path...)
	b = append(b, "; HttpOnly"...)
	if sticky.SameSite != "omit" {
		b = append(append(b, "; SameSite="...), sticky.SameSite...)
	}
	if x.HTTPS {
		b = append(b, "; Secure"...)
	}
	return b
}

// hasCookie reports whether the client has the cookie for the endpoint that has responded.
func hasCookie(x *exchange.Exchange, cookies *live.StickyCookies) bool {
	e := x.Attempt.Endpoint
	if e != x.StickyEndpoint {
		return false
	}
	for value := range x.StickyCookies(cookies.Name) {
		if string(value) == cookies.Values[e] {
			return true
		}
	}
	return false
}
