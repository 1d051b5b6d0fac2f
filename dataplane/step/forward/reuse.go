package forward

import (
	"errors"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

// noteReuseFailure records the error of an attempt if the endpoint seems to have closed a reused connection while the
// request was on its way. If that happens repeatedly, it logs the keys that help.
func (fw *Forwarder) noteReuseFailure(x *exchange.Exchange, err error, begun time.Time) {
	a := &x.Attempt
	now := time.Now()
	switch {
	case a.Conn == nil, !a.Conn.ClosedWhileIdle(), a.Endpoint.Gateway != "", a.Endpoint.HTTP2 != nil:
		return
	case !isEOF(err) && !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE):
		return
	case x.Disconnect.HasClosed(), now.Sub(begun) >= lateAfter: // by then, the endpoint has worked on the request
		return
	}
	if u := x.Target.Upstream; u.Shared.ReuseFailures.Add(begun, now) {
		fw.Log.Warn().Str("upstream", u.Name).Str("endpoint", a.Endpoint.Configured.URL).
			Msg("requests fail because the endpoint closes reused connections without notice: " +
				"set the upstream's keepalive.enabled to false, or its keepalive.idle_timeout below the server's timeout")
	}
}
