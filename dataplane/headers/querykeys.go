package headers

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
)

// appendPassedKeys appends the API keys of a route with pass_query to a request line that ends with the target.
func appendPassedKeys(line []byte, x *exchange.Exchange) []byte {
	passed := credentials.PassedKeys(x.Route.CompiledRoute, x.QueryKeys)
	switch {
	case len(passed) == 0:
		return line
	case bytes.IndexByte(line, '?') < 0:
		line = append(line, '?')
	default:
		line = append(line, '&')
	}
	return append(line, passed...)
}
