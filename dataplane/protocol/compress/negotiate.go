package compress

import (
	"bytes"
	"strings"

	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// Compressible reports whether a response may be compressed for clients that accept it. length is
// that of its body; negative if unknown.
func Compressible(c *routetable.Compress, status int, length int64, fields []message.Field) bool {
	media, free := compressibleType(fields)
	if !free || !message.HasBody(status) || status == 206 {
		return false
	}
	isLargeEnough := length < 0 || length >= int64(c.MinBytes)
	return isLargeEnough && matchesType(media, c.Types)
}

// compressibleType returns the media type of a response, nil if it has none, and whether its
// headers allow compression.
func compressibleType(fields []message.Field) (media []byte, free bool) {
	if ForbidsTransform(fields) {
		return nil, false
	}
	for i := range fields {
		f := &fields[i]
		switch {
		case f.ID == message.ContentType:
			media = f.Value
		case f.ID != message.Other:
		case message.EqualFold(f.Name, "content-encoding"), message.EqualFold(f.Name, "content-range"),
			// Digests are computed from the bytes that the origin sent.
			message.EqualFold(f.Name, "content-digest"), message.EqualFold(f.Name, "repr-digest"),
			message.EqualFold(f.Name, "digest"), message.EqualFold(f.Name, "content-md5"):
			return nil, false
		}
	}
	return media, true
}

// NotModified reports what headers a response with status 304 needs: whether the original response
// varies by Accept-Encoding, and whether it was compressed for this client. asked are the headers
// of the request. Most 304 responses have no media type: then a weak ETag in If-None-Match, which
// SetEncoding has made, shows it.
func NotModified(c *routetable.Compress, asked, fields []message.Field) (varies, compressed bool) {
	media, free := compressibleType(fields)
	if !free || (media != nil && !matchesType(media, c.Types)) {
		return false, false
	}
	if media != nil {
		return true, ChooseEncoding(asked, c.Encodings) != "" && !ForbidsTransform(asked)
	}
	tag, _ := message.Named(fields, "etag")
	tags, _ := message.Named(asked, "if-none-match")
	for held := range message.ListMembers(tags) {
		if weak, ok := bytes.CutPrefix(held, []byte("W/")); ok && bytes.Equal(weak, tag) {
			return true, true
		}
	}
	return true, false
}

// matchesType reports whether media matches one of types, each a media type such as text/html,
// text/* or application/*+json. Event streams never match: compression would delay their small
// messages.
func matchesType(media []byte, types []string) bool {
	media, _ = message.CutByte(media, ';')
	media = bytes.TrimRight(media, " \t")
	if len(media) == 0 || message.EqualFold(media, "text/event-stream") {
		return false
	}
	if grpc.IsContentType(media) { // gRPC compresses each message itself, and its clients ignore Content-Encoding
		return false
	}
	for _, t := range types {
		start, end, pattern := strings.Cut(t, "*")
		if !pattern && message.EqualFold(media, t) {
			return true
		}
		if !pattern || len(media) <= len(start)+len(end) {
			continue
		}
		if message.HasPrefixFold(media, start) && message.EqualFold(media[len(media)-len(end):], end) {
			return true
		}
	}
	return false
}

// ForbidsTransform reports whether Cache-Control has no-transform (RFC 9111,
// sections 5.2.1.6 and 5.2.2.6).
func ForbidsTransform(fields []message.Field) bool {
	for i := range fields {
		if fields[i].ID == message.Other && message.EqualFold(fields[i].Name, "cache-control") {
			for directive := range message.ListMembers(fields[i].Value) {
				if message.EqualFold(directive, "no-transform") {
					return true
				}
			}
		}
	}
	return false
}

// ChooseEncoding returns the encoding with the highest weight in Accept-Encoding (RFC 9110, section
// 12.5.3). encodings are in order of preference. The result is empty if none is acceptable or
// identity is preferred.
func ChooseEncoding(fields []message.Field, encodings []string) string {
	best := ""
	most := 0
	identity, _ := weightOf(fields, "identity")
	for _, encoding := range encodings {
		weight, named := weightOf(fields, encoding)
		if !named {
			weight, _ = weightOf(fields, "*")
		}
		if weight > most && weight >= identity {
			best = encoding
			most = weight
		}
	}
	return best
}

// weightOf returns the weight of coding in Accept-Encoding, in thousandths, and whether it is
// listed there.
func weightOf(fields []message.Field, coding string) (weight int, named bool) {
	for i := range fields {
		if fields[i].ID != message.Other || !message.EqualFold(fields[i].Name, "accept-encoding") {
			continue
		}
		for member := range message.ListMembers(fields[i].Value) {
			name, parameter := message.CutByte(member, ';')
			if message.EqualFold(bytes.TrimRight(name, " \t"), coding) {
				return parseWeight(parameter), true
			}
		}
	}
	return 0, false
}

// parseWeight parses q=0.5 as 500. Without a weight it is 1000, and 0 if it is malformed.
func parseWeight(parameter []byte) int {
	parameter = bytes.Trim(parameter, " \t")
	if len(parameter) == 0 {
		return 1000
	}
	if len(parameter) < 3 || len(parameter) > 7 || !message.EqualFold(parameter[:2], "q=") {
		return 0
	}
	weight := 0
	scale := 1000
	for i, c := range parameter[2:] {
		switch {
		case i == 1 && c == '.':
			continue
		case i == 1, c < '0' || c > '9':
			return 0
		}
		weight += int(c-'0') * scale
		scale /= 10
	}
	return min(weight, 1000)
}

// SetEncoding changes the headers to those of the compressed response.
func SetEncoding(fields []message.Field, encoding string) []message.Field {
	return message.Append(WeakenValidators(fields), "content-encoding", []byte(encoding))
}

// WeakenValidators changes the headers that depend on the exact bytes of the body: ETag becomes
// weak, and Accept-Ranges is removed.
func WeakenValidators(fields []message.Field) []message.Field {
	kept := fields[:0]
	for _, f := range fields {
		switch {
		case f.ID != message.Other:
		case message.EqualFold(f.Name, "accept-ranges"):
			continue
		case message.EqualFold(f.Name, "etag") && len(f.Value) > 0 && f.Value[0] == '"':
			f.Value = append([]byte("W/"), f.Value...)
		}
		kept = append(kept, f)
	}
	return kept
}
