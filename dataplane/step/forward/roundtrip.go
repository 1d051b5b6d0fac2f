package forward

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
)

// upstreamExchange is one exchange with x.Attempt.Endpoint over HTTP/1.1 or HTTP/2, in the order of its steps. A timeout
// counts from a time, which connections take as it is; 0 = none.
type upstreamExchange interface {
	// connect gets a connection. The error may be an endpoint.OtherReachedError.
	connect(fw *Forwarder, begun time.Time, timeout time.Duration) error

	// send sends the head in x.Scratch.Request, and a body that is buffered.
	send(fw *Forwarder, begun time.Time, timeout time.Duration) error

	// sendBody begins to send x.Body, concurrently with the response. responded says that the response has begun.
	sendBody(fw *Forwarder, responded bool) error

	// setReadTimeout sets how long readHead may take. While x.Body is sent, it has a timeout of its own.
	setReadTimeout(from time.Time, timeout time.Duration) error

	// readHead reads the next response head into x.Attempt.Response. Interim responses may precede the final one.
	readHead() error

	// hasEnded reports whether the whole response has arrived with its head.
	hasEnded() bool

	// checkConn is called while the response is late. The exchange fails if nothing that is sent arrives any more.
	checkConn() error

	// mayResend reports, after a step has failed with err, whether the endpoint was only closing the connection, and may
	// get the request again over another one. That is not a failure. times is how often it was so in this attempt.
	mayResend(err error, begun time.Time, times int) bool
}

// newExchange returns an exchange with e by the protocol that e speaks.
func newExchange(x *exchange.Exchange, e *endpoint.Endpoint) upstreamExchange {
	if e.HTTP2 != nil && x.Upgrade == nil {
		return &http2Exchange{x: x}
	}
	return http1Exchange{x}
}

// roundTrip sends the request to e and reads the response head.
func (fw *Forwarder) roundTrip(x *exchange.Exchange, e *endpoint.Endpoint, begun time.Time) record {
	if x.Upgrade != nil {
		if r, done := fw.roundTripUpgrade(x, e, begun); done {
			return r
		}
	}
	timeout := x.HeadTimeout(begun)
	fw.Headers.BuildRequest(x, e)
	if withheldBodyOf(x) != nil {
		addExpect(x.Scratch)
	}
	for resent := 0; ; {
		c := newExchange(x, e)
		if err := c.connect(fw, begun, timeout); err != nil {
			if fw.mayRedial(x, err, &begun, &timeout) {
				continue
			}
			return fw.connectFailure(x, e, err, begun, timeout)
		}
		if conn := x.Attempt.Conn; conn != nil && conn.IsNew() && x.Body != nil && isWithdrawn(x) {
			return notSent.because(exchange.ClientClosed())
		}
		err := fw.exchangeHeads(x, c, begun, timeout)
		switch {
		case err == nil && x.Attempt.UploadError() != nil:
			// The endpoint has responded to a body that this node broke off, so the client gets the reason for that.
			return brokenOff.because(*x.Attempt.UploadError())
		case err == nil && hasIgnoredBody(x):
			return fw.ignoredBodyFailure(x)
		case err == nil && refusesGRPCOverHTTP1(x):
			return grpcRefusal(x)
		case err == nil:
			return fw.responseRecord(x)
		case errors.Is(err, errBodyWithheld):
			if !fw.awaitWithheldBody(x) {
				return brokenOff.because(*problem.Invalid(408, "The request body did not arrive in time."))
			}
			begun = time.Now()
			timeout = x.HeadTimeout(begun)
		case !x.Disconnect.HasClosed() && c.mayResend(err, begun, resent):
			resent++
			fw.closeUpstream(x)
			rewindBody(x)
		default:
			fw.noteReuseFailure(x, err, begun)
			return fw.exchangeFailure(x, err)
		}
	}
}

// mayRedial reports whether the timeout to connect passed while this process was paused. Then it
// starts the timeouts again.
func (fw *Forwarder) mayRedial(x *exchange.Exchange, err error, begun *time.Time, timeout *time.Duration) bool {
	if !errors.Is(err, context.DeadlineExceeded) || !fw.Pauses.Since(*begun) {
		return false
	}
	fw.excusePauses(x)
	*begun = time.Now()
	*timeout = x.HeadTimeout(*begun)
	return x.Attempt.Timeout <= 0 || x.Attempt.Timeout > time.Since(x.Start)
}

// exchangeHeads sends the request over a connection, and waits for the head of the final response. A small body is sent
// with the head, a streamed one concurrently with the response, which may begin early.
func (fw *Forwarder) exchangeHeads(
	x *exchange.Exchange,
	c upstreamExchange,
	begun time.Time,
	timeout time.Duration,
) error {
	if err := c.send(fw, begun, timeout); err != nil {
		return err
	}
	defer claimWorker(x).Withdraw()
	if x.Body != nil {
		responded, err := fw.awaitContinue(x, c, timeout)
		if err != nil || (responded && !wantsBody(x, c.hasEnded())) {
			return err
		}
		if err = c.sendBody(fw, responded); err != nil || responded {
			return err
		}
	}
	return fw.awaitResponse(x, c, begun, timeout)
}

// claimWorker has the pool give way if the first request of a new HTTP/1.1 connection takes longer than usual. The result
// is nil for any other request.
func claimWorker(x *exchange.Exchange) *upstream.Claim {
	a := &x.Attempt
	if a.Conn == nil || !a.Conn.IsNew() || a.Endpoint.Gateway != "" || mayBeLongPoll(x) {
		return nil
	}
	return a.Endpoint.Pool.GiveWayAfter(x.Target.Latency.Usual().P50)
}

// awaitResponse waits for the head of the final response, and forwards interim ones before it.
func (fw *Forwarder) awaitResponse(
	x *exchange.Exchange,
	c upstreamExchange,
	begun time.Time,
	timeout time.Duration,
) error {
	r := &x.Attempt.Response
	for interim, late := 0, false; ; {
		err := fw.awaitHead(x, c, begun, timeout)
		if err == nil {
			hideCredential(x)
		}
		switch {
		case err != nil:
			if late || !errors.Is(err, os.ErrDeadlineExceeded) || !fw.Pauses.Since(begun) {
				return err
			}
			// It may have arrived while this process was paused.
			late = true
			begun = time.Now()
			timeout = stallCheckInterval
			if err := c.setReadTimeout(begun, timeout); err != nil {
				return err
			}
		case r.Status == 101:
			return checkUpgrade(x)
		case r.Status >= 200:
			if x.Attempt.Upload != nil {
				x.Attempt.Upload.SetResponseBegan()
			}
			return nil
		case r.Status == 102:
			x.Downstream.Inform(r.Status, r.Fields)
			fw.excusePauses(x)
			begun = time.Now()
			late = false
			if timeout, err = restartTimeout(x, c, begun); err != nil {
				return err
			}
		case interim == upstream.MaxInterimResponses:
			return message.ErrResponse
		default:
			interim++
			if r.Status != 100 { // the Downstream has sent 100 Continue itself
				x.Downstream.Inform(r.Status, r.Fields)
			}
		}
	}
}

// hideCredential removes the headers of the response in which the endpoint repeats its credential. Some servers do that
// in redirects.
func hideCredential(x *exchange.Exchange) {
	if c := x.Attempt.Endpoint.Credential; c != nil {
		x.Attempt.Response.Fields = slices.DeleteFunc(x.Attempt.Response.Fields, c.IsRevealedBy)
	}
}

// restartTimeout starts the response timeout again after 102 Processing, and returns it. Only a request
// timeout that the route file sets keeps running.
func restartTimeout(x *exchange.Exchange, c upstreamExchange, now time.Time) (time.Duration, error) {
	timeouts := &x.Target.Timeouts
	if x.Attempt.Timeout > 0 && !timeouts.HasRequest && !x.MayStaySilent() {
		x.Attempt.Timeout = now.Sub(x.Start) + timeouts.Request
	}
	// awaitHead leaves this timeout to the upload.
	if x.Body != nil && x.Attempt.HTTP2 == nil && !x.Attempt.IsSendingBody() {
		return x.AttemptTimeout(), c.setReadTimeout(now, x.AttemptTimeout())
	}
	return x.HeadTimeout(now), nil
}

// excusePauses extends the request timeout by the time for which this process has been paused during the
// request. The deadline of a gRPC call belongs to the client, and stays.
func (fw *Forwarder) excusePauses(x *exchange.Exchange) {
	if a := &x.Attempt; a.Timeout > 0 && !x.MayStaySilent() {
		paused := fw.Pauses.Excused(x.Start)
		a.Timeout += max(0, paused-a.Paused)
		a.Paused = max(paused, a.Paused)
	}
}
