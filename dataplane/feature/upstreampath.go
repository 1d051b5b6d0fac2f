package feature

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

// UpstreamPath returns a text that ends with the path that the upstream gets. A filter that reads an operation or a
// model from the path needs it, because the route may rewrite the client's path to any other.
func UpstreamPath(proxy Proxy, x *exchange.Exchange) string {
	switch {
	case !x.Route.RewritesPath():
		return string(x.Path)
	case x.Route.HasURLTemplate():
		path, _, _ := bytes.Cut(proxy.AppendRewritten(nil, x), []byte("?"))
		return string(path)
	}
	return string(x.Route.RewritePath(nil, x.Path, x.MatchedPrefix))
}
