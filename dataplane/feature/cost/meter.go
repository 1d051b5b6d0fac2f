package cost

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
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

	hasResponse  bool
	hasFailed    bool             // forwarding has failed, or the status is 400 or above
	isRedirected bool             // the status is 3xx
	isStream     bool             // the response consists of events or of lines of JSON
	headerCosts  map[string]int64 // the valid costs in the response, by header
	body         scannedBody

	usage *exchange.Usage // nil until the tokens are settled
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
		m.settleEarly(x, false)
		return nil
	}
	response := &x.Attempt.Response
	m.hasResponse = true
	m.hasFailed = response.Status >= 400
	m.readHeaderCosts(response.Fields)
	if !m.hasTokens {
		return nil
	}
	m.isRedirected = response.Status/100 == 3
	m.isStream = isStream(response.Fields)
	if !isScannable(response.Fields) {
		if m.hasFailed {
			m.settleEarly(x, false)
		}
		return nil
	}
	m.body = scannedBody{ResponseBody: x.Attempt.Body, meter: m, x: x, left: response.Length}
	x.Attempt.Body = &m.body
	if x.IsEdited() && !m.hasFailed {
		return withholdUsage(x)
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

func isStream(fields []message.Field) bool {
	mediaType := mediaTypeOf(fields)
	return bytes.HasPrefix(mediaType, []byte(eventStream)) || bytes.Contains(mediaType, []byte("ndjson"))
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
	if m.hasTokens && m.usage == nil {
		m.settleTokens(x, m.countTokens(x, m.endingOf(err)), false)
	}
	usage := cmp.Or(m.usage, &exchange.Usage{})
	for _, r := range m.reservations {
		if countsTokens(r.limit) {
			continue
		}
		cost, isReported := m.headerCosts[r.limit.Cost.Header]
		isEstimated := !isReported && !m.isFree(x)
		if isEstimated {
			cost = r.ask.Amount
			usage.Estimated = true
		}
		if !usage.HasCost {
			usage.HasCost = true
			usage.Cost = cost
		}
		m.limits.settle(r, settlement{cost: cost, isEstimated: isEstimated})
	}
	x.Result.Usage = usage
	m.limits.metrics.count(x, usage, err != nil)
}

// isFree reports whether the request costs nothing unless its response reports a cost.
func (m *meter) isFree(x *exchange.Exchange) bool { return m.hasFailed || !x.Attempt.Seen }

// settleEarly settles the tokens before the client gets the end of the response, because its next request may need the
// refund. mayContinue says that the body has not ended yet, and so could still report a usage.
func (m *meter) settleEarly(x *exchange.Exchange, mayContinue bool) {
	isSizeKnown := m.call.size >= 0 || m.hasFailed // the upload may still be counting
	if !m.hasTokens || m.usage != nil || !isSizeKnown {
		return
	}
	if mayContinue && !m.body.scanner.HasFinalUsage(true) && !m.body.scanner.HasError() {
		return
	}
	m.settleTokens(x, m.countTokens(x, completed), true)
}

// scannedBody shows each piece of a body to the scanner, and passes it on at once and unchanged.
type scannedBody struct {
	exchange.ResponseBody
	scanner llmusage.Scanner
	meter   *meter
	x       *exchange.Exchange
	left    int64 // the bytes that have yet to arrive; negative if the length is unknown
	isWhole bool  // the body arrived with its head
}

// Whole implements exchange.ResponseBody.
func (b *scannedBody) Whole() ([]byte, bool) {
	body, ok := b.ResponseBody.Whole()
	if ok && !b.isWhole {
		b.isWhole = true
		b.scanner.Scan(body)
		b.meter.settleEarly(b.x, false)
	}
	return body, ok
}

// Next implements message.Stream.
func (b *scannedBody) Next() ([]byte, error) {
	piece, err := b.ResponseBody.Next()
	b.scanner.Scan(piece)
	b.left -= int64(len(piece))
	if hasEnded := b.left == 0 || errors.Is(err, io.EOF); hasEnded || b.scanner.HasEnded() {
		b.meter.settleEarly(b.x, !hasEnded)
	}
	return piece, err
}
