package api

import (
	"context"
	"time"
)

// ImportCertificatesRequest has existing certificates that the mesh is to serve and renew.
type ImportCertificatesRequest struct {
	Certificates []CertificateWithKey `json:"certificates"` // At most 1,000 certificates.
}

// CertificateWithKey is a certificate with its private key.
type CertificateWithKey struct {
	Chain string `json:"chain"` // The certificate and its intermediate certificates, as PEM.
	Key   string `json:"key"`   // The private key, as PEM.
}

// Values of ImportedCertificate.Result.
const (
	ImportDone    = "imported"
	ImportKept    = "kept"
	ImportInvalid = "invalid"
	ImportUnused  = "unused"
)

// ImportedCertificate is the result of an import for one name.
type ImportedCertificate struct {
	Name   string    `json:"name"`   // The host name.
	Result string    `json:"result"` // One of `imported`, `kept` (the mesh has a certificate that lasts at least as long), `invalid` (the certificate has expired or is not valid yet) and `unused` (neither a route nor `--tls` gets certificates for the name).
	Until  time.Time `json:"until"`  // When the offered certificate expires.
}

// ImportCertificates stores existing certificates on all nodes. It returns a result for each name, ordered by name.
func (c *Client) ImportCertificates(
	ctx context.Context,
	certificates []CertificateWithKey,
) ([]ImportedCertificate, error) {
	request := ImportCertificatesRequest{Certificates: certificates}
	return post[[]ImportedCertificate](ctx, c, "/v1/certificates/import", request)
}
