package routetable

import (
	"github.com/meshgw/meshgw/routetable/check"
)

// cost checks the key cost and the keys that depend on it.
func (v *validator) cost(l *Limit) {
	v.tokenKeys(l)
	if l.Cost == "" {
		return
	}
	if _, known := parseCost(l.Cost); !known {
		v.errorf("cost", "expected llm_tokens, llm_input_tokens, llm_output_tokens or header:NAME, got %q", l.Cost)
	}
	if l.Rate == nil {
		v.errorf("cost", "needs a rate, such as rate: 1000000/d")
	}
	if l.Concurrency != 0 {
		v.errorf("concurrency", "cannot be combined with cost: put concurrency in a second limit")
	}
	if l.Descriptor != nil {
		v.errorf("descriptor", "cannot be combined with cost: Envoy sends the cost of each call itself")
	}
	if l.Wait != "" && l.Wait != "auto" {
		v.errorf("wait", "cannot be combined with cost: a request always waits for its reservation")
	}
}

// tokenKeys checks the keys that apply only to the tokens of a language model.
func (v *validator) tokenKeys(l *Limit) {
	const needsTokens = "needs a limit that counts tokens, such as cost: llm_tokens"
	const needsOutput = "needs a limit that counts output tokens: set cost to llm_tokens or llm_output_tokens"
	cost, _ := parseCost(l.Cost)
	if l.ReserveMaxTokens && !cost.OutputTokens {
		v.errorf("reserve_max_tokens", needsOutput)
	}
	if l.ReserveOutputTokens != nil {
		v.Range("reserve_output_tokens", *l.ReserveOutputTokens, 1, 1<<30)
		if !cost.OutputTokens {
			v.errorf("reserve_output_tokens", needsOutput)
		}
	}
	if cost.InputTokens || cost.OutputTokens {
		v.weights(l.Weights, cost)
		return
	}
	if len(l.Weights) > 0 {
		v.errorf("weights", needsTokens)
	}
	if l.IncludeUsage {
		v.errorf("include_usage", needsTokens)
	}
}

// costLimits checks the routes that list limits with a cost.
func (v *validator) costLimits(all Objects) {
	withCost := map[string]*Limit{}
	for _, l := range all.Limits {
		if l.Cost != "" {
			withCost[l.Name] = l
		}
	}
	if len(withCost) == 0 {
		return
	}
	tcpListeners := tcpListenersOf(all.Listeners)
	for i, r := range all.Routes {
		for j, name := range r.Limits {
			if l := withCost[name]; l != nil {
				v.at("routes", i, r)
				v.costRoute(r, r.isTCP(tcpListeners), check.Element("limits", j), l)
			}
		}
	}
}

// costRoute checks a route that lists a limit with a cost in field.
func (v *validator) costRoute(r *Route, isTCP bool, field string, l *Limit) {
	cost, _ := parseCost(l.Cost)
	switch {
	case isTCP:
		v.crossErrorf(
			field,
			"limit %q has a cost, which only HTTP responses report: a TCP route cannot list it",
			l.Name,
		)
	case len(r.upstreams()) == 0:
		v.warnf(
			warnNoEffect,
			field,
			"has no effect, because limit %q has a cost and the route sends no requests to an upstream",
			l.Name,
		)
	case cost.Header == "" && !l.Shadow && r.Upgrade != "" && r.Upgrade != "off":
		v.warnf(
			warnNoEffect,
			"upgrade",
			"has no effect, because limit %q counts tokens, and the route therefore rejects upgrades",
			l.Name,
		)
	}
}
