package match

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// This file decides whether a client certificate counts for a request. If it does not, it is removed
// from the exchange, so that no later step can use it. Listeners are opened from the table in use, so
// that table decides during a trial, too.

// CheckCertificate removes a client certificate that was verified for a host with other CAs. It
// rejects the request if the listener requires a certificate that the connection does not have for
// this host, or if the host belongs to a route with TLS passthrough.
func (m *Matcher) CheckCertificate(x *exchange.Exchange) bool {
	if x.ClientCert == nil && !x.Secure {
		return true
	}
	table := m.Table.Load().Compiled
	// Browsers reuse a connection for all names in its certificate.
	if x.Secure && table.MatchTCP(x.Listener, x.Host) != nil {
		return x.Result.Reject(exchange.Misdirected())
	}
	if table.RequiresCertificate(x.Listener) {
		switch {
		case x.ConnCert == nil: // the connection is older than the requirement
			return x.Result.Reject(problem.Error{
				Code:   problem.BadRequest,
				Status: 421,
				Detail: "This port requires a client certificate: open a new connection.",
				Close:  true,
			})
		case !table.TrustsCertificate(x.Listener, x.ConnCert.ServerName(), x.Host):
			return x.Result.Reject(exchange.Misdirected())
		}
	}
	if x.ClientCert != nil && !table.TrustsCertificate(x.Listener, x.ClientCert.ServerName(), x.Host) {
		x.ClientCert = nil
		x.ForeignCert = true
	}
	return true
}

// limitCertificateToOwner removes a certificate that the listener of a program has verified, if the
// route does not trust that listener's CAs.
func (m *Matcher) limitCertificateToOwner(x *exchange.Exchange) {
	if x.ClientCert == nil || x.ClientCert != x.ConnCert {
		return
	}
	if !m.Table.Load().Compiled.TrustsListener(x.Route.CompiledRoute, x.Listener) {
		x.ClientCert = nil
	}
}
