package kong_test

import (
	"crypto/sha256"
	"fmt"

	"pgregory.net/rapid"
)

// drawFile draws a small file whose objects often refer to each other.
func drawFile(t *rapid.T) *kongFile {
	f := &kongFile{old: rapid.IntRange(0, 3).Draw(t, "old") == 0}
	for n := range rapid.IntRange(1, 2).Draw(t, "services") {
		f.services = append(f.services, object{"host": fmt.Sprintf("10.0.0.%d", n), "path": rapid.SampledFrom([]any{nil, "/", "/base", "/base/"}).Draw(t, "path")})
	}
	for range rapid.IntRange(1, 4).Draw(t, "routes") {
		f.routes = append(f.routes, f.drawRoute(t))
	}
	for n := range 2 {
		f.consumers = append(f.consumers, object{"key": fmt.Sprintf("key%d", n), "group": rapid.SampledFrom([]string{"gold", "iron"}).Draw(t, "group")})
	}
	taken := map[string]bool{}
	for range rapid.IntRange(0, 4).Draw(t, "plugins") {
		if p := f.drawPlugin(t); !taken[scopeOf(p)] {
			taken[scopeOf(p)] = true
			f.plugins = append(f.plugins, p)
		}
	}
	return f
}

func scopeOf(p object) string { return fmt.Sprint(p["name"], p["route"], p["service"], p["consumer"]) }

func (f *kongFile) drawRoute(t *rapid.T) object {
	r := object{"service": rapid.IntRange(0, len(f.services)-1).Draw(t, "service")}
	some := func(field string, of ...any) {
		if rapid.Bool().Draw(t, field) {
			r[field] = rapid.SampledFrom(of).Draw(t, field)
		}
	}
	pattern := "~"
	if f.old {
		pattern = ""
	}
	some("hosts", []string{"a.test"}, []string{"*.test"}, []string{"a.test", "b.test"}, []string{"a.*"})
	some("methods", []string{"GET"}, []string{"GET", "POST"}, []string{"POST"})
	some("headers", map[string][]string{"x-version": {"A"}}, map[string][]string{"x-version": {"a", "2"}})
	some("strip_path", true, false)
	some("paths", []string{"/"}, []string{"/a"}, []string{"/a/"}, []string{"/ab"}, []string{"/a/b"}, []string{"/a", "/ab"}, []string{"a/b"}, []string{"/a b/c"}, []string{pattern + `/a/\d+`}, []string{pattern + "/(a|b)$"}, []string{pattern + "/a(b|c)"})
	some("regex_priority", 1, 2)
	if len(r) == 1 {
		r["paths"] = []string{"/"}
	}
	return r
}

func (f *kongFile) drawPlugin(t *rapid.T) object {
	name := rapid.SampledFrom([]string{"key-auth", "key-auth", "acl", "ip-restriction", "request-termination", "jwt"}).Draw(t, "plugin")
	p := object{"name": name}
	switch name {
	case "acl":
		p["config"] = rapid.SampledFrom([]any{object{"allow": []string{"gold"}}, object{"deny": []string{"gold"}}}).Draw(t, "acl")
	case "ip-restriction":
		p["config"] = rapid.SampledFrom([]any{object{"allow": []string{"10.0.0.0/8"}}, object{"deny": []string{"10.0.0.0/8"}}}).Draw(t, "addresses")
	}
	if rapid.IntRange(0, 3).Draw(t, "off") == 0 {
		p["enabled"] = false
	}
	scope := rapid.SampledFrom([]string{"", "route", "service", "consumer"}).Draw(t, "scope")
	if scope == "consumer" && (name == "ip-restriction" || name == "request-termination") {
		p["consumer"] = rapid.IntRange(0, 1).Draw(t, "consumer")
		scope = rapid.SampledFrom([]string{"", "route", "service"}).Draw(t, "scope")
	}
	switch scope {
	case "route":
		p["route"] = rapid.IntRange(0, len(f.routes)-1).Draw(t, "route")
	case "service":
		p["service"] = rapid.IntRange(0, len(f.services)-1).Draw(t, "service")
	}
	return p
}

func drawRequest(t *rapid.T) request {
	one := func(name string, of ...string) string { return rapid.SampledFrom(of).Draw(t, name) }
	return request{
		method: one("method", "GET", "POST"), host: one("host", "a.test", "b.test", "c.test", "a.other", "other"),
		path:    one("path", "/", "/a", "/a/", "/ab", "/ab/", "/a/b", "/a/bc", "/a/12", "/a/12/x", "/b", "/abc", "/ac", "/a-b", "/c"),
		version: one("version", "", "a", "A", "2"), key: one("key", "", "key0", "key1", "none"), client: one("client", "10.1.1.1", "192.0.2.1"),
	}
}

// fields gives access to the other properties of a request.
type fields struct{ request }

func (f fields) Header(name string) ([]byte, bool) {
	return []byte(f.version), name == "x-version" && f.version != ""
}

func (f fields) Query(string) ([]byte, bool) { return nil, false }

func hash(key string) [32]byte { return sha256.Sum256([]byte(key)) }
