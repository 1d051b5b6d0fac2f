package endpoint

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/failover"
)

// StartProbe finds out in the background whether the endpoint can be reached, unless a probe is already running.
// A service gets no request: the probe only opens a connection.
func (e *Endpoint) StartProbe() {
	if !e.health.probing.CompareAndSwap(false, true) {
		return
	}
	e.node.Spawn(func() {
		defer e.health.probing.Store(false)
		begun := time.Now()
		probe := e.probeConnection
		if e.Gateway != "" {
			probe = e.probeGateway
		}
		outcome := probe()
		e.State.ProbeDone(time.Now(), e.node.AdjustForPause(outcome, begun))
	})
}

// probeConnection opens a connection as a request would, including the handshakes of TLS and HTTP/2, and closes it.
func (e *Endpoint) probeConnection() failover.OutcomeKind {
	ctx, cancel := context.WithTimeout(context.Background(), defaultTimeout)
	defer cancel()
	var c interface{ Close() error }
	var err error
	if e.HTTP2 != nil {
		c, err = e.HTTP2.Dial(ctx)
	} else {
		c, err = e.dialProbe(ctx)
	}
	if err != nil {
		e.NoteError(err)
		return ConnectOutcome(err)
	}
	_ = c.Close()
	return failover.OK
}

// tlsVerdictWait is how long a probe waits for an endpoint that does not react to the end of a TLS connection.
const tlsVerdictWait = time.Second

// withTLSVerdict returns a dialer that also fails if the endpoint rejects the client certificate, or demands one. In
// TLS 1.3 that alert arrives after the client has completed the handshake. The dialer therefore ends its side of the
// connection, to which the endpoint responds by closing the connection if it has accepted the handshake.
func withTLSVerdict(connect upstream.Dialer) upstream.Dialer {
	return func(ctx context.Context) (net.Conn, error) {
		c, err := connect(ctx)
		secure, ok := c.(*tls.Conn)
		if err != nil || !ok || secure.ConnectionState().Version < tls.VersionTLS13 {
			return c, err
		}
		wait := tlsVerdictWait
		if deadline, ok := ctx.Deadline(); ok {
			wait = min(wait, time.Until(deadline))
		}
		// Errors are ignored, because the alert may have arrived before them.
		_ = secure.CloseWrite()
		_ = secure.SetReadDeadline(time.Now().Add(wait))
		if _, err = secure.Read(make([]byte, 1)); dial.TLSAlert(err) != "" {
			_ = c.Close()
			return nil, err
		}
		return c, nil
	}
}

// probeGateway sends "OPTIONS *" over the link to a gateway of another region. The gateway answers it itself, so any
// response shows that its process runs.
func (e *Endpoint) probeGateway() failover.OutcomeKind {
	ctx, cancel := context.WithTimeout(context.Background(), e.State.ProbeTimeout()+e.usualTime())
	defer cancel()
	_, err := e.exchange(ctx, nil, "OPTIONS", "*")
	if err == nil {
		return failover.OK
	}
	e.NoteError(err)
	if late, ok := errors.AsType[net.Error](err); ok && late.Timeout() {
		return failover.TimedOut
	}
	return ConnectOutcome(err)
}
