package endpoint

import (
	"errors"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/failover"
)

// NoteError records what the error of an attempt reveals about the endpoint: the TLS alert
// by which it ended the connection, or that it uses another protocol. For the latter it
// returns a sentence for the client, after a space, else "".
func (e *Endpoint) NoteError(err error) string {
	if err != nil && dial.TLSAlert(err) != "" {
		e.health.connectivity.fail(err, true)
	}
	m, ok := errors.AsType[upstream.ProtocolMismatch](err)
	if !ok || e.Gateway != "" {
		return ""
	}
	if last := e.health.mismatch.Swap(&m); last == nil || *last != m {
		e.node.Log.Warn().
			Str("endpoint", e.Configured.URL).
			Str("reason", string(m)).
			Msg("endpoint speaks another protocol")
	}
	return " I" + string(m[1:]) + "."
}

// Status returns the state of the endpoint, with a reason for people.
func (e *Endpoint) Status(now time.Time) failover.State {
	if e.Configured.IsDrained() && e.State.OnlyNew() {
		return failover.State{} // its checks begin when it is undrained
	}
	state := e.State.State(now)
	state.Reason = e.reason(state)
	return state
}

// reason explains a state. For an endpoint in use, it says why the last connection failed,
// if it did.
func (e *Endpoint) reason(state failover.State) string {
	if state.Status != failover.Closed {
		if failover.ParseReason(state.Reason).MayBeWrongHost() {
			return state.Reason + "; if the service accepts only its own names, set health_check.host to one of them"
		}
		return e.explain(state.Reason)
	}
	if f := e.health.connectivity.fault.Load(); f != nil {
		return f.reason
	}
	return state.Reason
}

// explain adds the known cause to a reason: another protocol, or why connections fail.
func (e *Endpoint) explain(reason string) string {
	cause := ""
	if m := e.health.mismatch.Load(); m != nil {
		cause = string(*m)
	} else if f := e.health.connectivity.fault.Load(); f != nil {
		cause = f.reason
	}
	if cause == "" || strings.Contains(reason, cause) {
		return reason
	}
	return reason + ": " + cause
}
