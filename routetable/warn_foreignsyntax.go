package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/foreign"
)

// The checks in this file warn of values that are valid as literal text, but have another meaning in other proxies.

// foreignPath checks a path or a path prefix of a match.
func (v *validator) foreignPath(at, path string, isPrefix bool) {
	part := check.WildcardIn(path)
	switch {
	case foreign.LooksLikeRegex(path):
		v.warnf(warnLiteralWildcard, at, "is compared as literal text, not as a regular expression: use path_regex")
	case part != "":
		v.warnf(
			warnLiteralWildcard,
			at,
			"matches only paths that literally contain %q, which is not a wildcard here: write %s",
			part,
			foreign.PathAdvice(path, isPrefix),
		)
	}
}

// foreignValue checks the value that a header, query parameter or cookie must have.
func (v *validator) foreignValue(field string, nv NameValue) {
	headersWithStars := []string{"accept", "accept-encoding", "accept-language", "if-match", "if-none-match"}
	usesStars := slices.Contains(headersWithStars, strings.ToLower(nv.Name))
	if !usesStars && (strings.HasPrefix(nv.Value, "*") || strings.HasSuffix(nv.Value, "*")) {
		v.warnf(
			warnLiteralWildcard,
			field,
			`matches only values that literally contain "*", which is not a wildcard here: use value_regex, with .* in place of *`,
		)
	}
}

// foreignHeaderSearches checks the patterns for the headers in which rules usually search for the name of a crawler or
// a site.
func (v *validator) foreignHeaderSearches(at string, headers []NameValue) {
	for i, h := range headers {
		isSearched := strings.EqualFold(h.Name, "user-agent") || strings.EqualFold(h.Name, "referer")
		if isSearched && h.ValueRegex != "" && foreign.IsFixedText(h.ValueRegex) {
			v.warnf(
				warnPartialRegex,
				check.Element(at, i)+".value_regex",
				"must match the whole value, not only a part of it: "+
					"write .* before and after the pattern to find it anywhere, or put it between ^ and $ if you mean the whole value",
			)
		}
	}
}

// foreignHeaderName checks the name of a header that a route removes.
func (v *validator) foreignHeaderName(field, name string) {
	if strings.Contains(name, "*") {
		v.warnf(
			warnLiteralWildcard,
			field,
			`removes only a header whose name literally contains "*", which is not a wildcard here: list the name of each header`,
		)
	}
}

// foreignVariables checks a text for the variables of other proxies. allowed has the placeholders that the field takes.
func (v *validator) foreignVariables(field, text string, allowed []string) {
	found, ok := foreign.VariableIn(text)
	if !ok {
		return
	}
	advice := "meshgw has no placeholder for it here"
	if _, isAllowed := readVariable(found.Placeholder, allowed); isAllowed {
		advice = "write ${" + found.Placeholder + "}"
	} else if strings.HasPrefix(field, "redirect.") || strings.HasPrefix(field, "rewrite.") {
		advice = "each part of the URL that you do not set stays as it was in the request"
	}
	v.warnf(
		warnForeignVariable,
		field,
		"%s is a variable of %s, and stays literal text here: %s",
		found.Text,
		found.Proxy,
		advice,
	)
}

// foreignTargets checks the new paths, queries and hosts of a route's rewrite and redirect.
func (v *validator) foreignTargets(r *Route) {
	if w := r.Rewrite; w != nil {
		v.foreignTarget("rewrite", w)
	}
	if d := r.Redirect; d != nil {
		v.foreignTarget("redirect", d.asRewrite())
	}
}

func (v *validator) foreignTarget(at string, w *Rewrite) {
	v.foreignVariables(at+".path", w.Path, nil)
	v.foreignVariables(at+".path_prefix", valueOr(w.PathPrefix, ""), nil)
	v.foreignVariables(at+".path_template", w.PathTemplate, nil)
	v.foreignVariables(at+".path_format", w.PathFormat, pathVariables())
	v.foreignVariables(at+".query", valueOr(w.Query, ""), queryVariables())
	v.foreignVariables(at+".host", w.Host, hostVariables())
}
