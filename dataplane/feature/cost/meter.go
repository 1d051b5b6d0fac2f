package cost

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// meter is the hook that finds out what a request has cost.
type meter struct {
	limits       *limits
	client       feature.Head // the request as the client has sent it
	reservations []reservation
	hasTokens    bool // a limit counts tokens
	call         call // is empty unless hasTokens is true

	hasResponse bool
	hasFailed   bool             // forwarding has failed, or the status is 400 or above
	headerCosts map[string]int64 // the valid costs in the response, by header
	body        scannedBody
}

// begin asks for a response that can be scanned. The SDKs accept gzip, and providers compress even streams.
func (m *meter) begin(x *exchange.Exchange) {
	if m.hasTokens {
		head := m.client
		head.Fields = message.Append(withoutAcceptEncoding(x.Fields), "accept-encoding", []byte("identity"))
		head.ApplyTo(x)
		m.askForUsage(x)
	}
}

// withoutAcceptEncoding returns a copy of fields without Accept-Encoding. It also removes that name from Connection,
// where it would keep the gateway's own value from being forwarded.
func withoutAcceptEncoding(fields []message.Field) []message.Field {
	others := make([]message.Field, 0, len(fields)+1)
	for _, f := range fields {
		if f.ID == message.Connection {
			options := slices.DeleteFunc(slices.Collect(message.ListMembers(f.Value)), isAcceptEncoding)
			others = message.Append(others, "connection", bytes.Join(options, []byte(", ")))
		} else if !isAcceptEncoding(f.Name) {
			others = append(others, f)
		}
	}
	return others
}

func isAcceptEncoding(name []byte) bool { return message.EqualFold(name, "accept-encoding") }

// Response implements feature.Hook.
func (m *meter) Response(x *exchange.Exchange) *feature.Response {
	m.client.ApplyTo(x)
	if x.Result.Problem != nil {
		m.hasFailed = true
		return nil
	}
	response := &x.Attempt.Response
	m.hasResponse = true
	m.hasFailed = response.Status >= 400
	m.readHeaderCosts(response.Fields)
	if m.hasTokens && isScannable(response.Fields) {
		m.body.ResponseBody = x.Attempt.Body
		x.Attempt.Body = &m.body
		if x.IsEdited() && !m.hasFailed {
			return withholdUsage(x)
		}
	}
	return nil
}

// readHeaderCosts reads the headers that the limits name. A fraction is rounded up.
func (m *meter) readHeaderCosts(fields []message.Field) {
	for _, r := range m.reservations {
		if countsTokens(r.limit) {
			continue
		}
		value, count := message.Named(fields, r.limit.Cost.Header)
		cost, err := strconv.ParseFloat(string(value), 64)
		isValid := err == nil && cost >= 0 && !math.IsInf(cost, 0)
		if count == 1 && isValid {
			if m.headerCosts == nil {
				m.headerCosts = map[string]int64{}
			}
			m.headerCosts[r.limit.Cost.Header] = int64(min(math.Ceil(cost), llmusage.MaxCount))
		}
	}
}

// isScannable reports whether a response is uncompressed JSON or an event stream. Plain text is not scanned, because a
// client could make the model write text that looks like a usage.
func isScannable(fields []message.Field) bool {
	if isCompressed(fields) {
		return false
	}
	_, count := message.Find(fields, message.ContentType)
	mediaType := mediaTypeOf(fields)
	return count == 0 || bytes.Contains(mediaType, []byte("json")) || bytes.HasPrefix(mediaType, []byte(eventStream))
}

func isCompressed(fields []message.Field) bool {
	encoding, count := message.Named(fields, "content-encoding")
	return count > 1 || (count == 1 && !message.EqualFold(encoding, "identity"))
}

const eventStream = "text/event-stream"

func mediaTypeOf(fields []message.Field) []byte {
	contentType, _ := message.Find(fields, message.ContentType)
	mediaType, _ := message.CutByte(bytes.ToLower(contentType), ';')
	return mediaType
}

// Finish implements feature.Hook.
func (m *meter) Finish(x *exchange.Exchange, err error) {
	if !m.hasResponse && !m.hasFailed { // Response was not called
		m.client.ApplyTo(x)
	}
	isFree := m.hasFailed || !x.Attempt.Seen // unless the response reports a cost
	usage := &exchange.Usage{}
	if m.hasTokens {
		m.settleTokens(x, usage, m.countTokens(x, isFree, err == nil || m.body.isWhole))
	}
	for _, r := range m.reservations {
		if countsTokens(r.limit) {
			continue
		}
		cost, isReported := m.headerCosts[r.limit.Cost.Header]
		if !isReported && !isFree {
			cost = r.ask.Amount
			usage.Estimated = true
		}
		if !usage.HasCost {
			usage.HasCost = true
			usage.Cost = cost
		}
		m.limits.settle(r, cost)
	}
	x.Result.Usage = usage
	m.limits.metrics.count(x, usage, err != nil)
}

// countTokens returns the tokens that the request has used. isFree says that only a reported usage counts.
func (m *meter) countTokens(x *exchange.Exchange, isFree, isComplete bool) llmusage.Usage {
	size := m.call.size
	if size < 0 {
		size = x.Result.BytesIn
	}
	tokens := m.body.scanner.Usage(isComplete, m.call.prompt.Tokens(size))
	isFreeOperation := m.call.isFree() && !m.body.scanner.IsEventStream() // only a running model sends events
	ignoresEstimate := tokens.Estimated && (isFree || isFreeOperation)
	if m.call.operation == llmusage.Update || ignoresEstimate {
		return llmusage.Usage{}
	}
	isUnscanned := m.hasResponse && m.body.ResponseBody == nil
	isBackground := m.call.request.IsBackground() || m.body.scanner.IsBackground() // Gemini does not repeat the field
	if tokens.Estimated && (isUnscanned || isBackground) {
		tokens.Output = m.unseenOutput(tokens.Output)
	} else if tokens.Estimated && isComplete {
		// An unknown format must not be free. Its strings may also be images, so they count only up to the expected output.
		tokens.Output = max(tokens.Output, min(m.body.scanner.PossibleOutput(), m.unseenOutput(0)))
	}
	return tokens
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

// settleTokens charges tokens at the limits that count them, and records them in usage.
func (m *meter) settleTokens(x *exchange.Exchange, usage *exchange.Usage, tokens llmusage.Usage) {
	*usage = exchange.Usage{
		HasTokens:        true,
		InputTokens:      tokens.Input,
		OutputTokens:     tokens.Output,
		Estimated:        tokens.Estimated,
		Model:            cmp.Or(m.body.scanner.Model(), m.call.model),
		CachedTokens:     tokens.Cached,
		CacheWriteTokens: tokens.CacheWrite,
	}
	var logged *live.Limit
	for _, r := range m.reservations {
		if !countsTokens(r.limit) {
			continue
		}
		amount := charge(r.limit, usage.Model, tokens)
		m.limits.settle(r, amount)
		isWeighted := r.limit.Cost.Weights != nil
		if isWeighted {
			m.limits.metrics.countCharge(x, r.limit, usage.Model, amount)
		}
		if logged == nil || (isWeighted && logged.Cost.Weights == nil) {
			logged = r.limit
			usage.Charged = amount
		}
	}
}

// scannedBody shows each piece of a body to the scanner, and passes it on at once and unchanged.
type scannedBody struct {
	exchange.ResponseBody
	scanner llmusage.Scanner
	isWhole bool // the body arrived with its head
}

// Whole implements exchange.ResponseBody.
func (b *scannedBody) Whole() ([]byte, bool) {
	body, ok := b.ResponseBody.Whole()
	if ok && !b.isWhole {
		b.isWhole = true
		b.scanner.Scan(body)
	}
	return body, ok
}

// Next implements message.Stream.
func (b *scannedBody) Next() ([]byte, error) {
	piece, err := b.ResponseBody.Next()
	b.scanner.Scan(piece)
	return piece, err
}
