package routes

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// checkMonthlyRates rejects an edit that writes a monthly rate while a member could not enforce it. Unlike the question
// to the nodes, this check also covers failed members and forced changes.
func (r *Routes) checkMonthlyRates(p *replica.PreparedEdit) error {
	if r.hooks.WithoutMonths == nil {
		return nil
	}
	older := r.hooks.WithoutMonths()
	if len(older) == 0 {
		return nil
	}
	for _, c := range p.Diff() {
		if hasMonthlyRate(c.Kind, c.After) {
			return api.NewProblem(
				http.StatusConflict,
				"nothing was changed, because %s %s has a monthly rate, and these nodes run meshgw 0.6.0 or older: %s. "+
					"Upgrade or remove them first",
				c.Kind,
				c.Name,
				strings.Join(older, ", "),
			)
		}
	}
	return nil
}

// checkOverage is like checkMonthlyRates for plan_overage.
func (r *Routes) checkOverage(p *replica.PreparedEdit) error {
	if r.hooks.WithoutOverage == nil {
		return nil
	}
	older := r.hooks.WithoutOverage()
	if len(older) == 0 {
		return nil
	}
	for _, c := range p.Diff() {
		if c.Kind != routetable.KindLimit {
			continue
		}
		if l := limitOf(c.After); l != nil && len(l.Spec.PlanOverage) > 0 {
			return api.NewProblem(
				http.StatusConflict,
				"nothing was changed, because limit %s has plan_overage, and these nodes run meshgw 0.8.0 or older: %s. "+
					"Upgrade or remove them first",
				c.Name,
				strings.Join(older, ", "),
			)
		}
	}
	return nil
}

// hasMonthlyRate reports whether content is a limit or a tenant with a monthly rate.
func hasMonthlyRate(kind string, content []byte) bool {
	object, hasRates := routetable.NewObject(kind).(interface{ HasMonthlyRate() bool })
	if !hasRates || !bytes.Contains(content, []byte("/month")) {
		return false
	}
	return json.Unmarshal(content, object) == nil && object.HasMonthlyRate()
}
