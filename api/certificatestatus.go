package api

import (
	"context"
	"net/url"
	"time"
)

// Values of CertificateStatus.State.
const (
	NameValid   = "valid"
	NameWaiting = "waiting"
	NameFailed  = "failed"
	NameRefused = "refused"
)

// CertificateStatus is the state of the ACME certificate of one name, with the result of the last request to the CA.
type CertificateStatus struct {
	Name        string    `json:"name"`                  // The host name, or the wildcard whose certificate covers it.
	State       string    `json:"state"`                 // One of `valid`, `waiting` (there is no certificate yet), `failed` (the last request has failed) and `refused` (the application has refused the renewal).
	OnDemand    bool      `json:"on_demand,omitempty"`   // True if a `tls_ask` URL decides about the name.
	Until       time.Time `json:"until,omitzero"`        // When the certificate expires. It is absent if there is no valid certificate.
	Node        string    `json:"node,omitempty"`        // The node that requests the certificate. It is absent if no node does.
	Ordering    bool      `json:"ordering,omitempty"`    // True while a request is in progress.
	Problem     string    `json:"problem,omitempty"`     // Why the last request has failed, or why the next request has to wait.
	LastAttempt time.Time `json:"last_attempt,omitzero"` // When the last request began.
	NextAttempt time.Time `json:"next_attempt,omitzero"` // When the next request or the renewal begins at the earliest. It is absent while a request is in progress, and if only a handshake or a retry causes another request.
}

// RetryCertificateRequest names the certificate to request now.
type RetryCertificateRequest struct {
	Name string `json:"name"` // The host name.
}

// CertificateStatus returns the state of the ACME certificate of a name.
func (c *Client) CertificateStatus(ctx context.Context, name string) (CertificateStatus, error) {
	return get[CertificateStatus](ctx, c, "/v1/certificates/names/"+url.PathEscape(name), nil)
}

// RetryCertificate ends the wait after a failed request for a name. It does not wait for the result.
func (c *Client) RetryCertificate(ctx context.Context, name string) (CertificateStatus, error) {
	return post[CertificateStatus](ctx, c, "/v1/certificates/retry", RetryCertificateRequest{Name: name})
}
