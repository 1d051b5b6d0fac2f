package live

import (
	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"
)

// IdentifyAPIKey is like TenantByAPIKey, but also returns the key's hash, and the label of a stored key. An expired
// key has a label, but no tenant.
func (p *Table) IdentifyAPIKey(
	rule *routetable.CompiledRoute,
	header string,
	value []byte,
) (t *Tenant, label credentials.KeyLabel, sum [32]byte) {
	sum = auth.HashKey(value) // the stored hash may include the scheme
	t, label = p.identifyHash(rule, sum)
	if t == nil && !label.Expired && header == "authorization" {
		if token, ok := auth.Bearer(value); ok {
			sum = auth.HashKey(token)
			t, label = p.identifyHash(rule, sum)
		}
	}
	return t, label, sum
}

func (p *Table) identifyHash(rule *routetable.CompiledRoute, sum [32]byte) (*Tenant, credentials.KeyLabel) {
	t := p.tenantByHash(rule, sum)
	if p.stored == nil || (t == nil && len(rule.Plans) == 0) {
		return t, credentials.KeyLabel{}
	}
	label := p.stored.LabelOf(sum)
	switch {
	case t == nil && label.Expired:
		return nil, label
	case t != nil && !t.IsStored(): // a stored key keeps its scopes even if the route table lists its hash
		return t, credentials.KeyLabel{Scopes: label.Scopes}
	case t == nil || label.Tenant != t.Name: // a key that is revoked between the lookups must not lose its scopes
		return nil, credentials.KeyLabel{}
	}
	label.Expired = false // the key may have expired since the first lookup
	return t, label
}
