package ingress

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// level says in which block of the nginx configuration a snippet stands.
type level int

const (
	inHTTP level = iota
	inServer
	inLocation
)

// snippet is a piece of nginx configuration.
type snippet struct {
	subject, text string
	level         level
	of            *object // nil for a key of the ConfigMap
}

// runSnippets translates the snippets that apply to the location.
func (t *translation) runSnippets() {
	ofConfig := func(key string, at level) {
		if text := t.config.value(key, ""); text != "" {
			t.runSnippet(snippet{t.config.subject(key), text, at, nil})
		}
	}
	ofIngress := func(o *object, name string, at level) {
		if o != nil && o.own(name) != "" {
			t.runSnippet(snippet{name, o.own(name), at, o})
		}
	}
	ofConfig("http-snippet", inHTTP)
	ofConfig("server-snippet", inServer)
	ofIngress(t.server.owner().snippet, "server-snippet", inServer)
	if t.isGuest() {
		ofIngress(t.share.snippet, "server-snippet", inServer)
	}
	ofIngress(t.of, "configuration-snippet", inLocation)
	ofConfig("location-snippet", inLocation)
}

// allowsSnippet reports whether Ingresses may have snippets. If not, the location is closed unless the snippet only tunes nginx.
func (t *translation) allowsSnippet(name string, all []directive) bool {
	if t.config.isOn("allow-snippet-annotations", false) {
		return true
	}
	const why = "snippets are not allowed: set allow-snippet-annotations in the ConfigMap of --ingress-config"
	if slices.ContainsFunc(all, func(d directive) bool { return !isNeedless(d.name) && !isSetPerLocation(d.name) }) {
		t.close(name, why)
	} else {
		t.of.tell(name, why)
	}
	return false
}

// checkAuthSnippet closes the location if a snippet sends the login service more than the gateway does.
func (t *translation) checkAuthSnippet(text string) {
	subject := "auth-snippet"
	if t.usesGlobalLogin() {
		subject = t.config.subject("global-auth-snippet")
	}
	all, err := parseDirectives(text)
	if err != nil {
		t.close(subject, "%v", err)
	}
	sentHeaders := []string{
		"x-forwarded-host", "x-forwarded-method", "x-forwarded-uri", "x-forwarded-proto", "x-forwarded-for",
		"x-original-url", "x-original-method",
	}
	for _, d := range all {
		isSent := d.name == "proxy_set_header" &&
			len(d.args) == 2 &&
			strings.HasPrefix(d.args[1], "$") &&
			slices.Contains(sentHeaders, strings.ToLower(d.args[0]))
		if !isSent && !isNeedless(d.name) {
			t.close(subject, "%s is not translated", d)
		}
	}
}

func (t *translation) runSnippet(from snippet) {
	all, err := parseDirectives(from.text)
	if err != nil {
		t.close(from.subject, "%v", err)
		return
	}
	if from.of != nil && !t.allowsSnippet(from.subject, all) {
		return
	}
	all = t.joinAddedHeaders(from, t.runAccessRules(from, all))
	// These directives depend on the other directives, so they run last.
	isLater := func(d directive) bool { return d.name == "location" || d.name == "rewrite" }
	for _, d := range all {
		if !isLater(d) {
			t.run(from, d)
		}
	}
	for _, d := range all {
		if isLater(d) {
			t.runPart(from, d)
		}
	}
}

// runAccessRules translates allow and deny, and returns the other directives. nginx applies the first rule that matches,
// so this works for deny rules that are followed by allow rules and "deny all". In other cases it returns all directives.
func (t *translation) runAccessRules(from snippet, all []directive) []directive {
	isRule := func(d directive) bool { return (d.name == "allow" || d.name == "deny") && len(d.args) == 1 }
	var allowed, denied []string
	deniesRest := false
	for _, d := range all {
		switch {
		case !isRule(d) || deniesRest:
		case d.name == "allow":
			allowed = append(allowed, d.args[0])
		case d.args[0] == "all":
			deniesRest = true
		case len(allowed) > 0:
			return all
		default:
			denied = append(denied, d.args[0])
		}
	}
	hasRules := len(allowed)+len(denied) > 0 || deniesRest
	if !hasRules || t.route.Allow != nil || t.of.own("satisfy") == "any" {
		return all
	}
	if deniesRest && len(allowed) == 0 {
		denied = []string{"0.0.0.0/0", "::/0"}
	} else if deniesRest && !slices.Contains(allowed, "all") {
		t.route.Allow = t.addNetworks(nil, from.subject, allowed)
	}
	if len(denied) > 0 {
		t.route.Deny = t.addNetworks(t.route.Deny, from.subject, denied)
	}
	return slices.DeleteFunc(all, isRule)
}

// joinAddedHeaders merges the add_header directives that name the same header, because a route adds each header only once.
// A list with commas means the same as several lines, except for Set-Cookie.
func (t *translation) joinAddedHeaders(from snippet, all []directive) (out []directive) {
	for _, d := range all {
		first := slices.IndexFunc(out, func(o directive) bool {
			return o.addsHeader() && d.addsHeader() && strings.EqualFold(o.args[0], d.args[0])
		})
		switch {
		case first < 0:
			out = append(out, d)
		case strings.EqualFold(d.args[0], "set-cookie"):
			t.of.tell(from.subject, "add_header can set only one cookie, so the last one is set")
			out[first] = d
		default:
			out[first] = out[first].joinedWith(d)
		}
	}
	return out
}

// joinedWith returns an add_header with the values of both directives. It applies to errors if either directive does.
func (d directive) joinedWith(next directive) directive {
	if next.args[1] != d.args[1] {
		d.args[1] += ", " + next.args[1]
	}
	if next.saysAlways() {
		d.args = []string{d.args[0], d.args[1], "always"}
	}
	return d
}

// saysAlways reports whether an add_header applies to every status.
func (d directive) saysAlways() bool { return len(d.args) == 3 && d.args[2] == "always" }

// addsHeader reports whether a directive is a valid add_header with a value.
func (d directive) addsHeader() bool {
	return d.name == "add_header" && d.hasHeaderArgs() && d.args[1] != ""
}

// hasHeaderArgs reports whether the arguments have the form of add_header: a name, a value, and optionally "always".
func (d directive) hasHeaderArgs() bool {
	return len(d.args) == 2 || d.saysAlways()
}

// run translates a directive.
func (t *translation) run(from snippet, d directive) {
	if from.level != inLocation && (isSetPerLocation(d.name) || d.name == "proxy_set_header") {
		t.of.report(
			Ignored,
			from.subject,
			"%s has no effect here, because ingress-nginx sets it again for each path",
			d.name,
		)
		return
	}
	var done bool
	switch d.name {
	case "more_set_headers":
		done = t.setAll(d.args, t.setResponse)
	case "more_set_input_headers":
		done = t.setAll(d.args, t.setRequest)
	case "more_clear_headers":
		done = clearAll(d.args, t.setResponse)
	case "proxy_hide_header":
		done = clearAll(d.args, func(name, _ string) { t.hideResponse(name) })
	case "more_clear_input_headers":
		done = clearAll(d.args, t.setRequest)
	case "add_header":
		add := func(name, value string) { t.addResponse(name, value, d.saysAlways()) }
		done = d.hasHeaderArgs() && t.setAll([]string{d.args[0] + ": " + d.args[1]}, add)
	case "proxy_set_header", "grpc_set_header":
		done = len(d.args) == 2 && t.setForService(d.args[0], d.args[1])
	case "auth_request_set": // see setForService
		done = len(d.args) == 2 && strings.HasPrefix(d.args[1], "$upstream_http_")
		if done {
			header := strings.ReplaceAll(strings.TrimPrefix(d.args[1], "$upstream_http_"), "_", "-")
			t.authVariables = append(t.authVariables, [2]string{d.args[0], header})
		}
	case "return":
		done = t.returns(d.args)
	case "gzip":
		t.route.Compress = nil
		done = true
		if slices.Equal(d.args, []string{"on"}) {
			t.route.Compress = t.gzip()
		}
	case "if":
		done = t.runIf(d)
	case "client_max_body_size", "proxy_read_timeout", "proxy_send_timeout", "grpc_read_timeout", "grpc_send_timeout":
		done = len(d.args) == 1 && t.setLimit(d.name, d.args[0])
	}
	switch {
	case done:
	case isNeedless(d.name) || (from.level == inHTTP && isDefinition(d.name)):
		t.of.report(NoEffect, from.subject, "%s has no effect", d.name)
	case isHarmless(d) || (from.level == inHTTP && d.name == "server"):
		t.of.tell(from.subject, "%s has no effect", d.name)
	default:
		t.close(from.subject, "%s is not translated", d)
	}
}

// setLimit applies client_max_body_size or a timeout.
func (t *translation) setLimit(name, value string) bool {
	if name == "client_max_body_size" {
		size, ok := parseSize(value)
		if ok {
			t.route.MaxBody = new(routetable.Bytes(size))
		}
		return ok
	}
	timeout, ok := parseTimeout(value)
	if !ok {
		return false
	}
	var read, write time.Duration
	if was := t.route.Timeouts; was != nil && was.Idle != nil {
		read = time.Duration(*was.Response)
		write = time.Duration(*was.Idle)
	}
	if strings.Contains(name, "read") {
		read = timeout
	} else {
		write = timeout
	}
	t.timeouts(read, write)
	return true
}

// isSetPerLocation reports whether ingress-nginx writes a directive into every location, which overrides the enclosing blocks.
func isSetPerLocation(name string) bool {
	return hasAnyPrefix(name,
		"client_max_body_size", "proxy_read_timeout", "proxy_send_timeout", "proxy_connect_timeout",
		"proxy_next_upstream", "proxy_redirect", "proxy_cookie_domain", "proxy_cookie_path")
}

// isDefinition reports whether a directive of the http block only defines something that other directives can use.
func isDefinition(name string) bool {
	names := []string{
		"map", "geo", "geoip2", "split_clients", "upstream", "limit_req_zone", "limit_conn_zone", "lua_shared_dict",
	}
	return slices.Contains(names, name) || strings.HasPrefix(name, "proxy_cache_") || strings.Contains(name, "_hash_")
}

// isNeedless reports whether a directive tunes nginx without changing responses.
func isNeedless(name string) bool {
	return hasAnyPrefix(name,
		"proxy_buffer", "proxy_busy_buffers", "proxy_max_temp", "proxy_temp", "proxy_request_buffering",
		"client_header_buffer", "large_client_header", "client_body_buffer", "client_body_temp",
		"http2_", "keepalive_", "send_timeout", "client_header_timeout", "client_body_timeout",
		"ssl_session", "ssl_buffer", "ssl_stapling", "tcp_no", "sendfile", "chunked_transfer",
		"ignore_invalid_headers", "access_log", "error_log", "log_", "rewrite_log",
		"proxy_http_version", "proxy_pass_header", "proxy_headers_hash", "proxy_ssl_server_name",
		"proxy_ssl_session", "proxy_socket_keepalive", "grpc_socket_keepalive", "grpc_buffer", "fastcgi_buffer",
		"fastcgi_read_timeout", "server_tokens", "lingering_", "reset_timedout", "resolver",
		"opentelemetry", "opentracing", "output_buffers", "gzip_")
}

// isHarmless reports whether a directive changes responses but cannot control access, such as one about caching.
func isHarmless(d directive) bool {
	switch d.name {
	case "if":
		return !slices.ContainsFunc(d.block, func(o directive) bool { return o.name == "if" || !isHarmless(o) })
	case "set": // variables of ingress-nginx choose the Service
		return len(d.args) > 0 && !hasAnyPrefix(d.args[0], "$proxy_", "$args")
	}
	return isNeedless(d.name) || isSetPerLocation(d.name) || hasAnyPrefix(d.name,
		"expires", "etag", "gzip", "gunzip", "brotli", "sub_filter", "subs_filter", "add_header",
		"more_set_headers", "more_clear_headers", "proxy_cache", "proxy_no_cache", "proxy_ignore_",
		"proxy_hide_header", "proxy_cookie", "proxy_intercept_errors", "proxy_force_ranges", "proxy_ssl_name",
		"grpc_read_timeout", "grpc_send_timeout", "grpc_connect_timeout", "grpc_next_upstream",
		"underscores_in_headers", "charset", "types", "error_page", "default_type", "limit_rate", "add_trailer",
		"absolute_redirect", "port_in_redirect", "server_name_in_redirect", "set_real_ip_from", "real_ip_")
}

// setAll sets headers that are written as NAME: VALUE. It returns false if it cannot.
func (t *translation) setAll(fields []string, set func(name, value string)) bool {
	for _, field := range fields {
		name, text, _ := strings.Cut(field, ":")
		value, ok := t.expand(strings.TrimSpace(text))
		if !ok || strings.HasPrefix(name, "-") || strings.ContainsAny(name, " *") {
			return false
		}
		set(name, value)
	}
	return true
}

func clearAll(names []string, set func(name, value string)) bool {
	isOptionOrPattern := func(name string) bool { return strings.HasPrefix(name, "-") || strings.Contains(name, "*") }
	if slices.ContainsFunc(names, isOptionOrPattern) {
		return false
	}
	for _, name := range names {
		set(name, "")
	}
	return true
}

// setForService sets a request header for the Service. A header that the gateway already sets needs no translation.
func (t *translation) setForService(name, text string) bool {
	for _, v := range t.authVariables { // values from the login service's response
		if text == v[0] || text == "${"+strings.TrimPrefix(v[0], "$")+"}" {
			if len(t.route.Auth) != 1 || t.route.Auth[0].Forward == nil || !strings.EqualFold(name, v[1]) {
				return false
			}
			f := *t.route.Auth[0].Forward
			f.CopyHeaders = append(slices.Clone(f.CopyHeaders), name)
			t.route.Auth = []routetable.Auth{{Forward: &f}}
			return true
		}
	}
	switch strings.ToLower(name) {
	case "connection", "upgrade", "x-request-id":
		return true
	case "x-forwarded-for":
		if strings.HasPrefix(text, "$http_") {
			t.of.tell(
				"header "+name,
				"Services get the client's address without %s: set trusted_proxies on the nodes instead",
				text,
			)
		}
		return true
	case "host":
		return t.setHost(text)
	}
	value, ok := t.expand(text)
	if ok {
		t.setRequest(name, value)
	}
	return ok
}

// returns translates the directive return, which makes the location respond by itself.
func (t *translation) returns(args []string) bool {
	if len(args) == 0 || len(args) > 2 {
		return false
	}
	code, err := strconv.Atoi(args[0])
	if err != nil { // a URL alone
		return len(args) == 1 && t.redirectTo(args[0], http.StatusFound)
	}
	if code >= 301 && code <= 308 && len(args) == 2 {
		return t.redirectTo(args[1], code)
	}
	if code == 444 { // nginx closes the connection
		code = http.StatusForbidden
	}
	body := ""
	if len(args) == 2 {
		body = args[1]
	}
	if strings.Contains(body, "$") || code < 200 || code > 599 {
		return false
	}
	t.route.Respond = &routetable.Respond{Status: code, Body: body}
	t.route.Redirect = nil
	return true
}
