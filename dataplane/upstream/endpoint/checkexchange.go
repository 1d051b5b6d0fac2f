package endpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/routetable"
)

var errNoHTTP2 = errors.New("endpoint does not speak HTTP/2")

// sendCheck sends the health check that spec describes, and returns the status of the response. A response that
// lacks the expected text is an error.
func (e *Endpoint) sendCheck(spec *routetable.HealthCheck) (status int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(spec.Timeout))
	defer cancel()
	switch {
	case spec.GRPC == nil && spec.Path == "":
		return http.StatusOK, e.checkConnection(ctx, spec)
	case spec.GRPC == nil:
		return e.exchange(ctx, spec, "GET", e.checkAddress().BasePath+spec.Path)
	case e.HTTP2 == nil:
		return 0, errNoHTTP2
	}
	return e.checkGRPC(ctx, spec)
}

// exchange sends a request over a new connection; spec may be nil.
func (e *Endpoint) exchange(
	ctx context.Context,
	spec *routetable.HealthCheck,
	method, target string,
) (status int, err error) {
	if e.HTTP2 != nil && !e.checksApart(spec) {
		return e.exchangeHTTP2(ctx, spec, method, target)
	}
	raw, err := e.checkDialer(spec)(ctx)
	if err != nil {
		return 0, err
	}
	c, err := upstream.NewCheckConn(raw, e.node.Conns)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }()
	c.Begin(e.node.Buffers)
	defer c.End()
	deadline, _ := ctx.Deadline()
	r := upstream.NewResponse(c, 0, new(upstream.ResponseMemory))
	err = r.RoundTrip(e.checkHead(spec, method, target), method == "HEAD", deadline)
	if err != nil || !needsBody(spec, r.Status) {
		return r.Status, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() }) // the body has no deadline of its own
	defer stop()
	err = expect(spec.Expect, r.Next)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return r.Status, err
}

// needsBody reports whether the result of a check depends on the body of its response; spec may be nil.
func needsBody(spec *routetable.HealthCheck, status int) bool {
	return spec != nil && spec.Expect != "" && spec.IsGood(status)
}

// exchangeHTTP2 is exchange over HTTP/2.
func (e *Endpoint) exchangeHTTP2(
	ctx context.Context,
	spec *routetable.HealthCheck,
	method, target string,
) (status int, err error) {
	c, err := e.HTTP2.Dial(ctx)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }()
	req := &http.Request{
		Method: method,
		URL:    &url.URL{Scheme: e.Scheme(), Host: e.Configured.HostPort, Opaque: target},
		Host:   e.checkHost(spec),
		Header: checkFields(spec, http.Header{"User-Agent": {checkAgent}}),
	}
	resp, err := c.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	if needsBody(spec, resp.StatusCode) {
		err = expect(spec.Expect, piecesOf(resp.Body))
	}
	return resp.StatusCode, err
}

// checkGRPC does a health check by gRPC's health protocol, for the service that spec names
// or for the whole server. It returns HTTP status 200 or 503, with the same meaning.
func (e *Endpoint) checkGRPC(ctx context.Context, spec *routetable.HealthCheck) (status int, err error) {
	pool := e.HTTP2
	scheme := e.Scheme()
	if e.checksApart(spec) {
		pool = upstream.NewHTTP2Pool(e.checkDialer(spec), e.connectTimeout, e.node.Conns, e.node.Spawn, nil)
		scheme = "http"
		if spec.TLS {
			scheme = "https"
		}
	}
	c, err := pool.Dial(ctx)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }()
	at := e.checkAddress()
	body := grpc.HealthRequest(spec.GRPC.Service)
	header := http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "User-Agent": {checkAgent}}
	req := &http.Request{
		Method:        http.MethodPost,
		URL:           &url.URL{Scheme: scheme, Host: at.HostPort, Path: at.BasePath + grpc.HealthMethod},
		Host:          e.checkHost(spec),
		Header:        checkFields(spec, header),
		Body:          io.NopCloser(bytes.NewReader(body)),
		ContentLength: int64(len(body)),
	}
	resp, err := c.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	const maxBody = 1 << 10
	response, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err != nil {
		return 0, err
	}
	if resp.StatusCode != http.StatusOK {
		return resp.StatusCode, nil
	}
	// A response without a body has the status in its header.
	code := cmp.Or(resp.Trailer.Get("Grpc-Status"), resp.Header.Get("Grpc-Status"))
	if code != "0" {
		return 0, fmt.Errorf("health check returned grpc-status %q", code)
	}
	if grpc.IsServing(response) {
		return http.StatusOK, nil
	}
	return http.StatusServiceUnavailable, nil
}
