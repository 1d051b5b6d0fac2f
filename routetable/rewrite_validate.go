package routetable

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// responseHeaders checks a route's own response_headers, which are the only header changes that can have conditions.
func (v *validator) responseHeaders(r *Route) {
	const at = "response_headers"
	ops := r.ResponseHeaders
	if ops != nil {
		v.headerChanges(at, ops, responseHeaderVariables())
		v.headerTemplates(at+".set_if_absent", ops.SetIfAbsent, responseHeaderVariables())
		v.keepsEncoding(at+".set_if_absent", slices.Sorted(maps.Keys(ops.SetIfAbsent)))
		v.statusHeaders(at+".by_status", ops.ByStatus)
	}
	v.cacheableErrors(r)
}

func (v *validator) statusHeaders(list string, blocks []StatusHeaders) {
	if !v.Bounded(list, len(blocks)) {
		return
	}
	for i := range blocks {
		block := &blocks[i]
		at := check.Element(list, i)
		if len(block.Statuses) == 0 {
			v.errorf(at+".statuses", "expected at least one status, such as 2xx")
		}
		v.statuses(at+".statuses", block.Statuses)
		v.headerChanges(at, block.ops(), responseHeaderVariables())
		v.keepsEncoding(at+".set", slices.Sorted(maps.Keys(block.Set)))
		v.keepsEncoding(at+".add", slices.Sorted(maps.Keys(block.Add)))
		v.keepsEncoding(at+".remove", block.Remove)
	}
}

// keepsEncoding rejects Content-Encoding among the names of a conditional change. Whether a route compresses is decided
// for all its responses together.
func (v *validator) keepsEncoding(field string, names []string) {
	if slices.Contains(lowerCased(names), "content-encoding") {
		v.errorf(
			field,
			"content-encoding can be changed only for all responses: use set, add or remove of response_headers",
		)
	}
}

func (v *validator) headerOps(at string, ops *HeaderOps) {
	switch {
	case ops == nil:
	case strings.HasSuffix(at, "request_headers"):
		v.headerOpsWith(at, ops, requestHeaderVariables())
	default:
		v.headerOpsWith(at, ops, responseHeaderVariables())
	}
}

// headerOpsWith checks header changes that cannot have conditions. ops may be nil.
func (v *validator) headerOpsWith(at string, ops *HeaderOps, variables []string) {
	if ops == nil {
		return
	}
	const misplaced = "only the response_headers of the route itself can have this key"
	if len(ops.ByStatus) > 0 {
		v.errorf(at+".by_status", misplaced)
	}
	if len(ops.SetIfAbsent) > 0 {
		v.errorf(at+".set_if_absent", misplaced)
	}
	v.headerChanges(at, ops, variables)
}

// headerChanges checks the keys set, add and remove.
func (v *validator) headerChanges(at string, ops *HeaderOps, variables []string) {
	v.headerTemplates(at+".set", ops.Set, variables)
	v.headerTemplates(at+".add", ops.Add, variables)
	for field, name := range v.Each(at+".remove", ops.Remove) {
		v.changeableHeader(field, name)
		v.foreignHeaderName(field, name)
	}
}

// headerTemplates checks headers whose values can have placeholders.
func (v *validator) headerTemplates(at string, values map[string]string, variables []string) {
	v.headerValues(at, values, func(field, name, value string) {
		if strings.Contains(at, "request_headers.") && strings.EqualFold(name, "expect") {
			v.errorf(
				field,
				"cannot be set: only the client can wait for 100 Continue. With remove: [expect] the gateway sends it",
			)
		}
		v.changeableHeader(field, name)
		v.placeholders(field, value, variables)
		v.foreignVariables(field, value, variables)
	})
}

// changeableHeader rejects headers that only the gateway may set, such as those that frame the
// message.
func (v *validator) changeableHeader(field, name string) {
	switch strings.ToLower(name) {
	case "host":
		v.errorf(field, "the Host header is set by rewrite.host")
	case "connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade",
		"content-length":
		v.errorf(field, "%s cannot be changed: the gateway sets it itself", strings.ToLower(name))
	case "x-meshgw-link":
		v.errorf(field, "x-meshgw-link cannot be changed: only gateways send it to each other")
	default:
		v.HeaderName(field, name)
	}
}

// headerValues checks headers that the gateway sends. check has what else must hold for each.
func (v *validator) headerValues(at string, values map[string]string, check func(field, name, value string)) {
	if !v.Bounded(at, len(values)) {
		return
	}
	seen := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		field := at + "." + name
		lower := strings.ToLower(name)
		check(field, name, values[name])
		v.HeaderValue(field, values[name])
		if seen[lower] {
			v.errorf(field, "duplicate header %s: names differ only in upper and lower case", name)
		}
		seen[lower] = true
	}
}

const schemePattern = `[a-zA-Z][a-zA-Z0-9+.-]*:`

var (
	bareScheme = regexp.MustCompile(`^` + schemePattern + `//$`)

	// pathOrURL matches a path, or a URL with a host. The scheme of the URL is optional.
	pathOrURL = regexp.MustCompile(`^(/|/[^/].*|(` + schemePattern + `)?//[^/@]+(/.*)?)$`)
)

func (v *validator) responseLocation(rules []LocationRule) {
	if !v.Bounded("response_location", len(rules)) {
		return
	}
	for i, rule := range rules {
		at := check.Element("response_location", i)
		from, isFromValid := v.locationText(at+".from", rule.From)
		to, isToValid := v.locationText(at+".to", rule.To)
		switch {
		case !isFromValid || !isToValid:
		case bareScheme.MatchString(from) != bareScheme.MatchString(to):
			v.errorf(at, "a scheme without a host, such as http://, can only replace another such scheme")
		case strings.HasSuffix(from, "/") && !strings.HasSuffix(to, "/"):
			v.errorf(at+".to", "must end in a slash, because from does")
		}
	}
}

// locationText checks one text of a rule. It returns the text with sample values, and false after an error.
func (v *validator) locationText(field, text string) (sample string, ok bool) {
	if len(text) > check.MaxText {
		v.errorf(field, "expected at most %d bytes, got %d", check.MaxText, len(text))
		return "", false
	}
	parts, sample, err := parseTemplate(text, locationVariables())
	if err != nil {
		v.errorf(field, "%v", err)
		return "", false
	}
	samples := map[Variable]string{
		RequestScheme:    "https",
		RequestHost:      "example.com",
		RequestPort:      "443",
		RequestAuthority: "example.com",
	}
	var filled strings.Builder
	for _, p := range parts {
		filled.WriteString(p.Text + samples[p.Variable])
	}
	sample += filled.String()
	v.foreignVariables(field, text, locationVariables())
	isForbidden := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`?#\`, c) }
	hasKnownForm := pathOrURL.MatchString(sample) || bareScheme.MatchString(sample)
	if !hasKnownForm || strings.ContainsFunc(sample, isForbidden) {
		v.errorf(
			field,
			"expected a path, a URL or a scheme, such as /app/, http://app:8080/ or http://, "+
				"percent-encoded and without a query or a pattern, got %q",
			text,
		)
		return "", false
	}
	return sample, true
}

func (v *validator) responseCookies(rules []CookieRule) {
	if !v.Bounded("response_cookies", len(rules)) {
		return
	}
	for i, rule := range rules {
		at := check.Element("response_cookies", i)
		if rule == (CookieRule{Name: rule.Name}) {
			v.errorf(at, "expected at least one of path, domain, secure, http_only and same_site")
		}
		name := strings.TrimSuffix(rule.Name, "*")
		isValid := check.IsToken(name) && !strings.Contains(name, "*") && !strings.HasPrefix(name, "~")
		if name != "" && !isValid {
			v.errorf(
				at+".name",
				"expected the name of a cookie, which can end with *, got %q. Without name, the rule applies to all cookies",
				rule.Name,
			)
		}
		v.cookieChange(at+".path", rule.Path, "a path that begins with /, without spaces or semicolons", isCookiePath)
		v.cookieChange(at+".domain", rule.Domain, "a host name without a port", isCookieDomain)
		v.keyword(at+".same_site", rule.SameSite, "lax", "strict", "none", "omit")
		if rule.SameSite == "none" && !valueOr(rule.Secure, true) {
			v.errorf(
				at+".same_site",
				"none cannot be combined with secure: false, because browsers reject such a cookie",
			)
		}
	}
}

// cookieChange checks the change of an attribute, which may be nil. want describes the values that isValid accepts.
func (v *validator) cookieChange(at string, change *CookieChange, want string, isValid func(string) bool) {
	if change == nil {
		return
	}
	if change.From != "" && !isValid(change.From) {
		v.errorf(at+".from", "expected %s, got %q", want, change.From)
	}
	if change.To != "" && !isValid(change.To) {
		v.errorf(at+".to", "expected %s, got %q", want, change.To)
	}
}

func isCookiePath(path string) bool {
	isForbidden := func(c rune) bool { return c <= ' ' || c > '~' || c == ';' }
	return strings.HasPrefix(path, "/") && len(path) <= check.MaxText && !strings.ContainsFunc(path, isForbidden)
}

func isCookieDomain(domain string) bool { return canonical.IsHost(strings.TrimPrefix(domain, ".")) }

// maxErrorLifetime is the longest lifetime, in seconds, that an upstream's error can get without a warning.
const maxErrorLifetime = 3600

// cacheableErrors warns of each header that gives the responses of an upstream a long lifetime whatever their status.
// The gateway's own errors are never stored, so routes without an upstream are not affected.
func (v *validator) cacheableErrors(r *Route) {
	warned := map[string]bool{} // by field, because the route's headers apply to each destination
	inspect := func(at string, destination *HeaderOps) {
		all := longLifetimes("response_headers", r.ResponseHeaders)
		maps.Copy(all, longLifetimes(at, destination))
		for _, field := range slices.Sorted(maps.Keys(all)) {
			if warned[field] || !compileResponseHeaders(r.ResponseHeaders, destination).givesErrors(all[field]) {
				continue
			}
			warned[field] = true
			v.warnf(
				warnCacheableErrors,
				field,
				"lets caches keep the upstream's errors, such as 404 and 500, for more than an hour: "+
					"move the header to the route's response_headers.by_status, with statuses: [2xx, 3xx]",
			)
		}
	}
	if r.Upstream != "" || r.ByModel != nil || r.RoutesByTenant() {
		inspect("", nil)
	}
	for i := range r.Split {
		if r.Split[i].Upstream != "" {
			inspect(check.Element("split", i)+".response_headers", r.Split[i].ResponseHeaders)
		}
	}
}

// longLifetimes returns the headers with a long lifetime that ops gives to every status, by their field. ops may be nil.
func longLifetimes(at string, ops *HeaderOps) map[string]Field {
	found := map[string]Field{}
	if ops == nil {
		return found
	}
	for key, values := range map[string]map[string]string{"set": ops.Set, "add": ops.Add, "set_if_absent": ops.SetIfAbsent} {
		for name, value := range values {
			if check.ControlsCaches([]byte(name)) && hasLongLifetime(value) {
				found[at+"."+key+"."+name] = Field{Name: strings.ToLower(name), Value: value}
			}
		}
	}
	return found
}

// hasLongLifetime reports whether caches may reuse a response with these directives for more than maxErrorLifetime.
func hasLongLifetime(directives string) (isLong bool) {
	for directive := range strings.SplitSeq(strings.ToLower(directives), ",") {
		name, argument, hasArgument := strings.Cut(strings.TrimSpace(directive), "=")
		switch name {
		case "no-store", "no-cache":
			if !hasArgument {
				return false
			}
		case "max-age", "s-maxage":
			seconds, _ := strconv.ParseInt(strings.Trim(argument, `"`), 10, 64) // the maximum after an overflow
			isLong = isLong || seconds > maxErrorLifetime
		}
	}
	return isLong
}

// givesErrors reports whether the most common errors of a service get a header, because no later change replaces it.
func (e *HeaderEdit) givesErrors(header Field) bool {
	hasName := func(f Field) bool { return f.Name == header.Name }
	isHeader := func(f Field) bool { return hasName(f) && (f.Value == header.Value || f.Parts != nil) }
	return slices.ContainsFunc([]int{404, 500}, func(status int) bool {
		edit := e.ForStatus(status)
		sent := slices.Concat(edit.Set, edit.Add)
		if !slices.ContainsFunc(sent, hasName) {
			sent = edit.SetIfAbsent
		}
		return slices.ContainsFunc(sent, isHeader)
	})
}
