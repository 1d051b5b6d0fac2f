package match

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// Bounds on how far fixedTexts expands a pattern.
const (
	maxFixedTexts = 256
	maxListed     = 4 // characters of a class that counts as a list of alternatives, as [ab] does for (a|b)
)

// fixedText is the literal text with which one alternative of a pattern begins.
type fixedText struct {
	text    string
	isWhole bool // nothing follows the text
}

// namesPathsOf reports whether the pattern of r spells out the paths that it takes from a protected match. The pattern
// /static/.* does so below the prefix /, and /\.well-known/.* does so among the paths of /\..*. Such a pattern is a
// deliberate exception, as a longer literal path is.
func (r *rival[R]) namesPathsOf(protected *Match[R]) bool {
	c := protected.Further
	if c != nil && len(c.Methods)+len(c.Headers)+len(c.Query)+len(c.Cookies)+len(c.Clients) > 0 {
		return false // the match is about a kind of request, which a path does not name
	}
	if r.texts == nil {
		parsed, err := syntax.Parse(r.pattern(), syntax.Perl)
		if err != nil {
			return false
		}
		r.texts = fixedTexts(parsed)
	}
	start := protected.Beginning()
	return !slices.ContainsFunc(r.texts, func(f fixedText) bool {
		folded := strings.ToLower(f.text)
		isNear := strings.HasPrefix(folded, start) || strings.HasPrefix(start, folded)
		isNamed := len(f.text) > len(strings.TrimSuffix(start, "/")+"/") && protected.includes(f.text)
		return isNear && !isNamed && !f.isWhole
	})
}

// intendedPaths returns the paths of /api/.* if the pattern of r is .*/api/.*, and the shorter pattern would be a
// deliberate exception to a protected match. Patterns that come from nginx often begin like this. For other patterns,
// it returns nil.
func (r *rival[R]) intendedPaths(protected *Match[R]) []paths {
	rest, isUnanchored := strings.CutPrefix(r.pattern(), ".*")
	if !isUnanchored {
		return nil
	}
	if r.anchored == nil {
		r.anchored = &rival[R]{Match: new(Match[R])}
		r.anchored.PathRegex(strings.TrimPrefix(rest, "?")) // .*? matches the same paths as .*
	}
	isNoPath := func(f fixedText) bool { return !strings.HasPrefix(f.text, "/") }
	if r.anchored.regex == nil ||
		!r.anchored.namesPathsOf(protected) ||
		slices.ContainsFunc(r.anchored.texts, isNoPath) {
		return nil
	}
	return []paths{r.anchored.paths}
}

// fixedTexts returns texts such that everything that re matches begins with one of them.
func fixedTexts(re *syntax.Regexp) (texts []fixedText) {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpEndText:
		return []fixedText{{"", true}}
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return []fixedText{{strings.ToLower(string(re.Rune)), true}}
		}
		return []fixedText{{string(re.Rune), true}}
	case syntax.OpCharClass:
		return fixedCharacters(re.Rune)
	case syntax.OpQuest:
		return append(fixedTexts(re.Sub[0]), fixedText{"", true})
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			texts = append(texts, fixedTexts(sub)...)
		}
		return texts
	case syntax.OpConcat, syntax.OpCapture:
		texts = []fixedText{{"", true}}
		for _, sub := range re.Sub {
			texts = extendTexts(texts, fixedTexts(sub))
		}
		return texts
	}
	return []fixedText{{}}
}

// fixedCharacters is fixedTexts for the ranges of a character class.
func fixedCharacters(ranges []rune) (texts []fixedText) {
	for bounds := range slices.Chunk(ranges, 2) {
		for c := bounds[0]; c <= bounds[1]; c++ {
			if len(texts) == maxListed {
				return []fixedText{{}}
			}
			texts = append(texts, fixedText{string(c), true})
		}
	}
	return texts
}

// extendTexts appends each of the endings to each text that is whole.
func extendTexts(texts, endings []fixedText) (longer []fixedText) {
	if len(texts)*len(endings) > maxFixedTexts {
		endings = []fixedText{{}}
	}
	for _, f := range texts {
		if !f.isWhole {
			longer = append(longer, f)
			continue
		}
		for _, ending := range endings {
			longer = append(longer, fixedText{f.text + ending.text, ending.isWhole})
		}
	}
	return longer
}
