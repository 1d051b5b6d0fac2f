package routes

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

const prepaid = `
limits: [{name: calls, key: tenant, rate: 0/month, credits: true}]
routes: [{name: api, auth: {api_key: {}}, plans: pro, limits: calls, respond: {status: 200}}]
`

func TestALimitGetsNoCreditsInAMixedMesh(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	r.mesh = mixedMesh{}
	doc := []byte(prepaid)
	errs := map[string]error{}
	_, errs["apply"] = r.Apply(t.Context(), doc, api.ApplyOptions{})
	_, errs["diff"] = r.Apply(t.Context(), doc, api.ApplyOptions{DryRun: true})
	_, errs["checked apply"] = r.ApplyChecked(t.Context(), doc, api.ApplyOptions{}, func([]byte) error { return nil })
	_, _, errs["canary"] = r.TrialChanges(doc, api.ApplyOptions{})
	for path, err := range errs {
		if err == nil || !strings.Contains(err.Error(), "upgrade or remove old") {
			t.Errorf("%s got the error %v, want one that names the old node", path, err)
		}
	}
}

func TestRenamingALimitWarnsOfItsBalances(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, []byte(prepaid), api.ApplyOptions{})
	renamed := []byte(strings.ReplaceAll(prepaid, "calls", "requests"))
	for _, prune := range []bool{false, true} {
		if applied := mustApply(t, r, renamed, api.ApplyOptions{DryRun: true, Prune: prune}); !hasWarning(applied, "balances") {
			t.Errorf("with prune %t, got the warnings %v", prune, applied.Warnings)
		}
	}
}
