package cost

import (
	"cmp"
	"math"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

// outputPerSecond is how many tokens a model is assumed to produce for a stream that its client leaves. The visible
// text would miss the reasoning. Few models that reason are faster.
const outputPerSecond = 200

// An ending says how a call has ended.
type ending uint8

const (
	completed ending = iota
	leftByClient
	brokenOff // by the upstream or by the gateway
)

// endingOf returns the ending of an exchange that has finished with err.
func (m *meter) endingOf(err error) ending {
	_, isIncomplete := exchange.IsIncomplete(err)
	switch {
	case m.body.isWhole || m.body.scanner.HasEnded() || (err == nil && m.hasResponse):
		return completed
	case err == nil || isIncomplete:
		return brokenOff
	}
	return leftByClient
}

// tokenCount is what a call has used, as far as the gateway can tell.
type tokenCount struct {
	llmusage.Usage
	model string          // empty if it is unknown
	steps []llmusage.Step // the parts of Usage that have the price of another model

	// assumedOutput is set if the call may have used more than the gateway has seen. The call is then charged as if it
	// had had this output, but at most its reservation.
	assumedOutput int64
}

// wholeReservation is the assumedOutput of a call that costs all that it has reserved.
const wholeReservation = llmusage.MaxCount

// countTokens returns the tokens that the request has used.
func (m *meter) countTokens(x *exchange.Exchange, end ending) tokenCount {
	scanner := &m.body.scanner
	size := m.call.size
	if size < 0 && !m.hasFailed {
		size = x.Result.BytesIn
	}
	model := cmp.Or(scanner.Model(), m.call.model)
	tokens := scanner.Usage(end == completed, m.call.prompt.Tokens(size))
	isFreeOperation := m.call.isFree() && !scanner.IsEventStream() // only a running model sends events
	ignoresEstimate := tokens.Estimated && (m.isFree(x) || isFreeOperation)
	if m.call.operation == llmusage.Update || ignoresEstimate {
		return tokenCount{model: model}
	}
	count := tokenCount{Usage: tokens, model: model, steps: scanner.Steps()}
	if tokens.Estimated {
		count.Output = m.estimateOutput(tokens.Output, end)
		count.assumedOutput = m.assumeOutput(x, end)
	}
	if unread := scanner.UnreadTokens(); unread > 0 {
		count.Output += unread
		count.Estimated = true
		count.steps = append(count.steps, llmusage.Step{Usage: llmusage.Usage{Output: unread}})
	}
	return count
}

// isBackground reports whether the model keeps working after the response. Gemini does not repeat the request's field.
func (m *meter) isBackground() bool {
	return m.call.request.IsBackground() || m.body.scanner.IsBackground()
}

// estimateOutput returns the least output of a call whose response has shown only the given tokens.
func (m *meter) estimateOutput(seen int64, end ending) int64 {
	isUnscanned := m.hasResponse && m.body.ResponseBody == nil
	switch {
	case isUnscanned || m.isBackground():
		return m.unseenOutput(seen)
	case end == completed:
		// An unknown format must not be free. Its strings may also be images, so they count only up to the expected output.
		return max(seen, min(m.body.scanner.PossibleOutput(), m.unseenOutput(0)))
	}
	return seen
}

// unseenOutput returns the estimate for an output of which the gateway could read only the given tokens.
func (m *meter) unseenOutput(seen int64) int64 {
	for _, r := range m.reservations {
		if tokens, isBounded := m.call.output(r.limit); isBounded {
			return tokens
		}
	}
	return max(seen, llmusage.ExpectedOutput)
}

// assumeOutput returns the tokenCount.assumedOutput of a call whose usage is estimated.
func (m *meter) assumeOutput(x *exchange.Exchange, end ending) int64 {
	scanner := &m.body.scanner
	hasUpstreamFailed := end == brokenOff || scanner.HasError()
	if hasUpstreamFailed || m.isRedirected || scanner.HasFinalUsage(end == completed) {
		return 0
	}
	isStream := m.isStream || m.call.request.IsStream() || scanner.IsEventStream()
	if end == completed || !isStream || m.isBackground() {
		return wholeReservation
	}
	sentAt := x.Start
	if attempts := x.Scratch.Attempts; len(attempts) > 0 {
		sentAt = sentAt.Add(attempts[len(attempts)-1].After)
	}
	return int64(math.Ceil(outputPerSecond * time.Since(sentAt).Seconds()))
}

// settleTokens charges the tokens at the limits that count them, and records them in m.usage. isEarly says that the
// client does not have the whole response yet.
func (m *meter) settleTokens(x *exchange.Exchange, count tokenCount, isEarly bool) {
	usage := &exchange.Usage{
		HasTokens:        true,
		InputTokens:      count.Input,
		OutputTokens:     count.Output,
		Estimated:        count.Estimated,
		Model:            count.model,
		CachedTokens:     count.Cached,
		CacheWriteTokens: count.CacheWrite,
	}
	m.usage = usage
	var logged *live.Limit
	for _, r := range m.reservations {
		if !countsTokens(r.limit) {
			continue
		}
		amount, output := m.chargeAt(x, &r, &count)
		usage.OutputTokens = max(usage.OutputTokens, output)
		m.limits.settle(r, settlement{cost: amount, isEstimated: count.Estimated, precedesResponse: isEarly})
		if logged == nil || (r.limit.Cost.Weights != nil && logged.Cost.Weights == nil) {
			logged = r.limit
			usage.Charged = amount
		}
	}
}

// chargeAt returns what a call costs at the limit of r, and the output that this amount pays for. It counts the amount
// in the metrics.
func (m *meter) chargeAt(x *exchange.Exchange, r *reservation, count *tokenCount) (amount, output int64) {
	l := r.limit
	rest := count.Usage
	for _, step := range count.steps {
		part := charge(l, step.Model, step.Usage)
		m.limits.metrics.countCharge(x, l, step.Model, part)
		amount += part
		rest = rest.Without(step.Usage)
	}
	model := m.pricedModel(x, l, count.model)
	own := charge(l, model, rest)
	output = count.Output
	if lacking := m.assumedCharge(r, count, model) - amount - own; lacking > 0 {
		own += lacking
		most := min(count.assumedOutput, m.call.reservedOutput(l))
		output = min(most, output+outputFor(l, model, lacking))
	}
	m.limits.metrics.countCharge(x, l, model, own)
	return amount + own, output
}

// pricedModel returns the model whose weights apply at a limit. With by_model, the route says which model an upstream
// serves, so a reported name without weights is only that provider's name for it, such as the name of a file.
func (m *meter) pricedModel(x *exchange.Exchange, l *live.Limit, reported string) string {
	isModelKnown := x.Route.RoutesByModel() && len(m.call.request.FurtherModels()) == 0
	if isModelKnown && l.Cost.Weights != nil && l.Cost.Weights.For(reported).Model == "" {
		return m.call.model
	}
	return reported
}

// assumedCharge returns the least that a call costs at the limit of r, because of its assumedOutput.
func (m *meter) assumedCharge(r *reservation, count *tokenCount, model string) int64 {
	reserved := r.ask.Amount + r.ask.Deposit
	switch count.assumedOutput {
	case 0:
		return 0
	case wholeReservation:
		return reserved
	}
	assumed := count.Usage
	assumed.Output = count.assumedOutput
	return min(reserved, m.call.chargeOfDearest(r.limit, model, assumed))
}

// outputFor returns how many tokens of output an amount pays for at a limit. It is zero if output is free there.
func outputFor(l *live.Limit, model string, amount int64) int64 {
	const sample = 1_000_000 // makes the price of any weight a whole number
	price := charge(l, model, llmusage.Usage{Output: sample})
	if price == 0 {
		return 0
	}
	return int64(min(math.Round(float64(amount)*sample/float64(price)), llmusage.MaxCount))
}
