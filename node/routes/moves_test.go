package routes

import (
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// withTenant returns a route file with the tenant acme, which has some further keys.
func withTenant(keys string) []byte {
	identify := "identify: {api_key_sha256: [" + strings.Repeat("a", 64) + "]}"
	return []byte("tenants: [{name: acme, " + identify + ", " + keys + "}]")
}

func hasWarning(applied api.Applied, text string) bool {
	return slices.ContainsFunc(applied.Warnings, func(m api.Mistake) bool { return strings.Contains(m.Detail, text) })
}

func TestTrialsAndRollbacksWarnOfTheTenantsThatTheyMove(t *testing.T) {
	t.Parallel()
	const delayed = "tenant acme keeps its cell and regions until the trial is applied"
	const reverted = "these tenants return to their earlier cell or regions: acme"
	for keys, isMove := range map[string]bool{
		"plan: free, cell: c2":                true,
		"plan: free, cell: c1, regions: [eu]": true,
		"plan: pro, cell: c1":                 false,
	} {
		t.Run(keys, func(t *testing.T) {
			t.Parallel()
			r := openIn(t, "", Hooks{})
			mustApply(t, r, withTenant("plan: free, cell: c1"), api.ApplyOptions{})
			_, tried, err := r.TrialChanges(withTenant(keys), api.ApplyOptions{})
			if err != nil || hasWarning(tried, delayed) != isMove {
				t.Errorf("a trial has the warnings %v and the error %v", tried.Warnings, err)
			}
			mustApply(t, r, withTenant(keys), api.ApplyOptions{})
			undone, err := r.Undo(t.Context(), "2", api.ApplyOptions{DryRun: true})
			if err != nil || hasWarning(undone, reverted) != isMove {
				t.Errorf("an undo has the warnings %v and the error %v", undone.Warnings, err)
			}
			rolledBack, err := r.Rollback(t.Context(), "1", api.ApplyOptions{})
			if err != nil || hasWarning(rolledBack, reverted) != isMove {
				t.Errorf("a rollback has the warnings %v and the error %v", rolledBack.Warnings, err)
			}
		})
	}
}
