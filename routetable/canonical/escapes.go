package canonical

import (
	"fmt"
	"regexp"
	"strings"
)

// delimiters are the characters that clients often escape, but that a canonical path has decoded.
const delimiters = "!$&'()*+,;=:@"

const (
	classSyntax = `\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]`
	digitSyntax = `(?:` + classSyntax + `|\\[dwS]|\.|[[:xdigit:]])`
)

// escapeParts finds the parts of a pattern that can accept a percent-escape: a percent sign with two digits, and a
// character class. It also finds quoted text, so that no such part is seen inside it.
var escapeParts = regexp.MustCompile(
	`(?s)\\Q.*?(?:\\E|$)|\\?%` + digitSyntax + `(?:\{2\}|` + digitSyntax + `)[*+?{]?|\\.|` + classSyntax,
)

// WithDelimiters changes a valid RE2 pattern for paths, so that the parts which accept percent-escapes also accept the
// delimiters that a canonical path has decoded. Both [a-z0-9%]+ and ([a-z]|%[0-9A-F]{2})+ then match ann@example, which a
// client may have sent as ann%40example. Negated classes stay as they are.
func WithDelimiters(pattern string) string {
	return escapeParts.ReplaceAllStringFunc(pattern, func(part string) string {
		accepted := delimitersOf(part)
		if accepted == "" {
			return part
		}
		return "(?:" + part + "|[" + accepted + "])"
	})
}

// delimitersOf returns the delimiters whose escapes a part of a pattern stands for.
func delimitersOf(part string) string {
	isClass := part[0] == '[' && part[1] != '^'
	// A repetition applies only to the last digit.
	isEscape := strings.HasPrefix(strings.TrimPrefix(part, `\`), "%") &&
		!strings.ContainsAny(part[len(part)-1:], "*+?{")
	if !isClass && !isEscape {
		return ""
	}
	re, err := regexp.Compile("(?i)^" + part + "$")
	if err != nil {
		return ""
	}
	if isClass && re.MatchString("%") {
		return delimiters
	}
	return strings.Map(func(c rune) rune {
		if re.MatchString(fmt.Sprintf("%%%02X", c)) {
			return c
		}
		return -1
	}, delimiters)
}

// AppendEscaped percent-encodes all bytes of a value except the unreserved characters of RFC 3986.
func AppendEscaped(dst, value []byte) []byte {
	const hex = "0123456789ABCDEF"
	for _, c := range value {
		if IsLetterOrDigit(c) || c == '-' || c == '.' || c == '_' || c == '~' {
			dst = append(dst, c)
		} else {
			dst = append(dst, '%', hex[c>>4], hex[c&15])
		}
	}
	return dst
}
