package routetable

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

type rewriteMode uint8

const (
	keepPath rewriteMode = iota
	replacePath
	replacePrefix
	fillTemplate
	fillPlaceholders
)

// RewritesPath reports whether the rule changes the path.
func (r *CompiledRoute) RewritesPath() bool { return r.rewritePath != keepPath }

// RewritePath appends the path for the upstream to dst. prefix is the length of the prefix
// of path that the rule matched: Hit.Prefix, if path is canonical. The result is that of
// ReplacePrefixMatch in the Gateway API. Without a template it does not allocate if dst has enough capacity.
// The key path_format needs more than the path, so only AppendTarget applies it.
func (r *CompiledRoute) RewritePath(dst, path []byte, prefix int) []byte {
	if r.rewritePath == fillTemplate {
		return r.appendFromTemplate(dst, path)
	}
	if r.rewritePath == replacePrefix && r.rewriteTo == "" && prefix >= 0 {
		// Some servers take a path that begins with two slashes for the name of a host.
		for prefix+1 < len(path) && path[prefix] == '/' && path[prefix+1] == '/' {
			prefix++
		}
	}
	return appendPath(dst, r.rewritePath, r.rewriteTo, path, prefix)
}

func appendPath(dst []byte, mode rewriteMode, to string, path []byte, prefix int) []byte {
	switch {
	case mode == replacePath:
		return append(dst, to...)
	case mode == keepPath, mode == fillPlaceholders, prefix < 0: // the rule did not match by prefix
		return append(dst, path...)
	}
	start := len(dst)
	dst = append(dst, to...)
	dst = append(dst, path[prefix:]...)
	if len(dst) == start {
		dst = append(dst, '/')
	}
	return dst
}

// pathRewrite returns the mode and the new path or prefix of a rewrite or redirect.
func pathRewrite(path string, prefix *string) (rewriteMode, string) {
	switch {
	case path != "":
		return replacePath, path
	case prefix != nil:
		return replacePrefix, strings.TrimRight(*prefix, "/")
	}
	return keepPath, ""
}

// Origin is the request that is redirected or rewritten, as the client sent it.
type Origin struct {
	Scheme string // http or https
	Host   []byte // canonical, without port
	Port   int    // port of the listener as clients see it
	Base   []byte // path prefix that a proxy in front of the gateway has removed, without a trailing slash
	Path   []byte // canonical, or as the client sent it
	Query  []byte // without "?"; nil = none
	Prefix int    // length of the prefix of Path that the rule matched

	// Value returns the unescaped value of a placeholder. It is needed only if the rule HasURLTemplate. The result may
	// change with the next call.
	Value func(*Part) []byte
}

// AppendLocation appends the Location header of a redirect to dst. As in the Gateway API,
// the port is that of the redirect, else the default of its scheme, else that of the
// listener. The default port of the scheme is left out.
func (r *CompiledRoute) AppendLocation(dst []byte, from *Origin) []byte {
	to := r.Redirect
	scheme, port := to.destination(from)
	dst = append(dst, scheme...)
	dst = append(dst, "://"...)
	base := from.Base
	if to.Host != "" {
		dst = r.AppendHost(dst, from)
		base = nil // the proxy in front belongs to the old host
	} else {
		dst = append(dst, from.Host...)
	}
	if port != schemePort(scheme) {
		dst = append(dst, ':')
		dst = strconv.AppendInt(dst, int64(port), 10)
	}
	dst = append(dst, base...)
	dst = r.appendRedirectPath(dst, from)
	if query := r.newQuery(from); len(query) > 0 {
		dst = append(dst, '?')
		dst = append(dst, query...)
	}
	return dst
}

func (r *CompiledRoute) appendRedirectPath(dst []byte, from *Origin) []byte {
	switch r.rewritePath {
	case fillTemplate:
		return r.appendFromTemplate(dst, from.Path)
	case fillPlaceholders:
		return append(dst, r.filledPath(from)...)
	}
	return appendPath(dst, r.rewritePath, r.rewriteTo, from.Path, from.Prefix)
}

// asRewrite returns the keys that a redirect has in common with a rewrite.
func (d *Redirect) asRewrite() *Rewrite {
	return &Rewrite{
		Path:         d.Path,
		PathPrefix:   d.PathPrefix,
		PathTemplate: d.PathTemplate,
		Host:         d.Host,
		Query:        d.Query,
		PathFormat:   d.PathFormat,
	}
}

// destination returns scheme and port of the Location header.
func (d *Redirect) destination(from *Origin) (scheme string, port int) {
	scheme = from.Scheme
	port = from.Port
	if d.Scheme != "" {
		scheme = d.Scheme
		port = schemePort(d.Scheme)
	}
	if d.Port != 0 {
		port = d.Port
	}
	return scheme, port
}

// LeadsBack reports whether the redirect leads to the URL that it comes from, and must not. If the rule
// HasURLTemplate and from has no Value yet, the result is false.
func (r *CompiledRoute) LeadsBack(from *Origin) bool {
	scheme, port := r.Redirect.destination(from)
	if r.Redirect.AllowLoop || scheme != from.Scheme || port != from.Port {
		return false
	}
	if r.urlTemplate != nil && from.Value == nil {
		return false
	}
	var host, path [128]byte
	if r.Redirect.Host != "" && (!bytes.EqualFold(r.AppendHost(host[:0], from), from.Host) || len(from.Base) > 0) {
		return false
	}
	if !bytes.Equal(r.newQuery(from), from.Query) {
		return false
	}
	return r.rewritePath == keepPath || bytes.Equal(r.appendRedirectPath(path[:0], from), from.Path)
}

func schemePort(scheme string) int {
	if scheme == "https" {
		return 443
	}
	return 80
}

// locationEdit is a compiled LocationRule.
type locationEdit struct{ from, to []Part }

// locationVariables returns the placeholders that are allowed in response_location.
func locationVariables() []string {
	return []string{"request.scheme", "request.host", "request.port", "request.authority"}
}

func compileLocationRules(rules []LocationRule) (edits []locationEdit) {
	compile := func(text string) []Part {
		parts, plain, _ := parseTemplate(text, locationVariables())
		if parts == nil {
			return []Part{{Text: plain}}
		}
		return parts
	}
	for _, rule := range rules {
		edits = append(edits, locationEdit{from: compile(rule.From), to: compile(rule.To)})
	}
	return edits
}

// RewritesLocation reports whether the route has response_location.
func (r *CompiledRoute) RewritesLocation() bool { return r.locationEdits != nil }

// RewriteLocation appends the Location header that the client gets in place of the upstream's. appendPart appends a text
// or the value of a placeholder.
func (r *CompiledRoute) RewriteLocation(dst, location []byte, appendPart func([]byte, *Part) []byte) []byte {
	begin := len(dst)
	for _, edit := range r.locationEdits {
		var isComplete bool
		dst, isComplete = appendFilled(dst[:begin], edit.from, appendPart)
		rest, matches := cutLocation(location, dst[begin:])
		if !isComplete || !matches {
			continue
		}
		isWithinPath := !bytes.HasSuffix(dst, []byte("/"))
		dst, isComplete = appendFilled(dst[:begin], edit.to, appendPart)
		hadHost := beginsWithHost(dst[begin:])
		if isWithinPath && bytes.HasSuffix(dst, []byte("/")) {
			rest = bytes.TrimPrefix(rest, []byte("/"))
		}
		dst = append(dst, rest...)
		if isComplete && beginsWithHost(dst[begin:]) == hadHost {
			return dst
		}
		break // the rest of a path, which a client may have chosen, must not become a host
	}
	return append(dst[:begin], location...)
}

// appendFilled appends a template with its values. It reports false if a value is empty, as the host of an HTTP/1.0
// request can be.
func appendFilled(dst []byte, parts []Part, appendPart func([]byte, *Part) []byte) (filled []byte, isComplete bool) {
	for i := range parts {
		before := len(dst)
		dst = appendPart(dst, &parts[i])
		if len(dst) == before {
			return dst, false
		}
	}
	return dst, true
}

// cutLocation returns what follows from in a location, and reports whether from matches.
func cutLocation(location, from []byte) (rest []byte, matches bool) {
	rest, found := bytes.CutPrefix(location, from)
	if !found || beginsWithHost(location) != beginsWithHost(from) {
		return nil, false
	}
	endsAtBoundary := len(rest) == 0 || rest[0] == '/' || rest[0] == '?' || rest[0] == '#'
	return rest, endsAtBoundary || bytes.HasSuffix(from, []byte("/"))
}

// beginsWithHost reports whether browsers read a reference that begins with a slash as a host. They ignore tabs, and take
// a backslash for a slash.
func beginsWithHost(reference []byte) bool {
	rest, found := bytes.CutPrefix(reference, []byte("/"))
	rest = bytes.TrimLeft(rest, "\t")
	return found && len(rest) > 0 && (rest[0] == '/' || rest[0] == '\\')
}

// statusEdit is a compiled block of by_status. Its edit includes the changes that all responses get.
type statusEdit struct {
	statuses []statusRange
	edit     *HeaderEdit
}

type statusRange struct{ low, high int }

// ForStatus returns all changes to the headers of a response with this status. e may be nil.
func (e *HeaderEdit) ForStatus(status int) *HeaderEdit {
	if e == nil {
		return nil
	}
	for _, block := range e.byStatus {
		if slices.ContainsFunc(
			block.statuses,
			func(r statusRange) bool { return r.low <= status && status <= r.high },
		) {
			return block.edit
		}
	}
	return e
}

// compileResponseHeaders compiles a route's response_headers together with those of a split's destination. Both may be
// nil. The route's conditional changes come last.
func compileResponseHeaders(route, destination *HeaderOps) *HeaderEdit {
	always := compileHeaderOps(route).then(compileHeaderOps(destination))
	if route == nil {
		return always
	}
	always.SetIfAbsent = parseValues(sortedFields(route.SetIfAbsent))
	for i := range route.ByStatus {
		block := statusEdit{edit: always.then(compileHeaderOps(route.ByStatus[i].ops()))}
		block.edit.SetIfAbsent = always.SetIfAbsent
		for _, text := range route.ByStatus[i].Statuses {
			low, high, _ := check.Statuses(text)
			block.statuses = append(block.statuses, statusRange{low, high})
		}
		always.byStatus = append(always.byStatus, block)
	}
	return always
}

// ops returns the changes of the block. The result shares its maps with the block.
func (s *StatusHeaders) ops() *HeaderOps { return &HeaderOps{Set: s.Set, Add: s.Add, Remove: s.Remove} }
