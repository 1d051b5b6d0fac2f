package dataplane

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/step/forward"

	"github.com/meshgw/meshgw/failover"
)

// The steps of a request find these interfaces by type assertions, which would silently skip an incomplete protocol.
var (
	_ exchange.HTTPDownstream = (*downstreamH1)(nil)
	_ exchange.HTTPDownstream = (*downstreamH2)(nil)
	_ exchange.HTTPDownstream = (*downstreamH3)(nil)
	_ exchange.TCPDownstream  = (*downstreamTCP)(nil)
	_ forward.WithheldBody    = exchange.WithheldBody(nil)
	_ forward.ContinueSender  = exchange.WithheldBody(nil)
)

// protocol is a version of HTTP that clients speak.
type protocol struct {
	name     string
	requests prometheus.Counter
}

// begin starts the exchange of a request that has arrived over p. x.Link must be set.
func (p *protocol) begin(x *exchange.Exchange, client exchange.HTTPDownstream, disconnect *exchange.DisconnectWatcher) {
	x.Downstream = client
	x.Disconnect = disconnect
	x.Protocol = p.name
	x.Start = time.Now()
	x.Priority = failover.Normal
	if !x.Link {
		p.requests.Inc()
	}
}

// RequestTarget implements exchange.HTTPDownstream.
func (f *downstreamH1) RequestTarget() []byte { return f.head.target }

// RequestTarget implements exchange.HTTPDownstream.
func (f *downstreamH2) RequestTarget() []byte { return targetOf(&f.stream.Head) }

// RequestTarget implements exchange.HTTPDownstream.
func (f *downstreamH3) RequestTarget() []byte { return targetOf(&f.stream.Head) }

func targetOf(head *http2.Head) []byte {
	if len(head.Path) == 0 { // the target of CONNECT is an authority
		return head.Authority
	}
	return head.Path
}
