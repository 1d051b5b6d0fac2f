package routes

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// explainModel adds what a route with by_model does with the requests for a model, or lists its models if model is
// empty. t is the tenant of e.Tenant, or nil.
func explainModel(e *api.Explanation, rule *routetable.CompiledRoute, model string, t *routetable.CompiledTenant) {
	if model == "" {
		e.Why += "; " + describeModels(rule, t)
		return
	}
	entry := rule.ModelFor(model)
	e.Upstream = ""
	if entry == nil {
		e.Why += "; it answers 404, because no entry of by_model matches the model"
		return
	}
	e.Why += fmt.Sprintf("; the entry %q of by_model matches the model", entry.Spec.Model)
	switch {
	case t == nil:
	case e.Tenant.Status == http.StatusForbidden:
		return
	case !entry.Admits(t):
		e.Tenant.Status = http.StatusForbidden
		e.Tenant.Why = "the entry of by_model lists neither the tenant nor its plan"
		return
	case rule.ServesModelIn(entry, t.Regions): // the gaps of other models do not matter
		e.Tenant.Status = 0
		e.Tenant.Why = ""
	default:
		e.Tenant.Why = "no upstream of the model serves the tenant's regions"
	}
	e.Upstream = upstreamsOf(rule.Targets[entry.First:entry.End])
}

// describeModels lists the patterns that t may use, or all patterns if t is nil.
func describeModels(rule *routetable.CompiledRoute, t *routetable.CompiledTenant) string {
	var patterns []string
	for i := range rule.Models {
		if m := &rule.Models[i]; t == nil || m.Admits(t) {
			patterns = append(patterns, m.Spec.Model)
		}
	}
	if len(patterns) == 0 {
		return "by_model has no model for the tenant"
	}
	return "the model chooses the upstream: " + strings.Join(patterns, ", ")
}
