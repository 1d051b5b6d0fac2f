package endpoint

import (
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// An upstream's settings are chosen for nearby endpoints, and the gateway next to those endpoints enforces them. The
// link to that gateway is slower and serves many endpoints, so it has these bounds of its own.
const (
	// linkSlots is the number of extra slots per endpoint, for requests that are on their way or wait at the gateway.
	linkSlots          = 512
	linkConnectTimeout = 5 * time.Second // the shortest connect timeout
	linkFailures       = 5               // the fewest failures that open the gateway's breaker
	linkOpenFor        = 30 * time.Second
)

// NewGateway returns the gateway called name in another region as an endpoint of a
// service. dial connects to it by the given protocol.
func (n *Node) NewGateway(
	service *routetable.CompiledUpstream,
	name, hostPort, region string,
	pending *atomic.Int64,
	dial func(routetable.Protocol) upstream.Dialer,
) *Endpoint {
	p := Address{
		Configured: routetable.Address{URL: "mesh://" + name, HostPort: hostPort, Region: region, Weight: 1},
		Sharing:    1,
	}
	e := n.newEndpoint(p, region, service, pending)
	e.Gateway = name
	e.ConfigureGateway(service, 1)
	e.connect(dial)
	return e
}

// ConfigureGateway is Configure for a gateway in front of the given number of endpoints. Forwarded requests wait
// for max_connections at that gateway.
func (e *Endpoint) ConfigureGateway(service *routetable.CompiledUpstream, endpoints int) {
	slots := service.MaxConnections
	streams := MaxStreams(service)
	if service.Spec.MaxConnections > 0 {
		slots += linkSlots
		streams = maxStreams
	}
	e.Pool.Resize(slots * endpoints)
	e.Pool.AllowStreams(streams * endpoints)
	connect := service.Timeouts.Connect
	if connect > 0 {
		connect = max(connect, linkConnectTimeout)
	}
	e.connectTimeout.Store(int64(connect))
	e.State.Configure(failover.Settings{
		Gateway: true,
		Breaker: failover.BreakerConfig{
			Off:      !service.Breaker,
			Failures: max(service.ConsecutiveFailures, linkFailures),
			OpenFor:  min(service.OpenFor, linkOpenFor),
		},
	})
}
