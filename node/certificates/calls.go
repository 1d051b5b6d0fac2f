package certificates

import (
	"cmp"
	"context"
	"crypto/x509"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Admin serves the admin calls for certificates.
type Admin struct {
	Automatic *Automatic                 // It is nil if no name gets a certificate by ACME.
	Replacer  *Replacer                  // It is nil if Automatic is.
	FromFiles func() []*x509.Certificate // Returns the other certificates of the HTTPS listeners.
}

// Calls returns the rows of this part in the table of admin calls.
func (a Admin) Calls() []admincalls.Call {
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
			Audit: admincalls.NamesNothing(),
			Handle: func(r *admincalls.Request) (any, error) {
				return a.replaceCertificates(r.Context())
			},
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
			Audit: admincalls.Names("certificate", func(result api.ForgottenCertificate) string { return result.Name }),
			Handle: admincalls.WithBody(func(_ *admincalls.Request, ask api.ForgetCertificateRequest) (any, error) {
				return a.forgetCertificate(ask.Name)
			}),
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
			Handle: func(r *admincalls.Request) (any, error) {
				return a.certificateStatus(r.PathValue("name"))
			},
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
			Audit: admincalls.Names("certificate", func(result api.CertificateStatus) string { return result.Name }),
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.RetryCertificateRequest) (any, error) {
				return a.retryCertificate(r.Context(), ask.Name)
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
			Audit: admincalls.NamesAll(importedObjects),
			Handle: admincalls.WithBody(func(_ *admincalls.Request, ask api.ImportCertificatesRequest) (any, error) {
				return a.importCertificates(ask.Certificates)
			}),
		},
		{
			Pattern: "GET /v1/certificates", ID: "listCertificates", Roles: admincalls.Readers,
			Needs:  datastate.Incomplete,
			About:  "List the certificates that this node presents to clients, ordered by when they expire.",
			Result: []api.ServedCertificate{},
			Handle: admincalls.Show(a.Served),
		},
		{
			Pattern: "GET /v1/certificates/replacement", ID: "getCertificateReplacement",
			Roles:    admincalls.Readers,
			Needs:    datastate.Incomplete,
			About:    "Get the progress of the last replacement of certificates.",
			Result:   api.Replacement{},
			Statuses: admincalls.Statuses{409: noACME},
			Handle: func(_ *admincalls.Request) (any, error) {
				return a.replacement()
			},
		},
	})
}

// replaceCertificates orders all certificates again with a new account. It blocks until the CA has answered.
func (a Admin) replaceCertificates(ctx context.Context) (api.Replacement, error) {
	if a.Replacer == nil {
		return api.Replacement{}, errNoACME()
	}
	if err := a.Replacer.Replace(ctx); err != nil {
		return api.Replacement{}, err
	}
	return a.Replacer.Status(), nil
}

// replacement returns the progress of the last replacement.
func (a Admin) replacement() (api.Replacement, error) {
	if a.Replacer == nil {
		return api.Replacement{}, errNoACME()
	}
	return a.Replacer.Status(), nil
}

// forgetCertificate deletes the ACME certificate of a name on all nodes. Errors are *api.Problem.
func (a Admin) forgetCertificate(name string) (api.ForgottenCertificate, error) {
	if a.Automatic == nil {
		return api.ForgottenCertificate{}, errNoACME()
	}
	return a.Automatic.Forget(name)
}

// certificateStatus returns the state of the ACME certificate of a name. Errors are *api.Problem.
func (a Admin) certificateStatus(name string) (api.CertificateStatus, error) {
	if a.Automatic == nil {
		return api.CertificateStatus{}, errNoACME()
	}
	return a.Automatic.NameStatus(name)
}

// retryCertificate ends the wait after a failed request for the ACME certificate of a name. Errors are *api.Problem.
func (a Admin) retryCertificate(ctx context.Context, name string) (api.CertificateStatus, error) {
	if a.Automatic == nil {
		return api.CertificateStatus{}, errNoACME()
	}
	return a.Automatic.RetryName(ctx, name)
}

// importCertificates has the mesh serve and renew existing certificates. Errors are *api.Problem.
func (a Admin) importCertificates(certificates []api.CertificateWithKey) ([]api.ImportedCertificate, error) {
	if a.Automatic == nil {
		return nil, errNoACME()
	}
	return a.Automatic.Import(certificates)
}

func errNoACME() error {
	return api.NewProblem(
		http.StatusConflict,
		"this node does not use ACME: run the command against a node that was started with --tls",
	)
}

// Served returns the certificates that this node presents to clients, ordered by expiry.
func (a Admin) Served() []api.ServedCertificate {
	all := []api.ServedCertificate{}
	for _, leaf := range a.FromFiles() {
		all = append(all, api.ServedCertificate{Names: NamesIn(leaf), Until: leaf.NotAfter})
	}
	if a.Automatic != nil {
		for name, life := range a.Automatic.Lives() {
			all = append(all, api.ServedCertificate{
				Names:     []string{name},
				Automatic: true,
				Until:     life.Until,
				Renew:     life.Renew,
			})
		}
	}
	slices.SortFunc(all, func(a, b api.ServedCertificate) int {
		return cmp.Or(a.Until.Compare(b.Until), slices.Compare(a.Names, b.Names))
	})
	return all
}

// NamesIn returns the host names and addresses that a certificate is valid for. The result is not nil.
func NamesIn(c *x509.Certificate) []string {
	names := append([]string{}, c.DNSNames...)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

// importedObjects returns the objects of an import, for the audit log.
func importedObjects(imported []api.ImportedCertificate) (objects []string) {
	for _, c := range imported {
		objects = append(objects, admincalls.Object("certificate", c.Name))
	}
	return objects
}
