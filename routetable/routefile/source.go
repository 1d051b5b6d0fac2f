package routefile

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable"
)

// source is the text of a file, with fast access to its lines.
type source struct {
	name  string
	text  string
	index []position // positions at regular distances, to start a search from; filled on first use
}

// position is a position in the text. Line and column begin at 1.
type position struct{ offset, line, column int }

// indexDistance is the distance between two marks in bytes.
const indexDistance = 4 << 10

// after returns the position of the next character.
func (s *source) after(m position) position {
	_, size := utf8.DecodeRuneInString(s.text[m.offset:])
	if s.text[m.offset] == '\n' {
		return position{m.offset + size, m.line + 1, 1}
	}
	return position{m.offset + size, m.line, m.column + 1}
}

// find returns the position of a line and column, or the end of the line if it is shorter.
// The cost does not depend on the size of the file or the length of the line.
func (s *source) find(line, column int) position {
	if s.index == nil {
		s.index = []position{{0, 1, 1}}
		for at := s.index[0]; at.offset < len(s.text); at = s.after(at) {
			if at.offset >= s.index[len(s.index)-1].offset+indexDistance {
				s.index = append(s.index, at)
			}
		}
	}
	wanted := position{line: line, column: column}
	i, exact := slices.BinarySearchFunc(s.index, wanted, func(a, b position) int {
		return cmp.Or(a.line-b.line, a.column-b.column)
	})
	if !exact {
		i = max(0, i-1)
	}
	at := s.index[i]
	for at.offset < len(s.text) {
		isBeforeColumn := at.line == line && at.column < column && s.text[at.offset] != '\n'
		if at.line >= line && !isBeforeColumn {
			break
		}
		at = s.after(at)
	}
	return at
}

// How much of a long line is shown before and after the column, in bytes.
const (
	shownBefore = 80
	shownAfter  = 80
)

// excerpt returns a line, or the part around the column if the line is long. skipped is the
// number of characters that are cut off its start. A line that may contain a secret is not returned.
func (s *source) excerpt(line, column int) (text string, skipped int) {
	at := s.find(line, column)
	if at.line != line {
		return "", 0
	}
	from, to := at.offset, at.offset
	for from > 0 && s.text[from-1] != '\n' {
		if at.offset-from >= shownBefore && utf8.RuneStart(s.text[from]) {
			break
		}
		from--
	}
	for to < len(s.text) && s.text[to] != '\n' {
		if to-at.offset >= shownAfter && utf8.RuneStart(s.text[to]) {
			break
		}
		to++
	}
	around := s.text[max(0, from-maxSecret):to]
	if hasSecret(around[strings.LastIndexByte(around, '\n')+1:]) {
		return "", 0
	}
	text = s.text[from:to]
	skipped = at.column - 1 - utf8.RuneCountInString(s.text[from:at.offset])
	if skipped > 0 {
		const cut = "..."
		text = cut + text
		skipped -= len(cut)
	}
	if to < len(s.text) && s.text[to] != '\n' {
		text += "..."
	}
	return printable.Pictured(text), skipped
}

// maxSecret is how far before an excerpt the key of a secret is looked for, in bytes.
const maxSecret = 1 << 10

// hasSecret reports whether line has a URL with a password, or a key such as secret or client_secret whose value is
// neither the name of a secret nor the path of a file.
func hasSecret(line string) bool {
	if printable.HideUserinfo(line) != line {
		return true
	}
	for {
		_, rest, found := strings.Cut(line, "secret")
		if !found {
			return false
		}
		line = rest
		value, hasColon := strings.CutPrefix(strings.TrimLeft(rest, `"' `), ":")
		isKey := hasColon && (rest[0] != ':' || strings.IndexAny(value, " \t\"'") == 0) // unlike secret:NAME
		value = strings.TrimLeft(value, " \t\"'")
		if isKey && !strings.HasPrefix(value, "secret:") && !strings.HasPrefix(strings.TrimLeft(value, "."), "/") {
			return true
		}
	}
}

// prefix returns the file name and a colon, or "" for a file without a name.
func (s *source) prefix() string {
	if s.name == "" {
		return ""
	}
	return s.name + ":"
}

// problem returns an error at this position, with its source line. Strings that are
// formatted with %q are shortened.
func (s *source) problem(line, column int, path, format string, args ...any) routetable.Problem {
	p := routetable.Problem{
		File:    s.name,
		Line:    line,
		Column:  column,
		Path:    path,
		Message: printable.Message(format, args...),
	}
	p.Quote(s.excerpt(line, column))
	return p
}

func (n *node) problem(path, format string, args ...any) routetable.Problem {
	return n.file.problem(int(n.line), int(n.column), path, format, args...)
}
