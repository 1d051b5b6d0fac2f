package respond

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
)

// send is the last step of every response. The route's response_headers have been applied, so they cannot undo what
// this step adds: the cookies of logins, and the headers that keep caches from giving a response to the wrong client.
// isError means that r is an error of this gateway or of the gateway in another region.
func (rs *Responder) send(x *exchange.Exchange, r *exchange.Response, isError bool) {
	variesByEncoding := !isError && (rs.compress(x, r) || x.Result.VariesByEncoding)
	if x.Route != nil && (variesByEncoding || x.Route.CORS != nil) {
		r.Fields = withVary(r, x.Route.CompiledRoute, variesByEncoding)
	}
	withoutLogins := len(r.Fields)
	r.Fields = appendCookies(r.Fields, x.AuthClientFields)
	if p := x.Result.Problem; p != nil && p.AuthResponse != nil {
		r.Fields = appendCookies(r.Fields, p.AuthResponse.Fields)
	}
	switch {
	case isError:
		r.Fields = notStorable(r.Fields)
	case len(r.Fields) > withoutLogins:
		r.Fields = private(r.Fields)
	}
	if len(x.Result.StickyCookies) > 0 && x.Route != nil && removes(x.Route.CompiledRoute, r.Status, "set-cookie") {
		x.Result.StickyCookies = nil // a gathered response must not adopt them either
	}
	r.Fields = append(r.Fields, x.Result.StickyCookies...)
	x.Downstream.Send(x, r)
}

// removes reports whether a rule removes a header from the responses with this status.
func removes(rule *routetable.CompiledRoute, status int, name string) bool {
	edit := rule.ResponseHeaders.ForStatus(status)
	return edit != nil && slices.Contains(edit.Remove, name)
}

func isCookie(f message.Field) bool { return message.EqualFold(f.Name, "set-cookie") }

// appendCookies appends the Set-Cookie headers in from.
func appendCookies(fields, from []message.Field) []message.Field {
	for _, f := range from {
		if isCookie(f) {
			fields = append(fields, f)
		}
	}
	return fields
}

// withVary adds the request headers by which the gateway has varied the response to Vary, unless the rule has removed
// Vary and put nothing in its place.
func withVary(r *exchange.Response, rule *routetable.CompiledRoute, byEncoding bool) []message.Field {
	fields := r.Fields
	if removes(rule, r.Status, "vary") && !headers.HasField(fields, []byte("vary")) {
		return fields
	}
	if c := rule.CORS; c != nil && (!c.AnyOrigin || c.Credentials) {
		fields = varyBy(fields, "origin")
	}
	if byEncoding {
		fields = varyBy(fields, "Accept-Encoding")
	}
	return fields
}

// varyBy adds the name of a request header to Vary, unless Vary already covers that header.
func varyBy(fields []message.Field, name string) []message.Field {
	for _, f := range fields {
		if !message.EqualFold(f.Name, "vary") {
			continue
		}
		for member := range message.ListMembers(f.Value) {
			if bytes.EqualFold(member, message.UnsafeBytes(name)) || string(member) == "*" {
				return fields
			}
		}
	}
	return message.Append(fields, "vary", message.UnsafeBytes(name))
}

// notStorable changes fields so that no cache stores the response.
func notStorable(fields []message.Field) []message.Field {
	fields = slices.DeleteFunc(fields, func(f message.Field) bool {
		return controlsCaches(f) || message.EqualFold(f.Name, "expires")
	})
	return message.Append(fields, "cache-control", message.UnsafeBytes("no-store"))
}

// private changes fields so that no shared cache stores the response. The directives for the client's own cache stay.
func private(fields []message.Field) []message.Field {
	value := []byte("private")
	for _, f := range fields {
		if !message.EqualFold(f.Name, "cache-control") {
			continue
		}
		for directive := range message.ListMembers(f.Value) {
			if isForPrivateCaches(directive) {
				value = append(append(value, ", "...), directive...)
			}
		}
	}
	return message.Append(slices.DeleteFunc(fields, controlsCaches), "cache-control", value)
}

// isForPrivateCaches reports whether a member of Cache-Control means something to a browser. A directive with a list of
// header names, such as no-cache="a, b", arrives in pieces and is left out.
func isForPrivateCaches(directive []byte) bool {
	name, argument := message.CutByte(directive, '=')
	known := [...]string{
		"max-age", "no-cache", "no-store", "no-transform",
		"must-revalidate", "immutable", "stale-while-revalidate", "stale-if-error",
	}
	isWhole := bytes.Count(argument, []byte(`"`))%2 == 0
	return isWhole && slices.ContainsFunc(known[:], func(k string) bool { return message.EqualFold(name, k) })
}

func controlsCaches(f message.Field) bool { return check.ControlsCaches(f.Name) }
