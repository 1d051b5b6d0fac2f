package endpoint

import (
	"context"
	"errors"
	"net"
	"time"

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
		begun, probe := time.Now(), e.probeConnection
		if e.Gateway != "" {
			probe = e.probeGateway
		}
		outcome := probe()
		e.State.ProbeDone(time.Now(), e.node.AdjustForPause(outcome, begun))
	})
}

// probeConnection opens a connection as a request would, including the handshakes of TLS and HTTP/2, and closes it.
func (e *Endpoint) probeConnection() failover.Kind {
	ctx, cancel := context.WithTimeout(context.Background(), defaultTimeout)
	defer cancel()
	var c interface{ Close() error }
	var err error
	if e.HTTP2 != nil {
		c, err = e.HTTP2.Dial(ctx)
	} else {
		c, err = e.Pool.Dial(ctx)
	}
	if err != nil {
		e.NoteError(err)
		return ConnectOutcome(err)
	}
	_ = c.Close()
	return failover.OK
}

// probeGateway sends "OPTIONS *" over the link to a gateway of another region. The gateway answers it itself, so any
// response shows that its process runs.
func (e *Endpoint) probeGateway() failover.Kind {
	ctx, cancel := context.WithTimeout(context.Background(), e.State.ProbeTimeout()+e.health.connectivity.usualTime())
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
