package admin

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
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

func (s *Server) addCertificates(get, post func(path string, h handler)) {
	if node, ok := s.node.(certificateKeeper); ok {
		get("/v1/certificates/names/{name}", func(_ http.ResponseWriter, r *http.Request) (any, error) {
			return node.CertificateStatus(r.PathValue("name"))
		})
		retry := func(r *http.Request, ask api.RetryCertificateRequest) (api.CertificateStatus, error) {
			return node.RetryCertificate(r.Context(), ask.Name)
		}
		post("/v1/certificates/retry", withBody(retry))
		importAll := func(_ *http.Request, ask api.ImportCertificatesRequest) ([]api.ImportedCertificate, error) {
			return node.ImportCertificates(ask.Certificates)
		}
		post("/v1/certificates/import", withBody(importAll))
	}
	if node, ok := s.node.(certificateForgetter); ok {
		forget := func(_ *http.Request, ask api.ForgetCertificateRequest) (api.ForgottenCertificate, error) {
			return node.ForgetCertificate(ask.Name)
		}
		post("/v1/certificates/forget", withBody(forget))
	}
	if node, ok := s.node.(CertificateLister); ok {
		get("/v1/certificates", show(node.ServedCertificates))
	}
	node, ok := s.node.(CertificateReplacer)
	if !ok {
		return
	}
	get("/v1/certificates/replacement", func(http.ResponseWriter, *http.Request) (any, error) {
		return node.Replacement()
	})
	post("/v1/certificates/replacement", func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return node.ReplaceCertificates(r.Context())
	})
}
