package match

import (
	"bytes"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"

	"github.com/meshgw/meshgw/routetable"
)

// takeQueryKeys moves the API keys of the matched rule from x.Query to x.QueryKeys. It runs when matching ends, even
// with a rejection, because redirects, auth services, mirrors, error pages and caches all copy the query.
func takeQueryKeys(x *exchange.Exchange) {
	if !x.HasQuery || x.Route == nil || !x.Route.HasQueryKeys() {
		return
	}
	isKey := func(name []byte) bool {
		return x.Route.IsQueryKey(name) || imitatesPassedKey(x.Route.CompiledRoute, name)
	}
	query, keys := message.SplitQuery(x.Query, isKey)
	if keys == nil {
		return
	}
	x.Query = query
	x.HasQuery = len(query) > 0
	if len(x.QueryKeys) > 0 { // a subrequest has inherited the keys of its parent
		keys = slices.Concat(x.QueryKeys, []byte("&"), keys)
	}
	x.QueryKeys = keys
}

// imitatesPassedKey reports whether a service could take a parameter for one that it gets with pass_query. No method
// checks such a parameter. Only the exact name is passed on from x.QueryKeys, so the service never gets the imitation.
func imitatesPassedKey(rule *routetable.CompiledRoute, name []byte) bool {
	for i := range rule.Auth {
		method := rule.Auth[i].APIKey
		if method != nil && method.PassQuery && readsAsParameter(name, method.Query) {
			return true
		}
	}
	return false
}

// readsAsParameter reports whether a framework may read a decoded name as parameter. Express reads [api_key] and
// api_key[] as api_key. PHP reads api.key that way, and ends a name at a zero byte. ASP.NET ignores case.
func readsAsParameter(name []byte, parameter string) bool {
	name = bytes.TrimLeft(name, " []")
	if len(name) < len(parameter) {
		return false
	}
	start := name[:len(parameter)]
	rest := name[len(parameter):]
	endsHere := len(rest) == 0 || rest[0] == '[' || rest[0] == ']' || rest[0] == 0
	return endsHere && message.SharesVariable(start, strings.ToLower(parameter))
}
