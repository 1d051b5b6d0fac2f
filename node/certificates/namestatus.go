package certificates

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable/canonical"
)

const notSelected = "neither a route nor --tls gets a certificate for this name"

// NameStatus returns the state of the certificate that covers name. Errors are *api.Problem.
func (a *Automatic) NameStatus(name string) (api.CertificateStatus, error) {
	n := a.names.Load()
	name = a.coveringName(n, name)
	now := a.now()
	d := a.store.Demand(now, name)
	isOnDemand := a.orderURL(n, name) != ""
	switch {
	case a.store.Scopes()[a.self].HasFile(name):
		return api.CertificateStatus{}, api.NewProblem(
			http.StatusConflict,
			"%q has a certificate from a file, so this node requests none",
			name,
		)
	case n.wants(name) || d.HasCertificate() || !d.Order.Requested.IsZero():
	case isOnDemand:
		return api.CertificateStatus{}, api.NewProblem(
			http.StatusNotFound,
			"%q has no certificate and no request: there was no handshake for it, or the application has refused it",
			name,
		)
	case !isAddress(name) && !canonical.IsHost(strings.TrimPrefix(name, "*.")):
		return api.CertificateStatus{}, api.NewProblem(
			http.StatusNotFound,
			"%q is not a host name: leave out the scheme and the port, and write an international name in Punycode (xn--)",
			name,
		)
	default:
		return api.CertificateStatus{}, api.NewProblem(http.StatusNotFound, "%q: %s", name, notSelected)
	}
	status := api.CertificateStatus{
		Name:        name,
		State:       stateOf(now, d),
		OnDemand:    isOnDemand,
		Problem:     d.Order.Problem,
		LastAttempt: d.Order.Begun,
	}
	if now.Before(d.Life.Until) {
		status.Until = d.Life.Until
	}
	view := a.lastView()
	switch {
	case !isOnDemand && !n.wants(name):
		status.Problem = notSelected + ", so it is not renewed"
	case d.Order.Running:
		status.Node = d.Order.Node
		status.Ordering = true
	case isWildcard(name) && view.Nodes != nil && view.Owner(name) == "":
		status.Problem = needsDNS
	case isOnDemand && !d.HasCertificate() && !d.Pending:
		status.Node = view.Owner(name)
	default:
		next, why := a.store.NextOrder(now, view, name)
		status.Node = view.Owner(name)
		status.NextAttempt = next.UTC().Truncate(time.Second)
		if status.Until.IsZero() {
			status.Problem = cmp.Or(status.Problem, why, a.ownerProblem(view, name))
		}
	}
	return status, nil
}

// coveringName returns the name under which the mesh keeps the certificate for a host name.
func (a *Automatic) coveringName(n *names, name string) string {
	name = hostName(normalName(name))
	if wildcard := wildcardOver(name); n.wants(wildcard) && !n.wants(name) && a.orderURL(n, name) == "" {
		return wildcard
	}
	return name
}

// RetryName has the certificate for name requested now if its last request has failed or was refused. For a name on
// demand that the mesh does not know, it does what a first handshake would do. Errors are *api.Problem.
func (a *Automatic) RetryName(ctx context.Context, name string) (api.CertificateStatus, error) {
	n := a.names.Load()
	name = a.coveringName(n, name)
	d := a.store.Demand(a.now(), name)
	address := a.orderURL(n, name)
	isNew := !d.HasCertificate() && !d.Pending
	if address != "" && isNew && !a.store.Scopes()[a.self].HasFile(name) {
		if err := a.requestIfAllowed(ctx, address, name); err != nil {
			return api.CertificateStatus{}, err
		}
	}
	a.store.RetryName(a.now(), name)
	a.recordsChanged()
	return a.NameStatus(name)
}

func (a *Automatic) requestIfAllowed(ctx context.Context, address, name string) error {
	switch a.asker.ask(ctx, address, name) {
	case allowed:
	case unanswered:
		return api.NewProblem(
			http.StatusBadGateway,
			"%q: nothing was requested: %s",
			name,
			cmp.Or(a.asker.recentProblem(), "the tls_ask URL did not answer"),
		)
	default:
		return api.NewProblem(
			http.StatusConflict,
			"%q: nothing was requested, because the application does not allow this name",
			name,
		)
	}
	if err := a.store.Request(a.now(), name); err != nil {
		return api.NewProblem(http.StatusConflict, "%q: nothing was requested: %v", name, err)
	}
	return nil
}
