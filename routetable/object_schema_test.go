package routetable_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/staticfilesspec"
	"github.com/meshgw/meshgw/test/docpage"
)

var update = flag.Bool("update", false, "write schema.json anew")

// words returns the keywords of fields that accept only these, by type and key.
func words() map[string][]any {
	priorities := []any{"critical", "high", "normal", "low"}
	return map[string][]any{
		"Upstream.protocol":        {"http1", "h2c", "h2", "tcp"},
		"Upstream.proxy_protocol":  {"v1", "v2"},
		"Listener.protocol":        {"http", "tcp"},
		"ErrorPage.source":         {"gateway", "upstream", "any"},
		"Sticky.same_site":         {"lax", "strict", "none", "omit"},
		"Route.leading_slashes":    {"reject", "merge"},
		"Balance.policy":           {"least_request", "round_robin", "random", "consistent_hash", "ewma"},
		"Failover.via":             {"mesh", "direct"},
		"Route.encoded_slashes":    {"reject", "keep", "same_route"},
		"Route.tls":                {"auto", "off", "passthrough"},
		"Route.webdav_destination": {"endpoint", "client"},
		"Route.satisfy":            {"any", "all"},
		"Area.tls":                 {"auto", "off"},
		"Area.satisfy":             {"any", "all"},
		"Route.upgrade":            {"any", "websocket", "off"},
		"Retries.on":               {"connect_failure", "reset", "stalled", 409, 429, 500, 502, 503, 504, "409", "429", "500", "502", "503", "504", "5xx"},
		"ForwardAuth.protocol":     {"forward_auth", "ext_authz"},
		"Route.priority":           priorities,
		"Tenant.priority":          priorities,
		"Redirect.scheme":          {"http", "https"},
		"Compress.encodings":       {"zstd", "gzip"},
		"Upstream.host_header":     {"client", "endpoint"},
		"Limit.scope":              {"mesh", "region", "node"},
		"JWT.algorithms":           {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519", "HS256", "HS384", "HS512"},
		"CookieRule.same_site":     {"lax", "strict", "none", "omit"},
	}
}

// errorCodes are the codes that an error page can be for, as a pattern.
const errorCodes = "bad_request|too_large|denied|unauthenticated|quota_exceeded|concurrency_exceeded|overloaded|" +
	"no_healthy_upstream|circuit_open|pending_full|connect_failure|upstream_timeout|upstream_reset|redirect_loop|file_not_found|file_unreadable|login_failed|" +
	"plan_not_allowed|tenant_suspended|no_upstream_for_tenant|scope_not_allowed|model_not_found|no_credits|month_used_up"

// object is a JSON Schema or a part of it.
type object = map[string]any

// schemas generates the schema of Spec and its types.
type schemas struct {
	comments map[string]string // by type, and by type and Go field name
	defs     object
}

// withShortForms returns a schema that also accepts the short forms of t. The long form is the last choice, which is
// where the OpenAPI description and the Kubernetes Policy look for it.
func (s *schemas) withShortForms(t reflect.Type, long object) object {
	text := func(name, pattern string) object {
		s.defs[name] = object{"type": "string", "pattern": "^(" + pattern + ")$"}
		return object{"anyOf": []any{object{"$ref": "#/$defs/" + name}, long}}
	}
	const decimal = `[0-9]+(\.[0-9]+)?`
	switch t {
	case reflect.TypeFor[routetable.Duration](), reflect.TypeFor[values.Duration]():
		return text("Days", decimal+`d(`+decimal+`(ns|us|µs|ms|s|m|h))*`)
	case reflect.TypeFor[routetable.Bytes](), reflect.TypeFor[values.Bytes]():
		return text("OtherSize", decimal+` ?([kKmMgGtT][iI]?)?[bB]`)
	case reflect.TypeFor[routetable.Rate]():
		return text("OtherRate", `[0-9]+r? */ *([0-9]* *(s|secs?|seconds?|m|mins?|minutes?|h|hr|hours?|d|days?)|(`+decimal+`(ms|s|m|h|d))+)`)
	case reflect.TypeFor[routetable.Share]():
		return long
	case reflect.TypeFor[routetable.Endpoint]():
		return object{"anyOf": []any{object{"type": "string"}, long}}
	case reflect.TypeFor[staticfilesspec.AccelRedirect]():
		return object{"anyOf": []any{s.longForm(reflect.TypeFor[[]staticfilesspec.AccelLocation]()), long}}
	case reflect.TypeFor[routetable.CIDRs]():
		return object{"anyOf": []any{s.of(reflect.TypeFor[[]string]()), long}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return s.withShortForms(t.Elem(), long)
	case reflect.Slice:
		return object{"anyOf": []any{long["items"], long}}
	case reflect.Bool:
		return text("QuotedBoolean", `true|True|TRUE|false|False|FALSE`)
	case reflect.Int, reflect.Int64:
		return text("QuotedInteger", `-?[0-9]+`)
	case reflect.Float64:
		return text("QuotedNumber", `-?`+decimal)
	}
	return long
}

// of returns the schema of t with its short forms.
func (s *schemas) of(t reflect.Type) object { return s.withShortForms(t, s.longForm(t)) }

func (s *schemas) longForm(t reflect.Type) object {
	const reference = `|\$\{.*`
	switch t {
	case reflect.TypeFor[routetable.Duration](), reflect.TypeFor[values.Duration]():
		return object{"type": []string{"string", "integer"}, "pattern": `^(([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+|0` + reference + `)$`, "minimum": 0, "maximum": 0}
	case reflect.TypeFor[routetable.Bytes](), reflect.TypeFor[values.Bytes]():
		return object{"type": []string{"string", "integer"}, "pattern": `^([0-9]+(B|KiB|MiB|GiB|TiB)?` + reference + `)$`, "minimum": 0}
	case reflect.TypeFor[routetable.Rate]():
		return object{"type": "string", "pattern": `^([0-9]+/([smhd]|month)` + reference + `)$`}
	case reflect.TypeFor[routetable.Share]():
		return object{"type": []string{"string", "number"}, "pattern": `^([0-9]+(\.[0-9]+)?%?` + reference + `)$`}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return s.longForm(t.Elem())
	case reflect.Slice:
		return object{"type": "array", "items": s.of(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(t.Elem())}
	case reflect.Struct:
		return s.structure(t)
	case reflect.Bool:
		return object{"type": []string{"boolean", "string"}, "pattern": `^\$\{.*`}
	case reflect.Float64:
		return object{"type": []string{"number", "string"}, "pattern": `^\$\{.*`}
	case reflect.String:
		return object{"type": []string{"string", "number", "boolean"}}
	}
	return object{"type": []string{"integer", "string"}, "pattern": `^\$\{.*`}
}

func (s *schemas) structure(t reflect.Type) object {
	if t.Name() == "" {
		return object{"type": "object", "additionalProperties": false}
	}
	ref := object{"$ref": "#/$defs/" + t.Name()}
	if _, done := s.defs[t.Name()]; done {
		return ref
	}
	properties, required := object{}, []string{}
	def := object{"type": "object", "additionalProperties": false, "properties": properties}
	s.defs[t.Name()] = def
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if options == "" && f.Tag.Get("or") == "" {
			required = append(required, name)
		}
		property := s.longForm(f.Type)
		if options != "" && f.Type.Kind() == reflect.Int {
			property["minimum"] = 1 // 0 would mean that the key is absent
		}
		if list := words()[t.Name()+"."+name]; list != nil {
			if items, ok := property["items"]; ok && items != nil {
				property["items"] = object{"enum": list}
			} else {
				property = object{"enum": list}
			}
		}
		if t.Name()+"."+name == "ErrorPage.on" { // any status of an error, or a keyword
			property["items"] = object{"type": []string{"string", "integer"}, "pattern": `^([45]([0-9]{2}|xx)|` + errorCodes + `)$`, "minimum": 400, "maximum": 599}
		}
		if t.Name()+"."+name == "Limit.count" { // a status, a class or a range
			property["items"] = object{"type": []string{"string", "integer"}, "pattern": `^[1-5](xx|[0-9]{2}(-[1-5][0-9]{2})?)$`, "minimum": 100, "maximum": 599}
		}
		property = s.withShortForms(f.Type, property)
		if name == "same_site" {
			s.defs["SameSiteInAnyCase"] = object{"type": "string", "pattern": `^([lL][aA][xX]|[sS][tT][rR][iI][cC][tT]|[nN][oO][nN][eE]|[oO][mM][iI][tT])$`}
			property = object{"anyOf": []any{object{"$ref": "#/$defs/SameSiteInAnyCase"}, property}}
		}
		if comment := s.comments[t.Name()+"."+f.Name]; comment != "" {
			property["description"] = comment
		}
		properties[name] = property
	}
	if len(required) > 0 {
		def["required"] = required
	}
	if comment := s.comments[t.Name()]; comment != "" {
		def["description"] = comment
	}
	return ref
}

// commentsOf returns the comments of types and fields in a source file.
func commentsOf(t *testing.T, file string) map[string]string {
	t.Helper()
	comments, err := docpage.Comments(file)
	if err != nil {
		t.Fatal(err)
	}
	return comments
}

func TestSchemaAgreesWithSpec(t *testing.T) {
	t.Parallel()
	s := &schemas{comments: specComments(t), defs: object{}}
	s.of(reflect.TypeFor[routetable.Spec]())
	root := s.defs["Spec"].(object)
	delete(s.defs, "Spec")
	defaults := object{}
	for name, def := range map[string]string{"upstream": "Upstream", "route": "Route", "limit": "Limit", "tenant": "Tenant", "access": "Access", "listener": "Listener"} {
		part := object{}
		for k, v := range s.defs[def].(object) {
			if k != "required" {
				part[k] = v
			}
		}
		s.defs[def+"Defaults"] = part
		defaults[name] = object{"$ref": "#/$defs/" + def + "Defaults"}
	}
	root["properties"].(object)["defaults"] = object{
		"type": "object", "additionalProperties": false, "properties": defaults,
		"description": "Default values for the objects of this file, by kind. An object's own values win.",
	}
	root["properties"].(object)["include"] = object{
		"type": []string{"array", "string"}, "items": object{"type": "string"},
		"description": "Other files to read with this file. The paths are relative to this file, and can be patterns such as routes/*.yaml.",
	}
	root["patternProperties"] = object{"^x-": object{"description": "Ignored. Use such keys to hold values with YAML anchors."}}
	root["$schema"], root["title"], root["$defs"] = "https://json-schema.org/draft/2020-12/schema", "meshgw route file", s.defs
	var want bytes.Buffer
	enc := json.NewEncoder(&want)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(root); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile("schema.json", want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if !bytes.Equal(routetable.Schema(), want.Bytes()) {
		t.Error("schema.json is outdated. Run: go generate ./test/docpage")
	}
}
