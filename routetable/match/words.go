package match

import (
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// Go's regular expressions try each alternative at each position, so .*(bot|spider|...).* takes about a microsecond for
// each word. A wordSearch gives the same result for ASCII text, with the shift-and algorithm.

const (
	maxWords  = 256 // a longer list is left to the regular expression
	groupSize = 64  // characters; also the longest word
)

// wordSearch looks for any of a list of words in ASCII text.
type wordSearch struct{ groups []wordGroup }

// wordGroup holds words that follow each other in the bits of an integer, with one bit for each character.
type wordGroup struct {
	accepting   [utf8.RuneSelf]uint64 // for each character of the text, the positions that accept it
	first, last uint64                // the positions at which words begin and end
}

// A word has an expression for each of its characters: a class, a dot or a literal of length one.
type word []*syntax.Regexp

// newWordSearch returns nil unless a result of ValueRegex only asks whether the value contains one of several words.
func newWordSearch(pattern string) *wordSearch {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	words := searchedWords(parsed)
	if words == nil || slices.ContainsFunc(words, func(w word) bool { return len(w) == 0 || len(w) > groupSize }) {
		return nil
	}
	s := new(wordSearch)
	used := groupSize
	for _, w := range words {
		if used+len(w) > groupSize {
			s.groups = append(s.groups, wordGroup{})
			used = 0
		}
		s.groups[len(s.groups)-1].add(w, used)
		used += len(w)
	}
	return s
}

// isIn reports whether text, which must be ASCII, contains one of the words.
func (s *wordSearch) isIn(text []byte) bool {
	for i := range s.groups {
		g := &s.groups[i]
		var matched, ever uint64 // the positions up to which a word matches here, and anywhere so far
		for _, c := range text {
			matched = (matched<<1 | g.first) & g.accepting[c%utf8.RuneSelf]
			ever |= matched
		}
		if ever&g.last != 0 {
			return true
		}
	}
	return false
}

func isASCII(text []byte) bool {
	var all byte
	for _, c := range text {
		all |= c
	}
	return all < utf8.RuneSelf
}

func (g *wordGroup) add(w word, position int) {
	g.first |= 1 << position
	g.last |= 1 << (position + len(w) - 1)
	for i, character := range w {
		for c := range g.accepting {
			if acceptsRune(character, rune(c)) {
				g.accepting[c] |= 1 << (position + i)
			}
		}
	}
}

// acceptsRune reports whether one character of a word matches c.
func acceptsRune(re *syntax.Regexp, c rune) bool {
	switch re.Op {
	case syntax.OpAnyChar:
		return true
	case syntax.OpLiteral:
		other := c
		for other != re.Rune[0] && re.Flags&syntax.FoldCase != 0 {
			other = unicode.SimpleFold(other)
			if other == c {
				break
			}
		}
		return other == re.Rune[0]
	}
	for i := 0; i < len(re.Rune) && re.Rune[i] <= c; i += 2 { // a class has sorted ranges
		if c <= re.Rune[i+1] {
			return true
		}
	}
	return false
}

// searchedWords returns the words of .*(a|b).* or of .*a.*|.*b.*, which must match a whole value. For other expressions,
// it returns nil.
func searchedWords(re *syntax.Regexp) (words []word) {
	switch re.Op {
	case syntax.OpCapture:
		return searchedWords(re.Sub[0])
	case syntax.OpAlternate:
		return wordsOfAll(re.Sub, searchedWords)
	case syntax.OpConcat:
		parts := re.Sub
		for len(parts) > 1 && parts[0].Op == syntax.OpBeginText {
			parts = parts[1:]
		}
		for len(parts) > 1 && parts[len(parts)-1].Op == syntax.OpEndText {
			parts = parts[:len(parts)-1]
		}
		last := len(parts) - 1
		if last == 0 {
			return searchedWords(parts[0])
		}
		if isAnyText(parts[0]) && isAnyText(parts[last]) {
			return wordsOfSequence(parts[1:last])
		}
	}
	return nil
}

func isAnyText(re *syntax.Regexp) bool {
	return re.Op == syntax.OpStar && re.Sub[0].Op == syntax.OpAnyChar
}

// wordsOf lists all that re matches. It returns nil if re has a repetition or an assertion, or matches too many words.
func wordsOf(re *syntax.Regexp) []word {
	switch re.Op {
	case syntax.OpEmptyMatch:
		return []word{{}}
	case syntax.OpCharClass, syntax.OpAnyChar:
		return []word{{re}}
	case syntax.OpLiteral:
		w := make(word, len(re.Rune))
		for i := range w {
			w[i] = &syntax.Regexp{Op: syntax.OpLiteral, Flags: re.Flags, Rune: re.Rune[i : i+1]}
		}
		return []word{w}
	case syntax.OpQuest:
		return wordsOfAll([]*syntax.Regexp{re.Sub[0], {Op: syntax.OpEmptyMatch}}, wordsOf)
	case syntax.OpAlternate:
		return wordsOfAll(re.Sub, wordsOf)
	case syntax.OpConcat, syntax.OpCapture: // the parser turns ab|ac into a(?:b|c)
		return wordsOfSequence(re.Sub)
	}
	return nil
}

// wordsOfAll joins the words that list returns for each alternative.
func wordsOfAll(alternatives []*syntax.Regexp, list func(*syntax.Regexp) []word) (words []word) {
	for _, re := range alternatives {
		more := list(re)
		if more == nil || len(words)+len(more) > maxWords {
			return nil
		}
		words = append(words, more...)
	}
	return words
}

// wordsOfSequence is wordsOf for parts that follow each other.
func wordsOfSequence(parts []*syntax.Regexp) []word {
	words := []word{{}}
	for _, part := range parts {
		endings := wordsOf(part)
		if endings == nil || len(words)*len(endings) > maxWords {
			return nil
		}
		var longer []word
		for _, w := range words {
			for _, ending := range endings {
				longer = append(longer, append(slices.Clip(w), ending...))
			}
		}
		words = longer
	}
	return words
}
