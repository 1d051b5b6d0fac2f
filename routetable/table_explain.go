package routetable

import (
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable/match"
)

// Explanation says which route a request matches, why, and which routes nearly match.
type Explanation struct {
	Route  string   `json:"route,omitempty"` // empty = no route matches
	Stamp  string   `json:"stamp,omitempty"`
	Broken string   `json:"broken,omitempty"` // reason if the route can only answer 503
	Match  int      `json:"match"`            // index in the route's match list
	Prefix int      `json:"prefix"`           // as in Hit
	Why    []string `json:"why,omitempty"`    // the conditions that hold
	Near   []Near   `json:"near,omitempty"`   // other matches, the most similar first
}

// Near is a match that did not get the request.
type Near struct {
	Route  string   `json:"route"`
	Match  int      `json:"match"`
	Failed []string `json:"failed,omitempty"` // conditions that do not hold
	Lost   string   `json:"lost,omitempty"`   // if all conditions hold: why the other match takes precedence
}

const maxNear = 5

// Explain returns the result of Match with reasons. It compares the request with every
// match in the table, so it is too slow for the request path.
func Explain(t *Table, r *Request) Explanation {
	all := match.Explain(conditionsOf(t.rules), r.forMatch(), older)
	e := Explanation{Prefix: -1}
	if len(all) > 0 && len(all[0].Failed) == 0 {
		best := all[0]
		all = all[1:]
		e.Route = best.Of.Name
		e.Broken = best.Of.Broken
		e.Match = best.Order
		e.Why = best.Passed
		e.Prefix = best.Prefix()
		if best.Of.Stamp != (crdt.Stamp{}) {
			e.Stamp = best.Of.Stamp.String()
		}
	}
	for _, other := range all[:min(maxNear, len(all))] {
		e.Near = append(e.Near, Near{Route: other.Of.Name, Match: other.Order, Failed: other.Failed, Lost: other.Lost})
	}
	return e
}
