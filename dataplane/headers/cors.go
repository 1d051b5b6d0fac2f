package headers

import (
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// This file writes the CORS headers, with which a browser lets scripts from other origins read a response.

// IsPreflight returns the method that a preflight (Fetch, section 4.8) asks about; nil if the request,
// with this method and these fields, is not one.
func IsPreflight(method []byte, request []message.Field) []byte {
	if string(method) != "OPTIONS" {
		return nil
	}
	if _, n := message.Named(request, "origin"); n == 0 {
		return nil
	}
	asked, _ := message.Named(request, "access-control-request-method")
	return asked
}

// appendCORSResponse appends the headers of the rule for the origin of the request; only Vary if it is not
// allowed. fields are those of the response.
func appendCORSResponse(fields []message.Field, c *routetable.CompiledCORS, request []message.Field) []message.Field {
	fields, allowed := appendOrigin(fields, c, request)
	if !allowed {
		return fields
	}
	if exposed := exposedFields(c, fields); len(exposed) > 0 {
		fields = message.Append(fields, "access-control-expose-headers", exposed)
	}
	return fields
}

// appendOrigin appends the headers that preflights and other requests get, and reports whether the rule
// allows the origin. A cache may use the response for a request with another Origin, or with none. The response
// therefore either has Vary, or is the same for all requests (Fetch, "CORS protocol and HTTP caches").
func appendOrigin(
	fields []message.Field,
	c *routetable.CompiledCORS,
	request []message.Field,
) (all []message.Field, allowed bool) {
	if c.AnyOrigin && !c.Credentials {
		return message.Append(fields, "access-control-allow-origin", message.UnsafeBytes("*")), true
	}
	fields = message.Append(fields, "vary", []byte("origin"))
	origin, n := message.Named(request, "origin")
	if n == 0 || !allowsOrigin(c, origin) {
		return fields, false
	}
	fields = message.Append(fields, "access-control-allow-origin", origin)
	if c.Credentials {
		fields = message.Append(fields, "access-control-allow-credentials", []byte("true"))
	}
	return fields, true
}

// exposedFields returns the names of the headers that scripts may read. With credentials "*" is not
// a wildcard for browsers, so all headers of the response are listed.
func exposedFields(c *routetable.CompiledCORS, fields []message.Field) []byte {
	if c.ExposeHeaders != "*" || !c.Credentials {
		return message.UnsafeBytes(c.ExposeHeaders)
	}
	var names []byte
	for i := range fields {
		if message.EqualFold(fields[i].Name, "set-cookie") || message.HasPrefixFold(fields[i].Name, "access-control-") {
			continue // browsers never expose these, or they are of no use
		}
		if len(names) > 0 {
			names = append(names, ", "...)
		}
		names = append(names, fields[i].Name...)
	}
	return names
}

// appendPreflight is appendCORSResponse for a preflight that asks about a method. With credentials "*" is
// not a wildcard for browsers, and it never includes Authorization (Fetch, section 3.3.3), so the
// requested names are listed.
func appendPreflight(
	fields []message.Field,
	c *routetable.CompiledCORS,
	request []message.Field,
	method []byte,
) []message.Field {
	fields, allowed := appendOrigin(fields, c, request)
	if !allowed {
		return fields
	}
	methods := []byte(c.Methods)
	headers := []byte(c.Headers)
	if c.Methods == "*" && c.Credentials {
		methods = method
	}
	if asked, n := message.Named(request, "access-control-request-headers"); n > 0 && c.Headers == "*" {
		headers = asked
	} else if c.Headers == "*" && c.Credentials {
		headers = nil
	}
	if len(methods) > 0 {
		fields = message.Append(fields, "access-control-allow-methods", methods)
	}
	if len(headers) > 0 {
		fields = message.Append(fields, "access-control-allow-headers", headers)
	}
	// Browsers read this header in the actual response, but some clients look for it here.
	if c.ExposeHeaders != "" && (c.ExposeHeaders != "*" || !c.Credentials) {
		fields = message.Append(fields, "access-control-expose-headers", []byte(c.ExposeHeaders))
	}
	if c.MaxAge >= 0 {
		seconds := int64(c.MaxAge / time.Second)
		fields = message.Append(fields, "access-control-max-age", strconv.AppendInt(nil, seconds, 10))
	}
	return fields
}

// allowsOrigin reports whether c allows origin. Schemes and hosts are case-insensitive.
func allowsOrigin(c *routetable.CompiledCORS, origin []byte) bool {
	for _, admitted := range c.Origins {
		if message.EqualFold(origin, admitted) {
			return true
		}
	}
	for _, s := range c.Suffixes {
		host := len(origin) - len(s.Suffix)
		if host > len(s.Scheme) &&
			message.HasPrefixFold(origin, s.Scheme) &&
			message.EqualFold(origin[host:], s.Suffix) {
			return true
		}
	}
	return c.AnyOrigin
}
