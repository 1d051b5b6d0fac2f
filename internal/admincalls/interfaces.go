package admincalls

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// CertificateForgetter is implemented by an admin.Node that can delete an ACME certificate.
// Errors are *api.Problem.
type CertificateForgetter interface {
	ForgetCertificate(name string) (api.ForgottenCertificate, error)
}

// CertificateKeeper is implemented by an admin.Node that can show, retry and import ACME certificates.
// Errors are *api.Problem.
type CertificateKeeper interface {
	CertificateStatus(name string) (api.CertificateStatus, error)
	RetryCertificate(ctx context.Context, name string) (api.CertificateStatus, error)
	ImportCertificates(certificates []api.CertificateWithKey) ([]api.ImportedCertificate, error)
}

// EndpointSetRenewer is implemented by admin.EndpointSets that support lifetimes.
type EndpointSetRenewer interface {
	RenewEndpointSets(source string) api.RenewedEndpointSets
}

// DataStateAwaiter is implemented by an admin.Node whose data can be in another state than complete.
type DataStateAwaiter interface {
	// AwaitDataState waits a few seconds at most for the node to reach a state, and otherwise returns an *api.Problem.
	AwaitDataState(ctx context.Context, needed datastate.State) error
}

// Contributor is implemented by an admin.Node that has calls of its own.
type Contributor interface {
	// AdminCalls returns the whole table, given the rows of package admin.
	AdminCalls(ofAdmin []Call) []Call
}
