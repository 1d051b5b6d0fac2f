package httpcache

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// StoredFields returns a copy of the headers that a cache keeps (RFC 9111, section 3.1). It adds Date if the
// response lacks it. The copy shares no memory with fields.
func StoredFields(fields []message.Field, received time.Time) []message.Field {
	options := message.ConnectionOptions(nil, fields)
	kept := make([]message.Field, 0, len(fields)+1)
	size := 0
	for _, f := range fields {
		if isEndToEnd(&f) && !message.ContainsToken(options, f.Name) {
			kept = append(kept, f)
			size = size + len(f.Name) + len(f.Value)
		}
	}
	text := make([]byte, 0, size)
	for i, f := range kept {
		text = append(append(text, f.Name...), f.Value...)
		line := slices.Clip(text[len(text)-len(f.Name)-len(f.Value):])
		kept[i] = message.Field{
			Name:  slices.Clip(line[:len(f.Name)]),
			Value: line[len(f.Name):],
			ID:    f.ID,
		}
	}
	if _, count := message.Find(kept, message.Date); count == 0 {
		kept = message.Append(kept, "date", received.UTC().AppendFormat(nil, http.TimeFormat))
	}
	return kept
}

// isEndToEnd reports whether a header describes the response, rather than one connection or one request.
func isEndToEnd(f *message.Field) bool {
	switch f.ID {
	case message.HopByHop, message.Internal, message.Connection, message.ContentLength,
		message.TransferEncoding, message.Upgrade, message.Trailer, message.TE, message.RequestID:
		return false
	}
	return !isOneOf(f, "proxy-authentication-info")
}

// Without returns a new list that lacks the headers with the given lower-case names.
func Without(fields []message.Field, names ...string) []message.Field {
	const room = 4 // room for the headers that callers add
	kept := make([]message.Field, 0, len(fields)+room)
	for i := range fields {
		if !isOneOf(&fields[i], names...) {
			kept = append(kept, fields[i])
		}
	}
	return kept
}

// Tags returns the tags of a response. Cache-Tag separates them by commas, and Surrogate-Key by spaces.
func Tags(fields []message.Field) (tags []string) {
	for i := range fields {
		if isOneOf(&fields[i], "cache-tag", "surrogate-key") {
			tags = append(tags, strings.FieldsFunc(string(fields[i].Value), IsTagSeparator)...)
		}
	}
	return tags
}

// IsTagSeparator reports whether c cannot be part of a tag.
func IsTagSeparator(c rune) bool { return c == ',' || c == ' ' || c == '\t' }

func isOneOf(f *message.Field, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return message.EqualFold(f.Name, name) })
}

func has(fields []message.Field, names ...string) bool {
	return slices.ContainsFunc(fields, func(f message.Field) bool { return isOneOf(&f, names...) })
}
