package textfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// SyntaxError explains an error of the YAML parser in words for the author of the text, with its
// place. It returns nil if err is another error.
func SyntaxError(data []byte, err error) *Error {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return nil
	}
	s := syntax{LoadError: e, lines: strings.Split(string(data), "\n"), at: e.Mark}
	if s.isEmpty(s.at.Line) && e.ContextMark.Line > 0 { // the end of the file
		s.at = e.ContextMark
	}
	for s.at.Line > 1 && s.isEmpty(s.at.Line) {
		s.at.Line--
		s.at.Column = 1
	}
	at := s.usual()
	if at == nil {
		at = &Error{Line: max(1, s.at.Line), Column: max(1, s.at.Column), Cause: s.cause()}
	}
	for n := min(s.at.Line, len(s.lines)); n > 0; n-- {
		if name := misplacedSpace(s.line(n)); name != "" {
			at.Cause += fmt.Sprintf("; line %d contains %s, which is not a space in YAML", n, name)
			break
		}
	}
	return at
}

const codeFence = "a Markdown code fence: remove the lines with ```"

// syntax is an error of the YAML parser with the text.
type syntax struct {
	*yaml.LoadError
	lines []string
	at    yaml.Mark // the place to show
}

func (s *syntax) isEmpty(line int) bool { return strings.TrimSpace(s.line(line)) == "" }

// line returns a line by its number, or "" if there is none.
func (s *syntax) line(number int) string {
	if number < 1 || number > len(s.lines) {
		return ""
	}
	return s.lines[number-1]
}

// usual finds what people often write and the parser notices late or explains badly.
func (s *syntax) usual() *Error {
	isJSON := false
	begun := false
	for n := 1; n <= min(s.at.Line, len(s.lines)); n++ {
		line := strings.TrimSpace(s.line(n))
		isJSON = isJSON || (!begun && strings.HasPrefix(line, "{"))
		isComment := strings.HasPrefix(line, "//") || strings.HasPrefix(line, "/*")
		switch {
		case n == s.at.Line && strings.HasPrefix(strings.TrimLeft(s.line(n), " "), "\t"):
			return &Error{Line: n, Column: 1, Cause: "expected spaces, got a tab: YAML is indented with spaces"}
		case n == s.at.Line && strings.HasPrefix(line, "```"):
			return &Error{Line: n, Column: 1, Cause: "expected YAML, got " + codeFence}
		case template.MatchString(s.line(n)), n == s.at.Line && template.MatchString(line):
			return &Error{
				Line:   n,
				Column: 1,
				Cause:  "expected YAML, got a template: render it first, as helm template does",
			}
		case (isJSON || !begun) && isComment: // further down in YAML, such a line may be part of a text
			return &Error{Line: n, Column: 1, Cause: "expected a key, got a comment: comments begin with #"}
		case n >= s.at.Line-1 && keyWithoutSpace.MatchString(line) && strings.Contains(s.Message, "mapping values"):
			return &Error{Line: n, Column: 1, Cause: "expected a space after the colon of the key"}
		case n == s.at.Line && dashWithoutSpace.MatchString(line):
			return &Error{Line: n, Column: 1, Cause: "expected a space after the - of a list"}
		}
		begun = begun || line != ""
	}
	return nil
}

var (
	template         = regexp.MustCompile(`^\{[{%]`)
	keyWithoutSpace  = regexp.MustCompile(`^(- +)*[a-z_]+:[^\s/:]+$`)
	dashWithoutSpace = regexp.MustCompile(`^-[^\s-]`)
)

const inQuotes = ": put the text in quotes"

// cause returns the message of the parser in other words.
func (s *syntax) cause() string {
	from := s.ContextMark.Line
	switch {
	case strings.Contains(s.Message, "expected ',' or ']'") && s.isUnclosed(s.ContextMark):
		return fmt.Sprintf("expected , or ] for the list that begins in line %d: close its [ with ]", from)
	case strings.Contains(s.Message, "expected '-' indicator") && s.at.Column == s.ContextMark.Column:
		return "expected a dash: begin each element of a list with -, or indent this line as a part of the element above"
	case strings.Contains(s.Message, "expected key") && strings.HasPrefix(strings.TrimSpace(s.line(s.at.Line)), "- "):
		return "expected a key with the same indentation as one above: if this is a list, its first element needs a dash too"
	}
	for _, known := range []struct{ message, cause string }{
		{"mapping values are not allowed", "expected no further colon here: a text with a colon and a space needs quotes, and keys of one mapping the same indentation"},
		{"cannot start any token", "a text cannot begin with " + s.character(s.Mark) + inQuotes},
		{"unknown anchor", "* refers to an anchor, and there is none of this name above: a text that begins with * needs quotes"},
		{"alphabetic or numeric character", "a text cannot begin with " + s.character(s.ContextMark) + inQuotes},
		{"escape character", `in double quotes \ begins an escape: use single quotes, or write \\`},
		{"hexadecimal number", `in double quotes \ begins an escape: use single quotes, or write \\`},
		{"unexpected end of stream", fmt.Sprintf("the quote that begins in line %d has no end", from)},
		{"expected ',' or ']'", fmt.Sprintf("expected , or ] for the list that begins in line %d: a text with a comma, colon or bracket needs quotes", from)},
		{"expected ',' or '}'", fmt.Sprintf("expected , or } for the mapping that begins in line %d: a text with a comma, colon or bracket needs quotes", from)},
		{"expected key", "expected a key with the same indentation as one above"},
		{"expected '-' indicator", "expected the same indentation as in a line above"},
		{"could not find expected ':'", fmt.Sprintf("expected a colon and a space after the key in line %d", from)},
		{"block sequence entries", "expected a value, got the - of a list: lists begin in a line of their own"},
		{"<document start>", "expected the end of the file"},
		{"node content", "expected a value: # begins a comment"},
	} {
		if strings.Contains(s.Message, known.message) {
			return known.cause
		}
	}
	return strings.Replace(s.Message, "did not find expected", "expected", 1)
}

// isUnclosed reports whether the text from a place to the end of the error's line opens more lists than it closes.
func (s *syntax) isUnclosed(from yaml.Mark) bool {
	open := 0
	for n := from.Line; n <= max(from.Line, s.at.Line); n++ {
		open += strings.Count(s.line(n), "[") - strings.Count(s.line(n), "]")
	}
	return open > 0
}

// character returns the character at a place.
func (s *syntax) character(at yaml.Mark) string {
	for _, r := range s.line(at.Line) {
		at.Column--
		if at.Column < 1 {
			return string(r)
		}
	}
	return "this character"
}
