package traefik

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// patternPart finds the quoted texts, escapes, character classes and dots of an expression, with a following * or +.
var patternPart = regexp.MustCompile(
	`(\\Q.*?(?:\\E|$)|\\[xpP]\{.*?\}|\\[pP].|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]|\.)([*+]?)`,
)

// escapedASCII has the ASCII characters that Traefik decodes in a path, and that a route sees as escapes.
const escapedASCII = "\t\n \"<>\\^`{|}"

// withEscapes lets the character classes of an expression also match the escapes of their characters. Traefik compares
// the decoded path, in which %20 or %C3%A9 is one character.
func withEscapes(pattern string) string {
	return patternPart.ReplaceAllStringFunc(pattern, func(text string) string {
		parts := patternPart.FindStringSubmatch(text)
		class := parts[1]
		repetition := parts[2]
		parsed, err := syntax.Parse(class, syntax.Perl)
		if err != nil || (parsed.Op != syntax.OpCharClass && parsed.Op != syntax.OpAnyCharNotNL) {
			return text
		}
		member := regexp.MustCompile(class)
		if repetition != "" && member.ReplaceAllString("%0123456789ABCDEF", "") == "" {
			return text // the class already matches the escapes byte by byte
		}
		choices := append([]string{class}, escapesOf(parsed, member)...)
		if len(choices) == 1 {
			return text
		}
		return "(?:" + strings.Join(choices, "|") + ")" + repetition
	})
}

// escapesOf returns expressions for the escaped members of a class. A large range counts as all non-ASCII characters.
func escapesOf(class *syntax.Regexp, member *regexp.Regexp) (choices []string) {
	const anyNonASCII = `%[C-F][0-9A-F](?:%[89AB][0-9A-F])+`
	const maxListed = 64
	for _, r := range escapedASCII {
		if member.MatchString(string(r)) {
			choices = append(choices, fmt.Sprintf("%%%02X", r))
		}
	}
	var listed []string
	for i := 0; i < len(class.Rune); i += 2 {
		for r := max(class.Rune[i], utf8.RuneSelf); r <= class.Rune[i+1] && len(listed) <= maxListed; r++ {
			listed = append(listed, string(r)) // a route escapes a single character by itself
		}
	}
	if class.Op == syntax.OpAnyCharNotNL || len(listed) > maxListed {
		return append(choices, anyNonASCII)
	}
	return append(choices, listed...)
}

// substitution is a route's form of a regular expression and its replacement.
type substitution struct {
	regex  string // matches the whole path
	result string // $1 to $9 insert the groups of regex
}

var errSubstitution = errors.New(
	"the expression must begin with ^ or end with $ or (.*), and can have at most 7 groups and no | outside them",
)

// parseSubstitution converts the expression and the replacement of replacepathregex. A route substitutes only once, so
// the expression must be unable to match twice.
func parseSubstitution(pattern, replacement string) (*substitution, error) {
	whole, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("regex: %w", err)
	}
	rest, isAnchored := strings.CutPrefix(pattern, "^")
	if !isSimple(whole) || (!isAnchored && !reachesEnd(pattern)) {
		return nil, errSubstitution
	}
	s := new(substitution)
	first := 1
	if !isAnchored {
		s = &substitution{regex: "(.*?)", result: "$1"}
		first++
	}
	s.add(whole, rest, replacement, []string{""}, first)
	if !strings.HasPrefix(s.result, "/") {
		s.result = "/" + s.result // a route merges it with a slash that follows
	}
	return s, nil
}

// isSimple reports whether an expression is not a choice at its top level, and leaves two of a route's nine groups free.
func isSimple(expression *regexp.Regexp) bool {
	depth := 0
	for _, c := range patternPart.ReplaceAllString(expression.String(), "") {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == '|' && depth == 0:
			return false
		}
	}
	return expression.NumSubexp() <= 7
}

// cutAtWildcard returns the expressions before and after the first .* or .+ of a valid expression, without their groups.
// It reports whether there is such a wildcard with something other than an anchor after it.
func cutAtWildcard(pattern string) (before, after string, ok bool) {
	parsed, _ := syntax.Parse(pattern, syntax.Perl)
	parts := sequenceOf(parsed)
	i := slices.IndexFunc(parts, func(part *syntax.Regexp) bool {
		return (part.Op == syntax.OpStar || part.Op == syntax.OpPlus) && part.Sub[0].Op == syntax.OpAnyCharNotNL
	})
	if i < 0 || i == len(parts)-1 || parts[i+1].Op == syntax.OpEndText {
		return "", "", false
	}
	join := func(parts []*syntax.Regexp) string { return (&syntax.Regexp{Op: syntax.OpConcat, Sub: parts}).String() }
	return join(parts[:i]), join(parts[i+1:]), true
}

// sequenceOf returns the parts of an expression that follow each other, including the parts inside its groups.
func sequenceOf(expression *syntax.Regexp) (parts []*syntax.Regexp) {
	if expression.Op != syntax.OpConcat && expression.Op != syntax.OpCapture {
		return []*syntax.Regexp{expression}
	}
	for _, sub := range expression.Sub {
		parts = append(parts, sequenceOf(sub)...)
	}
	return parts
}

// anchorOrWildcardAtEnd matches an expression that ends with $, .* or .+.
var anchorOrWildcardAtEnd = regexp.MustCompile(`[^\\](?:\$|\.[*+]\)*)$`)

// reachesEnd reports whether each match of an expression extends to the end of the text.
func reachesEnd(pattern string) bool {
	return anchorOrWildcardAtEnd.MatchString(pattern)
}

// add appends the part of an expression that matches the path, and the expanded replacement. groups has the texts of the
// groups that come before that part, after an unused element. first is the route's number for the part's first group.
func (s *substitution) add(whole *regexp.Regexp, part, replacement string, groups []string, first int) {
	for ; len(groups) <= whole.NumSubexp(); first++ {
		groups = append(groups, fmt.Sprint("$", first))
	}
	var bounds []int
	end := 0
	for _, text := range groups {
		bounds = append(bounds, end, end+len(text))
		end += len(text)
	}
	s.regex += "(?:" + part + ")"
	s.result += string(whole.ExpandString(nil, replacement, strings.Join(groups, ""), bounds))
	if !reachesEnd(part) {
		s.regex += "(.*)"
		s.result += fmt.Sprint("$", first)
	}
}
