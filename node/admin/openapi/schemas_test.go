package openapi_test

import (
	"encoding"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/repo"
)

// object is a JSON object in the description.
type object = map[string]any

const (
	schemaPrefix = "#/components/schemas/"
	routeFile    = "RouteFile"
	// specSuffix tells the blocks of a route file from the types of package api that have the same names.
	specSuffix = "Spec"
)

func ref(name string) object { return object{"$ref": schemaPrefix + name} }

// schemas derives the schemas of the description. They allow unknown properties, so that clients keep working
// when a later release adds a field.
type schemas struct {
	comments map[string]string
	all      object
}

func newSchemas(t *testing.T) *schemas {
	t.Helper()
	files := repo.Glob(t, "internal/admincalls/call.go", "api/*.go", "dataplane/feature/*/*.go")
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	slices.Reverse(files) // if two types have the same name, the comments of package api win
	comments, err := docpage.Comments(files...)
	if err != nil {
		t.Fatal(err)
	}
	s := &schemas{comments: comments, all: object{}}
	var file object
	if err := json.Unmarshal(routetable.Schema(), &file); err != nil {
		t.Fatal(err)
	}
	delete(file["properties"].(object), "defaults")
	delete(file["properties"].(object), "include")
	s.all[routeFile] = s.canonical(file, file["$defs"].(object))
	return s
}

// canonical converts a part of the editors' schema of route files. That schema allows shorthands and variables
// nearly everywhere, which would leave generated clients without types. The result has only the form that the API returns.
func (s *schemas) canonical(from, defs object) object {
	if choices, ok := from["anyOf"].([]any); ok {
		long := s.canonical(choices[len(choices)-1].(object), defs)
		if description, ok := from["description"]; ok {
			long["description"] = description
		}
		return long
	}
	to := object{}
	for key, value := range from {
		switch key {
		case "description", "required":
			to[key] = value
		case "$ref":
			name := strings.TrimPrefix(value.(string), "#/$defs/")
			s.all[name+specSuffix] = s.canonical(defs[name].(object), defs)
			maps.Copy(to, ref(name+specSuffix))
		case "type":
			if several, ok := value.([]any); ok {
				value = several[0]
			}
			to[key] = value
		case "enum":
			to["type"], to[key] = "string", slices.DeleteFunc(slices.Clone(value.([]any)), func(v any) bool { _, isString := v.(string); return !isString })
		case "items", "additionalProperties":
			if inner, ok := value.(object); ok {
				to[key] = s.canonical(inner, defs)
			}
		case "properties":
			properties := object{}
			for name, property := range value.(object) {
				properties[name] = s.canonical(property.(object), defs)
			}
			to[key] = properties
		}
	}
	return to
}

// ofValue returns the schema of a request body or a result.
func (s *schemas) ofValue(value any) object {
	if choices, ok := value.(admincalls.OneOf); ok {
		var all []any
		for _, choice := range choices {
			all = append(all, s.ofValue(choice))
		}
		return object{"oneOf": all}
	}
	return s.of(reflect.TypeOf(value))
}

// of returns the schema of what encoding/json writes for a value of type t that is not nil.
func (s *schemas) of(t reflect.Type) object {
	switch {
	case t.Kind() == reflect.Pointer:
		return s.of(t.Elem())
	case t == reflect.TypeFor[routetable.Spec]():
		return ref(routeFile)
	case t == reflect.TypeFor[api.RowSpans]():
		return s.of(reflect.TypeFor[[]api.TenantSpan]())
	case t == reflect.TypeFor[api.QuotaCredits]():
		return object{"oneOf": []any{s.of(reflect.TypeFor[api.TenantCredits]()), s.of(reflect.TypeFor[int64]())}}
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[json.RawMessage](), t.Kind() == reflect.Interface:
		return object{}
	case t.Kind() == reflect.String, t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return object{"type": "string"}
	}
	switch t.Kind() {
	case reflect.Slice:
		return object{"type": "array", "items": s.of(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(t.Elem())}
	case reflect.Struct:
		return s.ofStruct(t)
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float32, reflect.Float64:
		return object{"type": "number", "format": "double"}
	}
	return object{"type": "integer", "format": "int64"}
}

func (s *schemas) ofStruct(t reflect.Type) object {
	if _, done := s.all[t.Name()]; !done {
		schema := object{"type": "object", "description": s.comments[t.Name()], "properties": object{}}
		s.all[t.Name()] = schema
		s.addFields(t.Name(), t)
	}
	return ref(t.Name())
}

// addFields adds the fields of t, and of the structs that t embeds, to the named schema.
func (s *schemas) addFields(name string, t reflect.Type) {
	schema := s.all[name].(object)
	for f := range t.Fields() {
		key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous && key == "" {
			s.addFields(name, f.Type)
		}
		if key == "" || key == "-" {
			continue
		}
		property := s.of(f.Type)
		if options == "" {
			names, _ := schema["required"].([]string)
			schema["required"] = append(names, key)
			if slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, f.Type.Kind()) {
				property = orNull(property)
			}
		}
		if comment := s.comments[t.Name()+"."+f.Name]; comment != "" {
			property["description"] = comment
		}
		schema["properties"].(object)[key] = property
	}
}

func orNull(schema object) object {
	if kind, ok := schema["type"]; ok {
		schema["type"] = []any{kind, "null"}
		return schema
	}
	return object{"anyOf": []any{schema, object{"type": "null"}}}
}
