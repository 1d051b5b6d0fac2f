package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/confirm"
)

// maxSilence ends the wait for a frozen node. A working node waits only a few seconds for the other nodes.
const maxSilence = 30 * time.Second

// silenceLimit ends a call when the node has sent nothing for maxSilence. A call that asks the node to wait gets the
// time of that wait in addition.
type silenceLimit struct {
	next http.RoundTripper

	gaveUp atomic.Pointer[time.Time] // when the last call was ended; nil if none was
}

// sameAttempt is how long further calls fail at once after a call was ended. Some commands go on when an optional call
// fails, and would otherwise wait again for each call.
const sameAttempt = 500 * time.Millisecond

// RoundTrip implements http.RoundTripper.
func (s *silenceLimit) RoundTrip(r *http.Request) (*http.Response, error) {
	if at := s.gaveUp.Load(); at != nil && time.Since(*at) < sameAttempt {
		return nil, fmt.Errorf("no response within %v", maxSilence)
	}
	limit := maxSilence + requestedWait(r)
	ctx, cancel := context.WithCancelCause(r.Context())
	timer := time.AfterFunc(limit, func() {
		s.gaveUp.Store(new(time.Now()))
		if r.Method == http.MethodGet {
			cancel(fmt.Errorf("no response within %v", limit))
		} else {
			cancel(fmt.Errorf("no response within %v; the node may still carry out the request", limit))
		}
	})
	body := &watchedBody{
		progress: func() { timer.Reset(limit) },
		end:      func() { timer.Stop(); cancel(nil) },
	}
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { body.progress() }}
	resp, err := s.next.RoundTrip(r.WithContext(httptrace.WithClientTrace(ctx, trace)))
	if err != nil {
		body.end()
		return nil, err
	}
	body.ReadCloser = resp.Body
	resp.Body = body
	return resp, nil
}

// requestedWait returns how long r asks the node to wait for other nodes, or to work in silence.
func requestedWait(r *http.Request) time.Duration {
	if strings.HasSuffix(r.URL.Path, "/enrollment/revoke") {
		// The node replaces the keys of all nodes step by step, and then waits until gossip finds the revoked node failed.
		return admincalls.MaxWait
	}
	if strings.HasSuffix(r.URL.Path, "/v1/backup") {
		return admincalls.MaxWait // the node checks all its data first, and may be saving another backup
	}
	query := r.URL.Query()
	asked := api.PurgeRequest{Wait: query.Get("wait"), Timeout: query.Get("timeout")}
	if strings.HasSuffix(r.URL.Path, "/cache/purge") { // the only call that has these options in its body
		if body, err := r.GetBody(); err == nil {
			_ = json.NewDecoder(body).Decode(&asked) // the client has just encoded it
		}
	}
	if asked.Wait == "" {
		return 0
	}
	timeout, _ := time.ParseDuration(asked.Timeout) // zero if there is none
	return cmp.Or(max(0, timeout), confirm.DefaultTimeout)
}

// watchedBody calls progress before each read, and end when it is closed.
type watchedBody struct {
	io.ReadCloser
	progress, end func()
}

// Read implements io.Reader.
func (b *watchedBody) Read(p []byte) (int, error) {
	b.progress()
	return b.ReadCloser.Read(p)
}

// Close implements io.Closer.
func (b *watchedBody) Close() error {
	defer b.end()
	return b.ReadCloser.Close()
}
