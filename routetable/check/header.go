package check

import (
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// IsToken reports whether s is a token (RFC 9110, section 5.6.2), such as a method or
// header name.
func IsToken(s string) bool {
	for i := range len(s) {
		c := s[i]
		if !canonical.IsLetterOrDigit(c) && strings.IndexByte("!#$%&'*+-.^_`|~", c) < 0 {
			return false
		}
	}
	return s != ""
}

// IsHeaderValue reports whether s is valid as the value of a header.
func IsHeaderValue(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < ' ' && c != '\t') || c == 0x7f {
			return false
		}
	}
	return s == strings.TrimSpace(s)
}
