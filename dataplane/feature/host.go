package feature

import (
	"context"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// Host is what a node offers to its features. A constructor keeps the pointer. Whatever only one
// feature needs, such as a setting of the node, is a further argument of that feature's constructor.
type Host struct {
	Node string // the name of this node
	Log  zerolog.Logger
	Now  func() time.Time // the node's wall clock, for times that other nodes read

	// Mesh may be called once the node runs, but not by a constructor.
	Mesh Mesh
	// Envoys waits for the Envoys. Only a feature whose state meshgw-xds follows may use it.
	Envoys confirm.Envoys
	// Proxy is nil in a constructor. It is set before the first call of Feature.Prepare.
	Proxy Proxy
}

// Mesh calls the Feature.Services of nodes. A node of an older version may lack a service.
type Mesh interface {
	// Nodes returns the nodes that have not left the mesh, including this node, sorted by name.
	Nodes() []Node
	// Call calls a service of one node.
	Call(ctx context.Context, node, service string, request []byte) ([]byte, error)
	// CallAll calls a service of all nodes, and returns the successful answers by node.
	CallAll(ctx context.Context, service string, request []byte) map[string][]byte
}

// Node is a node of the mesh.
type Node struct {
	Name     string
	Alive    bool
	FailedAt time.Time // zero unless the node has failed
}

// Proxy is what features can ask of the data plane.
type Proxy interface {
	// Subrequests sends the requests concurrently on behalf of x, and waits for all of them. If the
	// client leaves meanwhile, or the memory budget has no room for the requests, it rejects x and returns false.
	Subrequests(x *exchange.Exchange, all []Subrequest) bool
	// Fetch sends GET / to an upstream of x.Table, with the client's headers as changed by edit, which may
	// be nil. x must have a rule, and placeholders in edit get their values from x.
	// The headers that the rule sets or removes are left out. No route applies, and the request is not logged.
	// Fetch returns nil if the upstream has not delivered a response of up to 1 MiB in time, or if the regions of x
	// rule the request out.
	Fetch(x *exchange.Exchange, upstream string, edit *routetable.HeaderEdit) *Response
	// ReadPage returns the file of an error page with its Content-Type, and without a status. It returns nil if the
	// file cannot be read.
	ReadPage(x *exchange.Exchange, page *routetable.CompiledPage) *Response
	// AssignRoute makes a request that Intercept rejects count as a request to a route of x.Table, so that the route's
	// error pages and response headers apply. It does nothing if the table has no such route.
	AssignRoute(x *exchange.Exchange, route string)
	// ChooseTarget sets x.Target to the share of the split that will get the request. The rule must have an upstream or
	// a split. The target has no Upstream if the share has a response of its own, and the request must then pass.
	ChooseTarget(x *exchange.Exchange)
	// ReleaseUpstream ends the exchange with the upstream early, so that a slow client does not hold its connection. Call
	// it in a Hook.Response that then responds or rejects. The headers and the body of the upstream's response are gone.
	ReleaseUpstream(x *exchange.Exchange)
	// Background sends a copy of x to x.Target as a GET request with other headers, and does not wait for it. The
	// copy meets no limit or filter, and is not logged. receive is called once, with what Hook.Response would see,
	// and returns the error of reading the body.
	Background(x *exchange.Exchange, fields []message.Field, receive func(own *exchange.Exchange) error)
	// AppendText appends a text whose placeholders get their values from x.
	AppendText(b []byte, x *exchange.Exchange, text []routetable.Part) []byte
	// AppendRewritten appends the host, path and query that the upstream gets. The rule must have a URL template.
	AppendRewritten(b []byte, x *exchange.Exchange) []byte
	// IsSubrequest reports whether x was made by Subrequests.
	IsSubrequest(x *exchange.Exchange) bool
	// Draining reports whether the node is asking its clients to use other nodes.
	Draining() bool
	// AvoidRegions makes every region for which isDrained returns true the last resort of an upstream. Call it
	// again after a result has changed.
	AvoidRegions(isDrained func(region, upstream string) bool)
	// MemoryBudget returns the size of the node's memory budget in bytes, or 0 if it has no limit.
	MemoryBudget() int64
	// CountMemory counts n bytes that outlive requests against the budget. A negative n gives bytes back. The
	// feature must keep the sum to a small part of the budget.
	CountMemory(n int64)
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
	billing.Limiter
	Name(k quota.Key, subject string)
	Take(asks []quota.Cost) quota.Decision
	Wait(t quota.Ticket, gone func() bool, wake <-chan struct{}) quota.Decision
}
