package match

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// Limits that keep the cost of patterns bounded.
const (
	maxRegex      = 1024 // bytes of a pattern
	maxRegexSteps = 4096 // instructions of the compiled pattern
)

// CheckRegex returns why a pattern is invalid, or "" if it is valid.
func CheckRegex(pattern string) string {
	if len(pattern) > maxRegex {
		return fmt.Sprintf("expected a pattern of at most %d bytes, got %d", maxRegex, len(pattern))
	}
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return fmt.Sprintf("not a valid RE2 pattern: %v", err)
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return fmt.Sprintf("not a valid RE2 pattern: %v", err)
	}
	if n := len(program.Inst); n > maxRegexSteps {
		return fmt.Sprintf(
			"expected a simpler pattern: it may compile to %d instructions, this one to %d",
			maxRegexSteps,
			n,
		)
	}
	if _, _, err := compileRegex(pattern); err != nil {
		return fmt.Sprintf("not a valid RE2 pattern: %v", err)
	}
	return ""
}

// MatchesNoPath reports whether a valid pattern begins with text that is in no path.
func MatchesNoPath(pattern string) bool {
	re, err := regexp.Compile(strings.TrimPrefix(pattern, "^"))
	if err != nil {
		return false
	}
	start, _ := re.LiteralPrefix()
	return (start != "" && start[0] != '/') || strings.ContainsAny(start, "?#")
}

// LooksLikePrefix reports whether a valid pattern seems to be meant for the beginning of a path, as in nginx: it
// begins with ^, and has neither $ nor an end that matches the rest of the path.
func LooksLikePrefix(pattern string) bool {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	return err == nil && strings.HasPrefix(strings.TrimPrefix(pattern, "(?i)"), "^") && !reachesEnd(parsed)
}

// reachesEnd reports whether each branch of a pattern ends with $, .* or .+.
func reachesEnd(re *syntax.Regexp) bool {
	switch re.Op { // no other operator can match the rest of a path
	case syntax.OpEndText, syntax.OpEndLine:
		return true
	case syntax.OpStar, syntax.OpPlus:
		return re.Sub[0].Op == syntax.OpAnyChar || re.Sub[0].Op == syntax.OpAnyCharNotNL
	case syntax.OpConcat, syntax.OpCapture, syntax.OpQuest:
		return reachesEnd(re.Sub[len(re.Sub)-1])
	case syntax.OpAlternate:
		return !slices.ContainsFunc(re.Sub, func(branch *syntax.Regexp) bool { return !reachesEnd(branch) })
	}
	return false
}

// ValueRegex compiles a valid pattern that must match the whole value of a header, query parameter or cookie.
// It returns nil for the empty pattern. A dot also matches a line break, so that %0A in a query does not get
// a request past a pattern such as .*admin.*.
func ValueRegex(pattern string, ignoreCase bool) *regexp.Regexp {
	if pattern == "" {
		return nil
	}
	flags := "s"
	if ignoreCase {
		flags = "is"
	}
	re, _ := regexp.Compile(`^(?` + flags + `:` + pattern + `)$`) // CheckRegex has accepted it
	return re
}

// compileRegex compiles a pattern that must match the whole path. literal is its constant start.
func compileRegex(pattern string) (re *regexp.Regexp, literal string, err error) {
	re, err = regexp.Compile(`^(?:` + pattern + `)$`)
	if err != nil {
		return nil, "", err
	}
	bare, err := regexp.Compile(strings.TrimPrefix(pattern, "^"))
	if err != nil {
		return nil, "", err
	}
	prefix, _ := bare.LiteralPrefix()
	return re, prefix, nil
}
