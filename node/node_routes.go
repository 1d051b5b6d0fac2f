package node

import (
	"net/netip"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature/httpsredirect"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/routetable"
)

// tableNode implements routes.Node.
type tableNode struct{ n *Node }

func (t tableNode) Lacks(rules []*routetable.CompiledRoute, upstreams []*routetable.CompiledUpstream) []api.Mistake {
	return t.n.needs.lacks(rules, upstreams)
}

func (t tableNode) LacksForListeners(specs []routetable.Listener) []api.Mistake {
	return t.n.tableListeners.Lacks(specs)
}

func (t tableNode) Missing() func(*routetable.CompiledRoute) []api.Pending {
	return t.n.needs.missing()
}

func (t tableNode) AdminAddress() string { return t.n.ports.Bound.Admin }

func (t tableNode) ExplainIntercept(table *routetable.Table, r *routetable.Request, client netip.Addr) (all []string) {
	switch httpsRedirect(t.n).Decide(table, r) {
	case httpsredirect.Serve:
	case httpsredirect.Refuse:
		all = append(all,
			"the request gets 503, because the route asks for a login and its host has no certificate yet")
	case httpsredirect.Redirect:
		all = append(all,
			"the request is redirected to HTTPS, because of --https-redirect or because the route asks for a login")
	}
	if text := t.n.features.explain(r.Host, r.Path, client); text != "" {
		all = append(all, text)
	}
	return all
}

func (t tableNode) Served() { t.n.tableServed() }

// tableMesh implements routes.Mesh. The member list answers what the other nodes report about their tables and files.
type tableMesh struct {
	*members.List
	n *Node
}

func (t tableMesh) Known() <-chan struct{} { return t.n.startup.TableKnown() }

func (t tableMesh) Synced() bool { return t.n.startup.IsTableSynced() }

func (t tableMesh) MemberSynced() <-chan struct{} { return t.n.mesh.Synced(meshroutes.StateName) }

func (t tableMesh) NodeListeners() (own, elsewhere []string) {
	for _, report := range t.Roster.Nodes() {
		if report.ID != t.n.self.Identity.ID {
			elsewhere = append(elsewhere, strings.Split(report.Listeners, ",")...)
		}
	}
	return t.n.self.Config.Listen.Names(), elsewhere
}

func (t tableMesh) UnknownListeners(routes []routetable.Route) routetable.Problems {
	return t.n.needs.unknownListeners(routes)
}

func (t tableMesh) UnknownRegions(spec *routetable.Spec) routetable.Problems {
	return t.n.knownRegions().Warnings(spec)
}

func (t tableMesh) TeamNameConflict(name string) string {
	if _, isRegion := t.n.knownRegions()[name]; isRegion {
		return "a region has this name: choose another one"
	}
	if secret := t.n.secrets.OfOthers(name); secret != "" {
		return "secret " + secret + " has the team's prefix, but does not belong to it: " +
			"choose another name, or remove the secret and store it again with --team " + name
	}
	return ""
}

func (t tableMesh) MissingSecrets(table *routetable.Table) routetable.Problems {
	return t.n.secrets.Missing(table)
}

func (t tableMesh) Edited() {
	t.n.states.Push(meshroutes.StateName)
	t.n.convergence.Add(t.n.routes.Store().Table().Version(), time.Now())
}

func (t tableMesh) ReportChanged() { t.n.report.Publish() }
