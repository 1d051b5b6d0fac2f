package cost

import (
	"cmp"
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

// longOutput is the output that a request without max_tokens reserves. Few answers are longer, even with reasoning.
// It would leave no room for parallel requests in a limit per second or minute, whose debt is soon forgiven anyway.
const longOutput = 16_000

// output returns the tokens that a limit expects of an output that it has not seen. isBounded says that the output
// cannot be longer.
func (c *call) output(l *live.Limit) (tokens int64, isBounded bool) {
	expected := cmp.Or(l.Cost.ReserveOutputTokens, llmusage.ExpectedOutput)
	if l.Cost.RequireMaxTokens {
		return c.request.Output(expected)
	}
	return expected, false
}

// couldBoundOutput reports whether a limit has guessed the output of the call, and would go by max_tokens instead.
func (c *call) couldBoundOutput(l *live.Limit) bool {
	_, isBounded := c.output(l)
	return l.Cost.RequireMaxTokens && !isBounded && !c.isFree()
}

// estimate returns what must be left of a limit for the call. A guess is at most mostGuessed, or the call would never be
// admitted. A bound that the client has chosen is not lowered, because the call could then exceed the budget.
func (c *call) estimate(l *live.Limit, mostGuessed int64) int64 {
	if !countsTokens(l) || c.isFree() {
		return 1
	}
	output, isBounded := c.output(l)
	amount := max(1, c.price(l, output))
	if isBounded {
		return amount
	}
	return max(1, min(amount, mostGuessed))
}

// reservedOutput returns the tokens of output that the call reserves at a limit once it is admitted.
func (c *call) reservedOutput(l *live.Limit) int64 {
	expected, _ := c.output(l)
	if !l.Cost.ReserveMaxTokens || c.operation == llmusage.Embedding {
		return expected
	}
	allowed := l.Cost.ReserveOutputTokens
	if l.Per >= time.Hour {
		allowed = cmp.Or(allowed, longOutput)
	}
	allowed = cmp.Or(allowed, llmusage.ExpectedOutput)
	if c.isReadable {
		allowed, _ = c.request.Output(allowed)
	}
	return max(expected, allowed)
}

// deposit returns what an admitted call reserves besides its estimate, at a limit with the given burst.
func (c *call) deposit(l *live.Limit, estimate, burst int64) int64 {
	if !l.Cost.ReserveMaxTokens || c.isFree() {
		return 0
	}
	return max(0, min(c.price(l, c.reservedOutput(l)), burst)-estimate)
}

// price returns what the call's input and some output cost at a limit.
func (c *call) price(l *live.Limit, output int64) int64 {
	return c.chargeOfDearest(l, c.model, llmusage.Usage{Input: c.prompt.Tokens(c.size), Output: output})
}

// chargeOfDearest is like charge, but any further model that the request names may run in place of model.
func (c *call) chargeOfDearest(l *live.Limit, model string, u llmusage.Usage) int64 {
	amount := charge(l, model, u)
	for _, further := range c.request.FurtherModels() {
		amount = max(amount, charge(l, further, u))
	}
	return amount
}

// charge returns what a usage costs at a limit that counts tokens.
func charge(l *live.Limit, model string, u llmusage.Usage) int64 {
	if !l.Cost.InputTokens {
		u = llmusage.Usage{Output: u.Output}
	}
	if !l.Cost.OutputTokens {
		u.Output = 0
	}
	if l.Cost.Weights == nil {
		return u.Input + u.Output
	}
	return l.Cost.Weights.For(model).Charge(u.Input-u.Cached-u.CacheWrite, u.Cached, u.CacheWrite, u.Output)
}
