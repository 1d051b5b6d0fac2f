package kong

import (
	"regexp"
	"strings"
)

// Expressions are not converted. But if a route with an expression is guarded, more open
// routes must not get its requests. So the path and host that the expression certainly
// demands are read from it.

var (
	exprPath = regexp.MustCompile(`http\.path\s*(\^=|==)\s*r?#?"([^"]*)"`)
	exprHost = regexp.MustCompile(`http\.host\s*==\s*r?#?"([^"]*)"`)
)

// byExpression returns a rule that matches at least all requests which the expression
// matches.
func (r rule) byExpression(from *route) *rule {
	r.approximate = true
	r.rank = rank{1, float64(from.Priority)} // Kong checks expressions before all other routes
	text := from.Expression
	if strings.ContainsAny(text, "!") || strings.Contains(text, "||") {
		return &r
	}
	if m := exprPath.FindStringSubmatch(text); m != nil && isPath(m[2]) {
		r.path = prefixPath(m[2])
		if m[1] == "==" {
			r.path = exactPath(m[2])
		}
	}
	if m := exprHost.FindStringSubmatch(text); m != nil && isHost(strings.ToLower(m[1])) {
		r.hosts = []string{strings.ToLower(m[1])}
	}
	return &r
}
