package cost

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// askForUsage adds stream_options.include_usage to a request for a streamed completion, if a limit says so.
func (m *meter) askForUsage(x *exchange.Exchange) {
	includesUsage := func(r reservation) bool { return r.limit.Cost.IncludeUsage }
	if m.call.operation != llmusage.Completion || !slices.ContainsFunc(m.reservations, includesUsage) {
		return
	}
	if edit, ok := m.call.request.UsageEdit(); ok {
		x.EditBody(edit.Start, edit.End, edit.Text)
	}
}

// withholdUsage removes the usage event from the upstream's response. It has the results of Hook.Response.
func withholdUsage(x *exchange.Exchange) *feature.Response {
	response := &x.Attempt.Response
	if !bytes.HasPrefix(mediaTypeOf(response.Fields), []byte(eventStream)) {
		return nil
	}
	x.Memory.Add(filterCost)
	body := &filteredBody{Stream: x.Attempt.Body}
	if response.Length >= 0 {
		return &feature.Response{
			Status:       response.Status,
			Fields:       response.Fields,
			Stream:       body,
			Length:       message.Chunked,
			FromUpstream: true,
		}
	}
	x.Attempt.Body = body
	return nil
}

// filterCost is the memory of a filteredBody in bytes, for one line and two pieces of the usual size.
const filterCost = 3 * llmusage.LongestUsageEvent

// filteredBody is an event stream without its usage event.
type filteredBody struct {
	message.Stream
	filter llmusage.UsageFilter
	next   []byte // the result of the next call of Next
	last   []byte // the result of the last call, which stays valid while Ready reads ahead
	err    error  // the error that has ended the stream
}

// Whole implements exchange.ResponseBody.
func (b *filteredBody) Whole() ([]byte, bool) { return nil, false }

// Ready implements message.Stream. It reads what has arrived, because that may be only a part of a line or the removed
// event. The caller would otherwise wait in Next without having sent the earlier events.
func (b *filteredBody) Ready() bool {
	for b.needsMore() && b.Stream.Ready() {
		b.read()
	}
	return !b.needsMore()
}

// Next implements message.Stream.
func (b *filteredBody) Next() ([]byte, error) {
	for b.needsMore() {
		b.read()
	}
	if len(b.next) == 0 {
		return nil, b.err
	}
	b.next, b.last = b.last[:0], b.next
	return b.last, nil
}

func (b *filteredBody) needsMore() bool { return len(b.next) == 0 && b.err == nil }

func (b *filteredBody) read() {
	var piece []byte
	piece, b.err = b.Stream.Next()
	b.next = b.filter.Append(b.next, piece)
	if errors.Is(b.err, io.EOF) {
		b.next = b.filter.Flush(b.next)
	}
}
