package ingress

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// changeHeaders sets the headers that ingress-nginx sets, and those that annotations ask for.
func (t *translation) changeHeaders() {
	// Many applications trust these headers, so clients must not be able to set them.
	t.setRequest("x-real-ip", "${client.ip}")
	t.setRequest("x-scheme", "${request.scheme}")
	t.setRequest("x-forwarded-scheme", "${request.scheme}")
	t.setRequest("x-forwarded-port", "${request.port}")
	t.setRequest("proxy", "") // CGI programs would read it as HTTP_PROXY
	t.forwardedFor()
	if !t.config.isOn("server-tokens", false) {
		t.setResponse("server", "")
	}
	if t.config.isOn("proxy-add-original-uri-header", false) {
		t.setRequest("x-original-uri", "${request.uri}")
	}
	for _, name := range splitList(t.config.value("hide-headers", "")) {
		t.setResponse(name, "")
	}
	if t.config.isOn("use-gzip", false) || t.config.isOn("enable-brotli", false) {
		t.route.Compress = t.gzip()
	}
	t.forwardedPrefix()
	if value := t.hsts(); value != "" {
		t.setResponse(hstsHeader, value)
	}
	t.cors = t.readCORS()
	t.headersOf(t.config.subject("proxy-set-headers"), t.config.value("proxy-set-headers", ""), t.setRequest)
	t.headersOf(t.config.subject("add-headers"), t.config.value("add-headers", ""), t.setResponse)
	t.customHeaders()
}

// forwardedFor gives the Service the client's address alone, unless the ConfigMap asks for the whole chain of proxies.
func (t *translation) forwardedFor() {
	usesHeaders := t.config.isOn("use-forwarded-headers", false)
	if !usesHeaders || !t.config.isOn("compute-full-forwarded-for", false) {
		t.setRequest("x-forwarded-for", "${client.ip}")
	}
	if usesHeaders {
		t.setRequest("x-original-forwarded-for", "${request.header.x-forwarded-for}")
	}
}

// forwardedPrefix tells the Service which prefix a rewrite has removed.
func (t *translation) forwardedPrefix() {
	const name = "x-forwarded-prefix"
	text := t.of.own(name)
	if text == "" || !t.rewrites() {
		return
	}
	value, ok := t.expand(text)
	if !ok {
		t.of.tell(
			name,
			"groups of the path and unknown variables are not replaced, so Services do not get the header: %s",
			text,
		)
	}
	t.setRequest(name, value)
}

const hstsHeader = "strict-transport-security"

// hsts returns the value of hstsHeader for HTTPS, or "" if there is none. Browsers ignore the header with a self-signed
// certificate, so a host without any other certificate does not need it.
func (t *translation) hsts() string {
	if !t.config.isOn("hsts", true) || (!t.hasTLS() && t.DefaultCertificate == "") {
		return ""
	}
	value := "max-age=" + t.config.value("hsts-max-age", "31536000")
	if t.config.isOn("hsts-include-subdomains", true) {
		value += "; includeSubDomains"
	}
	if t.config.isOn("hsts-preload", false) {
		value += "; preload"
	}
	return value
}

// overHTTP returns a copy of r for the HTTP listener, without the header hstsHeader that changeHeaders has set.
func (t *translation) overHTTP(r routetable.Route) routetable.Route {
	r.Listeners = []string{t.listener(httpPort)}
	if ops := r.ResponseHeaders; ops != nil && ops.Set[hstsHeader] == t.hsts() {
		r.ResponseHeaders = cloneHeaders(ops)
		delete(r.ResponseHeaders.Set, hstsHeader)
	}
	return r
}

// addedHeaders returns the headers of add-headers in the ConfigMap, or nil. nginx also puts them on its own responses.
func (t *translation) addedHeaders() (ops *routetable.HeaderOps) {
	t.headersOf(t.config.subject("add-headers"), t.config.value("add-headers", ""), func(name, value string) {
		if !t.isOwnHeader(name) {
			ops = setHeader(ops, name, value)
		}
	})
	return ops
}

// gzip returns the compression that the ConfigMap describes.
func (t *translation) gzip() *routetable.Compress {
	c := &routetable.Compress{
		Encodings: []string{"gzip"},
		MinBytes:  max(1, parseNumber(t.config.value("gzip-min-length", "256"))),
	}
	if types := splitList(t.config.value("gzip-types", "")); len(types) > 0 && !slices.Contains(types, "*") {
		types = append(types, "text/html") // nginx always compresses this type
		c.Types = types
	}
	return c
}

// customHeaders sets the response headers from the ConfigMap that an annotation names.
func (t *translation) customHeaders() {
	if t.of.own("custom-headers") == "" {
		return
	}
	configMap, isAllowed := t.of.resolve(t.of.own("custom-headers"))
	if !isAllowed {
		t.of.tell("custom-headers", "ConfigMaps of other namespaces are not allowed: %s", allowOtherNamespaces)
		return
	}
	allowed := splitList(t.config.value("global-allowed-response-headers", ""))
	t.headersOf("custom-headers", configMap, func(name, value string) {
		if !slices.ContainsFunc(allowed, func(a string) bool { return strings.EqualFold(a, name) }) {
			t.of.tell(
				"custom-headers",
				"%s is not in global-allowed-response-headers of the ConfigMap of --ingress-config, so it is not set",
				name,
			)
			return
		}
		t.setResponse(name, value)
	})
}

// headersOf sets the headers that a ConfigMap has.
func (t *translation) headersOf(subject, configMap string, set func(name, value string)) {
	if configMap == "" {
		return
	}
	found := t.configMaps[configMap]
	if found == nil {
		if !t.IsPart {
			t.of.tell(subject, "there is no ConfigMap %s", configMap)
		}
		return
	}
	for _, name := range slices.Sorted(maps.Keys(found.Data)) {
		text := found.Data[name]
		if value, ok := t.expand(text); ok {
			set(name, value)
		} else {
			t.of.tell(subject, "%s has variables that are not replaced, so the header is removed: %s", name, text)
			set(name, "") // otherwise a client could send a value that the Service trusts
		}
	}
}

// setRequest sets a header for the Service; an empty value removes it.
func (t *translation) setRequest(name, value string) {
	if t.isOwnHeader(name) {
		return
	}
	if strings.EqualFold(name, "host") {
		if !t.setHost(value) {
			t.close("header "+name, "the host for the Service cannot depend on the request")
		}
		return
	}
	t.route.RequestHeaders = setHeader(t.route.RequestHeaders, name, value)
}

// setResponse sets a header for the client; an empty value removes it.
func (t *translation) setResponse(name, value string) {
	if !t.isOwnHeader(name) {
		t.route.ResponseHeaders = setHeader(t.route.ResponseHeaders, name, value)
	}
}

// hideResponse removes a header of the Service. A value that the route itself sets stays, and replaces that header anyway.
func (t *translation) hideResponse(name string) {
	if ops := t.route.ResponseHeaders; ops == nil || ops.Set[strings.ToLower(name)] == "" {
		t.setResponse(name, "")
	}
}

// isOwnHeader reports whether a header describes the connection or the framing, which only the gateway may do.
func (t *translation) isOwnHeader(name string) bool {
	switch strings.ToLower(name) {
	case "connection", "keep-alive", "proxy-connection", "te",
		"trailer", "transfer-encoding", "upgrade", "content-length":
		t.of.report(NoEffect, "header "+name, "no effect: the gateway sets this header itself")
		return true
	}
	return false
}

// addResponse adds a response header, and keeps the Service's headers of that name. Like add_header, it leaves errors
// alone unless always is true. It replaces the header that an earlier snippet has added.
func (t *translation) addResponse(name, value string, always bool) {
	if value == "" || t.isOwnHeader(name) {
		return
	}
	if t.route.ResponseHeaders == nil {
		t.route.ResponseHeaders = &routetable.HeaderOps{}
	}
	ops := t.route.ResponseHeaders
	name = strings.ToLower(name)
	forSuccesses := map[string]string{}
	for _, block := range ops.ByStatus {
		maps.Copy(forSuccesses, block.Add)
	}
	delete(forSuccesses, name)
	delete(ops.Add, name)
	switch {
	case !always && name != "content-encoding": // by_status cannot change that header
		forSuccesses[name] = value
	case ops.Add == nil:
		ops.Add = map[string]string{name: value}
	default:
		ops.Add[name] = value
	}
	ops.ByStatus = nil
	if len(forSuccesses) > 0 {
		ops.ByStatus = []routetable.StatusHeaders{{Statuses: []string{"2xx", "3xx"}, Add: forSuccesses}}
	}
}

func setHeader(in *routetable.HeaderOps, name, value string) *routetable.HeaderOps {
	if in == nil {
		in = new(routetable.HeaderOps)
	}
	if in.Set == nil {
		in.Set = map[string]string{}
	}
	name = strings.ToLower(name)
	delete(in.Set, name)
	in.Remove = slices.DeleteFunc(in.Remove, func(o string) bool { return o == name })
	if value == "" {
		in.Remove = append(in.Remove, name)
	} else {
		in.Set[name] = value
	}
	return in
}

// cloneHeaders returns a copy of ops, which may be nil, for a route whose headers differ from those of the location.
func cloneHeaders(ops *routetable.HeaderOps) *routetable.HeaderOps {
	if ops == nil {
		return nil
	}
	return &routetable.HeaderOps{
		Set:      maps.Clone(ops.Set),
		Add:      maps.Clone(ops.Add),
		Remove:   slices.Clone(ops.Remove),
		ByStatus: ops.ByStatus, // it is only replaced as a whole
	}
}
