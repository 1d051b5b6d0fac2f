package keystore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"sync"
	"time"
)

// headStart is how long the proxy has to answer before the issuer is asked directly, too. Some proxies
// take a minute to say that they can't reach a server of the own network.
const headStart = 2 * time.Second

// lookupTimeout is for addresses that only decide whether to ask the proxy. In some networks a question
// for a name outside has no answer at all.
const lookupTimeout = time.Second

var errNotByProxy = errors.New("it is not asked for names without an allowed address here")

// byProxy sends requests to the proxy of the environment.
type byProxy struct{ *fetcher }

// RoundTrip implements http.RoundTripper. It decides anew after each redirect.
func (b byProxy) RoundTrip(r *http.Request) (*http.Response, error) {
	switch {
	case !b.hasProxy(r.URL):
		return b.direct.RoundTrip(r)
	case !b.mayAskProxy(r.Context(), r.URL):
		return nil, errNotByProxy
	}
	return b.proxied.RoundTrip(r)
}

// hasProxy reports whether the environment has a proxy for a URL.
func (f *fetcher) hasProxy(to *url.URL) bool {
	proxy, err := f.proxy(to)
	return err == nil && proxy != nil
}

// mayAskProxy reports whether the proxy may be asked for a URL. It looks up names itself, so not for what
// has a blocked address here. If a name has no address here, as in networks where only the proxy knows
// those outside, the certificate has to prove who answers: no service at a blocked address has one for
// that name. Plain HTTP proves nothing.
func (f *fetcher) mayAskProxy(ctx context.Context, to *url.URL) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addresses, err := f.lookup(ctx, "ip", to.Hostname())
	if err != nil {
		return to.Scheme == "https"
	}
	port := map[string]uint16{"http": 80, "https": 443}[to.Scheme]
	if given, err := strconv.ParseUint(to.Port(), 10, 16); err == nil {
		port = uint16(given)
	}
	for _, address := range addresses {
		if f.blocked(netip.AddrPortFrom(address.Unmap(), port)) {
			return false
		}
	}
	return true
}

// getByProxy asks the proxy for a key set. If that fails or takes long, the issuer is asked directly:
// it may be in a network that the proxy does not reach.
func (f *fetcher) getByProxy(ctx context.Context, address string) ([]byte, error) {
	type answer struct {
		data []byte
		err  error
	}
	answers := make(chan answer, 2)
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ask := func(how string, way http.RoundTripper) {
		asking.Go(func() {
			data, err := get(ctx, way, address)
			if err != nil {
				err = fmt.Errorf("%s: %w", how, err)
			}
			answers <- answer{data, err}
		})
	}
	ask("through the proxy", byProxy{f})
	select {
	case first := <-answers:
		if first.err == nil {
			return first.data, nil
		}
		answers <- first
	case <-time.After(headStart):
	}
	ask("directly", f.direct)
	first := <-answers
	if first.err == nil {
		return first.data, nil
	}
	second := <-answers
	if second.err != nil {
		return nil, fmt.Errorf("%w; %w", first.err, second.err)
	}
	return second.data, nil
}
