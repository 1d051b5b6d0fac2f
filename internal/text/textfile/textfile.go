// Package textfile decodes text files as editors, shells and spreadsheets save them. It handles byte
// order marks, UTF-16, Windows and classic Mac line endings, and no-break spaces that were copied from
// a web page. All parsers therefore get the same plain text.
//
//   - textfile.go decodes any text.
//   - yaml.go and json.go also clean up the white space of these formats.
//   - jsonasyaml.go prepares JSON for a YAML parser, and syntax.go explains that parser's errors.
//   - suggest.go finds the intended key for a mistyped key.
//
// The package works on bytes and opens no files.
package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Error is the position in a file that is not valid text, and the reason.
type Error struct {
	Line   int // from 1
	Column int // from 1, in characters
	Cause  string

	UnknownKey string // set if the cause is a key that its mapping must not have
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Cause) }

const (
	byteOrderMark = "\ufeff"
	endOfFile     = 0x1a // Ctrl+Z, which DOS editors append
	saveAgain     = ": save the file again as UTF-8"
)

// Decode returns text with \n line endings and without byte order marks. UTF-16 is
// converted to UTF-8. Other text is returned unchanged, even if it is not valid UTF-8: see
// DecodeUTF8. The data is not copied if nothing changes. The error is an *Error.
func Decode(data []byte) ([]byte, error) {
	if kind := documentKind(data); kind != "" {
		return nil, errorAt(data, 0, "expected plain text, got "+kind)
	}
	if order := utf16Order(data); order != nil {
		text, err := decodeUTF16(data, order)
		if err != nil {
			return nil, err
		}
		data = text
	}
	if bytes.IndexByte(data, '\r') >= 0 {
		data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	data = bytes.TrimSuffix(bytes.TrimPrefix(data, []byte(byteOrderMark)), []byte{endOfFile})
	// Joined files may have a byte order mark at the start of any line.
	if joined := []byte("\n" + byteOrderMark); bytes.Contains(data, joined) {
		data = bytes.ReplaceAll(data, joined, []byte("\n"))
	}
	if i := bytes.IndexByte(data, 0); i >= 0 {
		const message = "the text contains a zero byte (U+0000), as if part of the file were UTF-16"
		return nil, errorAt(data, i, message+saveAgain)
	}
	return data, nil
}

// documentKind describes a file that people take for a text file, or returns "".
func documentKind(data []byte) string {
	switch {
	case bytes.HasPrefix(data, []byte("\x1f\x8b")):
		return "a file compressed by gzip: unpack it first"
	case bytes.HasPrefix(data, []byte("PK\x03\x04")):
		return "a ZIP archive or an office document: unpack it, or save it as plain text"
	case bytes.HasPrefix(data, []byte(`{\rtf`)):
		return "a formatted document (RTF): save it as plain text"
	}
	return ""
}

// DecodeUTF8 does the same as Decode, but returns an error if the text is not valid UTF-8.
// Use it for formats that demand UTF-8, such as JSON.
func DecodeUTF8(data []byte) ([]byte, error) {
	text, err := Decode(data)
	if err != nil {
		return nil, err
	}
	for rest := text; !utf8.Valid(rest); {
		r, size := utf8.DecodeRune(rest)
		if r == utf8.RuneError && size == 1 {
			message := fmt.Sprintf("expected UTF-8, got the byte %#x%s", rest[0], saveAgain)
			return nil, errorAt(text, len(text)-len(rest), message)
		}
		rest = rest[size:]
	}
	return text, nil
}

// utf16Order returns the byte order of UTF-16 text, or nil for other text. Without a byte
// order mark it counts zero bytes: in UTF-16 every second byte of ASCII text is zero.
func utf16Order(data []byte) binary.ByteOrder {
	switch {
	case bytes.HasPrefix(data, []byte{0xff, 0xfe}):
		return binary.LittleEndian
	case bytes.HasPrefix(data, []byte{0xfe, 0xff}):
		return binary.BigEndian
	}
	const sampleSize = 1024
	var zeros [2]int // at even and at odd offsets
	for i, c := range data[:min(len(data), sampleSize)] {
		if c == 0 {
			zeros[i%2]++
		}
	}
	half := min(len(data), sampleSize) / 4 // half of the characters looked at
	switch {
	case zeros[1] > half && zeros[0] < half/4+1:
		return binary.LittleEndian
	case zeros[0] > half && zeros[1] < half/4+1:
		return binary.BigEndian
	}
	return nil
}

func decodeUTF16(data []byte, order binary.ByteOrder) ([]byte, error) {
	text := make([]byte, 0, len(data))
	for i := 0; i < len(data); i += 2 {
		if i+1 == len(data) {
			return nil, errorAt(text, len(text), "incomplete character at the end of a UTF-16 file"+saveAgain)
		}
		r := rune(order.Uint16(data[i:]))
		if utf16.IsSurrogate(r) {
			pair := unicode.ReplacementChar
			if i+3 < len(data) {
				pair = utf16.DecodeRune(r, rune(order.Uint16(data[i+2:])))
			}
			if pair == unicode.ReplacementChar {
				return nil, errorAt(text, len(text), "incomplete character in a UTF-16 file"+saveAgain)
			}
			r = pair
			i += 2
		}
		text = utf8.AppendRune(text, r)
	}
	return text, nil
}

func errorAt(text []byte, offset int, cause string) *Error {
	before := text[:offset]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return &Error{Line: bytes.Count(before, []byte("\n")) + 1, Column: utf8.RuneCount(line) + 1, Cause: cause}
}

// Invisible describes the first invisible or unusual space character of s, such as "a
// no-break space (U+00A0)". It returns "" if there is none.
func Invisible(s string) string {
	i := strings.IndexFunc(s, func(r rune) bool { return isOtherSpace(r) || isZeroWidth(r) })
	if i < 0 {
		return ""
	}
	r, _ := utf8.DecodeRuneInString(s[i:])
	name := "an invisible character"
	switch {
	case r == 0xa0 || r == 0x202f:
		name = "a no-break space"
	case r == 0x200b:
		name = "a zero-width space"
	case r == 0xfeff:
		name = "a byte order mark"
	case r == 0xad:
		name = "a soft hyphen"
	case isOtherSpace(r):
		name = "a space of another width"
	}
	return fmt.Sprintf("%s (%U)", name, r)
}

// Trim removes white space of every kind and invisible characters from both ends of s.
func Trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || isZeroWidth(r) })
}

// isOtherSpace reports whether r looks like a space, but is not one to a parser.
func isOtherSpace(r rune) bool { return r > ' ' && unicode.Is(unicode.Zs, r) }

// isZeroWidth reports whether r is invisible: joiners, direction marks, byte order marks,
// soft hyphens.
func isZeroWidth(r rune) bool { return r > ' ' && unicode.Is(unicode.Cf, r) }

// Plain replaces unusual spaces by plain ones and removes invisible characters. It is for
// text such as names and keys, where neither has a meaning.
func Plain(s string) string {
	if strings.IndexFunc(s, func(r rune) bool { return isOtherSpace(r) || isZeroWidth(r) }) < 0 {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case isOtherSpace(r):
			b.WriteByte(' ')
		case !isZeroWidth(r):
			b.WriteString(s[i : i+size]) // copies invalid UTF-8 unchanged
		}
		i += size
	}
	return b.String()
}
