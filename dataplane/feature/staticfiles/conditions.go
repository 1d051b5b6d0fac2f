package staticfiles

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/protocol/fieldvalue"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// span is the part of a file that a response has.
type span struct{ offset, length int64 }

// evaluate applies the request's preconditions and range to a file, in the order of RFC 9110, section 13.2.2.
// The status is 200, 206, 304, 412 or 416.
func evaluate(fields []message.Field, f *file) (status int, part span) {
	whole := span{0, f.size}
	switch {
	case !hasConditions(fields):
		return 200, whole
	case failsPrecondition(fields, f):
		return 412, span{}
	case isNotModified(fields, f):
		return 304, span{}
	}
	ranges, count := message.Named(fields, "range")
	if count != 1 || !passesIfRange(fields, f) {
		return 200, whole
	}
	status, asked := fieldvalue.ParseRange(ranges, f.size)
	return status, span{asked.Offset, asked.Length}
}

func hasConditions(fields []message.Field) bool {
	for i := range fields {
		if name := fields[i].Name; message.HasPrefixFold(name, "if-") || message.EqualFold(name, "range") {
			return true
		}
	}
	return false
}

func failsPrecondition(fields []message.Field, f *file) bool {
	if _, count := message.Named(fields, "if-match"); count > 0 {
		for tag := range fieldvalue.ETags(fields, "if-match") {
			if string(tag) == "*" || bytes.Equal(tag, f.etag) {
				return false
			}
		}
		return true
	}
	date, ok := fieldvalue.Date(fields, "if-unmodified-since")
	return ok && f.modifiedAt().After(date)
}

// isNotModified requires the exact date, as nginx does. After a rollback, a file is older than the client's copy.
func isNotModified(fields []message.Field, f *file) bool {
	if _, count := message.Named(fields, "if-none-match"); count > 0 {
		for tag := range fieldvalue.ETags(fields, "if-none-match") {
			if string(tag) == "*" || fieldvalue.WeakMatch(tag, f.etag) {
				return true
			}
		}
		return false
	}
	date, ok := fieldvalue.Date(fields, "if-modified-since")
	return ok && date.Equal(f.modifiedAt())
}

func passesIfRange(fields []message.Field, f *file) bool {
	if value, count := message.Named(fields, "if-range"); count == 0 || bytes.Equal(value, f.etag) {
		return true
	}
	date, ok := fieldvalue.Date(fields, "if-range")
	return ok && date.Equal(f.modifiedAt())
}
