package httpcache

import (
	"bytes"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/protocol/fieldvalue"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// maxVary is the largest number of names in the Vary header of a stored response. Each hit compares all of them.
const maxVary = 32

// varyOf returns the sorted names of the request headers that select a response. It returns false if no later
// request can match. An encoded response varies by Accept-Encoding, even if the upstream does not say so.
func varyOf(fields []message.Field) (names []string, ok bool) {
	for member := range fieldvalue.Members(fields, "vary") {
		name := strings.ToLower(string(member))
		switch name {
		case "*", "x-request-id", "traceparent", "x-forwarded-for", "via":
			// The gateway writes these headers for each request.
			return nil, false
		}
		if !message.IsToken(member) {
			return nil, false
		}
		names = append(names, name)
	}
	if has(fields, "content-encoding") {
		names = append(names, "accept-encoding")
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return names, len(names) <= maxVary
}

// joinVary returns a value of Vary that has the names of both responses.
func joinVary(stored, update []message.Field) []byte {
	var names [][]byte
	seen := map[string]bool{}
	for name := range fieldvalue.Members(slices.Concat(stored, update), "vary") {
		lower := strings.ToLower(string(name))
		if !seen[lower] {
			seen[lower] = true
			names = append(names, name)
		}
	}
	return bytes.Join(names, []byte(", "))
}

// AppendNormalized appends one line of a request header in the form in which variants are compared (RFC 9111,
// section 4.1). The results for several lines add up to the result for a single line that has all their members.
func AppendNormalized(b []byte, name string, value []byte) []byte {
	if name == "cookie" || name == "authorization" { // these are not lists, and spaces may be part of a user's name
		return append(append(b, value...), '\r')
	}
	for more := true; more; more = value != nil {
		var member []byte
		member, value = fieldvalue.CutMember(value)
		if name == "accept-language" {
			b = message.AppendLower(b, member)
		} else {
			b = append(b, member...)
		}
		b = append(b, '\r') // no header value has this byte
	}
	return b
}

// AcceptEncoding reduces the Accept-Encoding of a request to one of eight values, so that clients share variants.
func AcceptEncoding(fields []message.Field) string {
	const gzip, br, zstd = 1, 2, 4
	accepted := 0
	for member := range fieldvalue.Members(fields, "accept-encoding") {
		coding, weight := message.CutByte(member, ';')
		switch coding = message.TrimBlanks(coding); {
		case isZeroWeight(message.TrimBlanks(weight)):
		case message.EqualFold(coding, "gzip"):
			accepted |= gzip
		case message.EqualFold(coding, "br"):
			accepted |= br
		case message.EqualFold(coding, "zstd"):
			accepted |= zstd
		}
	}
	return [...]string{"identity", "gzip", "br", "gzip, br", "zstd", "gzip, zstd", "br, zstd", "gzip, br, zstd"}[accepted]
}

func isZeroWeight(weight []byte) bool {
	return message.HasPrefixFold(weight, "q=0") &&
		!slices.ContainsFunc(weight[len("q=0"):], func(c byte) bool { return c != '.' && c != '0' })
}
