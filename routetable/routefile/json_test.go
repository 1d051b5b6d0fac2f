package routefile_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

// changed returns value with some random changes.
func changed(t *rapid.T, value any) any {
	if rapid.IntRange(0, 60).Draw(t, "change") == 0 {
		return rapid.SampledFrom([]any{nil, "x", "é😀 \t", 7, 1.5, true, []any{}, []any{nil}, map[string]any{}, map[string]any{"nam\n\u2028e": "a"}}).Draw(t, "part")
	}
	switch value := value.(type) {
	case []any:
		out := make([]any, len(value))
		for i := range value {
			out[i] = changed(t, value[i])
		}
		return out
	case map[string]any:
		out := map[string]any{}
		for _, key := range slices.Sorted(maps.Keys(value)) {
			out[key] = changed(t, value[key])
		}
		return out
	}
	return value
}

// JSON has its own parser. With a comment the same text is parsed as YAML.
func TestJSONAndYAMLHaveOneMeaning(t *testing.T) {
	t.Parallel()
	var full map[string]any
	if err := yaml.Unmarshal(tabletest.FullText(), &full); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		var doc bytes.Buffer
		write := json.NewEncoder(&doc)
		write.SetIndent("", strings.Repeat(" ", rapid.IntRange(0, 2).Draw(t, "indentation")))
		if err := write.Encode(changed(t, full)); err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(doc.String(), "{") {
			t.Skip("no file")
		}
		one, oneErr := routefile.Decode(tabletest.Env, tabletest.File(doc.String()))
		other, otherErr := routefile.Decode(tabletest.Env, tabletest.File(doc.String()+"# YAML"))
		if !reflect.DeepEqual(oneErr, otherErr) {
			t.Fatalf("as JSON\n%v\nas YAML\n%v\nof\n%s", oneErr, otherErr, doc.String())
		}
		if !reflect.DeepEqual(one.Spec, other.Spec) {
			t.Fatalf("as JSON\n%+v\nas YAML\n%+v\nof\n%s", one.Spec, other.Spec, doc.String())
		}
	})
}

// inOneLine returns a file with n routes in one line, as programs write it. more is added
// to each route.
func inOneLine(n int, upstream, more string) routefile.Source {
	var b bytes.Buffer
	b.WriteString(`{"upstreams":[{"name":"shop","endpoints":[{"url":"http://127.0.0.1:9"}]}],"routes":[`)
	for i := range n {
		fmt.Fprintf(&b, `{"name":"r%d","match":[{"path":"/shop/é/%d"}],"upstream":%q%s},`, i, i, upstream, more)
	}
	b.Truncate(b.Len() - 1)
	b.WriteString("]}")
	return routefile.Source{Name: "f.json", Data: b.Bytes()}
}

func TestAMistakeInALongLineIsShownWithWhatIsAroundIt(t *testing.T) {
	t.Parallel()
	for name, source := range map[string]routefile.Source{
		"unknown upstream": inOneLine(3000, "shp", ""),
		"unknown key":      inOneLine(3000, "shop", `,"prioriti":"high"`),
		"duplicate key":    inOneLine(3000, "shop", `,"name":"x"`),
		"wrong form":       inOneLine(3000, "shop", `,"match":7`),
		"long text":        inOneLine(100, "shop", `,"priority":"`+strings.Repeat("x", 10_000)+`"`),
		"long key":         inOneLine(100, "shop", `,"`+strings.Repeat("x", 10_000)+`":1`),
		"long name":        inOneLine(100, strings.Repeat("x", 10_000), ""),
	} {
		f, err := routefile.Decode(nil, source)
		if err == nil {
			err = f.Validate().Err()
		}
		problems, ok := errors.AsType[routetable.Problems](err)
		if !ok || len(problems) < 100 || len(problems) > 1001 {
			t.Errorf("%s: got %d mistakes", name, len(problems))
			continue
		}
		for line := range strings.Lines(err.Error()) {
			if len(line) > 500 {
				t.Fatalf("%s: a line of %d bytes: %.500s", name, len(line), line)
			}
		}
		shown := strings.Split(problems[99].Show(), "\n")
		caret := []rune(shown[1])[len([]rune(shown[2]))-1:]
		if place := string(caret[:1]); place != `"` && place != "7" {
			t.Errorf("%s: the caret is not below a value:\n%s", name, strings.Join(shown, "\n"))
		}
	}
}

func TestTextOfAFileDoesNotSteerTheTerminal(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`routes: [{name: "a\e[31mb", respond: {status: 200}}]`, "routes: [{name: \"a\\nf.yaml:9:9: no mistake\"}]", "routes: [{name: a\u202eb}]",
		"\"rou\\rtes\": 1", "routes: [{name: a, \"\\e]0;x\\a\": 1}]", "limits: [{name: a, rate: \"1/\x1b[0m\"}]", "routes: [{upstream: [\"\u009b31m\"]}]",
	} {
		f, err := routefile.Decode(nil, tabletest.File(text))
		if err == nil {
			err = f.Validate().Err()
		}
		if err == nil || strings.ContainsAny(err.Error(), "\x1b\a\r\u202e\u009b") || strings.Contains(err.Error(), "\nf.yaml:9") {
			t.Errorf("%q: %q", text, err)
		}
	}
}

// Compares a file with an error in each object to one without errors.
func BenchmarkJSONInOneLine(b *testing.B) {
	for name, source := range map[string]routefile.Source{
		"sound": inOneLine(99_000, "shop", ""), "unknown-upstreams": inOneLine(99_000, "shp", ""), "unknown-keys": inOneLine(99_000, "shop", `,"x":1`),
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if f, err := routefile.Decode(nil, source); err == nil {
					f.Validate()
				}
			}
		})
	}
}

func TestEscapesInJSONAreDecodedOrReportedWithTheirPosition(t *testing.T) {
	t.Parallel()
	const half = `f.json:2:44: incomplete character: \u escape of half a surrogate pair`
	for escaped, want := range map[string]string{
		`\ud83d\ude00\n\/`: "😀\n/",
		`\ufffd`:           "\ufffd",
		`\ud83d`:           half,
		`\ufffd\ude00`:     half,
	} {
		text := "{\"routes\": [\n" + `{"name":"a","respond":{"status":200,"body":"` + escaped + `"}}]}`
		f, err := routefile.Decode(nil, routefile.Source{Name: "f.json", Data: []byte(text)})
		var got string
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), "\n")
		} else {
			got = f.Spec.Routes[0].Respond.Body
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", escaped, got, want)
		}
	}
}
