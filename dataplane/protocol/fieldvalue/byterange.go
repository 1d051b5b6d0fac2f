package fieldvalue

import (
	"bytes"
	"strconv"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// This file reads the Range header (RFC 9110, section 14.2).

// Span is a part of a body.
type Span struct{ Offset, Length int64 }

// ParseRange returns the response to a Range header, for a body of the given size. The status is 200, 206 or 416.
// Several ranges and unknown units get the whole body.
func ParseRange(value []byte, size int64) (status int, part Span) {
	if !message.HasPrefixFold(value, "bytes=") || len(value) == len("bytes=") || bytes.ContainsRune(value, ',') {
		return 200, Span{0, size}
	}
	from, to, hasDash := bytes.Cut(value[len("bytes="):], []byte("-"))
	from, to = message.TrimBlanks(from), message.TrimBlanks(to)
	first, hasFirst := parsePosition(from)
	last, hasLast := parsePosition(to)
	switch {
	case hasDash && len(from) == 0 && hasLast:
		first, last = max(0, size-last), size-1
	case hasDash && hasFirst && len(to) == 0:
		last = size - 1
	case hasFirst && hasLast:
		last = min(last, size-1)
	default:
		return 416, Span{}
	}
	switch {
	case size == 0 && first == 0:
		return 200, Span{} // Content-Range cannot describe an empty range
	case first > last:
		return 416, Span{}
	}
	return 206, Span{first, last - first + 1}
}

func parsePosition(digits []byte) (int64, bool) {
	n, err := strconv.ParseUint(string(digits), 10, 63)
	return int64(n), err == nil
}
