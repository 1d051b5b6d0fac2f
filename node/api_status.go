package node

import (
	"context"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/status"
)

// newReporter returns the part that describes n, which must have been opened.
func newReporter(n *Node) *status.Reporter {
	return &status.Reporter{
		Self:          &n.self.Node,
		Gossip:        n.mesh,
		Members:       n.members,
		Reach:         n.reach,
		Keys:          n.keys,
		Record:        n.record,
		Routes:        n.routes,
		Trials:        n.trials,
		Drift:         &n.drift,
		Limits:        n.limitAdmin(),
		Sets:          n.sets,
		Envoys:        n.envoys,
		Secrets:       n.secrets,
		Tenants:       n.tenants,
		MeshTLS:       n.meshTLS,
		Enrollment:    n.enrollment,
		ACME:          n.automatic,
		DNS:           n.dns,
		Listeners:     n.tableListeners,
		Addresses:     n.addresses,
		Plane:         n.plane,
		Report:        n.report,
		Rotation:      n.rotation,
		Startup:       n.startup,
		Health:        n.health,
		RegionLinks:   n.regionLinks,
		Observability: n.observability,
		Reloads:       &n.reloads,

		Caller:          n.calls,
		PartFindings:    n.findings,
		FeatureStatus:   n.features.status,
		FeatureProblems: n.partialFailures,
		IsDiverted:      n.features.diverts,
		KnownRegions:    n.knownRegions,
	}
}

// partialFailures lists the failures that affect only some requests of routes that are otherwise served.
func (n *Node) partialFailures() []string {
	return slices.Concat(
		n.credentials.Problems(),
		n.ports.TrustProblems(),
		n.tableListeners.TrustProblems(),
		n.features.problems(),
	)
}

// Status returns the whole state of this node.
func (n *Node) Status() api.Status { return n.status.Status() }

// Mesh returns what this node knows about each member.
func (n *Node) Mesh() api.Mesh { return n.status.Mesh() }

// Doctor collects the facts of all nodes and returns a diagnosis.
func (n *Node) Doctor(ctx context.Context) api.Diagnosis { return n.status.Doctor(ctx) }

// Limits implements admin.Node.
func (n *Node) Limits(ctx context.Context, key string, mesh bool) []api.LimitUse {
	return n.limitAdmin().Use(ctx, key, mesh)
}

// ShowDescriptors implements admin.Node.
func (n *Node) ShowDescriptors(used []api.LimitUse) { n.limitAdmin().ShowDescriptors(used) }

// Events implements admin.Node.
func (n *Node) Events(ctx context.Context, mesh bool) api.Events {
	return n.eventLog().Events(ctx, mesh)
}

// Bans implements admin.Node.
func (n *Node) Bans() []api.Ban { return n.bans.Bans() }

// ServedCertificates implements admin.Node.
func (n *Node) ServedCertificates() []api.ServedCertificate { return n.certificateAdmin().Served() }

// queries returns the handlers of Serf queries.
func (n *Node) queries() map[string]func([]byte) []byte {
	return map[string]func([]byte) []byte{
		"meshgw-version": func([]byte) []byte { return n.status.AnswerVersion() },
		"meshgw-load":    func([]byte) []byte { return n.status.AnswerLoad() },
		"meshgw-health":  func(upstream []byte) []byte { return n.status.AnswerHealth(string(upstream)) },
	}
}
