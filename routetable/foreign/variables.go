// Package foreign recognizes the syntax of nginx, Caddy and HAProxy in the values of a route file. meshgw takes such a
// value literally, so validation says what to write instead. variables.go has the variables, wildcards.go has the
// wildcards in paths, and searches.go has the regular expressions.
package foreign

import (
	"regexp"
	"slices"
	"strings"
)

// Variable is a variable of another proxy.
type Variable struct {
	Text        string // as it was written, such as $remote_addr
	Proxy       string // such as nginx
	Placeholder string // the name of our placeholder with the same meaning; empty if there is none
}

// dialect describes the variables of one proxy.
type dialect struct {
	proxy   string
	syntax  *regexp.Regexp    // the first group is the whole variable, and the second group is its name
	known   map[string]string // our placeholder, by name
	headers []string          // the beginnings of the names that stand for request headers
	queries []string          // the beginnings of the names of query parameters
	others  []string          // the beginnings of the other names
}

// Only known names count, because passwords and scripts also contain dollar signs and braces.
var dialects = []dialect{
	{
		proxy:  "nginx",
		syntax: regexp.MustCompile(`(\$([a-z][a-z0-9_]*))`),
		known: map[string]string{
			"remote_addr":               "client.ip",
			"binary_remote_addr":        "client.ip",
			"proxy_add_x_forwarded_for": "client.ip",
			"host":                      "request.host",
			"http_host":                 "request.host",
			"server_name":               "request.host",
			"server_port":               "request.port",
			"scheme":                    "request.scheme",
			"request_method":            "request.method",
			"request_id":                "request.id",
			"request_uri":               "request.uri",
			"uri":                       "request.path",
			"document_uri":              "request.path",
			"args":                      "request.query",
			"query_string":              "request.query",
			"ssl_client_verify":         "client.cert.verify",
			"ssl_client_s_dn":           "client.cert.subject",
			"ssl_client_i_dn":           "client.cert.issuer",
			"ssl_client_serial":         "client.cert.serial",
			"ssl_client_escaped_cert":   "client.cert.pem",
			"hostname":                  "node.name",
			"is_args":                   "",
			"msec":                      "",
			"https":                     "",
		},
		headers: []string{"http_"},
		queries: []string{"arg_"},
		others: []string{
			"connection_", "cookie_", "geoip", "proxy_", "realip_", "remote_",
			"request_", "sent_http_", "server_", "ssl_", "time_", "upstream_",
		},
	},
	{
		proxy:  "Caddy",
		syntax: regexp.MustCompile(`(?:^|[^$])(\{([A-Za-z>][A-Za-z0-9_.-]*)\})`),
		known: map[string]string{
			"remote":                   "client.ip",
			"remote_host":              "client.ip",
			"client_ip":                "client.ip",
			"http.request.remote":      "client.ip",
			"http.request.remote.host": "client.ip",
			"http.vars.client_ip":      "client.ip",
			"host":                     "request.host",
			"hostport":                 "request.host",
			"http.request.host":        "request.host",
			"http.request.hostport":    "request.host",
			"port":                     "request.port",
			"http.request.port":        "request.port",
			"scheme":                   "request.scheme",
			"http.request.scheme":      "request.scheme",
			"method":                   "request.method",
			"http.request.method":      "request.method",
			"uri":                      "request.uri",
			"http.request.uri":         "request.uri",
			"path":                     "request.path",
			"http.request.uri.path":    "request.path",
			"query":                    "request.query",
			"http.request.uri.query":   "request.query",
			"uuid":                     "request.id",
			"http.request.uuid":        "request.id",
			"system.hostname":          "node.name",
			"tls_client_subject":       "client.cert.subject",
			"tls_client_issuer":        "client.cert.issuer",
			"tls_client_serial":        "client.cert.serial",
		},
		headers: []string{"header.", "http.request.header.", ">"},
		queries: []string{"query.", "http.request.uri.query."},
		others: []string{
			"cookie.", "env.", "err.", "http.", "labels.", "path.", "re.",
			"remote_", "rp.", "time.", "tls_", "upstream_", "vars.",
		},
	},
	{
		proxy:  "HAProxy",
		syntax: regexp.MustCompile(`(%(?:\{[+-][A-Z]\})?\[([a-z][^\]\s]*)\])`),
		known: map[string]string{
			"src":                    "client.ip",
			"dst_port":               "request.port",
			"hdr(host)":              "request.host",
			"req.hdr(host)":          "request.host",
			"method":                 "request.method",
			"path":                   "request.path",
			"query":                  "request.query",
			"url":                    "request.uri",
			"pathq":                  "request.uri",
			"capture.req.uri":        "request.uri",
			"unique-id":              "request.id",
			"ssl_fc,iif(https,http)": "request.scheme",
			"ssl_c_s_dn":             "client.cert.subject",
			"ssl_c_i_dn":             "client.cert.issuer",
		},
		headers: []string{"hdr(", "req.hdr(", "req.fhdr("},
		others:  []string{""},
	},
	{
		proxy:  "HAProxy",
		syntax: regexp.MustCompile(`(?:^|[\s=:])(%([A-Za-z]{2}))\b`),
		known:  map[string]string{"ci": "client.ip", "cp": "", "fi": "", "fp": "request.port", "id": "request.id"},
	},
	{
		proxy:  "Caddy",
		syntax: regexp.MustCompile(`(\{\$([A-Z][A-Z0-9_]*)(?::[^}]*)?\})`),
		others: []string{""},
	},
}

// VariableIn returns a variable of another proxy that text contains.
func VariableIn(text string) (v Variable, found bool) {
	if !strings.ContainsAny(strings.ReplaceAll(text, "${", ""), "${%") { // our own placeholders need no search
		return v, false
	}
	for _, d := range dialects {
		for _, groups := range d.syntax.FindAllStringSubmatch(text, -1) {
			if placeholder, isVariable := d.translate(groups[2]); isVariable {
				return Variable{Text: groups[1], Proxy: d.proxy, Placeholder: placeholder}, true
			}
		}
	}
	return v, false
}

// translate returns our placeholder for the name of a variable. It is empty if we have none.
func (d *dialect) translate(name string) (placeholder string, isVariable bool) {
	if placeholder, ok := d.known[strings.ToLower(name)]; ok {
		return placeholder, true
	}
	for _, prefix := range d.headers {
		if header, ok := strings.CutPrefix(name, prefix); ok && header != "" {
			header, _, _ = strings.Cut(header, ")")
			return "request.header." + strings.ToLower(strings.ReplaceAll(header, "_", "-")), true
		}
	}
	for _, prefix := range d.queries {
		if parameter, ok := strings.CutPrefix(name, prefix); ok && parameter != "" {
			return "request.query." + parameter, true
		}
	}
	return "", slices.ContainsFunc(d.others, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}
