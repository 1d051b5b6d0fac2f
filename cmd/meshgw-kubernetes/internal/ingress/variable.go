package ingress

import "strings"

// expand replaces the nginx variables in a text with the table's placeholders or with constant values. ok is false if a
// variable is not supported.
func (t *translation) expand(text string) (out string, ok bool) {
	for {
		before, rest, found := strings.Cut(text, "$")
		out += before
		if !found {
			return out, true
		}
		name := ""
		inner, after, isClosed := strings.Cut(strings.TrimPrefix(rest, "{"), "}")
		if strings.HasPrefix(rest, "{") && isClosed {
			name = inner
			text = after
		} else {
			end := strings.IndexFunc(rest, func(r rune) bool {
				return r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
			})
			if end < 0 {
				end = len(rest)
			}
			name = rest[:end]
			text = rest[end:]
		}
		value, known := t.variable(name)
		if !known {
			return "", false
		}
		out += value
	}
}

// variable returns the placeholder or value for an nginx variable.
func (t *translation) variable(name string) (value string, known bool) {
	switch name {
	case "host":
		return "${request.host}", true
	case "http_host", "best_http_host":
		return "${request.authority}", true
	case "server_name":
		if strings.HasPrefix(t.server.host, "*") {
			return "${request.host}", true
		}
		return t.server.host, true
	case "remote_addr", "the_real_ip":
		return "${client.ip}", true
	case "scheme", "pass_access_scheme":
		return "${request.scheme}", true
	case "request_id", "req_id":
		return "${request.id}", true
	case "request_method":
		return "${request.method}", true
	case "uri":
		return "${request.path}", true
	case "args", "query_string":
		return "${request.query}", true
	case "request_uri":
		return "${request.uri}", true
	case "server_port", "pass_port":
		return "${request.port}", true
	case "ssl_client_verify":
		return "${client.cert.verify}", true
	case "ssl_client_s_dn":
		return "${client.cert.subject}", true
	case "ssl_client_i_dn":
		return "${client.cert.issuer}", true
	case "ssl_client_serial":
		return "${client.cert.serial}", true
	case "ssl_client_escaped_cert":
		return "${client.cert.pem}", true
	case "namespace":
		return t.of.Namespace, true
	case "ingress_name":
		return t.of.Name, true
	}
	if t.service != nil {
		switch name {
		case "service_name":
			return t.service.Name, true
		case "service_port":
			return portName(t.location), true
		}
	}
	if header, ok := strings.CutPrefix(name, "http_"); ok && header != "" {
		return "${request.header." + strings.ReplaceAll(header, "_", "-") + "}", true
	}
	return "", false
}
