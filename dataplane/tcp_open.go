package dataplane

import (
	"bytes"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/live/statuscount"
	"github.com/meshgw/meshgw/dataplane/tcpproxy"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/quota"
)

// openTCP is what Server.finish needs from the exchange of a TCP connection. Most of an exchange is about HTTP, so it
// goes back to its pool while the connection is open, and another one is filled in at the end.
type openTCP struct {
	conn      *clientConn
	start     time.Time
	host      []byte
	client    netip.Addr
	requestID []byte
	identity  exchange.Identity
	rule      *live.Route
	target    *live.Target
	tenant    *live.Tenant
	priority  failover.Priority
	limits    *tcpLimits // nil if no limit applies
	attempt   exchange.Attempt
	attempts  []telemetry.Attempt
	request   []byte // the request to a gateway of another region, if there was one
	memory    budget.Account
}

// tcpLimits is what the limits have noted in the exchange of a TCP connection.
type tcpLimits struct {
	decision  quota.Decision
	held      []quota.Cost
	unsettled []statuscount.Entry
	wait      time.Duration
}

// newOpenTCP takes over what x holds. The result shares no reusable memory with x.
func newOpenTCP(c *clientConn, x *exchange.Exchange) *openTCP {
	o := &openTCP{
		conn:      c,
		start:     x.Start,
		host:      x.Host,
		client:    x.Client,
		requestID: bytes.Clone(x.RequestID),
		identity:  x.Identity,
		rule:      x.Route,
		target:    x.Target,
		tenant:    x.Tenant,
		priority:  x.Priority,
		attempt:   x.Attempt,
		attempts:  slices.Clone(x.Scratch.Attempts),
		request:   bytes.Clone(x.Scratch.Request),
	}
	o.attempt.Response = upstream.Response{Status: x.Attempt.Response.Status}
	o.attempt.Body = nil
	if x.LimitDecision.Limit != nil || x.HeldLimits != nil || len(x.Scratch.Tally.Open) > 0 || x.LimitWait > 0 {
		o.limits = &tcpLimits{
			decision:  x.LimitDecision,
			held:      slices.Clone(x.HeldLimits),
			unsettled: slices.Clone(x.Scratch.Tally.Open),
			wait:      x.LimitWait,
		}
	}
	x.Memory.MoveTo(&o.memory)
	return o
}

// restore is the inverse of newOpenTCP.
func (o *openTCP) restore(x *exchange.Exchange) {
	x.Start = o.start
	x.Host = o.host
	x.Client = o.client
	x.RequestID = o.requestID
	x.Identity = o.identity
	x.Route = o.rule
	x.Target = o.target
	x.Tenant = o.tenant
	x.Priority = o.priority
	x.Attempt = o.attempt
	x.Scratch.Attempts = append(x.Scratch.Attempts, o.attempts...)
	x.Scratch.Request = append(x.Scratch.Request, o.request...)
	x.Result.Status = http.StatusOK
	if l := o.limits; l != nil {
		x.LimitDecision = l.decision
		x.HeldLimits = l.held
		x.Scratch.Tally.Open = append(x.Scratch.Tally.Open, l.unsettled...)
		x.LimitWait = l.wait
	}
	o.memory.MoveTo(&x.Memory)
}

// finish ends the exchange after its relay.
func (o *openTCP) finish(result tcpproxy.Result) {
	d := o.conn.takeDownstreamTCP()
	o.restore(&d.x)
	d.finish(noteRelayEnd(&d.x, result))
}
