package routetable_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// shortener writes the JSON of a Spec in random short forms.
type shortener struct{ *rapid.T }

func (s shortener) oneOf(forms ...any) any { return rapid.SampledFrom(forms).Draw(s.T, "form") }

func (s shortener) value(v any, t reflect.Type) any {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch v := v.(type) {
	case bool, json.Number:
		return s.oneOf(v, fmt.Sprint(v))
	case string:
		return s.text(v, t)
	case []any:
		for i := range v {
			v[i] = s.value(v[i], t.Elem())
		}
		if len(v) == 1 {
			return s.oneOf(v, v[0])
		}
	case object:
		return s.block(v, t)
	}
	return v
}

func (s shortener) block(v object, t reflect.Type) any {
	if t.Kind() == reflect.Map {
		for _, key := range slices.Sorted(maps.Keys(v)) {
			v[key] = s.value(v[key], t.Elem())
		}
		return v
	}
	if t == reflect.TypeFor[routetable.Upstream]() && v["tls"] == nil && v["protocol"] != "h2" {
		endpoints, _ := v["endpoints"].([]any)
		for _, e := range endpoints {
			url := e.(object)["url"].(string)
			if address := strings.TrimPrefix(strings.TrimPrefix(url, "http://"), "tcp://"); strings.Contains(address, ":") && !strings.Contains(address, "/") {
				e.(object)["url"] = s.oneOf(url, address)
			}
		}
	}
	for f := range t.Fields() {
		if inner, isSet := v[keyOf(f)]; isSet {
			v[keyOf(f)] = s.value(inner, f.Type)
		}
	}
	switch {
	case t == reflect.TypeFor[routetable.CIDRs]():
		return s.oneOf(v, v["cidrs"])
	case t == reflect.TypeFor[routetable.Endpoint]() && len(v) == 1:
		return s.oneOf(v, v["url"])
	}
	return v
}

func (s shortener) text(v string, t reflect.Type) any {
	switch kind, _ := valueType(t); kind {
	case "duration":
		d, _ := time.ParseDuration(v)
		return s.oneOf(v, fmt.Sprintf("%dd%v", d/(24*time.Hour), d%(24*time.Hour)))
	case "size":
		var size routetable.Bytes
		if err := size.UnmarshalText([]byte(v)); err != nil {
			s.Fatal(err)
		}
		return s.oneOf(v, fmt.Sprintf("%d.%03dkB", size/1000, size%1000), fmt.Sprintf("%d.%06dMB", size/1e6, size%1e6))
	case "rate":
		amount, unit, _ := strings.Cut(v, "/")
		word := map[string]string{"s": "second", "m": "min", "h": "hour", "d": "day", "month": "mo"}[unit]
		return s.oneOf(v, amount+"r/"+unit, amount+"/"+word, amount+"/1"+unit)
	}
	return v
}

// inlineUpstream puts the URL of a file's only upstream into the route of the same name, if it has no other settings.
func (s shortener) inlineUpstream(file object, spec *routetable.Spec) {
	if len(spec.Upstreams) != 1 || len(spec.Upstreams[0].Endpoints) != 1 {
		return
	}
	name, url := spec.Upstreams[0].Name, spec.Upstreams[0].Endpoints[0].URL
	isPlain := reflect.DeepEqual(spec.Upstreams[0], routetable.Upstream{Name: name, Endpoints: []routetable.Endpoint{{URL: url}}})
	i := slices.IndexFunc(spec.Routes, func(r routetable.Route) bool { return r.Name == name && r.Upstream == name })
	if isPlain && i >= 0 && rapid.Bool().Draw(s.T, "inline") {
		file["routes"].([]any)[i].(object)["upstream"] = url
		delete(file, "upstreams")
	}
}

// must returns value, and panics if a step that cannot fail has failed.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestShortFormsOfEveryExampleGiveTheSameTableAndFitTheSchema(t *testing.T) {
	t.Parallel()
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("urn:routes", must(jsonschema.UnmarshalJSON(bytes.NewReader(routetable.Schema())))); err != nil {
		t.Fatal(err)
	}
	schema := must(compiler.Compile("urn:routes"))
	var examples []*routetable.Spec
	for _, b := range allBlocks() {
		file, _ := decodeExample(t, b)
		examples = append(examples, file.Spec)
	}
	rapid.Check(t, func(t *rapid.T) {
		for _, want := range examples {
			long := must(routefile.EncodeCompactJSON(want))
			file := must(jsonschema.UnmarshalJSON(bytes.NewReader(long))).(object)
			shortener{t}.inlineUpstream(file, want)
			short := shortener{t}.value(file, reflect.TypeFor[routetable.Spec]())
			text := must(json.Marshal(short))
			got, err := routefile.Decode(nil, routefile.Source{Data: text})
			if err != nil {
				t.Fatalf("%v\n%s", err, text)
			}
			if stored := must(routefile.EncodeCompactJSON(got.Spec)); !bytes.Equal(stored, long) {
				t.Fatalf("%s\nbecame\n%s\nwant\n%s", text, stored, long)
			}
			if err := schema.Validate(short); err != nil {
				t.Fatalf("%v\n%s", err, text)
			}
		}
	})
}
