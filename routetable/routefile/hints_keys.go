package routefile

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// The hints in this file are for unknown keys. Like those in hints.go, they are the end of an error message, or "".

const (
	limitCure = ": define the limit at the top level, as in limits: [{name: api, rate: 10/s}], " +
		"and name it in the route, as in limits: [api]"
	endpointsCure = `: define the upstream at the top level, as in ` +
		`upstreams: [{name: app, endpoints: ["http://a", "http://b"]}], ` +
		"and name it in the route, as in upstream: app"
)

// A guess is a group of keys that users know from other proxies, with what to write instead.
type guess struct {
	keys string // separated by spaces
	cure string
}

func guessesIn(t reflect.Type) []guess {
	const stripsPrefix = ": to strip the path_prefix of the match, write rewrite: {path_prefix: /} in the route"
	switch t {
	case reflect.TypeFor[routetable.Route]():
		return []guess{
			{"rate_limit ratelimit rate-limit rateLimit rate_limiting limit limit_req rate burst throttle", limitCure},
			{"strip_prefix stripPrefix strip_path prefix_rewrite", stripsPrefix},
			{"proxy_pass reverse_proxy proxy backend service target url to", ": write upstream: URL"},
			{"upstreams endpoints servers backends targets", endpointsCure},
			{"domain domains hostname hostnames server_name", ": write hosts: [example.com]"},
			{"paths prefix location", ": write match: {path_prefix: /PATH}"},
			{"headers", ": write request_headers or response_headers to change them, or match: {headers: ...}"},
			{"gzip encode compression", ": write compress: {}"},
			{"root file_server static", ": write files: {dir: DIRECTORY}"},
			{"websocket websockets", ": WebSocket works without any key"},
			{"healthcheck health_checks", ": write health_check in an upstream, under upstreams"},
		}
	case reflect.TypeFor[routetable.Rewrite]():
		return []guess{{"strip_prefix strip_path strip", stripsPrefix}}
	case reflect.TypeFor[routetable.Upstream]():
		return []guess{
			{"url urls servers targets backends hosts address addresses", `: write endpoints: ["http://HOST:PORT"]`},
			{"load_balancing load_balancer lb_policy algorithm", ": write balance: {policy: NAME}"},
			{"rate_limit limit", limitCure},
		}
	case reflect.TypeFor[routetable.Limit]():
		return []guess{
			{"requests per period window interval unit", ": write the amount per period, as in rate: 100/m"},
			{"routes", ": each route names its limits, as in limits: [api]"},
		}
	}
	return nil
}

// guessedKeyHint is for a key of another proxy in a block of type t.
func guessedKeyHint(key string, t reflect.Type) string {
	for _, g := range guessesIn(t) {
		if slices.Contains(strings.Fields(g.keys), key) {
			return g.cure
		}
	}
	return ""
}

// otherBlockHint is for a key in a block of type t that exists in a related block.
func (d *decoder) otherBlockHint(key string, t reflect.Type) string {
	route := reflect.TypeFor[routetable.Route]()
	upstream := reflect.TypeFor[routetable.Upstream]()
	switch {
	case t == route && d.hasKey(upstream, key):
		const format = ": it belongs in an upstream, as in upstreams: [{name: app, endpoints: [URL], %s: ...}]"
		return fmt.Sprintf(format, key)
	case t == reflect.TypeFor[routetable.Match]() && d.hasKey(route, key):
		return ": it belongs in the route, beside match"
	}
	var inner []string
	for _, f := range d.fieldsOf(t) {
		if f.typ.Kind() == reflect.Pointer && d.hasKey(f.typ.Elem(), key) {
			inner = append(inner, f.name)
		}
	}
	switch {
	case len(inner) > 0:
		return fmt.Sprintf(": it belongs in %s, as in %s: {%s: ...}", strings.Join(inner, " or "), inner[0], key)
	case t == upstream && d.hasKey(route, key):
		return ": it belongs in a route"
	}
	return ""
}

func (d *decoder) hasKey(t reflect.Type, key string) bool {
	isBlock := t.Kind() == reflect.Struct && t != reflect.TypeFor[routetable.Rate]()
	return isBlock && indexOfField(d.fieldsOf(t), key) >= 0
}

// settingHint is for a top-level key that is, or sounds like, a setting of the node.
func settingHint(key string) string {
	const settings = ": it belongs to the node's settings, which are flags of meshgw agent or keys in its --config file"
	switch key {
	case "listen", "port", "ports", "http", "https":
		return settings + ", such as --http :8080. A route file can open further ports with listeners"
	case "tls", "ssl", "acme", "certificates":
		return settings + ", such as --tls auto or --tls-cert FILE"
	case "admin", "data_dir", "dns", "drain", "envoys", "files_root", "forwarded", "gossip", "log",
		"logging", "mesh_tls", "node", "proxy_protocol", "routes_file", "shedding", "socket_dir", "tracing",
		"trusted_proxies":
		return settings
	}
	return ""
}

// topLevelHint is for a top-level key that is no misspelling. Unlike the other hints, it is never empty.
func (d *decoder) topLevelHint(key string) string {
	switch {
	case key == "rate_limits" || guessedKeyHint(key, reflect.TypeFor[routetable.Route]()) == limitCure:
		return limitCure
	case d.hasKey(reflect.TypeFor[routetable.Route](), key):
		return fmt.Sprintf(": it belongs in a route, or in defaults: {route: {%s: ...}} for all routes", key)
	case d.hasKey(reflect.TypeFor[routetable.Upstream](), key):
		return fmt.Sprintf(": it belongs in an upstream, or in defaults: {upstream: {%s: ...}} for all upstreams", key)
	}
	return ": keys for your own values begin with " + extension
}
