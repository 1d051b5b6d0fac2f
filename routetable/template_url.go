package routetable

import (
	"bytes"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/guard"
)

// urlTemplate has the parts of a rewrite or redirect that are made for each request. Many of their values come from
// the client, so a value is escaped for its place, and can never become another part of the URL.
type urlTemplate struct {
	host []Part     // nil if the host has no placeholders
	path []urlPiece // nil without path_format

	setsQuery  bool
	parameters [][]urlPiece // the parts of the query between the ampersands
	names      []string     // the decoded names of the parameters that the query sets
}

// urlPiece is a constant text, a placeholder, or a group of the route's path_regex.
type urlPiece struct {
	Part
	group int // 1 to 9 for a group, and otherwise zero
}

// pathVariables returns the placeholders that are allowed in a path_format.
func pathVariables() []string {
	return []string{
		"request.id", "request.method", "request.scheme", "request.host", "request.port", "request.path",
		headerPlaceholder + "NAME", parameterPlaceholder + "NAME",
		"client.ip", "tenant.name", "tenant.plan", "route.name", "node.name", "node.region", claimPlaceholder + "NAME",
		"tenant.key_name", "request.subdomain",
	}
}

// queryVariables returns the placeholders that are allowed in a query.
func queryVariables() []string {
	return append(pathVariables(), "request.query", "request.uri", "request.authority")
}

// hostVariables returns the placeholders that are allowed in a host.
func hostVariables() []string { return []string{"request.host", "request.port"} }

// hasPlaceholders reports whether a text has a placeholder, which may be unknown.
func hasPlaceholders(text string) bool {
	parts, _, err := parseTemplate(text, nil)
	return parts != nil || err != nil
}

// compileURLTemplate returns nil if a rewrite has no path_format, no query and no placeholder in its host.
func compileURLTemplate(to *Rewrite) *urlTemplate {
	if to.Query == nil && !hasPlaceholders(to.Host) && to.PathFormat == "" {
		return nil
	}
	t := &urlTemplate{setsQuery: to.Query != nil}
	t.host, _, _ = parseTemplate(to.Host, hostVariables())
	if to.PathFormat != "" {
		t.path, _ = parsePieces(to.PathFormat, pathVariables())
	}
	for _, parameter := range splitQuery(valueOr(to.Query, "")) {
		pieces, _ := parsePieces(parameter, queryVariables())
		t.parameters = append(t.parameters, pieces)
		if name, _, _ := strings.Cut(parameter, "="); !strings.Contains(name, "${") {
			t.names = append(t.names, unescapeName(name))
		}
	}
	return t
}

func splitQuery(query string) []string {
	return strings.FieldsFunc(query, func(r rune) bool { return r == '&' })
}

// unescapeName decodes the name of a query parameter. A malformed name stays as it is.
func unescapeName(name string) string {
	if decoded, err := url.QueryUnescape(name); err == nil {
		return decoded
	}
	return name
}

// parsePieces splits a template into texts, placeholders and groups.
func parsePieces(text string, allowed []string) ([]urlPiece, error) {
	parts, plain, err := parseTemplate(text, allowed)
	if parts == nil {
		parts = []Part{{Text: plain}}
	}
	var pieces []urlPiece
	for _, p := range parts {
		if p.Variable != NoVariable {
			pieces = append(pieces, urlPiece{Part: p})
			continue
		}
		split := splitAtGroups(p.Text)
		for i, text := range split.texts {
			pieces = append(pieces, urlPiece{Part: Part{Text: text}})
			if i < len(split.groups) {
				pieces = append(pieces, urlPiece{group: split.groups[i]})
			}
		}
	}
	return pieces, err
}

// HasURLTemplate reports whether the rule's rewrite or redirect has query, path_format or placeholders in host. Such a rule needs
// Origin.Value, and a request must pass CheckURL.
func (r *CompiledRoute) HasURLTemplate() bool { return r.urlTemplate != nil }

var (
	errTemplateHost = errors.New("the placeholders in the route's host make no valid host for this request")
	errTemplatePath = errors.New(
		"a placeholder in the route's path_format is empty for this request, or would lead to another directory",
	)
)

// CheckURL returns an error if the values of a request make no valid URL of the rule's template.
func (r *CompiledRoute) CheckURL(from *Origin) error {
	if r.urlTemplate.host != nil {
		if host, _, err := canonical.ParseHost(nil, r.AppendHost(nil, from)); err != nil || len(host) == 0 {
			return errTemplateHost
		}
	}
	if r.urlTemplate.path != nil && r.filledPath(from) == nil {
		return errTemplatePath
	}
	return nil
}

// AppendHost appends the host that the rule's rewrite or redirect sets.
func (r *CompiledRoute) AppendHost(dst []byte, from *Origin) []byte {
	switch {
	case r.urlTemplate != nil && r.urlTemplate.host != nil:
		for i := range r.urlTemplate.host {
			dst = append(dst, from.Value(&r.urlTemplate.host[i])...)
		}
		return dst
	case r.Redirect != nil:
		return append(dst, r.Redirect.Host...)
	}
	return append(dst, r.RewriteHost...)
}

// AppendTarget appends the path and the query that the upstream gets. It is for a rule that HasURLTemplate.
func (r *CompiledRoute) AppendTarget(dst []byte, from *Origin) []byte {
	if r.rewritePath == fillPlaceholders {
		dst = append(dst, r.filledPath(from)...)
	} else {
		dst = r.RewritePath(dst, from.Path, from.Prefix)
	}
	if query := r.newQuery(from); query != nil {
		dst = append(append(dst, '?'), query...)
	}
	return dst
}

// filledPath returns the path that path_format makes. It returns nil if a value is not exactly one
// segment or a part of one. Without its value, /users/${claim.sub}/files would become /users/files.
func (r *CompiledRoute) filledPath(from *Origin) []byte {
	var path []byte
	for i := range r.urlTemplate.path {
		switch p := &r.urlTemplate.path[i]; {
		case p.group > 0:
			path = append(path, r.group(from.Path, p.group)...)
		case p.Variable == NoVariable:
			path = append(path, p.Text...)
		case p.Variable == RequestPath:
			normalized, _ := canonical.AppendNormalized(nil, from.Path) // it accepts the path of every request
			path = append(path, normalized...)
		default:
			value := from.Value(&p.Part)
			if len(value) == 0 || bytes.ContainsAny(value, `/\`) {
				return nil
			}
			path = canonical.AppendEscaped(path, value)
		}
	}
	path = slices.CompactFunc(path, func(a, b byte) bool { return a == '/' && b == '/' })
	if _, err := canonical.AppendPath(nil, path); err != nil || !canonical.IsPath(string(path)) {
		return nil
	}
	return path
}

// group returns what a group of the rule's path_regex has matched in a path.
func (r *CompiledRoute) group(path []byte, n int) []byte {
	groups := r.groupsOf(path)
	if groups == nil {
		groups = r.groupsOf(guard.WithoutParameters(path)) // the request was handed over; see ProtectedPath
	}
	if n < len(groups) {
		return groups[n]
	}
	return nil
}

// newQuery returns the query of the new URL, or nil if it has none.
func (r *CompiledRoute) newQuery(from *Origin) []byte {
	t := r.urlTemplate
	if t == nil || !t.setsQuery {
		return from.Query
	}
	var query []byte
	for _, pieces := range t.parameters {
		if len(pieces) == 1 && pieces[0].Variable == RequestQuery {
			query = t.appendOtherParameters(query, from.Query)
		} else {
			query = r.appendParameter(append(query, '&'), pieces, from)
		}
	}
	return bytes.TrimPrefix(query, []byte("&"))
}

func (r *CompiledRoute) appendParameter(dst []byte, pieces []urlPiece, from *Origin) []byte {
	for i := range pieces {
		switch p := &pieces[i]; {
		case p.group > 0:
			dst = appendQueryValue(dst, r.group(from.Path, p.group))
		case p.Variable == NoVariable:
			dst = append(dst, p.Text...)
		default:
			dst = canonical.AppendEscaped(dst, from.Value(&p.Part))
		}
	}
	return dst
}

// appendOtherParameters appends the client's parameters, each after an ampersand. It leaves out the parameters that t
// sets, because an upstream could not tell the client's value from the value of the route.
func (t *urlTemplate) appendOtherParameters(dst, query []byte) []byte {
	for parameter := range bytes.SplitSeq(query, []byte("&")) {
		if len(parameter) > 0 && !t.sets(string(parameter)) {
			dst = append(append(dst, '&'), parameter...)
		}
	}
	return dst
}

// sets reports whether a server could take a client's parameter for a parameter that t sets. Some servers also split
// a query at semicolons, ignore the case of names, or read name[] as name.
func (t *urlTemplate) sets(parameter string) bool {
	for part := range strings.SplitSeq(parameter, ";") {
		name, _, _ := strings.Cut(part, "=")
		name = unescapeName(name)
		base, _, _ := strings.Cut(name, "[")
		isSame := func(own string) bool { return strings.EqualFold(own, name) || strings.EqualFold(own, base) }
		if slices.ContainsFunc(t.names, isSame) {
			return true
		}
	}
	return false
}
