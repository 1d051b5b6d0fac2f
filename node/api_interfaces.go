package node

import (
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/node/admin"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
)

// adminRoutes are the admin.Routes of a node. They also have the waits, which are thus not exported methods of Node.
type adminRoutes struct {
	meshroutes.Routes
	confirmer
}

// Package admin finds its optional interfaces by type assertions, which fail silently. A method that stopped
// matching would remove a call from the API, and without SecretiveRoutes every role would see secrets. So the
// compiler checks each interface against the types that adminPort.serve passes to admin.New.
var (
	_ admin.CertificateLister      = (*Node)(nil)
	_ admin.CertificateReplacer    = (*Node)(nil)
	_ admin.DrainKeeper            = (*Node)(nil)
	_ admin.EndpointSetRemover     = (*Node)(nil)
	_ admin.EndpointSets           = (*Node)(nil)
	_ admin.EndpointTrafficReports = (*Node)(nil)
	_ admin.FailedMemberLister     = (*Node)(nil)
	_ admin.Features               = (*Node)(nil)
	_ admin.LimitResetter          = (*Node)(nil)
	_ admin.MemberRemover          = (*Node)(nil)
	_ admin.RequestLister          = (*Node)(nil)
	_ admin.Rotation               = (*Node)(nil)
	_ admin.SecretRemover          = (*Node)(nil)
	_ admin.Secrets                = (*Node)(nil)
	_ admin.TenantQuotas           = (*Node)(nil)
	_ admin.Tenants                = (*Node)(nil)
	_ admin.TrafficReports         = (*Node)(nil)

	_ admincalls.CertificateForgetter = (*Node)(nil)
	_ admincalls.CertificateKeeper    = (*Node)(nil)
	_ admincalls.Contributor          = (*Node)(nil)
	_ admincalls.EndpointSetRenewer   = (*Node)(nil)
	_ admincalls.DataStateAwaiter     = (*Node)(nil)

	_ admincalls.Confirmer  = adminRoutes{}
	_ admin.RouteChecker    = adminRoutes{}
	_ admin.RouteExporter   = adminRoutes{}
	_ admin.RouteLister     = adminRoutes{}
	_ admin.RouteRetrier    = adminRoutes{}
	_ admin.RouteReviewer   = adminRoutes{}
	_ admin.RouteUndoer     = adminRoutes{}
	_ admin.SecretiveRoutes = adminRoutes{}
	_ admin.Trials          = adminRoutes{}
)
