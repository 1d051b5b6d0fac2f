package headers

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// corsOf returns the CORS settings that apply to the response, or nil.
func corsOf(x *exchange.Exchange) *routetable.CompiledCORS {
	if x.Route == nil {
		return x.InterceptedCORS
	}
	return x.Route.CORS
}

// appendCORS appends the CORS headers of the rule for the request.
func appendCORS(x *exchange.Exchange, rule *routetable.CompiledCORS, fields []message.Field) []message.Field {
	if x.Preflight {
		return appendPreflight(fields, rule, x.Fields, IsPreflight(x.Method, x.Fields))
	}
	return appendCORSResponse(fields, rule, x.Fields)
}
