package live

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/routetable"
)

// IdentityHeaders returns the headers that an upstream must not get from a client of a route. See
// routetable.Table.IdentityHeaders.
func (p *Table) IdentityHeaders(r *routetable.CompiledRoute, upstream string) []string {
	p.findIdentities.Do(func() { p.identities = p.Compiled.IdentityHeaders() })
	if r.Spec == nil || r.Spec.Team == "" {
		return p.identities[upstream]
	}
	ofTeam, isKnown := p.teamIdentities.Load(r.Spec.Team)
	if !isKnown {
		ofTeam, _ = p.teamIdentities.LoadOrStore(r.Spec.Team, p.Compiled.TeamIdentityHeaders(r.Spec.Team))
	}
	return slices.Concat(p.identities[upstream], ofTeam.(map[string][]string)[upstream])
}

// withheldHeaders returns Auth.WithheldHeaders for a route whose own methods set the headers in copied. A header that
// carries one of the route's own credentials is verified here, and so may pass.
func (p *Table) withheldHeaders(r *routetable.CompiledRoute, copied []string) []string {
	names := slices.Clip(copied)
	own := credentials.Headers(r)
	for upstream := range r.Receivers {
		for _, name := range p.IdentityHeaders(r, upstream) {
			if !slices.Contains(names, name) && !slices.Contains(own, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
