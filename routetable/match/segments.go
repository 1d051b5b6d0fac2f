package match

import (
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
)

const (
	// anySegment takes the place of a segment that is not fixed text.
	anySegment = "*"
	// maxFixedSegment is the length of the longest segment that counts as fixed text. A lookup needs a copy of the segment
	// in lower case, which must fit on the stack.
	maxFixedSegment = 64
)

// leadingSegments returns the whole segments with which every path that a pattern matches begins, as a path in lower
// case. The result for /Users/[0-9]+/files/.* is /users/*/files.
func leadingSegments(re *syntax.Regexp) string {
	var text []byte // has a star for each part that is not fixed text
	parts := appendParts(nil, re)
	for len(parts) > 0 && (parts[0].Op == syntax.OpLiteral || !mayMatchSlash(parts[0])) {
		text = appendText(text, parts[0])
		parts = parts[1:]
	}
	segments := strings.Split(string(text), "/")
	if segments[0] != "" {
		return ""
	}
	if !endsSegment(parts) {
		segments = segments[:len(segments)-1]
	}
	for i, segment := range segments {
		if strings.Contains(segment, anySegment) || len(segment) > maxFixedSegment {
			segments[i] = anySegment
		}
	}
	return strings.Join(segments, "/")
}

// appendParts appends the parts of re that follow one another, without groups and without the anchors of the path.
func appendParts(parts []*syntax.Regexp, re *syntax.Regexp) []*syntax.Regexp {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpEndText:
		return parts
	case syntax.OpConcat, syntax.OpCapture:
		for _, sub := range re.Sub {
			parts = appendParts(parts, sub)
		}
		return parts
	}
	return append(parts, re)
}

// appendText appends the text of a literal in lower case, or anySegment for any other part.
func appendText(text []byte, part *syntax.Regexp) []byte {
	if part.Op != syntax.OpLiteral {
		return append(text, anySegment...)
	}
	for _, r := range part.Rune {
		if r > unicode.MaxASCII {
			text = append(text, anySegment...)
		} else {
			text = append(text, lowerASCII(byte(r)))
		}
	}
	return text
}

func mayMatchSlash(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return true
	case syntax.OpLiteral:
		return slices.Contains(re.Rune, '/')
	case syntax.OpCharClass:
		return hasSlash(re.Rune)
	}
	return slices.ContainsFunc(re.Sub, mayMatchSlash)
}

// endsSegment reports whether the last parts of a pattern match only the empty text, or text that begins with a slash,
// as (/.*)? does.
func endsSegment(parts []*syntax.Regexp) bool {
	return !slices.ContainsFunc(parts, func(part *syntax.Regexp) bool {
		if part.Op != syntax.OpQuest && part.Op != syntax.OpStar {
			return true
		}
		var beginning strings.Builder
		writeBeginning(&beginning, part.Sub[0])
		return !strings.HasPrefix(beginning.String(), "/")
	})
}
