package routetable

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
)

// tenantIndex finds tenants by their identities.
type tenantIndex struct {
	headers map[string]map[string]*CompiledTenant // by lower-case header name and value
	keys    map[[32]byte]*CompiledTenant
	claims  map[string]map[string]*CompiledTenant
	sans    map[string]*CompiledTenant
	header  []string // sorted
	claim   []string
}

// TenantByHeader returns the tenant that the headers name, or nil. Call it only for
// requests of trusted proxies. It ignores the tenants of programs: see TenantsOf.
func (t *Table) TenantByHeader(fields Fields) *CompiledTenant {
	return t.TenantsOf(nil).ByHeader(fields.Header)
}

// TenantByAPIKey returns the tenant with the API key of this SHA-256, or nil.
func (t *Table) TenantByAPIKey(sum [32]byte) *CompiledTenant { return t.tenantBy.keys[sum] }

// TenantByClaim returns the tenant with this claim, or nil. The token must be verified.
func (t *Table) TenantByClaim(name, value string) *CompiledTenant {
	return t.tenantBy.claims[name][value]
}

// TenantClaims returns the names of the claims that identify tenants, sorted.
func (t *Table) TenantClaims() []string { return t.tenantBy.claim }

// TenantBySAN returns the tenant with this subject alternative name, or nil. The client
// certificate must be verified.
func (t *Table) TenantBySAN(san string) *CompiledTenant { return t.tenantBy.sans[san] }

// indexTenants builds the index. If two tenants share an identity, the first by name gets
// it: validation rejects this in a file, but merging edits of two nodes may cause it.
func indexTenants(tenants []*CompiledTenant) tenantIndex {
	x := tenantIndex{
		headers: map[string]map[string]*CompiledTenant{},
		keys:    map[[32]byte]*CompiledTenant{},
		claims:  map[string]map[string]*CompiledTenant{},
		sans:    map[string]*CompiledTenant{},
	}
	for _, t := range slices.Backward(tenants) {
		id := t.Spec.Identify
		if id == nil {
			continue
		}
		if id.Header != "" {
			putNested(x.headers, strings.ToLower(id.Header), id.Value, t)
		}
		for _, text := range id.APIKeySHA256 {
			if sum, err := hex.DecodeString(text); err == nil && len(sum) == 32 && !IsHashOfEmptyKey([32]byte(sum)) {
				x.keys[[32]byte(sum)] = t
			}
		}
		if id.JWTClaim != nil {
			putNested(x.claims, id.JWTClaim.Name, id.JWTClaim.Value, t)
		}
		if id.MTLSSAN != "" {
			x.sans[id.MTLSSAN] = t
		}
	}
	x.header = slices.Sorted(maps.Keys(x.headers))
	x.claim = slices.Sorted(maps.Keys(x.claims))
	return x
}

// hashesOfNothing are what a script gets if it hashes an unset variable, with printf or with echo.
var hashesOfNothing = [][32]byte{sha256.Sum256(nil), sha256.Sum256([]byte("\n"))}

// IsHashOfEmptyKey reports whether sum is the SHA-256 of an empty key or an empty line. No tenant can have such a key.
func IsHashOfEmptyKey(sum [32]byte) bool { return slices.Contains(hashesOfNothing, sum) }

func putNested(m map[string]map[string]*CompiledTenant, name, value string, t *CompiledTenant) {
	if m[name] == nil {
		m[name] = map[string]*CompiledTenant{}
	}
	m[name][value] = t
}
