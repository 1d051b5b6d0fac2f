package textfile

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"unicode/utf16"
)

// JSONAsYAML escapes JSON that the YAML parser does not accept: some line breaks, and
// characters that are written as two escaped surrogates, such as \ud83d\ude00.
func JSONAsYAML(data []byte) []byte {
	if !bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		return data
	}
	data = EscapeBreaks(data)
	if !bytes.Contains(data, []byte(`\u`)) {
		return data
	}
	return surrogates.ReplaceAllFunc(data, func(pair []byte) []byte {
		m := surrogates.FindSubmatch(pair)
		if len(m[1])%2 == 1 {
			return pair // the backslash is escaped
		}
		high, _ := strconv.ParseUint(string(m[2]), 16, 16)
		low, _ := strconv.ParseUint(string(m[3]), 16, 16)
		return fmt.Appendf(m[1], `\U%08x`, utf16.DecodeRune(rune(high), rune(low)))
	})
}

var surrogates = regexp.MustCompile(`(?i)(\\*)\\u(d[89ab][0-9a-f]{2})\\u(d[c-f][0-9a-f]{2})`)

// EscapeBreaks escapes characters that are valid in JSON strings but not in YAML: other
// line breaks, noncharacters and byte order marks. They occur only within strings.
func EscapeBreaks(data []byte) []byte {
	for _, r := range []rune{0x85, 0x2028, 0x2029, 0xfeff, 0xfffe, 0xffff} {
		if raw := []byte(string(r)); bytes.Contains(data, raw) { // ReplaceAll copies the data even without a match
			data = bytes.ReplaceAll(data, raw, fmt.Appendf(nil, `\u%04x`, r))
		}
	}
	return data
}
