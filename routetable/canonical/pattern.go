package canonical

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

// patternParts finds the parts of an RE2 pattern that Pattern looks at. Names of groups and counts of repetitions are
// parts, so that their brackets are not taken for literal characters.
var patternParts = regexp.MustCompile(`(?s)` + strings.Join([]string{
	`\\?%[[:xdigit:]](?:[[:xdigit:]]|\[[A-Fa-f]{2}\])`, // a percent-escape, also with both cases of a digit, as in %3[Aa]
	`\\Q.*?(?:\\E|$)`,
	`\\[xpP]\{.*?\}|\\x..|\\[0-7]{2,3}|\\.`,
	classSyntax,
	`\(\?P?<\w+>|\{\d+(?:,\d*)?\}`,
	"[^!-~]|[\"<>`{}\\]]",
}, "|"))

// Pattern changes a valid RE2 pattern for paths, so that its literal characters have their canonical spelling. The
// pattern /R%26D/.* then matches the canonical path /R&D/plan, and /my café/.* matches /my%20caf%C3%A9/menu.
func Pattern(pattern string) string {
	return patternParts.ReplaceAllStringFunc(pattern, func(part string) string {
		if escape := strings.TrimPrefix(part, `\`); len(escape) > 1 && escape[0] == '%' {
			return spellEscape(escape)
		}
		if quoted, isQuoted := strings.CutPrefix(part, `\Q`); isQuoted {
			plain := regexp.QuoteMeta(strings.TrimSuffix(quoted, `\E`))
			if spelled := Pattern(plain); spelled != plain {
				return spelled
			}
			return part
		}
		return spellCharacter(part)
	})
}

// spellEscape returns the pattern for the character that a percent-escape stands for.
func spellEscape(escape string) string {
	literal := escape
	if escape[2] == '[' {
		if !strings.EqualFold(escape[3:4], escape[4:5]) {
			return escape
		}
		literal = escape[:2] + escape[3:4]
	}
	path, err := AppendPath(nil, []byte("/x"+literal))
	if err != nil {
		return escape
	}
	return regexp.QuoteMeta(string(path[len("/x"):]))
}

// spellCharacter returns the pattern for the escaped form of a part that matches a single character. It returns all
// other parts unchanged.
func spellCharacter(part string) string {
	re, err := syntax.Parse(part, syntax.Perl)
	if err != nil || re.Op != syntax.OpLiteral || len(re.Rune) != 1 {
		return part
	}
	text := string(re.Rune)
	if isPlainByte(text[0]) || strings.ContainsAny(text, "%?#") { // these begin an escape, a query and a fragment
		return part
	}
	var escaped []byte
	for _, c := range []byte(text) {
		escaped = append(escaped, '%', upperHex[c>>4], upperHex[c&15])
	}
	return "(?:" + string(escaped) + ")" // a repetition applies to the whole character
}
