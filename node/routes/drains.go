package routes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// undrainMessage begins the message of the edits by which the command and the status page end a drain on purpose.
const undrainMessage = "undrain "

// endedDrains warns of each endpoint with the weight 0 that p puts back into rotation. While a member runs 0.10.0, a
// drain is such a weight, and a file that was written before the drain ends it.
func (r *Routes) endedDrains(p *replica.PreparedEdit, o api.ApplyOptions) (warnings routetable.Problems) {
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
			if !wasDrained[identityOf(&e)] || isDrained(&e) || r.cfg.IsDrained(c.Name, e.URL) {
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

// onlyDrainedLeft warns of each upstream that p leaves with only drained endpoints, although one has a weight.
func (r *Routes) onlyDrainedLeft(p *replica.PreparedEdit) (warnings routetable.Problems) {
	for _, c := range p.Diff() {
		if c.Kind != routetable.KindUpstream {
			continue
		}
		weighted := slices.DeleteFunc(endpointsIn(c.After), func(e routetable.Endpoint) bool { return isDrained(&e) })
		isInUse := func(e routetable.Endpoint) bool { return !r.cfg.IsDrained(c.Name, e.URL) }
		if len(weighted) == 0 || slices.ContainsFunc(weighted, isInUse) {
			continue
		}
		warnings = append(warnings, routetable.Problem{
			Severity: routetable.Warning,
			Object:   routetable.ID{Kind: c.Kind, Name: c.Name}.String(),
			Message: fmt.Sprintf("all endpoints of upstream %s are drained, so it serves no new clients. "+
				"To end a drain: meshgw endpoint undrain %s", c.Name, printable.ShellWord(weighted[0].URL)),
		})
	}
	return warnings
}

// identityOf distinguishes the endpoints of an upstream, which may list a URL once for each region.
func identityOf(e *routetable.Endpoint) string { return strings.TrimRight(e.URL, "/") + " " + e.Region }

func isDrained(e *routetable.Endpoint) bool { return e.Weight != nil && *e.Weight == 0 }
