package endpoint

import (
	"net/http"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// Renew reports whether an endpoint that is being started takes requests: whether it passes its health check or, if spec is
// nil, accepts a connection. Then nothing that was known of it before counts any more.
func (e *Endpoint) Renew(spec *routetable.HealthCheck) bool {
	if !e.isStarted(spec) {
		return false
	}
	h := e.health
	h.mu.Lock()
	h.check, h.evaluation = failover.Check{}, Evaluation{}
	h.mu.Unlock()
	e.State.Renew(time.Now())
	return true
}

func (e *Endpoint) isStarted(spec *routetable.HealthCheck) bool {
	if spec != nil {
		status, err := e.sendCheck(spec)
		return err == nil && spec.IsGood(status) && (spec.GRPC == nil || status == http.StatusOK)
	}
	return e.acceptsConn(time.Second)
}
