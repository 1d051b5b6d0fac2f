package match

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/routetable"
)

// findRateLimitService returns the route with rate_limits for a gRPC health check that no route
// matches. Envoy checks the health of the service at the address where it calls the service.
func findRateLimitService(x *exchange.Exchange, p *live.Table) (routetable.Hit, bool) {
	if !x.GRPC || string(x.Path) != routetable.HealthCheckMethod {
		return routetable.Hit{}, false
	}
	call := x.Scratch.Match
	call.Path = []byte(routetable.RateLimitMethod)
	hit, ok := p.Compiled.Match(&call)
	return routetable.Hit{Rule: hit.Rule, Prefix: -1}, ok && hit.Rule.RateLimits
}
