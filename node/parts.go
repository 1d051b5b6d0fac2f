package node

import (
	"context"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/health/meshhealth"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/secrets"
)

// diskProbeInterval is how often the node checks that it can write to its data directory.
const diskProbeInterval = 10 * time.Second

// earlyParts is the first half of the list of parts. These parts exist before the ports are opened and the states are
// loaded, so a part with a replicated state belongs here. A backup reads the states in this order.
func (n *Node) earlyParts(enrollment part.Part) []part.Part {
	all := []part.Part{
		n.members.Part(&n.self.Node, n.mesh, n.tallies),
		n.health.Part(),
		n.rotation.Part(),
		n.trials.Part(),
		meshroutes.Part(n.routes),
		n.limitAdmin().Part(n.limitState),
		n.limitState.Books().Part(),
		n.bans.Part(n.calls.Confirming(), n.AwaitEnvoys),
		n.sets.Part(n.self.Log),
		n.drains.Part(),
		secrets.Admin{Secrets: n.secrets, Routes: n.routes, Mesh: n.calls.Confirming()}.Part(),
		n.tenants.Part(),
		n.audit.Part(),
		n.tokens.Part(),
		{Name: "ticket-keys", States: []saved.Row{n.tickets.Row()}, Run: n.tickets.Run},
		{Name: "retired-keys", States: []saved.Row{n.retiredKeys.Row()}},
		n.automatic.Part(),
		enrollment,
	}
	for _, f := range n.features.all {
		all = append(all, f.Part)
	}
	return all
}

// lateParts is the second half of the list of parts. These parts may use the ports, the data plane and the loaded
// states, but have no replicated state.
func (n *Node) lateParts() []part.Part {
	all := []part.Part{
		n.availability.Part(func() api.Node { return n.Status().Node }, &n.drift),
		n.calls.Part(),
		n.envoys.Part(),
		n.FailedMembers().Part(),
		n.keys.Part(&n.self.Node, n.mesh),
		n.usageAdmin().Part(),
		n.status.Part(n.newCollector()),
		n.certificateAdmin().Part(),
		n.dns.Part(),
		n.observability.Reports.Part(),
		n.endpointTraffic.Part(),
		n.requestLister().Part(),
		n.eventLog().Part(),
		n.backupPart(),
		{Name: "state-files", Run: n.states.Run},
		{Name: "mesh-id", Run: part.Together(n.record.Run, n.establishment.Run)},
		{Name: "health-exchange", Run: n.healthExchange().Run},
		{Name: "saved-peers", Run: n.peers.Run},
		{Name: "credentials", Run: n.credentials.Run},
		{Name: "certificate-files", Run: n.watchCertificates},
		{Name: "reach", Run: n.reach.Run},
		{Name: "report", Run: n.report.Introduce},
		{Name: "listeners", Run: n.tableListeners.Run, Findings: n.tableListeners.Findings},
		{Name: "startup", Findings: n.startupFindings}, // serve runs the startup, whose error ends the node
		{Name: "disk", Run: n.probeDisk},
		{Name: "convergence", Run: func(ctx context.Context) { n.convergence.Run(ctx, n.members.ServedTables) }},
	}
	if !n.self.IsSimulated { // there is a real network to test
		all = append(all, part.Part{Name: "region-links", Run: n.regionLinks.Run})
	}
	return all
}

// addParts registers the states, services and metrics of parts. Their calls, loops and findings are read from n.parts.
func (n *Node) addParts(parts []part.Part) error {
	for _, p := range parts {
		if err := n.states.Add(p.States...); err != nil {
			return fmt.Errorf("add the part %s: %w", p.Name, err)
		}
		if err := n.mesh.Register(gossip.Handlers{Services: p.Services}); err != nil {
			return fmt.Errorf("add the part %s: %w", p.Name, err)
		}
		n.observability.Registry.MustRegister(p.Metrics...)
	}
	n.parts = append(n.parts, parts...)
	return nil
}

// AdminCalls returns the rows that the parts add to the table of admin calls.
func (n *Node) AdminCalls() (all []admincalls.Call) {
	for _, p := range n.parts {
		all = append(all, p.Calls...)
	}
	return all
}

// findings returns what the parts find wrong at this node.
func (n *Node) findings() (all []api.Finding) {
	for _, p := range n.parts {
		if p.Findings != nil {
			all = append(all, p.Findings()...)
		}
	}
	return all
}

func (n *Node) startupFindings() []api.Finding {
	return n.startup.Problems(&n.self.Node, n.mesh).Findings(n.self.Config.Node.Name)
}

func (n *Node) healthExchange() *meshhealth.Exchange {
	exchange := &meshhealth.Exchange{
		Health:  n.health,
		Mesh:    n.mesh,
		Plane:   n.plane,
		Members: n.members,
		Reach:   n.reach,
		Self:    n.report.State,
		Trials:  n.trials.Holders,
	}
	if n.enrollment != nil {
		exchange.Revoked = n.enrollment.Shunned
	}
	return exchange
}

func (n *Node) probeDisk(ctx context.Context) {
	loop.Every(ctx, diskProbeInterval, func(time.Time) { n.self.Dir.Probe() })
}
