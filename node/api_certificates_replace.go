package node

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// ReplaceCertificates implements admin.CertificateReplacer.
func (n *Node) ReplaceCertificates(ctx context.Context) (api.Replacement, error) {
	if n.replacer == nil {
		return api.Replacement{}, errNoACME()
	}
	if err := n.replacer.Replace(ctx); err != nil {
		return api.Replacement{}, err
	}
	return n.replacer.Status(), nil
}

// Replacement implements admin.CertificateReplacer.
func (n *Node) Replacement() (api.Replacement, error) {
	if n.replacer == nil {
		return api.Replacement{}, errNoACME()
	}
	return n.replacer.Status(), nil
}

// ForgetCertificate deletes the ACME certificate of a name on all nodes. Errors are *api.Problem.
func (n *Node) ForgetCertificate(name string) (api.ForgottenCertificate, error) {
	if n.automatic.certificates == nil {
		return api.ForgottenCertificate{}, errNoACME()
	}
	return n.automatic.certificates.Forget(name)
}

// CertificateStatus returns the state of the ACME certificate of a name. Errors are *api.Problem.
func (n *Node) CertificateStatus(name string) (api.CertificateStatus, error) {
	if n.automatic.certificates == nil {
		return api.CertificateStatus{}, errNoACME()
	}
	return n.automatic.certificates.NameStatus(name)
}

// RetryCertificate ends the wait after a failed request for the ACME certificate of a name. Errors are *api.Problem.
func (n *Node) RetryCertificate(ctx context.Context, name string) (api.CertificateStatus, error) {
	if n.automatic.certificates == nil {
		return api.CertificateStatus{}, errNoACME()
	}
	return n.automatic.certificates.RetryName(ctx, name)
}

// ImportCertificates has the mesh serve and renew existing certificates. Errors are *api.Problem.
func (n *Node) ImportCertificates(certificates []api.CertificateWithKey) ([]api.ImportedCertificate, error) {
	if n.automatic.certificates == nil {
		return nil, errNoACME()
	}
	return n.automatic.certificates.Import(certificates)
}

func errNoACME() error {
	return api.NewProblem(
		http.StatusConflict,
		"this node does not use ACME: run the command against a node that was started with --tls",
	)
}
