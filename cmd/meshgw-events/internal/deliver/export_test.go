package deliver

import "net/http"

// SetTransport replaces the network, so that tests can run in virtual time.
func (d *Deliverer) SetTransport(t http.RoundTripper) { d.client.Transport = t }
