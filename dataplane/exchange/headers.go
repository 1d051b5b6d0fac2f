package exchange

import (
	"bytes"
	"iter"
	"slices"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable/match"
)

// Header returns the first value of the request header called name, which is in lower case. After
// forward authentication, a header in copy_headers has the value that the auth service set. If the
// service did not set the header, it is missing, whatever the client sent.
func (x *Exchange) Header(name string) ([]byte, bool) {
	fields := x.FieldsFor(name)
	for i := range fields {
		if message.EqualFold(fields[i].Name, name) {
			return fields[i].Value, true
		}
	}
	return nil, false
}

// FieldsFor returns the fields in which to look for the request header called name, which is in
// lower case: the fields of the auth service or the fields of the client.
func (x *Exchange) FieldsFor(name string) []message.Field {
	if slices.Contains(x.AuthHeaders, name) {
		return x.AuthUpstreamFields
	}
	return x.Fields
}

// IsReplacedByAuth reports whether authentication replaces or removes the client's header called name.
func (x *Exchange) IsReplacedByAuth(name []byte) bool {
	isNamed := func(replaced string) bool { return message.SharesVariable(name, replaced) }
	return slices.ContainsFunc(x.AuthHeaders, isNamed) || credentials.ImitatesHeader(x.Route.CompiledRoute, name)
}

// Cookie returns the value of the cookie called name. Like Header, it prefers the auth service to the client.
func (x *Exchange) Cookie(name string) []byte { return cookieIn(x.FieldsFor("cookie"), name) }

// StickyCookie returns the value of the cookie for sticky sessions. The gateway gave this cookie to
// the client, so an auth service does not replace it.
func (x *Exchange) StickyCookie(name string) []byte { return cookieIn(x.Fields, name) }

// StickyCookies is like StickyCookie, but yields the values of all cookies of that name.
func (x *Exchange) StickyCookies(name string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		// With a session, the forwarding gateway has not passed the client's cookies on.
		if x.Forwarded != nil && len(x.Forwarded.Session) > 0 {
			yield(x.Forwarded.Session)
			return
		}
		for i := range x.Fields {
			if !message.EqualFold(x.Fields[i].Name, "cookie") {
				continue
			}
			for pair := range bytes.SplitSeq(x.Fields[i].Value, []byte(";")) {
				if value, found := match.Cookie(pair, name); found && !yield(value) {
					return
				}
			}
		}
	}
}

// allCookies returns the values of all Cookie lines, joined. The result is valid until the next call of MatchFields.
func (x *Exchange) allCookies() (all []byte, found bool) {
	lines := 0
	for i := range x.Fields {
		f := &x.Fields[i]
		if !message.EqualFold(f.Name, "cookie") {
			continue
		}
		lines++
		if lines == 1 {
			all = f.Value
			continue
		}
		if lines == 2 {
			all = append(x.Scratch.query[:0], all...)
		}
		all = append(append(all, "; "...), f.Value...)
		x.Scratch.query = all
	}
	return all, lines > 0
}

func cookieIn(fields []message.Field, name string) []byte {
	for i := range fields {
		if !message.EqualFold(fields[i].Name, "cookie") {
			continue
		}
		if value, found := match.Cookie(fields[i].Value, name); found {
			return value
		}
	}
	return nil
}
