package routes

import (
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/tenants/placement"
	"github.com/meshgw/meshgw/routetable"
)

// storedCopy is the stored tenant acme in the cell c1, with the key a unless that is revoked.
type storedCopy struct{ isRevoked bool }

func (*storedCopy) Has(name string) bool                     { return name == "acme" }
func (*storedCopy) CountPlan(string) int                     { return 0 }
func (*storedCopy) Clash(*routetable.Tenant) string          { return "" }
func (*storedCopy) Unserved(*routetable.Table, int) []string { return nil }
func (*storedCopy) Groups() placement.Counts                 { return nil }

func (*storedCopy) Find(name string) *routetable.CompiledTenant {
	return &routetable.CompiledTenant{Name: name, Cell: "c1"}
}

func (c *storedCopy) KeyName(_, sha256 string) string {
	if c.isRevoked || sha256[0] != 'a' {
		return ""
	}
	return "ci"
}

func TestARouteFileTakesNothingAwayThatAStoredCopyKeeps(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, []byte(release("one", firstSettings)), pruning)
	stored := new(storedCopy)
	r.cfg.StoredTenants = stored
	for loss, advice := range map[string]string{
		"loses an API key":    "meshgw tenant key revoke acme ci",
		"changes its cell":    "meshgw tenant put",
		"changes its regions": "meshgw tenant put",
	} {
		_, err := r.Apply(t.Context(), []byte(release("one", losses[loss])), pruning)
		if problemStatus(err) != http.StatusConflict || !strings.Contains(err.Error(), advice) {
			t.Errorf("acme %s: got %v, want 409 with %q", loss, err, advice)
		}
	}
	stored.isRevoked = true
	mustApply(t, r, []byte(release("one", losses["loses an API key"])), pruning)
	mustApply(t, r, []byte(release("one", losses["is removed"])), pruning)
}
