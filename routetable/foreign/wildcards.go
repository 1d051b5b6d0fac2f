package foreign

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// wildcard matches what other proxies and frameworks write for a variable part of a path.
var wildcard = regexp.MustCompile(`\.?\*+|\{[^/]*\}|/:[A-Za-z_][^/]*`)

// PathAdvice returns the condition that has the meaning which other proxies give to the wildcards of a path, such as
// path_regex: '/admin.*' for /admin*. isPrefix says that the path is the value of path_prefix.
func PathAdvice(path string, isPrefix bool) string {
	prefix, ok := strings.CutSuffix(strings.TrimRight(path, "*"), "/")
	if ok && strings.HasSuffix(path, "*") && !wildcard.MatchString(prefix) {
		return "path_prefix: " + prefix + "/"
	}
	advice := regexAdvice(path, isPrefix, ".*")
	if strings.Contains(path, "/.*") {
		hidden := regexAdvice(path, isPrefix, `\..*`)
		return hidden + " for names that begin with a dot, as in Caddy, or " + advice + " for all names"
	}
	return advice
}

// regexAdvice returns the path_regex condition for a path with wildcards. dotStar is the pattern that replaces .* after
// a slash.
func regexAdvice(path string, isPrefix bool, dotStar string) string {
	var pattern strings.Builder
	end := 0
	for _, at := range wildcard.FindAllStringIndex(path, -1) {
		pattern.WriteString(regexp.QuoteMeta(path[end:at[0]]))
		switch path[at[0]] {
		case '{':
			pattern.WriteString("[^/]+")
		case '/':
			pattern.WriteString("/[^/]+")
		case '.':
			if strings.HasSuffix(path[:at[0]], "/") {
				pattern.WriteString(dotStar)
			} else {
				pattern.WriteString(`\..*`) // as in /index.*
			}
		default:
			pattern.WriteString(".*")
		}
		end = at[1]
	}
	rest := path[end:]
	if isPrefix && !strings.HasSuffix(path, "*") {
		pattern.WriteString(regexp.QuoteMeta(strings.TrimSuffix(rest, "/")) + "(/.*)?")
	} else {
		pattern.WriteString(regexp.QuoteMeta(rest))
	}
	if anyHiddenFile.MatchString(pattern.String()) { // without the ^, the advice would get a warning itself
		return "path_regex: '^" + pattern.String() + "'"
	}
	return "path_regex: '" + pattern.String() + "'"
}

// LooksLikeRegex reports whether a path has the syntax of a regular expression: alternatives, or an anchor at its end.
func LooksLikeRegex(path string) bool {
	return strings.HasSuffix(path, "$") || (strings.Contains(path, "(") && strings.Contains(path, "|"))
}

// LooksLikeGlob reports whether a star in a valid regular expression seems to mean any text, as in /admin* or /*.php.
// In a regular expression, such a star only repeats the character before it.
func LooksLikeGlob(pattern string) bool {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil || parsed.Op != syntax.OpConcat {
		return false
	}
	repeatsCharacter := func(re *syntax.Regexp) bool {
		return re.Op == syntax.OpStar && re.Sub[0].Op == syntax.OpLiteral
	}
	repeatsSlash := func(re *syntax.Regexp) bool { return repeatsCharacter(re) && re.Sub[0].Rune[0] == '/' }
	if repeatsCharacter(parsed.Sub[len(parsed.Sub)-1]) {
		return true
	}
	i := slices.IndexFunc(parsed.Sub, repeatsSlash)
	return i >= 0 && slices.Contains([]syntax.Op{syntax.OpLiteral, syntax.OpAnyCharNotNL}, parsed.Sub[i+1].Op)
}
