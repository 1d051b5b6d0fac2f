package routetable

import (
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// Cost says what a limit counts. The zero value counts requests.
type Cost struct {
	InputTokens, OutputTokens bool   // the limit counts these tokens of a language model
	Header                    string // the response header with the cost, in lower case

	Weights          *WeightTable // if nil, each token costs 1
	ReserveMaxTokens bool
	IncludeUsage     bool

	ReserveOutputTokens int64 // zero means the default
}

// HasCost reports whether the limit counts something other than requests.
func (r *CompiledLimit) HasCost() bool { return r.Cost != Cost{} }

func parseCost(keyword string) (Cost, bool) {
	if name, ok := strings.CutPrefix(keyword, "header:"); ok {
		return Cost{Header: strings.ToLower(name)}, check.IsToken(name)
	}
	switch keyword {
	case "llm_tokens":
		return Cost{InputTokens: true, OutputTokens: true}, true
	case "llm_input_tokens":
		return Cost{InputTokens: true}, true
	case "llm_output_tokens":
		return Cost{OutputTokens: true}, true
	}
	return Cost{}, false
}

// explicitBurst returns the burst, or nil if it has the usual default. With a cost, the default is the amount of a whole
// period, because one request can cost more than the amount of a second.
func (l *Limit) explicitBurst() *int64 {
	if l.Burst == nil && l.Cost != "" && l.Rate != nil {
		return new(min(max(1, l.Rate.N), maxCount))
	}
	return l.Burst
}

// compileCost adds the cost to a limit.
func (r *CompiledLimit) compileCost(l *Limit) {
	r.Cost, _ = parseCost(l.Cost)
	r.Cost.Weights = compileWeights(l.Weights)
	r.Cost.ReserveMaxTokens = l.ReserveMaxTokens
	r.Cost.IncludeUsage = l.IncludeUsage
	r.Cost.ReserveOutputTokens = valueOr(l.ReserveOutputTokens, 0)
}
