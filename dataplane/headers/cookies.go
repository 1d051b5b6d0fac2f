package headers

import (
	"bytes"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// appendVisibleCookies appends a Cookie header without the cookies that Decision.HiddenCookies names by prefix. It
// appends nothing if no cookie is left.
func appendVisibleCookies(b []byte, f *message.Field, prefix string) []byte {
	begin := len(b)
	b = append(append(b, f.Name...), ": "...)
	first := len(b)
	for rest := f.Value; len(rest) > 0; {
		var pair []byte
		pair, rest, _ = bytes.Cut(rest, []byte(";"))
		trimmed := bytes.TrimLeft(pair, " \t")
		name := bytes.TrimPrefix(trimmed, []byte("__Host-"))
		if len(name) >= len(prefix) && string(name[:len(prefix)]) == prefix {
			continue
		}
		if len(b) == first {
			b = append(b, trimmed...)
		} else {
			b = append(append(b, ';'), pair...)
		}
	}
	if len(b) == first {
		return b[:begin]
	}
	return append(b, "\r\n"...)
}
