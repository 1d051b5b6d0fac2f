// Package textfile decodes text files as editors, shells and spreadsheets save them: in UTF-8, or in UTF-16 with a byte
// order mark, and with the line endings of any system. It guesses and repairs nothing.
//
//   - textfile.go decodes any text.
//   - yaml.go and json.go report unusual spaces that would change the meaning of these formats.
//   - jsonasyaml.go prepares JSON for a YAML parser, and syntax.go explains that parser's errors.
//   - suggest.go finds the intended key for a mistyped key.
//
// The package works on bytes and opens no files.
package textfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Error is the position in a file that is not valid text, and the reason.
type Error struct {
	Line   int // from 1
	Column int // from 1, in characters
	Cause  string

	UnknownKey string // set if the cause is a key that its mapping must not have
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Cause) }

const saveAgain = ": save the file again as UTF-8"

// Decode returns text with \n line endings and without a byte order mark. UTF-16 is converted to UTF-8. Other text is
// returned unchanged, even if it is not valid UTF-8: see DecodeUTF8. The error is an *Error.
func Decode(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(encoding.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, errorAt(text, len(text), err.Error()+saveAgain)
	}
	if bytes.IndexByte(text, '\r') >= 0 {
		text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	if i := bytes.IndexByte(text, 0); i >= 0 {
		return nil, errorAt(
			text,
			i,
			"expected plain text, got a zero byte (U+0000), as in a compressed file, a workbook, "+
				"or UTF-16 without a byte order mark: unpack the file, or save it as plain text or CSV in UTF-8",
		)
	}
	if i := bytes.IndexByte(text, 0x1a); i >= 0 {
		return nil, errorAt(text, i, "expected plain text, got the control character Ctrl+Z (U+001A): remove it")
	}
	replacement := []byte("\ufffd") // the decoder puts it in place of broken UTF-16
	if i := bytes.Index(text, replacement); i >= 0 && !bytes.Contains(data, replacement) {
		return nil, errorAt(text, i, "incomplete character in a UTF-16 file"+saveAgain)
	}
	return text, nil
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
func isOtherSpace(r rune) bool { return r >= utf8.RuneSelf && unicode.Is(unicode.Zs, r) }

// isZeroWidth reports whether r is invisible: joiners, direction marks, byte order marks,
// soft hyphens.
func isZeroWidth(r rune) bool { return r >= utf8.RuneSelf && unicode.Is(unicode.Cf, r) }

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
