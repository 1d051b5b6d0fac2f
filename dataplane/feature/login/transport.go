package login

import (
	"net/http"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

const (
	maxResponse = 1 << 20     // bytes of a provider's response
	keySetPause = time.Second // between two fetches of signing keys, which any forged token can cause
)

// newHTTPClient returns the client for the calls to a provider.
func newHTTPClient(transport http.RoundTripper) *http.Client {
	return &http.Client{Transport: sizeLimited{transport}, Timeout: providerTimeout, CheckRedirect: checkRedirect}
}

// checkRedirect follows no redirect that could take credentials elsewhere, or that leaves HTTPS.
func checkRedirect(to *http.Request, via []*http.Request) error {
	first := via[0]
	mayHaveCredentials := first.Method != http.MethodGet || first.Header.Get("Authorization") != ""
	leavesHTTPS := first.URL.Scheme == "https" && to.URL.Scheme != "https"
	if len(via) > 3 || mayHaveCredentials || leavesHTTPS {
		return http.ErrUseLastResponse
	}
	return nil
}

// sizeLimited limits the size of responses, which go-oidc reads as a whole.
type sizeLimited struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (b sizeLimited) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := b.RoundTripper.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponse)
	}
	return response, err
}

// paced keeps keySetPause between requests. A key set makes only one request at a time.
type paced struct {
	http.RoundTripper
	mu   sync.Mutex
	next time.Time
}

// RoundTrip implements http.RoundTripper.
func (p *paced) RoundTrip(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	wait := max(0, time.Until(p.next))
	p.next = time.Now().Add(wait + keySetPause)
	p.mu.Unlock()
	if wait > 0 && !loop.Pause(r.Context(), wait) {
		return nil, r.Context().Err()
	}
	return p.RoundTripper.RoundTrip(r)
}
