package exchange

import "github.com/meshgw/meshgw/routetable"

// Route returns the route that the client's request has matched, on this gateway or on the gateway that has forwarded
// it. It returns nil if no route is known.
func (x *Exchange) Route() *routetable.Rule {
	switch {
	case x.Forwarded != nil:
		return x.ForwarderRule
	case x.Rule != nil:
		return x.Rule.Rule
	}
	return nil
}
