package certificates

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

const (
	// contactTimeout limits the wait for the CA's first answer to an order.
	contactTimeout = 30 * time.Second
	// probeInterval is how often a node that cannot reach the CA tries again.
	probeInterval = 15 * time.Second
)

var errSilent = fmt.Errorf("the CA has not answered within %v", contactTimeout)

// unreachedError is the error of an order during which the CA has not answered at all.
type unreachedError struct{ error }

func (e unreachedError) Unwrap() error { return e.error }

// contact notes whether the CA answers. An error page of a proxy or a firewall is not an answer.
type contact struct {
	http.RoundTripper

	isTried, isAnswered atomic.Bool
}

// RoundTrip implements http.RoundTripper.
func (c *contact) RoundTrip(request *http.Request) (*http.Response, error) {
	c.isTried.Store(true)
	response, err := c.RoundTripper.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	_, asksToWait := pauseOf(response)
	if response.StatusCode/100 == 2 || asksToWait || hasMediaType(response, "application/problem+json") {
		c.isAnswered.Store(true)
	}
	return response, nil
}

// watch returns a context that ends if the CA does not answer in time. The caller has to call finish with its error,
// which is returned as an unreachedError if the CA has never answered.
func (c *contact) watch(parent context.Context) (ctx context.Context, finish func(error) error) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(contactTimeout, func() {
		if !c.isAnswered.Load() {
			cancel(errSilent)
		}
	})
	return ctx, func(err error) error {
		defer cancel(nil)
		timer.Stop()
		switch {
		case err == nil || parent.Err() != nil:
			return err
		case errors.Is(context.Cause(ctx), errSilent):
			return unreachedError{errSilent}
		case c.isTried.Load() && !c.isAnswered.Load():
			return unreachedError{err}
		}
		return err
	}
}

// reportUnreachable has other nodes take over this node's names, until probeAuthority reaches the CA again.
func (a *Automatic) reportUnreachable(why string) {
	if a.unreachable.CompareAndSwap(nil, &why) {
		a.log.Warn().
			Str("reason", why).
			Msg("this node cannot reach the CA, so it leaves its certificates to nodes that can")
	}
}

// probeAuthority takes the report of reportUnreachable back when the CA answers. It returns when ctx ends.
func (a *Automatic) probeAuthority(ctx context.Context) {
	loop.Every(ctx, probeInterval, func(time.Time) {
		if a.unreachable.Load() == nil || !a.authority.answers(ctx) {
			return
		}
		a.unreachable.Store(nil)
		a.store.RetryUnreached(a.self)
		a.recordsChanged()
		a.log.Info().Msg("this node reaches the CA again")
	})
}

// answers reports whether the CA hands out a nonce, with which every order begins.
func (a *authority) answers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeInterval)
	defer cancel()
	client, _ := a.client()
	directory, err := client.GetDirectory(ctx)
	if err != nil {
		return false
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, directory.NewNonce, http.NoBody)
	if err != nil {
		return false
	}
	request.Header.Set("User-Agent", a.userAgent)
	response, err := client.HTTPClient.Do(request)
	if err != nil {
		return false
	}
	_ = response.Body.Close()
	return response.StatusCode/100 == 2
}
