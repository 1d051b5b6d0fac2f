package respond

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/message"
	"github.com/meshgw/meshgw/routetable"
)

// sendDraining responds with 503 if the node is draining and x is a load balancer's health check,
// to a route that always returns success for /ready or /readyz. Without it, a load
// balancer that cannot reach the admin port would send requests until the node stops.
func (rs *Responder) sendDraining(x *exchange.Exchange, route *routetable.Response) bool {
	isSuccess := route.Status >= 200 && route.Status <= 299
	if !rs.Draining.Load() || !isSuccess {
		return false
	}
	if string(x.Path) != "/ready" && string(x.Path) != "/readyz" {
		return false
	}
	fields := message.Append(nil, "content-type", []byte("text/plain; charset=utf-8"))
	rs.SendLocal(x, 503, message.Append(fields, "cache-control", []byte("no-store")), []byte("draining\n"))
	return true
}
