package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// OpenGuard is a reason for which an edit of a route in service would be refused.
type OpenGuard struct {
	Route      string `json:"route"`                // team/NAME for an area
	Controller string `json:"controller,omitempty"` // the controller that owns the route, if any
	Reason     string `json:"reason"`
}

// openGuards reports the guards that do not hold. The routes of controllers get only notes, because the operator cannot
// add exempt_from to them.
func (r Survey) openGuards(ofControllers bool) []api.Finding {
	found := grouped(r, func(a NodeReport) []OpenGuard {
		isOther := func(g OpenGuard) bool { return (g.Controller != "") != ofControllers }
		return slices.DeleteFunc(slices.Clone(a.OpenGuards), isOther)
	})
	return found.findings("guard_open", func(g OpenGuard, _ []string) (what, next string) {
		if ofControllers {
			return fmt.Sprintf("route %s of the controller %s: %s", g.Route, g.Controller, g.Reason), showTable
		}
		if strings.HasPrefix(g.Route, "team/") {
			return g.Reason, fixArea
		}
		return fmt.Sprintf("route %s: %s", g.Route, g.Reason), fixGuard
	})
}

// uncheckedGuards notes the nodes that are still looking for open guards in their table.
func (r Survey) uncheckedGuards() []api.Finding {
	nodes := r.nodesWhere(func(a NodeReport) bool { return a.GuardsUnchecked })
	if len(nodes) == 0 {
		return nil
	}
	return []api.Finding{
		{
			Code:  "guards_unchecked",
			What:  "the guards of the newest routes are still being checked, so guard_open may be missing or outdated: try again in a minute",
			Nodes: nodes,
			Next:  showHistory,
		},
	}
}
