package live

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// GatewayHeaders is a set of the headers that the gateway adds to requests. If the route's
// request_headers set or remove one, the gateway leaves it out.
type GatewayHeaders uint16

// The headers.
const (
	HeaderVia GatewayHeaders = 1 << iota
	HeaderRequestID
	HeaderTraceparent
	HeaderForwardedFor
	HeaderForwardedProto
	HeaderForwardedHost
	HeaderForwardedPort
	HeaderForwardedPrefix
	HeaderAttempt
	HeaderExpect
)

// GatewayHeader returns the set of the header called name, in lower case; 0 if the gateway does
// not add it.
func GatewayHeader(name string) GatewayHeaders {
	switch name {
	case "via":
		return HeaderVia
	case "x-request-id":
		return HeaderRequestID
	case "traceparent":
		return HeaderTraceparent
	case "x-forwarded-for":
		return HeaderForwardedFor
	case "x-forwarded-proto":
		return HeaderForwardedProto
	case "x-forwarded-host":
		return HeaderForwardedHost
	case "x-forwarded-port":
		return HeaderForwardedPort
	case "x-forwarded-prefix":
		return HeaderForwardedPrefix
	case "x-meshgw-attempt":
		return HeaderAttempt
	case "expect":
		return HeaderExpect
	}
	return 0
}

// ReplacedGatewayHeaders returns the gateway's headers that edit, which may be nil, sets or
// removes.
func ReplacedGatewayHeaders(edit *routetable.HeaderEdit) (all GatewayHeaders) {
	if edit == nil {
		return 0
	}
	for _, name := range edit.Remove {
		all |= GatewayHeader(name)
	}
	for i := range edit.Set {
		all |= GatewayHeader(edit.Set[i].Name)
	}
	return all
}

// IsEdited reports whether edit removes or replaces the header called name.
func IsEdited(edit *routetable.HeaderEdit, name []byte) bool {
	if edit == nil {
		return false
	}
	for _, removed := range edit.Remove {
		if message.ReadsAs(name, removed) {
			return true
		}
	}
	for i := range edit.Set {
		if message.ReadsAs(name, edit.Set[i].Name) {
			return true
		}
	}
	return false
}

// IsWithheld reports whether edit keeps the client's header f from the upstream. Content-Type is not taken for an alias,
// because the body cannot be read without it.
func IsWithheld(edit *routetable.HeaderEdit, f *message.Field) bool {
	if edit == nil {
		return false
	}
	isAlias := func(alias string) bool { return message.SharesVariable(f.Name, alias) }
	return IsEdited(edit, f.Name) || (f.ID != message.ContentType && slices.ContainsFunc(edit.Aliases, isAlias))
}

// IsAdded reports whether edit adds a header called name.
func IsAdded(edit *routetable.HeaderEdit, name []byte) bool {
	return edit != nil && slices.ContainsFunc(edit.Add, func(f routetable.Field) bool {
		return message.EqualFold(name, f.Name)
	})
}

// WithoutEdited removes the headers that edit removes or replaces, in place.
func WithoutEdited(fields []message.Field, edit *routetable.HeaderEdit) []message.Field {
	kept := fields[:0]
	for i := range fields {
		if !IsEdited(edit, fields[i].Name) {
			kept = append(kept, fields[i])
		}
	}
	return kept
}
