package node

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/abilities"
	"github.com/meshgw/meshgw/routetable"
)

// requirements finds out what routes need and this node, or the whole mesh, does not have.
type requirements struct {
	self        *localNode
	routes      *routes.Routes
	members     *members.List
	features    *features
	credentials *keystore.Store
	secrets     files.Secrets
}

func newRequirements(
	self *localNode,
	routes *routes.Routes,
	members *members.List,
	features *features,
	credentials *keystore.Store,
	secrets files.Secrets,
) *requirements {
	return &requirements{
		self:        self,
		routes:      routes,
		members:     members,
		features:    features,
		credentials: credentials,
		secrets:     secrets,
	}
}

// lacks returns what this node lacks for rules and upstreams that it does not serve yet.
func (r *requirements) lacks(
	rules []*routetable.CompiledRoute,
	upstreams []*routetable.CompiledUpstream,
) []api.Mistake {
	lookup := r.self.env.Resolve
	if lookup == nil {
		lookup = discovery.SystemLookup
	}
	own := abilities.Node{
		Region:     r.self.Config.Node.Region,
		Missing:    r.settingsMissingFor(),
		InUse:      r.routes.Table(),
		Secrets:    r.secrets,
		Lookup:     lookup,
		LookupSRV:  net.DefaultResolver.LookupSRV,
		SocketDirs: r.self.Config.SocketDirs,
	}.Lacks(rules, upstreams)
	return append(own, r.features.lacks(rules)...)
}

// listenerNames returns the listeners of this node's settings, and those of the route table for any node. A node behind
// a proxy serves the routes for https without that listener, because the proxy can end TLS.
func (r *requirements) listenerNames() []string {
	names := r.self.Config.Listen.Names()
	if live := r.self.Live.Load(); len(live.TrustedProxies)+len(live.ProxyProtocol)+len(live.Envoys) > 0 {
		names = append(names, "https")
	}
	for _, l := range r.routes.Store().Table().Listeners() {
		names = append(names, l.Name)
	}
	return names
}

// unknownListeners returns a warning for each listener that a route names and no node has.
func (r *requirements) unknownListeners(routes []routetable.Route) (warnings routetable.Problems) {
	known := r.members.KnownListeners(r.self.Identity.ID, r.listenerNames())
	for i := range routes {
		if routes[i].TLS == "auto" && len(r.self.Config.Listen.Automatic) == 0 {
			warnings = append(warnings, routetable.Problem{
				Severity: routetable.Warning,
				Path:     fmt.Sprintf("routes[%d].tls", i),
				Object:   "route/" + routes[i].Name,
				Message:  "this node gets no certificates: start it with --tls routes",
			})
		}
		for j, name := range routes[i].Listeners {
			if !slices.Contains(known, name) {
				warnings = append(warnings, routetable.Problem{
					Severity: routetable.Warning,
					Path:     fmt.Sprintf("routes[%d].listeners[%d]", i, j),
					Object:   "route/" + routes[i].Name,
					Message:  fmt.Sprintf("no node has a listener %q: there are %s", name, strings.Join(known, ", ")),
				})
			}
		}
	}
	return warnings
}

// missing returns a function that lists what a rule needs and cannot have now: credentials that are not loaded, what
// features miss, what ownSettingsMissingFor lists, and a listener. Until then the rule rejects such requests.
func (r *requirements) missing() func(*routetable.CompiledRoute) []api.Pending {
	settings := r.ownSettingsMissingFor()
	listener := r.missingListener()
	return func(rule *routetable.CompiledRoute) (all []api.Pending) {
		for _, reason := range slices.Concat(r.credentials.MissingFor(rule), r.features.missing(rule), settings(rule)) {
			all = append(all, api.Pending{Kind: "route", Name: rule.Name, Reason: reason, Code: api.PendingLacksInput})
		}
		if err := listener(rule); err != nil {
			reason := err.Error()
			all = append(all, api.Pending{Kind: "route", Name: rule.Name, Reason: reason, Code: api.PendingNoListener})
		}
		return all
	}
}

// settingsMissingFor returns a function that lists what a rule needs and the settings of nodes
// do not have: client certificates that this node does not ask for, or a listener that no node
// has.
func (r *requirements) settingsMissingFor() func(*routetable.CompiledRoute) []string {
	settings := r.ownSettingsMissingFor()
	listener := r.missingListener()
	return func(rule *routetable.CompiledRoute) []string {
		all := settings(rule)
		if err := listener(rule); err != nil {
			all = append(all, err.Error())
		}
		return all
	}
}

// ownSettingsMissingFor returns a function that lists what a rule needs and the settings of this node do not have.
func (r *requirements) ownSettingsMissingFor() func(*routetable.CompiledRoute) []string {
	hasClientCAs := func(l *routetable.Listener) bool { return l.TLS != nil && len(l.TLS.CAs().Files()) > 0 }
	asksClients := r.self.Config.Listen.AsksClients() ||
		slices.ContainsFunc(r.routes.Store().Table().Listeners(), hasClientCAs)
	return func(rule *routetable.CompiledRoute) (all []string) {
		for _, a := range rule.Auth {
			if a.MTLS != nil && !asksClients {
				all = append(all, "auth by mtls accepts no request, because this node has no listen.https.client_ca")
			}
		}
		coversRoutes := func(word string) bool { return word == "auto" || word == "routes" }
		if rule.Spec.TLSAsk != "" && !slices.ContainsFunc(r.self.Config.Listen.Automatic, coversRoutes) {
			all = append(all, "tls_ask gets no certificates, because this node has neither --tls auto nor --tls routes")
		}
		return all
	}
}

// missingListener returns a function that fails for a rule whose listeners no node has.
func (r *requirements) missingListener() func(*routetable.CompiledRoute) error {
	known := r.members.KnownListeners(r.self.Identity.ID, r.listenerNames())
	return func(rule *routetable.CompiledRoute) error {
		named := rule.Spec.Listeners
		isKnown := func(name string) bool { return slices.Contains(known, name) }
		if len(named) > 0 && !slices.ContainsFunc(named, isKnown) {
			return fmt.Errorf("no node has a listener %s", strings.Join(named, " or "))
		}
		return nil
	}
}

// knownRegions returns the regions that have nodes. A failed node counts, because it is reported as such.
func (n *Node) knownRegions() regions.Known {
	known := regions.Known{n.self.Config.Node.Region: {}}
	for _, m := range n.members.All() {
		region := cmp.Or(m.Report.Region, m.Member.Region)
		if region != "" && m.Member.Node && m.Member.Status != api.MemberLeft {
			known[region] = struct{}{}
		}
	}
	return known
}
