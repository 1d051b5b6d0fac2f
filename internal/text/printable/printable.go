// Package printable makes untrusted text safe to show: on one line, without characters that
// control a terminal or are invisible, and of limited length. It also removes credentials from error messages.
//
// The status page makes text safe in the same way in node/admin/ui/text.js.
package printable

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// Line escapes everything in s that would end the line, control a terminal, or hide or reorder
// other text: line breaks as \n, escape codes as \x1b, direction changes as \u202e.
func Line(s string) string { return replaceUnsafe(s, escape, isUnsafe) }

// Lines does the same as Line, but keeps line breaks and tabs.
func Lines(s string) string {
	return replaceUnsafe(s, escape, func(r rune) bool { return r != '\n' && r != '\t' && isUnsafe(r) })
}

func escape(r rune) string {
	quoted := strconv.QuoteRuneToASCII(r)
	return quoted[1 : len(quoted)-1]
}

// replaceUnsafe replaces unsafe characters by the result of by, and invalid UTF-8 by \x escapes.
func replaceUnsafe(s string, by func(rune) string, unsafe func(rune) bool) string {
	if utf8.ValidString(s) && !strings.ContainsFunc(s, unsafe) {
		return s
	}
	var b strings.Builder
	for i, r := range s {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], string(utf8.RuneError)):
			fmt.Fprintf(&b, `\x%02x`, s[i])
		case unsafe(r):
			b.WriteString(by(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// emojiStyle is an invisible character after many emojis.
const emojiStyle = 0xfe0f

// isUnsafe reports whether r is invisible or changes how other text is shown: control characters,
// line separators, direction changes, zero-width characters, tags, blank letters.
func isUnsafe(r rune) bool {
	if r < 0x7f {
		return r < ' '
	}
	if r == emojiStyle || unicode.Is(unicode.Prepended_Concatenation_Mark, r) {
		return false // these characters are visible
	}
	return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp,
		unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// Pictured replaces each unsafe character by one visible character, so that columns do not
// move. It keeps tabs.
func Pictured(s string) string {
	return replaceUnsafe(s, func(r rune) string {
		if r < ' ' {
			return string('␀' + r)
		}
		return string(utf8.RuneError)
	}, func(r rune) bool { return r != '\t' && isUnsafe(r) })
}

// Caret returns a line of a file with its number, and a caret under a column, which counts
// characters from 1.
func Caret(source string, number, column int) string {
	// The padding repeats the tabs of the line, so that the caret is right at any tab width.
	var pad strings.Builder
	for _, r := range source {
		column--
		if column < 1 {
			break
		}
		if r != '\t' {
			r = ' '
		}
		pad.WriteRune(r)
	}
	line := strconv.Itoa(number)
	return fmt.Sprintf("  %s | %s\n  %s | %s^", line, Pictured(source), strings.Repeat(" ", len(line)), pad.String())
}

// shortLength is the length in bytes to which Short cuts.
const shortLength = 100

// Short returns s, cut after 100 bytes if it is longer.
func Short(s string) string {
	if len(s) <= shortLength {
		return s
	}
	end := shortLength
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end] + "..."
}

// Message does the same as fmt.Sprintf, but shortens strings that are formatted with %q and
// appends a description of invisible characters in them. It hides user:password@ in these strings.
func Message(format string, args ...any) string {
	next := 0
	hidden := ""
	for i := 0; i < len(format) && next < len(args); i++ {
		if format[i] != '%' {
			continue
		}
		for i++; i < len(format) && strings.IndexByte("+-# 0123456789.", format[i]) >= 0; i++ {
		}
		if i == len(format) || format[i] == '%' {
			continue
		}
		if text, ok := args[next].(string); ok && format[i] == 'q' {
			hidden = cmp.Or(hidden, textfile.Invisible(text))
			args[next] = Short(HideUserinfo(text))
		}
		next++
	}
	if hidden != "" {
		return fmt.Sprintf(format, args...) + "; the quoted text contains " + hidden
	}
	return fmt.Sprintf(format, args...)
}

// Writer writes JSON or YAML to Out. It does the same as Lines, with escapes that have the same
// meaning in JSON, or in quoted strings of YAML.
type Writer struct {
	Out  io.Writer
	YAML bool
}

// Write implements io.Writer.
func (w Writer) Write(text []byte) (int, error) {
	safe := replaceUnsafe(string(text), w.escape, func(r rune) bool { return r != '\n' && r != '\t' && isUnsafe(r) })
	if _, err := io.WriteString(w.Out, safe); err != nil {
		return 0, err
	}
	return len(text), nil
}

func (w Writer) escape(r rune) string {
	switch {
	case r <= 0xffff:
		return fmt.Sprintf(`\u%04x`, r)
	case w.YAML:
		return fmt.Sprintf(`\U%08x`, r)
	}
	high, low := utf16.EncodeRune(r)
	return fmt.Sprintf(`\u%04x\u%04x`, high, low)
}

// ShellWord quotes text for a shell if necessary. The text may come from a client, as a request ID does.
func ShellWord(text string) string {
	plain := func(r rune) bool {
		return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') ||
			strings.ContainsRune("-_.:/@%+,=", r)
	}
	if text != "" && strings.TrimFunc(text, plain) == "" && !strings.HasPrefix(text, "-") {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
