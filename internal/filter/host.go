package filter

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/quota"
)

// Host is what a node offers to its features. A constructor keeps the pointer. Whatever only one
// feature needs, such as a setting of the node, is a further argument of that feature's constructor.
type Host struct {
	// Proxy is set after the constructors have returned, and before any function of a Feature is called.
	Proxy Proxy
}

// Proxy is what features can ask of the data plane.
type Proxy interface {
	// Subrequests sends the requests concurrently on behalf of x, and waits for all of them. If the
	// client leaves meanwhile, it rejects x and returns false.
	Subrequests(x *exchange.Exchange, all []Subrequest) bool
	// IsSubrequest reports whether x was made by Subrequests.
	IsSubrequest(x *exchange.Exchange) bool
	// Draining reports whether the node is asking its clients to use other nodes.
	Draining() bool
	// Limiter returns the limiter of the node. It is not nil while the table has limits.
	Limiter() Limiter
}

// Subrequest is a GET request that the node sends to itself, for the same host and with the client's
// headers. It is routed, authenticated, limited and logged like any request.
type Subrequest struct {
	// Target is a valid path. Unless it has a query, it gets the query of the client's request.
	Target string
	// Receive reads the response, which is only valid during the call. Its error is the outcome of
	// the subrequest in logs and metrics.
	Receive func(sub *exchange.Exchange, r *exchange.Response) error
}

// Limiter counts against the limits of the table. dataplane.Limiter describes the methods.
type Limiter interface {
	Key(l *quota.Limit, subject []byte) quota.Key
	Name(k quota.Key, subject string)
	Take(asks []quota.Ask) quota.Decision
	Wait(t quota.Ticket, gone func() bool) quota.Decision
}
