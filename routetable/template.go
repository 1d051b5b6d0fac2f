package routetable

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// Variable is a property of a request that a placeholder inserts.
type Variable uint8

// The variables, in the same order as in variables().
const (
	NoVariable     Variable = iota // constant text
	RequestID                      // the value of x-request-id
	RequestMethod                  // such as GET
	RequestScheme                  // http or https, as seen by the client
	RequestHost                    // canonical, without port
	RequestPath                    // canonical, before any rewrite
	RequestQuery                   // as the client sent it, without "?"
	RequestAttempt                 // number of the attempt, from 1
	RequestTimeout                 // ms that remain for the response headers; empty if there is no timeout
	ClientIP                       // the client's address, not that of a trusted proxy
	TenantName                     // empty if the request has no tenant
	RouteName
	NodeName
	NodeRegion
	ErrorStatus   // for error pages only
	ErrorReason   // for error pages only; the value of x-meshgw-error
	RequestHeader // first value of the named request header; empty if absent

	RequestPort       // the port that the client asked for
	RequestURI        // path and query as the client sent them
	ClientCertVerify  // SUCCESS if the request has a verified client certificate, else NONE
	ClientCertSubject // as in RFC 4514; empty without a certificate, like the variables below
	ClientCertIssuer  // as in RFC 4514
	ClientCertSerial  // in hex
	ClientCertPEM     // percent-encoded

	Claim // the named claim that authentication has verified; for request headers only

	RequestAuthority // the Host header as the client sent it, including a port

	RequestParameter // the decoded value of the named query parameter, which is escaped for its place

	TenantPlan // empty if the request has no tenant, or the tenant has no plan

	TenantKeyName // empty unless the API key of a stored tenant has identified the client

	RequestSubdomain // the part of the host that the route's wildcard has matched

	TenantKeyScopes // separated by commas; empty for a key without scopes, and wherever TenantKeyName is
)

const (
	headerPlaceholder    = "request.header."
	claimPlaceholder     = "claim."
	parameterPlaceholder = "request.query."
)

func variables() []string {
	return []string{
		"", "request.id", "request.method", "request.scheme", "request.host", "request.path", "request.query",
		"request.attempt", "request.timeout_ms", "client.ip", "tenant.name", "route.name", "node.name", "node.region",
		"error.status", "error.reason", headerPlaceholder + "NAME", "request.port", "request.uri",
		"client.cert.verify", "client.cert.subject", "client.cert.issuer", "client.cert.serial", "client.cert.pem",
		claimPlaceholder + "NAME", "request.authority", parameterPlaceholder + "NAME", "tenant.plan", "tenant.key_name",
		"request.subdomain", "tenant.key_scopes",
	}
}

// requestHeaderVariables returns the variables that are allowed in the values of request headers.
func requestHeaderVariables() []string {
	return slices.Delete(variables(), int(ErrorStatus), int(ErrorReason)+1)[1:]
}

// responseHeaderVariables returns the variables that are allowed in the values of response headers.
func responseHeaderVariables() []string {
	return slices.DeleteFunc(requestHeaderVariables(), func(name string) bool {
		return strings.HasPrefix(name, claimPlaceholder)
	})
}

// pageVariables returns the variables that are allowed in error pages: none that the client
// controls.
func pageVariables() []string { return []string{"request.id", "error.status", "error.reason"} }

// pageRequestVariables returns the variables that are allowed in the request for an error page.
func pageRequestVariables() []string { return variables()[1:] }

const maxParts = 64 // per template

// Part is a constant text or a placeholder of a template.
type Part struct {
	Variable Variable
	Text     string // the text of NoVariable, the lower-case header name of RequestHeader, or the name of Claim or RequestParameter
}

// IsPlaceholder reports whether ${name} is a placeholder. It has a dot in its name,
// environment variables have none.
func IsPlaceholder(name string) bool {
	claim, isClaim := strings.CutPrefix(name, claimPlaceholder)
	return (strings.Contains(name, ".") && check.IsToken(name)) ||
		(isClaim && isClaimName(claim))
}

// PlaceholderWithDots returns the placeholder that name spells with underscores, such as client.ip for client_ip.
// It returns "" if there is none.
func PlaceholderWithDots(name string) string {
	for _, variable := range variables() {
		if strings.ReplaceAll(variable, ".", "_") == name {
			return variable
		}
	}
	return ""
}

// IsPagePlaceholder reports whether ${name} is filled in in the body of an error page.
func IsPagePlaceholder(name string) bool { return slices.Contains(pageVariables(), name) }

// parseTemplate splits a template into texts and placeholders: ${NAME} with a dot in the name.
// $${NAME} is an escaped ${NAME}. Without placeholders all is nil, and plain is the
// unescaped text.
func parseTemplate(text string, allowed []string) (all []Part, plain string, err error) {
	var b strings.Builder // text since the last placeholder
	for {
		before, after, found := strings.Cut(text, "${")
		if !found {
			break
		}
		name, rest, closed := strings.Cut(after, "}")
		literal, escaped := strings.CutSuffix(before, "$")
		switch {
		case !closed || !IsPlaceholder(name):
			b.WriteString(before + "${")
			rest = after
		case escaped:
			b.WriteString(literal + "${" + name + "}")
		default:
			p, known := readVariable(name, allowed)
			switch {
			case !known:
				return nil, "", fmt.Errorf(
					"unknown placeholder ${%s}: expected one of ${%s}",
					name,
					strings.Join(allowed, "}, ${"),
				)
			case len(all) >= maxParts:
				return nil, "", fmt.Errorf("expected at most %d placeholders", maxParts/2)
			}
			b.WriteString(before)
			all = append(appendText(all, &b), p)
		}
		text = rest
	}
	b.WriteString(text)
	if all == nil {
		return nil, b.String(), nil
	}
	return appendText(all, &b), "", nil
}

// appendText appends the text in b as a Part and resets b.
func appendText(all []Part, b *strings.Builder) []Part {
	if b.Len() > 0 {
		all = append(all, Part{Text: b.String()})
	}
	b.Reset()
	return all
}

func readVariable(name string, allowed []string) (Part, bool) {
	if header, ok := strings.CutPrefix(name, headerPlaceholder); ok {
		isAllowed := slices.Contains(allowed, headerPlaceholder+"NAME")
		return Part{RequestHeader, strings.ToLower(header)}, isAllowed && header != ""
	}
	if parameter, ok := strings.CutPrefix(name, parameterPlaceholder); ok {
		isAllowed := slices.Contains(allowed, parameterPlaceholder+"NAME")
		return Part{RequestParameter, parameter}, isAllowed && parameter != ""
	}
	if claim, ok := strings.CutPrefix(name, claimPlaceholder); ok {
		return Part{Claim, claim}, slices.Contains(allowed, claimPlaceholder+"NAME") && isClaimName(claim)
	}
	return Part{Variable: Variable(max(0, slices.Index(variables(), name)))}, slices.Contains(allowed, name)
}

// pathTemplate is a path in which $1 to $9 stand for the groups of the pattern that a rule matches by.
type pathTemplate struct {
	texts  []string // before, between and after the groups
	groups []int
}

func parsePathTemplate(text string) *pathTemplate {
	if path, err := canonical.AppendNormalized(nil, []byte(text)); err == nil {
		text = string(path)
	}
	return splitAtGroups(text)
}

// splitAtGroups splits a text at $1 to $9.
func splitAtGroups(text string) *pathTemplate {
	t := &pathTemplate{}
	start := 0
	for i := 0; i+1 < len(text); i++ {
		if text[i] == '$' && '1' <= text[i+1] && text[i+1] <= '9' {
			t.texts = append(t.texts, text[start:i])
			t.groups = append(t.groups, int(text[i+1]-'0'))
			start = i + 2
		}
	}
	t.texts = append(t.texts, text[start:])
	return t
}

// groupsOf returns the groups of the rule's path_regex in a path, or nil if the pattern does not match. The pattern sees
// the canonical path, but the groups keep the escaped delimiters of path.
func (r *CompiledRoute) groupsOf(path []byte) [][]byte {
	var memory [256]byte
	matched, err := canonical.AppendPath(memory[:0], path)
	if err != nil {
		return nil
	}
	found := r.conditions.Matches[0].Groups(matched) // the other matches have the same pattern
	if found == nil {
		return nil
	}
	normalized, _ := canonical.AppendNormalized(nil, path) // it accepts every path that has a canonical form
	groups := make([][]byte, len(found)/2)
	for i := range groups {
		if from, to := found[2*i], found[2*i+1]; from >= 0 {
			start := canonical.NormalizedOffset(normalized, from)
			end := canonical.NormalizedOffset(normalized, to)
			groups[i] = normalized[start:end]
		}
	}
	return groups
}

// appendFromTemplate appends the path that the template of r makes of path.
func (r *CompiledRoute) appendFromTemplate(dst, path []byte) []byte {
	groups := r.groupsOf(path)
	if groups == nil {
		return append(dst, path...)
	}
	start := len(dst)
	for i, text := range r.template.texts {
		dst = append(dst, text...)
		if i < len(r.template.groups) {
			dst = append(dst, groups[r.template.groups[i]]...)
		}
	}
	// Some servers take a path that begins with two slashes for the name of a host.
	made := slices.CompactFunc(dst[start:], func(a, b byte) bool { return a == '/' && b == '/' })
	return dst[:start+len(made)]
}

// fitsTemplate reports whether the path that the template makes of path is canonical. A group may begin within
// a segment: then /img../x could become /files/../x, which leads to what the route is not for.
func (r *CompiledRoute) fitsTemplate(path []byte) bool {
	made := r.appendFromTemplate(nil, path)
	same, err := canonical.AppendNormalized(nil, made)
	return err == nil && bytes.Equal(same, made)
}

// sharedGroups returns the number of groups in the path_regex that all matches of the route have, or 0.
func (r *Route) sharedGroups() int {
	differs := func(m Match) bool { return m.PathRegex != r.Match[0].PathRegex }
	if len(r.Match) == 0 || slices.ContainsFunc(r.Match, differs) {
		return 0
	}
	pattern, err := regexp.Compile(r.Match[0].PathRegex)
	if err != nil {
		return 0 // the validator reports it
	}
	return pattern.NumSubexp()
}

// partTemplate is the path of a part, in which $1 to $9 refer to the groups of the route's path_regex.
type partTemplate struct {
	path  *pathTemplate
	query []string // the text before the first group, then for each group its digit and the text after it; nil if there is no query
}

func parsePartTemplate(text string) partTemplate {
	path, query, hasQuery := strings.Cut(text, "?")
	t := partTemplate{path: parsePathTemplate(path)}
	if hasQuery {
		t.query = []string{""}
		for i := 0; i < len(query); i++ {
			if query[i] == '$' && i+1 < len(query) && '1' <= query[i+1] && query[i+1] <= '9' {
				t.query = append(t.query, "")
			} else {
				t.query[len(t.query)-1] += query[i : i+1]
			}
		}
	}
	return t
}

func (t partTemplate) groups() []int {
	all := slices.Clone(t.path.groups)
	for _, text := range t.query[min(1, len(t.query)):] {
		all = append(all, int(text[0]-'0'))
	}
	return all
}

// fill returns the target with the given groups. It returns false if a group would lead to another directory, as ".."
// does. A group can begin within a segment, so a canonical path can have such a group.
func (t partTemplate) fill(group func(n int) []byte) (string, bool) {
	var target []byte
	for i, text := range t.path.texts {
		target = append(target, text...)
		if i < len(t.path.groups) {
			target = append(target, group(t.path.groups[i])...)
		}
	}
	target = slices.CompactFunc(target, func(a, b byte) bool { return a == '/' && b == '/' })
	if same, err := canonical.AppendNormalized(nil, target); err != nil || !bytes.Equal(same, target) {
		return "", false
	}
	if _, err := canonical.AppendPath(nil, target); err != nil { // as for "..%3B"
		return "", false
	}
	for i, text := range t.query {
		if i == 0 {
			target = append(append(target, '?'), text...)
		} else {
			target = append(appendQueryValue(target, group(int(text[0]-'0'))), text[1:]...)
		}
	}
	return string(target), true
}

// appendQueryValue appends a piece of a canonical path, and escapes the characters that have a meaning in a query.
func appendQueryValue(dst, value []byte) []byte {
	const hex = "0123456789ABCDEF"
	for _, c := range value {
		if strings.IndexByte("&;=+", c) >= 0 {
			dst = append(dst, '%', hex[c>>4], hex[c&15])
		} else {
			dst = append(dst, c)
		}
	}
	return dst
}

// GatherTargets returns a function that makes the targets of the rule's parts for the path of a request, with
// $1 to $9 replaced by the groups of path_regex. That function returns false if a group would make a path that is not
// canonical. Its result must not be modified.
func (r *CompiledRoute) GatherTargets() func(path []byte) ([]string, bool) {
	fixed := make([]string, len(r.Gather))
	templates := map[int]partTemplate{}
	has := r.Spec.sharedGroups()
	for i, part := range r.Gather {
		fixed[i] = part.Path
		if t := parsePartTemplate(part.Path); len(t.groups()) > 0 && slices.Max(t.groups()) <= has {
			templates[i] = t
		}
	}
	return func(path []byte) ([]string, bool) {
		if len(templates) == 0 {
			return fixed, true
		}
		found := r.groupsOf(path)
		targets := slices.Clone(fixed)
		group := func(n int) []byte {
			if found == nil {
				return nil
			}
			return found[n]
		}
		for i, t := range templates {
			var ok bool
			if targets[i], ok = t.fill(group); !ok {
				return nil, false
			}
		}
		return targets, true
	}
}

// Subdomain returns the part of a canonical host that the wildcard in the route's longest matching host pattern has
// matched. It returns nil if no wildcard matches.
func (r *CompiledRoute) Subdomain(host []byte) (subdomain []byte) {
	for _, pattern := range r.conditions.Hosts {
		suffix, isWildcard := strings.CutPrefix(pattern, "*")
		length := len(host) - len(suffix)
		if !isWildcard || length <= 0 || string(host[length:]) != suffix {
			continue
		}
		if subdomain == nil || length < len(subdomain) {
			subdomain = host[:length]
		}
	}
	return subdomain
}

// hasOnlyWildcardHosts reports whether every request to the route has a subdomain.
func (r *Route) hasOnlyWildcardHosts() bool {
	isOther := func(host string) bool { return !strings.HasPrefix(host, "*.") }
	return len(r.Hosts) > 0 && !slices.ContainsFunc(r.Hosts, isOther)
}
