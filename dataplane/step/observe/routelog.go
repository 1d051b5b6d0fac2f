package observe

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// This file applies a route's key access_log.

const (
	maxLoggedValue = 1024 // bytes of a header's value, so that a client cannot flood the log with long lines
	hiddenValue    = "(hidden)"
)

// isSkipped reports whether the route leaves a request that has not failed out of the access log.
func isSkipped(x *exchange.Exchange) bool {
	route := x.ClientRoute()
	if route == nil || route.AccessLog == nil || !route.AccessLog.SkipSuccessful {
		return false
	}
	return x.Result.Status < 400 && (x.Result.GRPCStatus == grpc.Unset || x.Result.GRPCStatus == grpc.OK)
}

// appendRequestHeaders appends the field request_headers if the route lists any. Only a client's own request gets the
// field. A subrequest or a request from another gateway may carry secrets that this route does not know as such.
func appendRequestHeaders(b []byte, x *exchange.Exchange, mask keyMask) []byte {
	route := x.ClientRoute()
	if route == nil || route.AccessLog == nil || len(route.AccessLog.Headers) == 0 {
		return b
	}
	if _, isHTTP := x.Downstream.(exchange.HTTPDownstream); !isHTTP || x.Link {
		return b
	}
	b = append(b, `,"request_headers":{`...)
	separator := ""
	for _, header := range route.AccessLog.Headers {
		value, found := joinedValue(x.Fields, header.Name)
		if !found {
			continue
		}
		value = mask.apply(value)
		if header.IsHidden {
			value = message.UnsafeBytes(hiddenValue)
		}
		b = appendText(append(b, separator...), message.UnsafeBytes(header.Name))
		b = appendText(append(b, ':'), value[:min(len(value), maxLoggedValue)])
		separator = ","
	}
	return append(b, '}')
}

// joinedValue returns the values of the header with this name, separated by commas.
func joinedValue(fields []message.Field, name string) (value []byte, found bool) {
	for i := range fields {
		switch f := &fields[i]; {
		case !message.EqualFold(f.Name, name):
		case found:
			value = append(append(value, ", "...), f.Value...)
		default:
			value = slices.Clip(f.Value) // so that append leaves the request's buffer alone
			found = true
		}
	}
	return value, found
}
