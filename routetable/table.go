package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable/match"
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
	index          match.Index[CompiledRoute]

	hasHTTPSOnlyRules bool // without such rules, a request behind a proxy that ends TLS is matched only once
}

// CompiledRoutes returns all rules, sorted by name.
func (t *Table) CompiledRoutes() []*CompiledRoute { return t.rules }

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
