package textfile

import (
	"bytes"
	"regexp"
	"unicode/utf8"
)

// DecodeYAML does the same as DecodeUTF8, and cleans up YAML or JSON: where the syntax
// needs spaces, unusual spaces become plain ones and invisible characters are removed. They
// stay in comments, in quotes and within words, where they may be intended. A Markdown code
// fence around the whole text is removed.
func DecodeYAML(data []byte) ([]byte, error) {
	text, err := DecodeUTF8(data)
	if err != nil {
		return nil, err
	}
	if fenced := fence.FindSubmatch(text); fenced != nil {
		text = bytes.Join([][]byte{[]byte("\n"), fenced[1]}, nil)
	}
	if hasInvisible(text) {
		text = cleanSpaces(text)
	}
	if webPage.Match(text) {
		const message = "expected YAML or JSON, got a web page: download the file itself, which sites often call raw"
		return nil, errorAt(text, 0, message)
	}
	return text, nil
}

func cleanSpaces(text []byte) []byte {
	s := spaceCleaner{out: make([]byte, 0, len(text)), block: noBlock}
	for line := range bytes.Lines(text) {
		s.line(bytes.TrimSuffix(line, []byte("\n")))
		if bytes.HasSuffix(line, []byte("\n")) {
			s.out = append(s.out, '\n')
		}
	}
	return s.out
}

var webPage = regexp.MustCompile(`(?i)^\s*<(!doctype|html)\b`)

// fence matches a whole text between two ``` lines.
var fence = regexp.MustCompile("^\\p{Cf}*```[a-zA-Z]*\\p{Cf}*\n((?s:.*\n))\\p{Cf}*```[\\s\\p{Zs}\\p{Cf}]*$")

// hasInvisible is a fast check: most files have few characters outside ASCII.
func hasInvisible(text []byte) bool {
	for i := 0; i < len(text); {
		if text[i] < utf8.RuneSelf {
			i++
			continue
		}
		r, size := utf8.DecodeRune(text[i:])
		if isOtherSpace(r) || isZeroWidth(r) {
			return true
		}
		i += size
	}
	return false
}

const noBlock = -1

// spaceCleaner scans YAML line by line and cleans up the white space between tokens, but not
// text. A zero-width character never separates two tokens, because the parser will not see it.
type spaceCleaner struct {
	out   []byte
	quote byte // open quote of a string that continues on the next line; 0 = none
	flow  int  // depth of open [ and {

	block  int // column of the parent of a block scalar (| or >); noBlock = none
	indent int // indentation of the block scalar; 0 until its first line
}

func (s *spaceCleaner) line(rest []byte) {
	if s.block != noBlock && s.blockText(rest) {
		return
	}
	begin := len(s.out)
	rest = s.spaces(rest)
	if s.quote != 0 {
		rest = s.quoted(rest)
	}
	parent := len(s.out) - begin // column of the innermost entry that begins on this line
	for len(rest) > 0 {
		c := rest[0]
		switch {
		case c == '#' && (len(s.out) == begin || isSpace(s.out[len(s.out)-1])):
			s.out = append(s.out, rest...)
			return
		case c == '"' || c == '\'':
			s.quote = c
			s.out = append(s.out, c)
			rest = s.quoted(rest[1:])
		case s.flow == 0 && (c == '-' || c == '?') && endsWord(rest[1:]):
			parent = utf8.RuneCount(s.out[begin:])
			s.out = append(s.out, c)
			rest = s.spaces(rest[1:])
			if len(rest) > 0 && !blockHeader.Match(rest) {
				parent = utf8.RuneCount(s.out[begin:])
			}
			continue
		case s.flow == 0 && blockHeader.Match(rest):
			s.block = parent
			s.indent = 0
			end := 1 + len(rest[1:]) - len(bytes.TrimLeft(rest[1:], "-+0123456789"))
			s.out = append(s.out, rest[:end]...)
			s.out = append(s.out, s.spaces(rest[end:])...)
			return
		case bytes.IndexByte([]byte("[]{},:"), c) >= 0:
			switch c {
			case '[', '{':
				s.flow++
			case ']', '}':
				s.flow = max(0, s.flow-1)
			}
			s.out = append(s.out, c)
			rest = rest[1:]
		case c == '&' || c == '*' || c == '!': // an anchor, alias or tag before a value
			for !endsWord(rest) {
				s.out = append(s.out, rest[0])
				rest = skipZeroWidth(rest[1:])
			}
		default:
			rest = s.word(rest)
		}
		rest = s.spaces(rest)
	}
}

var blockHeader = regexp.MustCompile(`^[|>][-+0-9]*[\s\p{Zs}\p{Cf}]*(#.*)?$`)

// blockText copies a line of a block scalar and cleans up its indentation only. It returns
// false if the block scalar has ended.
func (s *spaceCleaner) blockText(line []byte) bool {
	plain := len(line) - len(bytes.TrimLeft(line, " "))
	width := 0 // the width of the indentation, including unusual spaces
	rest := line
	for len(rest) > 0 {
		if plain < s.indent || plain <= s.block { // the plain spaces are not the whole indentation
			rest = skipZeroWidth(rest)
		}
		if s.indent > 0 && width == s.indent {
			break
		}
		r, size := utf8.DecodeRune(rest)
		if r != ' ' && !isOtherSpace(r) {
			break
		}
		width++
		rest = rest[size:]
	}
	switch {
	case len(rest) == 0: // an empty line is part of the block scalar
	case s.indent == 0 && plain > s.block:
		s.indent = plain
		width = plain
		rest = line[plain:]
	case s.indent == 0 && width > s.block:
		s.indent = width
	case s.indent == 0 || width < s.indent:
		s.block = noBlock
		return false
	}
	s.out = append(append(s.out, bytes.Repeat([]byte(" "), width)...), rest...)
	return true
}

// spaces copies the white space at the start of rest as plain spaces and returns what
// follows.
func (s *spaceCleaner) spaces(rest []byte) []byte {
	for len(rest) > 0 {
		r, size := utf8.DecodeRune(rest)
		switch {
		case isSpace(rest[0]):
			s.out = append(s.out, rest[0])
		case isOtherSpace(r):
			s.out = append(s.out, ' ')
		case !isZeroWidth(r):
			return rest
		}
		rest = rest[size:]
	}
	return rest
}

// quoted copies rest up to and including the closing quote, or all of it if the string
// continues.
func (s *spaceCleaner) quoted(rest []byte) []byte {
	for i := 0; i < len(rest); i++ {
		switch {
		case rest[i] == '\\' && s.quote == '"':
			i++
		case rest[i] != s.quote:
		case s.quote == '\'' && i+1 < len(rest) && rest[i+1] == '\'':
			i++
		default:
			s.quote = 0
			s.out = append(s.out, rest[:i+1]...)
			return rest[i+1:]
		}
	}
	s.out = append(s.out, rest...)
	return nil
}

// word copies unquoted text up to the next token, without trailing white space. It removes
// zero-width characters after a sign or a colon, where web pages use them to allow a line break.
func (s *spaceCleaner) word(rest []byte) []byte {
	end := 0 // end of the text without trailing white space
	for i := 0; i < len(rest); {
		r, size := utf8.DecodeRune(rest[i:])
		c := rest[i]
		switch {
		case c == ':' && (endsWord(rest[i+1:]) || s.isFlowIndicator(skipZeroWidth(rest[i+1:])[0])),
			c == '#' && i > end,
			s.isFlowIndicator(c):
			s.out = append(s.out, rest[:end]...)
			return rest[end:]
		case c == ':', i == 0 && (c == '-' || c == '?'):
			s.out = append(s.out, rest[:i+1]...)
			rest = skipZeroWidth(rest[i+1:])
			i = 0
			end = 0
			continue
		case !isSpace(c) && !isOtherSpace(r) && !isZeroWidth(r):
			end = i + size
		}
		i += size
	}
	s.out = append(s.out, rest[:end]...)
	return rest[end:]
}

func (s *spaceCleaner) isFlowIndicator(c byte) bool {
	return s.flow > 0 && bytes.IndexByte([]byte(",[]{}"), c) >= 0
}

// endsWord reports whether rest is empty or begins with a space of any kind, apart from
// zero-width characters.
func endsWord(rest []byte) bool {
	rest = skipZeroWidth(rest)
	r, _ := utf8.DecodeRune(rest)
	return len(rest) == 0 || isSpace(rest[0]) || isOtherSpace(r)
}

func skipZeroWidth(rest []byte) []byte {
	return bytes.TrimLeftFunc(rest, isZeroWidth)
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' }
