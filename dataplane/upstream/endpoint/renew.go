package endpoint

import (
	"context"
	"errors"
	"net/http"
	"os"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// Renew reports whether an endpoint that is being started takes requests, as IsStarted does. If it does, nothing
// that was known of it before counts any more. An endpoint with a health check gets no requests until it passes.
func (e *Endpoint) Renew(spec *routetable.HealthCheck) bool {
	h := e.health
	h.mu.Lock()
	h.check = failover.Check{}
	h.evaluation = Evaluation{}
	h.mu.Unlock()
	if spec != nil && !e.Configured.SkipCheck {
		e.State.AwaitFirstCheck(time.Now()) // another endpoint may open the gate before this probe has failed
	}
	if !e.IsStarted(spec) {
		return false
	}
	e.State.Renew(time.Now())
	return true
}

// IsStarted reports whether the endpoint passes its health check. Without a check, or if the check only connects to
// the endpoint's own port, it reports whether the endpoint accepts a connection and keeps it open.
func (e *Endpoint) IsStarted(spec *routetable.HealthCheck) bool {
	onlyConnects := spec != nil && spec.Path == "" && spec.GRPC == nil && !e.checksApart(spec)
	if spec != nil && !e.Configured.SkipCheck && !onlyConnects {
		status, err := e.sendCheck(spec)
		if err != nil || !spec.IsGood(status) {
			return false
		}
		return spec.GRPC == nil || status == http.StatusOK
	}
	return e.keepsConn()
}

// forwarderCloses is how long a port forwarder such as docker-proxy may need to close a connection for which it
// has no service.
const forwarderCloses = 50 * time.Millisecond

func (e *Endpoint) keepsConn() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := e.Pool.Dial(ctx)
	if err != nil {
		return false
	}
	defer func() { _ = c.Close() }()
	if err = c.SetReadDeadline(time.Now().Add(forwarderCloses + e.usualTime())); err == nil {
		_, err = c.Read(make([]byte, 1)) // a server of HTTP/2 speaks first
	}
	return err == nil || errors.Is(err, os.ErrDeadlineExceeded)
}
