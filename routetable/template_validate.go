package routetable

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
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

// allowedAt returns those of the placeholders that a field of a rewrite or redirect can have. Like other response
// headers, the location of a redirect cannot have claims.
func allowedAt(field string, variables []string) []string {
	if !strings.HasPrefix(field, "redirect.") {
		return variables
	}
	return slices.DeleteFunc(variables, func(name string) bool { return strings.HasPrefix(name, claimPlaceholder) })
}

// urlPieces checks the placeholders and groups of a template. It returns the template with sample values, and false
// after an error.
func (v *validator) urlPieces(field string, r *Route, text string, variables []string) (sample string, ok bool) {
	if len(text) > check.MaxText {
		v.errorf(field, "expected at most %d bytes, got %d", check.MaxText, len(text))
		return "", false
	}
	variables = allowedAt(field, variables)
	if !v.placeholders(field, text, variables) {
		return "", false
	}
	pieces, _ := parsePieces(text, variables)
	var b strings.Builder
	var groups []int
	for _, p := range pieces {
		switch {
		case p.group > 0:
			groups = append(groups, p.group)
			b.WriteString("x")
		case p.Variable == NoVariable:
			b.WriteString(p.Text)
		case p.Variable == RequestPath && b.Len() == 0:
			b.WriteString("/x")
		default:
			b.WriteString("x")
		}
	}
	if len(groups) > 0 {
		v.groups(field, r, groups)
	}
	return b.String(), true
}

// pathFormat checks the path_format in to, which describes the rewrite or redirect in the field at.
func (v *validator) pathFormat(at string, r *Route, to *Rewrite) {
	if to.PathFormat == "" {
		return
	}
	field := at + ".path_format"
	if to.Path != "" || to.PathPrefix != nil || to.PathTemplate != "" {
		v.errorf(field, "cannot be combined with path, path_prefix or path_template")
	}
	if sample, ok := v.urlPieces(field, r, to.PathFormat, pathVariables()); ok && !canonical.IsPath(sample) {
		v.errorf(
			field,
			"expected a path that begins with / or ${request.path}, without // or dot segments and without a query, got %q",
			to.PathFormat,
		)
	}
}

// pathWithoutQuery checks the new path of a rewrite or redirect.
func (v *validator) pathWithoutQuery(field, path string) {
	if before, _, hasQuery := strings.Cut(path, "?"); hasQuery && canonical.IsPath(before) {
		v.errorf(field, "expected a path without a query: put the text after the question mark into the key query")
		return
	}
	v.Path(field, path)
}

// query checks the query of a rewrite or redirect, which may be nil. The errors do not quote it, because it may be secret.
func (v *validator) query(field string, r *Route, query *string) {
	sample, ok := v.urlPieces(field, r, valueOr(query, ""), queryVariables())
	if !ok {
		return
	}
	_, err := url.QueryUnescape(sample)
	switch {
	case strings.HasPrefix(sample, "?"):
		v.errorf(field, "write the query without the question mark")
	case err != nil || strings.ContainsFunc(sample, func(c rune) bool { return c <= ' ' || c > '~' || c == '#' }):
		v.errorf(
			field,
			"expected a percent-encoded query: write %%20 for a space, %%23 for # and %%25 for %%, and encode characters outside ASCII",
		)
	}
}

// rewriteHost checks the Host header that a rewrite sets.
func (v *validator) rewriteHost(host string) {
	const field = "rewrite.host"
	if _, _, err := parseTemplate(host, hostVariables()); err != nil {
		v.errorf(field, "%v", err)
		return
	}
	v.HostPort(field, sampleHost(host))
}

// redirectHost checks the host of a redirect. The route must bound ${request.host}, or a client could choose where the
// redirect leads.
func (v *validator) redirectHost(r *Route) {
	const field = "redirect.host"
	switch parts, _, err := parseTemplate(r.Redirect.Host, []string{"request.host"}); {
	case err != nil:
		v.errorf(
			field,
			"the only placeholder allowed here is ${request.host}, because a client must not choose where a redirect leads",
		)
	case parts != nil && !r.hasServerNames():
		v.errorf(
			field,
			"${request.host} would let a client choose where the redirect leads: list the hosts of the route, without *",
		)
	default:
		v.Host(field, sampleHost(r.Redirect.Host))
	}
}

// sampleHost returns a host template with sample values.
func sampleHost(template string) string {
	if !hasPlaceholders(template) {
		return template
	}
	return strings.NewReplacer("${request.host}", "example.com", "${request.port}", "443").Replace(template)
}
