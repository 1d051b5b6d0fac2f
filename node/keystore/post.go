package keystore

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"time"
)

// Caller makes calls to URLs of the route table. Like key sets, they may not be at a blocked address, whatever name has it.
type Caller struct{ fetcher *fetcher }

// NewCaller returns a Caller that calls no address for which blocked returns true.
func NewCaller(blocked func(netip.AddrPort) bool) *Caller { return &Caller{newFetcher(blocked)} }

// NewTransport returns a transport that reaches no address for which blocked returns true. It uses the proxy of the
// environment, and reuses its connections.
func NewTransport(blocked func(netip.AddrPort) bool) http.RoundTripper {
	return NewTransportWithCAs(blocked, nil)
}

// NewTransportWithCAs is like NewTransport, but trusts only the CAs in roots. If roots is nil, it trusts the system's CAs.
func NewTransportWithCAs(blocked func(netip.AddrPort) bool, roots *x509.CertPool) http.RoundTripper {
	f := newFetcher(blocked).trusting(roots)
	for _, way := range []http.RoundTripper{f.direct, f.proxied} {
		t := way.(*http.Transport)
		// Some servers close an idle connection after five seconds, and a POST that meets the close is not repeated.
		t.DisableKeepAlives = false
		t.IdleConnTimeout = 3 * time.Second
		t.MaxIdleConnsPerHost = 64
	}
	return byProxy{f}
}

// Post sends an empty POST request. Any status but 2xx is an error. It follows no redirect.
func (c *Caller) Post(ctx context.Context, address string) error {
	to, err := url.Parse(address)
	if err != nil {
		return errors.New("the URL is malformed")
	}
	client := &http.Client{
		Transport:     c.fetcher.direct,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	if c.fetcher.hasProxy(to) {
		client.Transport = byProxy{c.fetcher}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, http.NoBody)
	if err != nil {
		return errors.New("the URL is malformed")
	}
	response, err := client.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // without the URL, which may have a secret
	}
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	// Only the status matters, so the body is discarded.
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, maxResponseHeader))
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	return nil
}
