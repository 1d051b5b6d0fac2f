package match

import (
	"regexp/syntax"
	"strings"
	"unicode"
)

// foldedBeginning returns, in lower case, the text with which every path that a pattern matches begins. Unlike
// regexp.Regexp.LiteralPrefix, it also reads past assertions, and reads text that is matched in any case.
//
// extendsSegment reports that a character other than a slash must follow the text, as in /app[^/].*.
func foldedBeginning(parsed *syntax.Regexp) (beginning string, extendsSegment bool) {
	var text strings.Builder
	next := writeBeginning(&text, parsed)
	return text.String(), next != nil && next.Op == syntax.OpCharClass && !hasSlash(next.Rune)
}

// FixedBeginning returns what Match.Beginning would return for a pattern, without compiling it.
func FixedBeginning(pattern string) (beginning string) {
	if parsed, err := syntax.Parse(pattern, syntax.Perl); err == nil {
		beginning, _ = foldedBeginning(parsed)
	}
	return beginning
}

// writeBeginning writes the fixed text with which re begins. It returns the part of re that follows the text, or nil if
// re consists only of that text.
func writeBeginning(text *strings.Builder, re *syntax.Regexp) (next *syntax.Regexp) {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpBeginLine, syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return nil
	case syntax.OpLiteral:
		for _, r := range re.Rune {
			if r > unicode.MaxASCII {
				return re
			}
			text.WriteByte(lowerASCII(byte(r)))
		}
		return nil
	case syntax.OpConcat, syntax.OpCapture:
		for _, sub := range re.Sub {
			if next := writeBeginning(text, sub); next != nil {
				return next
			}
		}
		return nil
	}
	return re
}

// hasSlash reports whether the ranges of a character class include the slash.
func hasSlash(ranges []rune) bool {
	for i := 0; i < len(ranges); i += 2 {
		if ranges[i] <= '/' && '/' <= ranges[i+1] {
			return true
		}
	}
	return false
}

// Beginning returns, in lower case, the text with which every path that m matches begins.
func (m *Match[R]) Beginning() string {
	if m.regex != nil {
		return m.folded
	}
	return strings.ToLower(m.path)
}
