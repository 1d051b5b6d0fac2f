package proxy_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	keys "github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/routetable"
)

// oneStoredKey takes every key for the same key of one tenant.
type oneStoredKey struct {
	tenant *live.Tenant
	scopes routetable.KeyScopes
}

func (s oneStoredKey) ByAPIKey([32]byte) *live.Tenant { return s.tenant }
func (s oneStoredKey) ByName(string) *live.Tenant     { return s.tenant }
func (oneStoredKey) IsRevoked([32]byte) bool          { return false }

func (s oneStoredKey) LabelOf([32]byte) keys.KeyLabel {
	return keys.KeyLabel{Tenant: s.tenant.Name, Scopes: s.scopes}
}

func TestARequestWithAStoredKeyDoesNotAllocate(t *testing.T) {
	tenant, _ := routetable.NewStoredTenant("acme", "1", "pro", "")
	for _, scopes := range []routetable.KeyScopes{"", "files:write,orders:read"} {
		cfg := dataplane.Config{StoredTenants: oneStoredKey{&live.Tenant{CompiledTenant: &tenant}, scopes}}
		request := steadyWith(t, cfg, func(addr string) *routetable.Spec {
			spec := toUpstream(addr)
			spec.Routes[0].Plans = []string{"pro"}
			spec.Routes[0].Auth = []routetable.Auth{{APIKey: &routetable.APIKey{Scopes: []string{"orders:write", "orders:read"}}}}
			return spec
		}, "X-Api-Key: key\r\n")
		for range 200 {
			request()
		}
		if n := testing.AllocsPerRun(500, request); n > 0 && !raceEnabled {
			t.Errorf("%v allocations per request with the scopes %q, want 0", n, scopes)
		}
	}
}
