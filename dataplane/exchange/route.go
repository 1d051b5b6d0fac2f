package exchange

import "github.com/meshgw/meshgw/routetable"

// ClientRoute returns the route that the client's request has matched, on this gateway or on the gateway that has forwarded
// it. It returns nil if no route is known.
func (x *Exchange) ClientRoute() *routetable.CompiledRoute {
	switch {
	case x.Forwarded != nil:
		return x.ForwarderRule
	case x.Route != nil:
		return x.Route.CompiledRoute
	}
	return nil
}
