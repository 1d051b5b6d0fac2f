package forward

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
)

// roundTripUpgrade is roundTrip for the exchanges that may become a tunnel. It returns false if the exchange is an
// ordinary upgrade of HTTP/1.1.
func (fw *Forwarder) roundTripUpgrade(
	x *exchange.Exchange,
	e *endpoint.Endpoint,
	begun time.Time,
) (r record, done bool) {
	switch {
	case e.HTTP2 != nil:
		return fw.roundTripWebSocket(x, e, begun)
	case e.Protocol() != routetable.TCP:
		return record{}, false
	case e.Gateway != "":
		return fw.connectThroughGateway(x, e, begun), true
	}
	return fw.connectTCP(x, e), true
}

// connectTCP opens a new connection to a TCP endpoint, and makes up the response that begins a tunnel. None of the
// client's data has been sent when an attempt fails, so another endpoint can always be tried.
func (fw *Forwarder) connectTCP(x *exchange.Exchange, e *endpoint.Endpoint) record {
	// The endpoint may have failed or been replaced since it was picked.
	if (x.Target.Upstream.IsStrict() && e.State.FailsChecks()) || fw.isReplaced(x, e) {
		return dismissed.because(noEndpoint(x.Target.Upstream))
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	x.Disconnect.CloseOnDisconnect(canceler(cancel))
	var from, to netip.AddrPort
	if e.SendsAddresses() {
		from, to = x.TCPAddresses()
	}
	raw, err := e.DialFor(ctx, from, to)
	x.Disconnect.ReleaseConn()
	if err == nil {
		x.Attempt.Conn, err = upstream.NewTCPConn(raw, fw.Conns)
	}
	if err != nil {
		return fw.connectFailure(x, e, err, time.Time{}, 0)
	}
	x.Attempt.Response = upstream.Response{Status: http.StatusSwitchingProtocols}
	return answered.record()
}

type canceler context.CancelFunc

func (cancel canceler) Close() error {
	cancel()
	return nil
}

// connectThroughGateway asks a gateway of another region to connect to a TCP endpoint there. The request is an
// upgrade on the mesh link.
func (fw *Forwarder) connectThroughGateway(
	x *exchange.Exchange,
	e *endpoint.Endpoint,
	begun time.Time,
) record {
	c := http1Exchange{x}
	timeout := x.HeadTimeout(begun)
	fw.Headers.BuildTCPRequest(x, e)
	for {
		if err := c.connect(fw, begun, timeout); err != nil {
			return fw.connectFailure(x, e, err, begun, timeout)
		}
		err := fw.exchangeHeads(x, c, begun, timeout)
		switch {
		case err == nil:
			return fw.responseRecord(x)
		case x.Disconnect.HasClosed() || !x.Attempt.Conn.ClosedWhileIdle() || !upstream.IsClosed(err):
			return fw.exchangeFailure(x, err)
		}
		fw.closeUpstream(x) // the gateway had closed an idle link
	}
}

// RemoteError returns the error with which a gateway of another region has refused a TCP connection.
func RemoteError(x *exchange.Exchange) problem.Error {
	code, _ := message.Named(x.Attempt.Response.Fields, "x-meshgw-error")
	return problem.Error{
		Code:   cmp.Or(problem.ParseCode(code), problem.ConnectFailure),
		Status: x.Attempt.Response.Status,
		Detail: "A gateway of another region could not connect to the upstream.",
	}
}
