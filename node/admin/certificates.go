package admin

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// CertificateReplacer is implemented by a Node that gets certificates by ACME. Errors are *api.Problem.
type CertificateReplacer interface {
	// ReplaceCertificates has all certificates ordered anew with another account. It blocks until the
	// authority has answered, or ctx ends.
	ReplaceCertificates(ctx context.Context) (api.Replacement, error)
	// Replacement returns how far that is.
	Replacement() (api.Replacement, error)
}

// CertificateLister is implemented by a Node that can list the certificates of its HTTPS listeners.
type CertificateLister interface {
	ServedCertificates() []api.ServedCertificate
}

// certificateForgetter is implemented by a Node that can delete an ACME certificate.
type certificateForgetter = admincalls.CertificateForgetter

// certificateKeeper is implemented by a Node that can show, retry and import ACME certificates.
type certificateKeeper = admincalls.CertificateKeeper

func (s *Server) certificateCalls() []admincalls.Call {
	const (
		unknown = "The mesh has no certificate and no request for the name."
		noACME  = "This node gets no certificates by ACME."
	)
	return admincalls.Group("Keys and certificates", []admincalls.Call{
		{
			Pattern: "POST /v1/certificates/replacement", ID: "replaceCertificates",
			Roles: admincalls.Write,
			Needs: datastate.Damaged,
			About: "Replace all ACME certificates and the ACME account after a compromise. If a replacement is in " +
				"progress, nothing changes.",
			Result: api.Replacement{},
			Statuses: admincalls.Statuses{
				409: "This node gets no certificates by ACME, or another node does not support the call.",
				502: "The CA did not create a new account.",
				507: admincalls.DiskFull,
			},
			Handle: on(s.node, func(n CertificateReplacer, r *request) (any, error) {
				return n.ReplaceCertificates(r.Context())
			}),
		},
		{
			Pattern: "POST /v1/certificates/forget",
			ID:      "forgetCertificate",
			Roles:   admincalls.Write,
			Needs:   datastate.Incomplete,
			About:   "Delete a certificate that was obtained on demand, on all nodes. The certificate is not revoked.",
			Body:    api.ForgetCertificateRequest{},
			Result:  api.ForgottenCertificate{},
			Statuses: admincalls.Statuses{
				404: unknown,
				409: "This node gets no certificates by ACME, or a route or `--tls` lists the name.",
				507: admincalls.DiskFull,
			},
			Handle: onBody(
				s.node,
				func(n certificateForgetter, _ *request, ask api.ForgetCertificateRequest) (any, error) {
					return n.ForgetCertificate(ask.Name)
				},
			),
		},
		{
			Pattern: "GET /v1/certificates/names/{name}",
			ID:      "getCertificateStatus",
			Roles:   admincalls.Readers,
			Needs:   datastate.Incomplete,
			About:   "Get the state of the ACME certificate of one name, with the last error and the time of the next attempt.",
			Params:  []admincalls.Param{admincalls.Path("name", "The host name.")},
			Result:  api.CertificateStatus{},
			Statuses: admincalls.Statuses{
				404: unknown,
				409: "This node gets no certificates by ACME, or has a certificate for the name from a file.",
			},
			Handle: on(s.node, func(n certificateKeeper, r *request) (any, error) {
				return n.CertificateStatus(r.PathValue("name"))
			}),
		},
		{
			Pattern: "POST /v1/certificates/retry", ID: "retryCertificate", Roles: admincalls.Write,
			Needs: datastate.Damaged,
			About: "Request the certificate of one name again now, unless a rate limit is reached. The call does " +
				"not wait for the CA.",
			Body: api.RetryCertificateRequest{}, Result: api.CertificateStatus{},
			Statuses: admincalls.Statuses{
				404: "Neither a route nor `--tls` gets a certificate for the name.",
				409: "This node gets no certificates by ACME, the application does not allow the name, or the mesh " +
					"has no room for it.",
				502: "The `tls_ask` URL did not answer.",
			},
			Handle: onBody(s.node, func(n certificateKeeper, r *request, ask api.RetryCertificateRequest) (any, error) {
				return n.RetryCertificate(r.Context(), ask.Name)
			}),
		},
		{
			Pattern: "POST /v1/certificates/import",
			ID:      "importCertificates",
			Roles:   admincalls.Write,
			Needs:   datastate.Damaged,
			About:   "Store existing certificates with their keys on all nodes. The mesh serves them, and renews them by ACME.",
			Body:    api.ImportCertificatesRequest{},
			Result:  []api.ImportedCertificate{},
			Statuses: admincalls.Statuses{
				409: noACME,
				422: "A certificate or key is damaged, or there are too many. Nothing was imported.",
				507: admincalls.DiskFull,
			},
			Handle: onBody(
				s.node,
				func(n certificateKeeper, _ *request, ask api.ImportCertificatesRequest) (any, error) {
					return n.ImportCertificates(ask.Certificates)
				},
			),
		},
		{
			Pattern: "GET /v1/certificates", ID: "listCertificates", Roles: admincalls.Readers,
			Needs:  datastate.Incomplete,
			About:  "List the certificates that this node presents to clients, ordered by when they expire.",
			Result: []api.ServedCertificate{},
			Handle: show(s.node, CertificateLister.ServedCertificates),
		},
		{
			Pattern: "GET /v1/certificates/replacement", ID: "getCertificateReplacement",
			Roles:    admincalls.Readers,
			Needs:    datastate.Incomplete,
			About:    "Get the progress of the last replacement of certificates.",
			Result:   api.Replacement{},
			Statuses: admincalls.Statuses{409: noACME},
			Handle: on(s.node, func(n CertificateReplacer, _ *request) (any, error) {
				return n.Replacement()
			}),
		},
	})
}
