package llmusage

import (
	"bytes"
	"encoding/json"
)

// LongestUsageEvent is how many bytes of a line a UsageFilter holds back. Real events with a usage have less than 2 KiB.
const LongestUsageEvent = 8 << 10

// UsageFilter removes the event that stream_options.include_usage adds to a stream. Clients that don't expect this
// event fail on its empty list of choices. The zero value is ready to use.
type UsageFilter struct {
	line       []byte // the beginning of a line whose end has not arrived
	isLongLine bool   // the current line is too long to be removed, and is passed on as it arrives
	hasRemoved bool   // the previous line was removed, so the empty line after it is removed too
}

// Append appends the complete lines of the stream to dst, except those of the usage event. It does not keep the piece.
func (f *UsageFilter) Append(dst, piece []byte) []byte {
	for part := range bytes.Lines(piece) {
		isComplete := part[len(part)-1] == '\n'
		switch {
		case f.isLongLine || len(f.line)+len(part) > LongestUsageEvent:
			dst = append(append(dst, f.line...), part...)
			f.line = f.line[:0]
			f.isLongLine = !isComplete
			f.hasRemoved = false
		case isComplete:
			f.line = append(f.line, part...)
			dst = f.Flush(dst)
		default:
			f.line = append(f.line, part...)
		}
	}
	return dst
}

// Flush ends the current line, and appends it to dst unless it belongs to the usage event. Call it after the last piece.
func (f *UsageFilter) Flush(dst []byte) []byte {
	line := f.line
	f.line = f.line[:0]
	endsRemovedEvent := f.hasRemoved && len(bytes.TrimSpace(line)) == 0
	f.hasRemoved = hasOnlyUsage(line)
	if f.hasRemoved || endsRemovedEvent {
		return dst
	}
	return append(dst, line...)
}

// hasOnlyUsage reports whether a line has an event with a usage and without choices. Some servers put the usage into
// the last event that has a choice, and clients need that event for its finish_reason.
func hasOnlyUsage(line []byte) bool {
	data, isData := bytes.CutPrefix(line, []byte("data:"))
	if !isData || !bytes.Contains(data, []byte("kens")) {
		return false
	}
	var event struct {
		Choices []struct{} `json:"choices"`
		Usage   *struct{}  `json:"usage"`
		Error   any        `json:"error"`
	}
	if json.Unmarshal(data, &event) != nil {
		return false
	}
	return event.Usage != nil && len(event.Choices) == 0 && event.Error == nil
}
