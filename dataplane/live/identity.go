package live

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/routetable"
)

// IdentityHeaders returns the headers that an upstream must not get from a client. See routetable.Table.IdentityHeaders.
func (p *Table) IdentityHeaders(upstream string) []string {
	p.findIdentities.Do(func() { p.identities = p.Compiled.IdentityHeaders() })
	return p.identities[upstream]
}

// withheldHeaders returns Auth.WithheldHeaders for a route whose own methods set the headers in copied. A header that
// carries one of the route's own credentials is verified here, and so may pass.
func (p *Table) withheldHeaders(r *routetable.CompiledRoute, copied []string) []string {
	names := slices.Clip(copied)
	own := credentials.Headers(r)
	for upstream := range r.Receivers {
		for _, name := range p.IdentityHeaders(upstream) {
			if !slices.Contains(names, name) && !slices.Contains(own, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
