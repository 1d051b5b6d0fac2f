package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/envoy"
)

type (
	object = map[string]any
	list   = []any
)

// The clients of generated requests. Guards admit only the first.
const insider, outsider = "127.0.0.8", "127.0.0.9"

// generator draws route tables and requests from few names, so that they often meet.
type generator struct {
	*rand.Rand
	service string // HOST:PORT
}

func (g generator) maybe(chance float64) bool { return g.Float64() < chance }

func pick[T any](g generator, all ...T) T { return all[g.IntN(len(all))] }

// sometimes adds each of the keys to o with the same chance.
func (g generator) sometimes(o object, chance float64, keys object) object {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if g.maybe(chance) {
			o[key] = keys[key]
		}
	}
	return o
}

func (g generator) path() string {
	path := ""
	for range pick(g, 0, 1, 1, 2, 2, 3) {
		path += "/" + pick(g, "a", "a", "a", "b", "b", "b", "A", "B", "ab", "a.b", "a@b")
	}
	return "/" + strings.TrimPrefix(path, "/")
}

func (g generator) method() string {
	return pick(g, "GET", "GET", "GET", "GET", "POST", "PUT", "DELETE", "HEAD", "PATCH", "OPTIONS", "PROPFIND")
}

func (g generator) match() object {
	m := pick(g, object{"path_prefix": g.path()}, object{"path_prefix": g.path()}, object{"path": g.path()}, object{})
	if g.maybe(0.12) {
		m = object{"path_regex": pick(g, "/a/[^/]+", "/a/.*", "/b/a/.*", "/B/(a|b)", "/b/a%40b", "/a[a-z%0-9]+", "/a(?i)/B", "/a/b|/b/a", `/b/.*\.b`)}
	}
	g.sometimes(m, 0.2, object{"methods": list{pick(g, "GET", "POST", "OPTIONS"), pick(g, "PUT", "HEAD", "PROPFIND")}})
	return g.sometimes(m, 0.04, object{
		"headers":   list{object{"name": pick(g, "x-v", "X-V", "x_v"), "value": pick(g, "1", "2")}},
		"query":     list{object{"name": "q", "value": pick(g, "1", "a b")}},
		"cookies":   list{object{"name": "c", "value": "1"}},
		"client_ip": object{"cidrs": list{insider + "/32"}},
		"exclude":   list{object{"path_prefix": "/a/b"}},
	})
}

const routesPerTable = 14

// allRoutes lets a table have guards that other routes pass by.
func allRoutes() (names list) {
	for i := range routesPerTable {
		names = append(names, fmt.Sprint("r", i))
	}
	return names
}

func (g generator) route(name string) object {
	text := pick(g, "100%", "%%", "%HOSTNAME%", "% %", `"a" \b`, "plain", "%START_TIME", "%REQ(x-v)%", `%UPSTREAM_METADATA(["a", "b"])%`, "ü")
	headers := object{"set": g.sometimes(object{"x-route": name}, 0.4, object{"x-text": text})}
	r := object{
		"name":             name,
		"upstream":         pick(g, "u0", "u1", "u2"),
		"match":            list{g.match(), g.match()}[:pick(g, 1, 1, 2)],
		"response_headers": g.sometimes(headers, 0.2, object{"remove": list{"x-private"}}),
		"ignore_warnings":  list{"shadowed"},
		"exempt_from":      allRoutes(),
	}
	g.sometimes(r, 0.4, object{"hosts": list{pick(g, "a.example", "b.example", "*.example", "*.a.example", "A.Example"), "d.test"}[:pick(g, 1, 1, 2)]})
	g.sometimes(r, 0.2, object{"allow": object{"cidrs": list{insider + "/32"}}})
	g.sometimes(r, 0.1, object{
		"precedence":         pick(g, -1, 1),
		"created":            fmt.Sprintf("2026-01-0%dT00:00:00Z", 1+g.IntN(3)),
		"encoded_slashes":    pick(g, "keep", "same_route"),
		"leading_slashes":    "merge",
		"upgrade":            pick(g, "off", "websocket"),
		"webdav_destination": "client",
		"allow_http":         true,
		"tls":                "off",
		"priority":           pick(g, "low", "critical"),
	})
	return g.sometimes(r, 0.03, object{
		"listeners":              list{"http"},
		"rewrite":                object{"path": "/new"},
		"cors":                   object{"origins": list{"*"}},
		"underscores_in_headers": true,
	})
}

func (g generator) upstream(name string) object {
	port := json.Number(g.service[strings.LastIndex(g.service, ":")+1:])
	first := g.sometimes(object{"url": "http://" + g.service}, 0.3, object{"region": "eu", "weight": 7})
	backup := object{"url": "http://[::ffff:127.0.0.1]:" + port.String(), "backup": true}
	u := object{"name": name, "endpoints": list{first, backup}[:pick(g, 1, 1, 2)]}
	if g.maybe(0.4) {
		check := object{"path": "/", "host": "check.test", "headers": object{"x-check": "1"}, "statuses": list{"2xx"}, "interval": "30s", "timeout": "10s"}
		u["health_check"] = g.sometimes(check, 0.5, object{"port": port, "unhealthy_after": 3, "healthy_after": 1, "fast_interval": "10s"})
		g.sometimes(first, 0.3, object{"check_port": port})
	} else if g.maybe(0.2) {
		u["protocol"] = "h2c"
		u["health_check"] = object{"grpc": object{"service": "app"}, "interval": "30s"}
		u["endpoints"] = list{first}
		first["skip_check"] = true
	}
	return g.sometimes(u, 0.3, object{
		"protocol":        "h2c",
		"ignore_warnings": list{"shadowed"},
		"balance":         object{"policy": pick(g, "least_request", "round_robin", "random")},
		"timeouts":        object{"connect": "9s"},
		"circuit_breaker": pick(g, object{"enabled": false}, object{"consecutive_failures": 2, "open_for": "1s"}),
		"failover":        pick(g, object{"enabled": false}, object{"regions": list{"eu", "us"}, "via": "direct", "error_percent": 60}),
	})
}

func (g generator) request() request {
	target := g.path()
	if g.maybe(0.15) {
		at := strings.LastIndex(target, "/")
		target = "/" + strings.TrimPrefix(target[:at]+pick(g, "//", "/./", "/b/../", "/%2e/", "/;x/", "%2F", "%5c", ";x/", "/.a/", "/%41/")+target[at+1:], "/")
	}
	if g.maybe(0.08) {
		target = pick(g, strings.NewReplacer("a", "%61"), strings.NewReplacer("@", "%40"), strings.NewReplacer(".", "%2E")).Replace(target)
	}
	if g.maybe(0.25) {
		target += pick(g, "/", "/", "/", "/", ";x", "%0A", "/..", "|", ".json", ".js.gz/")
	}
	if g.maybe(0.25) {
		target += pick(g, "?", "?q=1", "?q=2&q=1", "?%71=a+b", "?q=a%20b", "?x=/../b")
	}
	host := pick(g, "a.example", "b.example", "c.example", "x.a.example", "example", "d.test", "other.test", "127.0.0.1")
	if g.maybe(0.15) {
		host = pick(g, strings.ToUpper(host), host+".", host+":8080", host+".:80", host+":0", host+":99999", "."+host, "[::1]", host+":")
	}
	r := request{method: g.method(), target: target, host: host, from: pick(g, insider, outsider)}
	if g.maybe(0.5) {
		r.headers = strings.Split(pick(g,
			"x-v: 1", "X-V: 2", "x-v: 2\nx-v: 1", "x_v: 1", "Cookie: d=2; c=1", "x.y: 1", "Origin: http://o.test\nAccess-Control-Request-Method: PUT",
			"X-Forwarded-Port: 1", "X.Forwarded.Proto: https", "X-Forwarded-Proto: https", "X-Forwarded-For: "+insider, "X-Forwarded-Host: forged",
			"X-Forwarded-Prefix: /forged", "X-Real-IP: forged", "Forwarded: for=forged", "X-SSL-Client-Cert: forged", "Client.Cert: forged",
			"Proxy-Authorization: forged", "X-Meshgw-Attempt: 2", "Remote-User: forged", "Remote.User: forged", "X-Amzn-Mtls-Leaf: forged",
			"X-Sendfile-Type: forged\nX.Accel.Mapping: forged",
		), "\n")
	}
	return r
}

// addKeys adds the keys of a value to all, in the form of envoy.RouteKeys.
func addKeys(all map[string]bool, path string, value any) {
	all[path] = true
	switch v := value.(type) {
	case object:
		all[path+".*"] = true
		for key, part := range v {
			addKeys(all, path+"."+key, part)
		}
	case list:
		for _, part := range v {
			addKeys(all, path, part)
		}
	}
}

func TestTheComparisonGeneratesEveryKeyOfDirectRoutes(t *testing.T) {
	t.Parallel()
	g := generator{rand.New(rand.NewPCG(1, 0)), "127.0.0.1:80"}
	generated := map[string]bool{}
	for range 200 {
		addKeys(generated, "route", g.route("r"))
		addKeys(generated, "upstream", g.upstream("u"))
	}
	for at, keys := range map[string][]string{"route": envoy.RouteKeys, "route.match": envoy.MatchKeys, "upstream": envoy.UpstreamKeys} {
		for _, key := range keys {
			if !generated[at+"."+key] {
				t.Errorf("direct routes may have %s.%s, but the generator does not produce it", at, key)
			}
		}
	}
}
