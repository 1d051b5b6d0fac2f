package httpcache

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/dataplane/protocol/fieldvalue"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// AppendValidators appends the request headers that ask whether a stored response is still current. It prefers
// the ETag, because some servers ignore If-None-Match if If-Modified-Since matches.
func AppendValidators(request, stored []message.Field) []message.Field {
	if etag, count := message.Named(stored, "etag"); count > 0 {
		return message.Append(request, "if-none-match", etag)
	}
	if date, count := message.Named(stored, "last-modified"); count > 0 {
		return message.Append(request, "if-modified-since", date)
	}
	return request
}

// Freshen returns the headers of a stored response after the upstream has confirmed it with 304 (RFC 9111, section
// 3.2). update is the result of StoredFields for the 304. The headers that describe the stored bytes stay.
// Vary only gains names, because the stored body still depends on every header that it was made for.
func Freshen(stored, update []message.Field) []message.Field {
	update = Without(update, "content-encoding", "content-range", "content-md5", "content-digest", "etag")
	if has(update, "vary") {
		update = message.Append(Without(update, "vary"), "vary", joinVary(stored, update))
	}
	kept := slices.DeleteFunc(Without(stored, "age"), func(old message.Field) bool {
		return slices.ContainsFunc(update, func(f message.Field) bool { return bytes.EqualFold(f.Name, old.Name) })
	})
	return append(kept, update...)
}

// IsNotModified reports whether a conditional request gets 304 instead of a response (RFC 9111, section 4.3.2).
func IsNotModified(request []message.Field, status int, response []message.Field) bool {
	if status/100 != 2 {
		return false
	}
	if has(request, "if-none-match") {
		etag, count := message.Named(response, "etag")
		for tag := range fieldvalue.ETags(request, "if-none-match") {
			if string(tag) == "*" || (count > 0 && fieldvalue.WeakMatch(tag, etag)) {
				return true
			}
		}
		return false
	}
	since, asked := fieldvalue.Date(request, "if-modified-since")
	modified, known := fieldvalue.Date(response, "last-modified")
	if !known {
		modified, known = fieldvalue.Date(response, "date")
	}
	return asked && known && !modified.After(since)
}

// NotModifiedFields returns the headers of the 304 that replaces a response.
func NotModifiedFields(response []message.Field) []message.Field {
	return Without(response,
		"content-type", "content-encoding", "content-language", "content-range", "content-md5", "content-digest")
}

// SelectRange applies the Range and If-Range of a request to a complete response with status 200.
func SelectRange(request, response []message.Field, body []byte) (status int, fields []message.Field, part []byte) {
	ranges, count := message.Named(request, "range")
	if count != 1 || !passesIfRange(request, response) {
		return 200, response, body
	}
	switch status, s := fieldvalue.ParseRange(ranges, int64(len(body))); status {
	case 206:
		position := fmt.Appendf(nil, "bytes %d-%d/%d", s.Offset, s.Offset+s.Length-1, len(body))
		fields = Without(response, "content-range", "content-md5", "content-digest")
		return status, message.Append(fields, "content-range", position), body[s.Offset:][:s.Length]
	case 416:
		fields = Without(NotModifiedFields(response), "cache-control", "expires")
		return status, message.Append(fields, "content-range", fmt.Appendf(nil, "bytes */%d", len(body))), nil
	}
	return 200, response, body
}

// passesIfRange requires a strong ETag or the exact date (RFC 9110, section 13.1.5).
func passesIfRange(request, response []message.Field) bool {
	condition, count := message.Named(request, "if-range")
	if count == 0 {
		return true
	}
	name := "last-modified"
	if bytes.HasPrefix(condition, []byte(`"`)) {
		name = "etag"
	}
	validator, count := message.Named(response, name)
	return count == 1 && bytes.Equal(condition, validator)
}
