package canonical

import (
	"bytes"
	"errors"
	"fmt"
)

// ErrTarget means that a request target is not valid. All errors of ParseTarget wrap it.
var ErrTarget = errors.New("invalid request target")

// Target is a parsed request target.
type Target struct {
	Scheme    string // http or https if the target has absolute form, else empty
	Authority []byte // not parsed yet, see ParseHost; nil unless the target has absolute form
	Path      []byte // canonical path, or "*" for the asterisk form
	Sent      []byte // path to send to the upstream, see ParseTarget; nil for the asterisk form
	Query     []byte // query to send to the upstream, without "?"
	HasQuery  bool   // the target has a "?", even if the query is empty
}

// ParseTarget parses a request target in origin form, absolute form or asterisk form (RFC
// 9112, section 3.2). It appends the canonical path to dst.
//
// Requests are matched by the canonical path, which has one spelling for each character. A
// character that a path segment may contain (pchar in RFC 3986) is decoded, because most
// servers decode it too. All other characters are escaped, with upper-case digits. "//" becomes
// "/", and dot segments are removed. An escaped slash or backslash stays escaped; see
// HasEscapedSlash.
//
// Targets that servers interpret differently are an error, because a request could
// otherwise get past access rules: incomplete escapes, control characters that are not escaped,
// %00, backslashes, dot segments with parameters ("..;") or next to an escaped slash or
// backslash, a path above the root, and fragments.
//
// The upstream gets path and query as the client sent them, because "//" and escapes have a
// meaning to some applications. There are two exceptions: bytes outside ASCII are escaped,
// and a path with dot segments is sent as AppendNormalized returns it, because servers remove
// these segments differently.
func ParseTarget(dst, raw []byte) (Target, error) {
	var t Target
	if len(raw) == 1 && raw[0] == '*' {
		t.Path = append(dst, '*')
		return t, nil
	}
	rest, err := t.cutAuthority(raw)
	if err != nil {
		return Target{}, err
	}
	if q := bytes.IndexByte(rest, '?'); q >= 0 {
		t.Query = rest[q+1:]
		t.HasQuery = true
		rest = rest[:q]
	}
	outsideASCII := false
	for _, c := range t.Query {
		if c <= ' ' || c == 0x7f || c == '#' {
			return Target{}, fmt.Errorf("%w: byte %#02x in query", ErrTarget, c)
		}
		outsideASCII = outsideASCII || c >= 0x80
	}
	if outsideASCII {
		t.Query = escapeOutsideASCII(t.Query)
	}
	path, found, err := appendPath(dst, rest, true)
	if err != nil {
		return Target{}, err
	}
	t.Path = path
	t.Sent = rest
	switch {
	case found.dotSegments && found.delimiters:
		t.Sent, _ = AppendNormalized(nil, rest) // it accepts every path that has a canonical form
	case found.dotSegments || len(rest) == 0:
		t.Sent = path[len(dst):]
	case found.outsideASCII:
		t.Sent = escapeOutsideASCII(rest)
	}
	return t, nil
}

// escapeOutsideASCII returns a copy of b in which all bytes outside ASCII are escaped.
func escapeOutsideASCII(b []byte) []byte {
	escaped := make([]byte, 0, 3*len(b))
	for _, c := range b {
		if c >= 0x80 {
			escaped = append(escaped, '%', upperHex[c>>4], upperHex[c&15])
		} else {
			escaped = append(escaped, c)
		}
	}
	return escaped
}

// cutAuthority sets scheme and authority of a target in absolute form. It returns path and
// query.
func (t *Target) cutAuthority(raw []byte) ([]byte, error) {
	if len(raw) > 0 && raw[0] == '/' {
		return raw, nil
	}
	scheme, rest, found := bytes.Cut(raw, []byte("://"))
	switch {
	case found && bytes.EqualFold(scheme, []byte("http")):
		t.Scheme = "http"
	case found && bytes.EqualFold(scheme, []byte("https")):
		t.Scheme = "https"
	default:
		return nil, fmt.Errorf("%w: neither a path nor an http URI", ErrTarget)
	}
	end := bytes.IndexAny(rest, "/?#")
	if end < 0 {
		end = len(rest)
	}
	t.Authority = rest[:end]
	rest = rest[end:]
	if len(t.Authority) == 0 {
		return nil, fmt.Errorf("%w: no authority", ErrTarget)
	}
	return rest, nil
}

// AppendPath appends the canonical form of path to dst. path is empty or begins with "/".
func AppendPath(dst, path []byte) ([]byte, error) {
	dst, _, err := appendPath(dst, path, true)
	return dst, err
}

// AppendNormalized is like AppendPath, but delimiters such as ";" and "&" stay escaped if they are. The result means the
// same as path to every server (RFC 3986, section 6.2.2), so it is the form for paths that the gateway sends.
func AppendNormalized(dst, path []byte) ([]byte, error) {
	dst, _, err := appendPath(dst, path, false)
	return dst, err
}

// NormalizedOffset converts an offset in a canonical path to the offset in the normalized form of the same path.
func NormalizedOffset(normalized []byte, offset int) int {
	i := 0
	for range offset {
		if normalized[i] == '%' && isPathByte(unescape(normalized[i:])) {
			i += 2
		}
		i++
	}
	return i
}

// unescape returns the byte of the valid percent-escape with which b begins.
func unescape(b []byte) byte { return byte(Unhex(b[1])<<4 | Unhex(b[2])) }

// pathParts reports what was removed, escaped or decoded in the canonical path.
type pathParts struct{ dotSegments, outsideASCII, delimiters bool }

// IsPlainPath reports whether a request target is a path in canonical form without a query. ParseTarget
// would return it unchanged.
func IsPlainPath(raw []byte) bool { return len(raw) > 0 && raw[0] == '/' && isPlain(raw) }

func appendPath(dst, path []byte, decodeDelimiters bool) ([]byte, pathParts, error) {
	if isPlain(path) {
		return append(dst, path...), pathParts{}, nil
	}
	var found pathParts
	root := len(dst)
	dst = append(dst, '/')
	segment := len(dst) // start of the current segment
	for i := 0; i < len(path); i++ {
		c := path[i]
		if c == '/' {
			var dots bool
			var err error
			if dst, dots, err = closeSegment(dst, root, segment); err != nil {
				return nil, found, err
			}
			found.dotSegments = found.dotSegments || dots
			if dst[len(dst)-1] != '/' {
				dst = append(dst, '/')
			}
			segment = len(dst)
			continue
		}
		escaped := c == '%'
		if escaped {
			if i+2 >= len(path) || Unhex(path[i+1]) < 0 || Unhex(path[i+2]) < 0 {
				return nil, found, fmt.Errorf("%w: bad percent escape", ErrTarget)
			}
			c = unescape(path[i:])
			i += 2
		}
		switch {
		case escaped && c == 0, // some servers end the path at a NUL
			!escaped && (c <= ' ' || c == 0x7f || c == '\\' || c == '#'):
			return nil, found, fmt.Errorf("%w: byte %#02x in path", ErrTarget, c)
		case isUnreserved(c) || (!escaped && isPathByte(c)):
			dst = append(dst, c)
		case decodeDelimiters && isPathByte(c):
			found.delimiters = true
			dst = append(dst, c)
		default:
			found.outsideASCII = found.outsideASCII || (!escaped && c >= 0x80)
			dst = append(dst, '%', upperHex[c>>4], upperHex[c&15])
		}
	}
	dst, dots, err := closeSegment(dst, root, segment)
	found.dotSegments = found.dotSegments || dots
	return dst, found, err
}

// isPlain is a fast check for paths that are canonical already, as most are. It returns
// false for all paths with a segment that begins with a dot.
func isPlain(path []byte) bool {
	if len(path) == 0 {
		return false
	}
	last := byte(0)
	for _, c := range path {
		if !isPlainByte(c) || (last == '/' && (c == '/' || c == '.')) {
			return false
		}
		last = c
	}
	return true
}

// Bit sets of the characters that stay unescaped in a canonical path: codes 0 to 63, and 64
// to 127.
const (
	plainBelow64 = 1<<'/' | (1<<10-1)<<'0' |
		1<<'-' | 1<<'.' | 1<<'!' | 1<<'$' | 1<<'&' | 1<<'\'' | 1<<'(' |
		1<<')' | 1<<'*' | 1<<'+' | 1<<',' | 1<<';' | 1<<'=' | 1<<':'
	plainFrom64 = (1<<26-1)<<('A'-64) | (1<<26-1)<<('a'-64) |
		1<<('_'-64) | 1<<('~'-64) | 1<<('@'-64)
)

func isPlainByte(c byte) bool {
	bits := uint64(plainBelow64)
	if c >= 64 {
		bits = plainFrom64
	}
	return c < 0x80 && bits>>(c&63)&1 != 0
}

// SentPrefix returns the length of the part of sent that became the first n bytes of the
// canonical path. sent is Target.Sent.
func SentPrefix(sent []byte, n int) int {
	i := 0
	for canonical := 0; canonical < n && i < len(sent); canonical++ {
		switch c := sent[i]; {
		case c == '%' && !isUnreserved(unescape(sent[i:])) && !isPathByte(unescape(sent[i:])):
			canonical += 2
			i += 3
		case c == '%':
			i += 3
		case c == '/':
			for i++; i < len(sent) && sent[i] == '/' && canonical+1 < n; i++ {
			}
		case isPlainByte(c):
			i++
		default: // escaped in the canonical form
			canonical += 2
			i++
		}
	}
	return i
}

const upperHex = "0123456789ABCDEF"

// closeSegment ends the segment of dst that begins at index segment. It removes a dot
// segment, and for ".." its parent, too. The second result is true if it was a dot segment.
func closeSegment(dst []byte, root, segment int) ([]byte, bool, error) {
	name, _, parameters := bytes.Cut(dst[segment:], []byte{';'})
	switch string(name) {
	case ".", "..":
		if parameters {
			return nil, true, fmt.Errorf("%w: dot segment with parameters", ErrTarget)
		}
	default:
		if hasHiddenDots(dst[segment:]) {
			return nil, false, fmt.Errorf("%w: dot segment beside an escaped slash or backslash", ErrTarget)
		}
		return dst, false, nil
	}
	if len(name) == 1 {
		return dst[:segment], true, nil
	}
	if segment-1 == root {
		return nil, true, fmt.Errorf("%w: path above the root", ErrTarget)
	}
	parent := bytes.LastIndexByte(dst[root:segment-1], '/')
	return dst[:root+parent+1], true, nil
}

// EscapedSlash is an escaped slash in a canonical path.
const EscapedSlash = "%2F"

const escapedBackslash = "%5C"

// HasEscapedSlash reports whether a canonical path contains an escaped slash or backslash.
// Servers disagree on whether it separates segments, so they could see different paths.
func HasEscapedSlash(path []byte) bool {
	return nextEscapedSlash(path) >= 0
}

// nextEscapedSlash returns the index of the first escaped slash or backslash, or -1.
func nextEscapedSlash(path []byte) int {
	for at := 0; ; at += len(EscapedSlash) {
		next := bytes.IndexByte(path[at:], '%')
		if next < 0 {
			return -1
		}
		at += next
		if at+len(EscapedSlash) > len(path) {
			return -1
		}
		if escape := string(path[at : at+len(EscapedSlash)]); escape == EscapedSlash || escape == escapedBackslash {
			return at
		}
	}
}

// hasHiddenDots reports whether a segment contains dot segments if its escaped slashes and
// backslashes are read as slashes.
func hasHiddenDots(segment []byte) bool {
	end := nextEscapedSlash(segment)
	if end < 0 {
		return false
	}
	for {
		part := segment
		if end >= 0 {
			part = segment[:end]
		}
		if name, _, _ := bytes.Cut(part, []byte{';'}); string(name) == "." || string(name) == ".." {
			return true
		}
		if end < 0 {
			return false
		}
		segment = segment[end+len(EscapedSlash):]
		end = nextEscapedSlash(segment)
	}
}

func isUnreserved(c byte) bool {
	return IsLetterOrDigit(c) || c == '-' || c == '.' || c == '_' || c == '~'
}

// IsLetterOrDigit reports whether c is an ASCII letter or digit.
func IsLetterOrDigit(c byte) bool {
	return ('a' <= c|0x20 && c|0x20 <= 'z') || ('0' <= c && c <= '9')
}

// isPathByte reports whether c may be unescaped in a path segment, apart from unreserved
// characters (pchar in RFC 3986).
func isPathByte(c byte) bool {
	switch c {
	case '!', '$', '&', '\'', '(', ')', '*', '+', ',', ';', '=', ':', '@':
		return true
	}
	return false
}

// Unhex returns the value of a hexadecimal digit, or -1.
func Unhex(c byte) int {
	switch {
	case '0' <= c && c <= '9':
		return int(c - '0')
	case 'a' <= c|0x20 && c|0x20 <= 'f':
		return int(c|0x20-'a') + 10
	}
	return -1
}
