package routes

import (
	"fmt"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// undrainMessage begins the message of the edits by which the command and the status page end a drain on purpose.
const undrainMessage = "undrain "

// endedDrains warns of each drained endpoint that p puts back into rotation. A drain is only a weight in the table, so
// a file that was written before the drain ends it.
func endedDrains(p *replica.PreparedEdit, o api.ApplyOptions) (warnings routetable.Problems) {
	if strings.HasPrefix(o.Message, undrainMessage) {
		return nil
	}
	for _, c := range p.Diff() {
		if c.Kind != routetable.KindUpstream || c.Before == nil {
			continue
		}
		wasDrained := map[string]bool{}
		for _, e := range endpointsIn(c.Before) {
			wasDrained[identityOf(&e)] = isDrained(&e)
		}
		for _, e := range endpointsIn(c.After) {
			if !wasDrained[identityOf(&e)] || isDrained(&e) {
				continue
			}
			warnings = append(warnings, routetable.Problem{
				Severity: routetable.Warning,
				Object:   routetable.ID{Kind: c.Kind, Name: c.Name}.String(),
				Message: fmt.Sprintf("this change ends the drain of %s in upstream %s. "+
					"To keep the endpoint drained, give it `weight: 0` in the file", e.URL, c.Name),
			})
		}
	}
	return warnings
}

// identityOf distinguishes the endpoints of an upstream, which may list a URL once for each region.
func identityOf(e *routetable.Endpoint) string { return strings.TrimRight(e.URL, "/") + " " + e.Region }

func isDrained(e *routetable.Endpoint) bool { return e.Weight != nil && *e.Weight == 0 }
