package routes

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// checkCredits returns an error if p gives a limit credits while a member would serve and bill without them.
func (r *Routes) checkCredits(p *replica.PreparedEdit) error {
	for _, c := range p.Diff() {
		if c.Kind != routetable.KindLimit || !hasCredits(limitOf(c.After)) || hasCredits(limitOf(c.Before)) {
			continue
		}
		if older := r.mesh.OlderNodes(); len(older) > 0 {
			return api.NewProblem(http.StatusConflict,
				"nothing was changed, because limit %s has credits, which earlier releases do not know: "+
					"upgrade or remove %s", c.Name, prose.List(older, maxOlderNodes))
		}
	}
	return nil
}

// hasCredits is false for nil.
func hasCredits(l *routetable.CompiledLimit) bool { return l != nil && l.Credits }

// changeCredits warns if the balances of a limit can no longer be used, or get another meaning. Either limit may be nil.
func (e *quotaEdit) changeCredits(before, after *routetable.CompiledLimit) {
	switch {
	case !hasCredits(before):
	case !hasCredits(after):
		e.warn(routetable.KindLimit, before.Name,
			"tenants can no longer use their credits of limit %s: the balances stay under that name, "+
				"and apply again when it has credits", before.Name)
	case before.Spec.Cost != after.Spec.Cost:
		e.warn(routetable.KindLimit, before.Name,
			"the cost of limit %s changes, but the balances of its credits keep their numbers, "+
				"which now count in the new unit", before.Name)
	}
}
