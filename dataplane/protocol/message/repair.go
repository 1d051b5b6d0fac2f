package message

import "bytes"

// RepairHead rewrites the head of a response that the parser refuses but whose meaning is clear, so that the parser
// accepts it: services send such heads, and browsers and other proxies take them. It ends lines that lack the CR, joins
// folded ones, removes blanks before colons, replaces control bytes by spaces, and keeps one of several fields that say
// the same about the length. Whatever two parsers could read differently is left as it is, and so refused.
//
// The endpoint may count the bytes of the connection differently, so it must not be used again.
func RepairHead(head []byte) []byte {
	line, rest := cutLine(head)
	version, status := CutByte(line, ' ')
	http10 := string(version) == "HTTP/1.0"
	var framing repairedFraming
	fields := make([]byte, 0, len(head)+len("transfer-encoding: chunked\r\n"))
	for len(rest) > 0 {
		line, rest = cutLine(rest)
		if len(line) == 0 {
			break
		}
		for len(rest) > 0 && isBlank(rest[0]) {
			var more []byte
			more, rest = cutLine(rest)
			line = append(append(bytes.Clone(line), ' '), TrimBlanks(more)...)
		}
		colon := bytes.IndexByte(line, ':')
		if colon < 0 {
			return head
		}
		name := bytes.TrimRight(line[:colon], " \t")
		value := withoutControls(line[colon+1:])
		if !framing.add(Identify(name), value) {
			fields = AppendField(fields, name, TrimBlanks(value))
		}
	}
	repaired := make([]byte, 0, cap(fields)+len(line))
	if http10 && !framing.chunked {
		repaired = append(repaired, "HTTP/1.0 "...)
	} else if isVersion(version) {
		repaired = append(repaired, "HTTP/1.1 "...)
	}
	repaired = append(append(repaired, withoutControls(TrimBlanks(status))...), "\r\n"...)
	return append(framing.appendTo(append(repaired, fields...)), "\r\n"...)
}

// isVersion reports whether b names a version of HTTP that has status lines.
func isVersion(b []byte) bool {
	return len(b) == len("HTTP/1.1") &&
		string(b[:5]) == "HTTP/" &&
		'1' <= b[5] && b[5] <= '9' &&
		b[6] == '.' &&
		'0' <= b[7] && b[7] <= '9'
}

// cutLine cuts b after the first LF, and returns the line without its end.
func cutLine(b []byte) (line, rest []byte) {
	line, rest = CutByte(b, '\n')
	return bytes.TrimSuffix(line, []byte("\r")), rest
}

// withoutControls returns b with spaces instead of control bytes. CR and NUL remain: they may hide another field.
func withoutControls(b []byte) []byte {
	if IsFieldValue(b) {
		return b
	}
	b = bytes.Clone(b)
	for i, c := range b {
		if !isText(c) && c != '\r' && c != 0 {
			b[i] = ' '
		}
	}
	return b
}

// repairedFraming is what the fields of a head say together about the length of the body.
type repairedFraming struct {
	chunked bool
	length  []byte
}

// add takes the value of a field, unless that is none of the length, or contradicts another one.
func (f *repairedFraming) add(id ID, value []byte) bool {
	switch id {
	case TransferEncoding:
		for coding := range ListMembers(value) {
			switch {
			case EqualFold(coding, "chunked"):
				f.chunked = true
			case !EqualFold(coding, "identity"):
				return false
			}
		}
		return true
	case ContentLength:
		for length := range ListMembers(value) {
			if f.length != nil && !bytes.Equal(f.length, length) {
				return false
			}
			f.length = length
		}
		return f.length != nil
	}
	return false
}

// appendTo appends the one field that holds: Transfer-Encoding overrides Content-Length (RFC 9112, section 6.3).
func (f *repairedFraming) appendTo(b []byte) []byte {
	switch {
	case f.chunked:
		return append(b, "transfer-encoding: chunked\r\n"...)
	case f.length != nil:
		return AppendField(b, []byte("content-length"), f.length)
	}
	return b
}
