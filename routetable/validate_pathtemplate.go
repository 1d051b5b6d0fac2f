package routetable

import (
	"regexp"
	"slices"
)

// pathTemplate checks the template in to, which describes the rewrite or redirect in the field at.
func (v *validator) pathTemplate(at string, r *Route, to *Rewrite) {
	field := at + ".path_template"
	if to.PathTemplate == "" {
		v.literalGroup(at, r, to.Path)
		return
	}
	v.atMostOne(
		at,
		choice{"path", to.Path != ""},
		choice{"path_prefix", to.PathPrefix != nil},
		choice{"path_template", true},
	)
	v.pathWithoutQuery(field, to.PathTemplate)
	v.groups(field, r, parsePathTemplate(to.PathTemplate).groups)
}

// groups checks that all matches of a route have the same path_regex, and that it has the groups that a template uses.
func (v *validator) groups(field string, r *Route, used []int) {
	for i := range r.Match {
		if r.Match[i].PathRegex != r.Match[0].PathRegex {
			v.errorf(
				field,
				"match[%d] and match[0] must have the same path_regex, because the template uses its capture groups: write a separate route for each pattern",
				i,
			)
			return
		}
	}
	if len(r.Match) == 0 || r.Match[0].PathRegex == "" {
		v.errorf(field, "needs a match by path_regex, because the template uses its capture groups")
		return
	}
	pattern, err := regexp.Compile(r.Match[0].PathRegex)
	if err != nil {
		return // reported there
	}
	for _, n := range used {
		if n > pattern.NumSubexp() {
			v.errorf(
				field,
				"$%d refers to group %d, but the number of capture groups in path_regex is %d",
				n,
				n,
				pattern.NumSubexp(),
			)
		}
	}
}

// literalGroup warns of $1 in a path where other gateways would replace it.
func (v *validator) literalGroup(at string, r *Route, path string) {
	t := parsePathTemplate(path)
	if len(t.groups) > 0 && slices.ContainsFunc(r.Match, func(m Match) bool { return m.PathRegex != "" }) {
		v.warnf(
			warnLiteralGroup,
			at+".path",
			"$%d is literal text in path: use path_template to insert a capture group of path_regex",
			t.groups[0],
		)
	}
}
