package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// Table is a compiled Spec. It is immutable and safe for concurrent use; callers must not
// change what its methods return.
type Table struct {
	stamp    crdt.Stamp
	digest   string
	rules    []*CompiledRoute
	services []*CompiledUpstream
	limits   []*CompiledLimit
	tenants  []*CompiledTenant
	access   CompiledAccess
	trial    *Trial

	declarations []*Team
	teams        *compiledTeams // nil unless the table has a team, or a route with the key team

	listeners []*Listener
	// listenerHosts has an entry for each listener that does not serve all hosts alike.
	listenerHosts map[string]*listenerHosts
	// clientCerts has the rules of the listeners that verify client certificates.
	clientCerts  map[string]certificateRule
	tcpListeners map[string]bool // the names of those with protocol tcp
	tcp          *tcpIndex       // nil if there are no TCP routes

	ruleIndexLimit int // above every Rule.Index
	serviceByName  map[string]*CompiledUpstream
	limitByName    map[string]*CompiledLimit
	tenantBy       tenantIndex
	queryKeys      map[string]bool // the query parameters from which rules read API keys

	outside   routeSet // the routes that belong to no team
	hasLogins bool
}

// CompiledRoutes returns all rules, sorted by name.
func (t *Table) CompiledRoutes() []*CompiledRoute { return t.rules }

// HasLogins reports whether Route.AsksForLogin holds for any route.
func (t *Table) HasLogins() bool { return t.hasLogins }

// RouteIndexLimit returns a number above every Rule.Index, to make a slice that is indexed by it.
func (t *Table) RouteIndexLimit() int { return t.ruleIndexLimit }

// CompiledRoute returns the rule of that name, or nil.
func (t *Table) CompiledRoute(name string) *CompiledRoute {
	i, found := slices.BinarySearchFunc(t.rules, name, func(r *CompiledRoute, name string) int {
		return strings.Compare(r.Name, name)
	})
	if !found {
		return nil
	}
	return t.rules[i]
}

// CompiledUpstreams returns all services, sorted by name.
func (t *Table) CompiledUpstreams() []*CompiledUpstream { return t.services }

// Limits returns all limits, sorted by name. CompiledLimit.Index is the index in this slice.
func (t *Table) Limits() []*CompiledLimit { return t.limits }

// Tenants returns all tenants, sorted by name. CompiledTenant.Index is the index in this slice.
func (t *Table) Tenants() []*CompiledTenant { return t.tenants }

// Access returns the rule for client addresses that applies before any route.
func (t *Table) Access() *CompiledAccess { return &t.access }

// Trial says how a change of this table is tried first; nil = all clients get it at once.
func (t *Table) Trial() *Trial { return t.trial }

// CompiledUpstream returns the service of that name, or nil.
func (t *Table) CompiledUpstream(name string) *CompiledUpstream { return t.serviceByName[name] }

// Stamp returns the stamp of the newest changeset in the table, or zero if there is none.
func (t *Table) Stamp() crdt.Stamp { return t.stamp }

// Version returns the version of Stamp.
func (t *Table) Version() uint64 { return t.stamp.Version }

// Digest returns the SHA-256 of all objects in canonical form, in lower-case hex. Tables
// with the same content have the same digest on all nodes.
func (t *Table) Digest() string { return t.digest }

// A program must not decide who may use the routes of others. So the tenants of a program and the CAs
// of its listeners count only for the program's own routes, and for routes that name them.

func (os *Objects) programOf(o Object) string {
	if os.ProgramOf == nil {
		return ""
	}
	return os.ProgramOf(o.ID())
}

// Program returns the name of the program that owns the route, or the empty string.
func (r *CompiledRoute) Program() string { return r.program }

// TrustsListener reports whether the client certificates that a listener has verified count for a route.
func (t *Table) TrustsListener(r *CompiledRoute, listener string) bool {
	program := t.clientCerts[listener].program
	return program == "" || program == r.program || slices.Contains(r.Spec.Listeners, listener)
}

// RouteTenants finds the tenants that one route recognizes. Its methods return nil if there is no such tenant.
type RouteTenants struct {
	table *Table
	index *tenantIndex
	rule  *CompiledRoute
}

// TenantsOf returns the tenants that a route recognizes. If r is nil, these are the tenants that no program owns.
func (t *Table) TenantsOf(r *CompiledRoute) RouteTenants { return RouteTenants{t, &t.tenantBy, r} }

// ByHeader returns the tenant that the headers name. header looks up a header by its name in lower
// case, and must return only values that can be trusted.
func (rt RouteTenants) ByHeader(header func(name string) ([]byte, bool)) *CompiledTenant {
	for _, name := range rt.index.header {
		if value, ok := header(name); ok {
			if tenant := rt.ifRecognized(rt.index.headers[name][string(value)]); tenant != nil {
				return tenant
			}
		}
	}
	return nil
}

// ByName returns the tenant with this name.
func (rt RouteTenants) ByName(name string) *CompiledTenant {
	return rt.ifRecognized(rt.table.Tenant(name))
}

// ByAPIKey returns the tenant with the API key of this SHA-256.
func (rt RouteTenants) ByAPIKey(sum [32]byte) *CompiledTenant {
	return rt.ifRecognized(rt.index.keys[sum])
}

// ByClaim returns the tenant with this claim of a verified token.
func (rt RouteTenants) ByClaim(name, value string) *CompiledTenant {
	return rt.ifRecognized(rt.index.claims[name][value])
}

// BySAN returns the tenant with this subject alternative name of a verified client certificate.
func (rt RouteTenants) BySAN(san string) *CompiledTenant { return rt.ifRecognized(rt.index.sans[san]) }

func (rt RouteTenants) ifRecognized(t *CompiledTenant) *CompiledTenant {
	if t == nil ||
		t.program == "" ||
		(rt.rule != nil && (rt.rule.program == t.program || slices.Contains(rt.rule.Tenants, t.Name))) {
		return t
	}
	return nil
}

// Explanation says which route a request matches, why, and which routes nearly match.
type Explanation struct {
	Route  string   `json:"route,omitempty"` // empty = no route matches
	Team   string   `json:"team,omitempty"`  // the team whose area contains the request
	Stamp  string   `json:"stamp,omitempty"`
	Broken string   `json:"broken,omitempty"` // reason if the route can only answer 503
	Match  int      `json:"match"`            // index in the route's match list
	Prefix int      `json:"prefix"`           // as in Hit
	Why    []string `json:"why,omitempty"`    // the conditions that hold
	Near   []Near   `json:"near,omitempty"`   // other matches, the most similar first
}

// Near is a match that did not get the request.
type Near struct {
	Route  string   `json:"route"`
	Match  int      `json:"match"`
	Failed []string `json:"failed,omitempty"` // conditions that do not hold
	Lost   string   `json:"lost,omitempty"`   // if all conditions hold: why the other match takes precedence
}

const maxNear = 5

// Explain returns the result of Match with reasons. It compares the request with every
// match in the table, so it is too slow for the request path.
func Explain(t *Table, r *Request) Explanation {
	at := t.placeOf(r)
	all := t.evaluate(r, at)
	e := Explanation{Team: t.TeamAt(r), Prefix: -1}
	if len(all) > 0 && len(all[0].Failed) == 0 && t.confine(r, at, all[0].Of) == nil {
		all[0].Failed = []string{"a path that is no spelling of a path in another area"}
	}
	if at.claim != nil && at.rival != nil {
		e.Broken = t.teams.contested.Broken
	}
	if len(all) > 0 && len(all[0].Failed) == 0 {
		best := all[0]
		all = all[1:]
		e.Route = best.Of.Name
		e.Broken = t.confine(r, at, best.Of).Broken
		e.Match = best.Order
		e.Why = best.Passed
		e.Prefix = best.Prefix()
		if best.Of.Stamp != (crdt.Stamp{}) {
			e.Stamp = best.Of.Stamp.String()
		}
	}
	for _, other := range all[:min(maxNear, len(all))] {
		e.Near = append(e.Near, Near{Route: other.Of.Name, Match: other.Order, Failed: other.Failed, Lost: other.Lost})
	}
	return e
}
