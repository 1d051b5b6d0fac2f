package textfile_test

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

func TestPastedYAMLIsRefusedWithItsCause(t *testing.T) {
	for saved, want := range map[string]string{
		"a:\n\u00a0\u00a0b: c\n":         "line 2: the text that begins here contains a no-break space",
		"a:\n  b: c\n\u00a0 d: e\n":      "no-break space",
		"a:\n  b: c\n  \u00a0 d:\n - e":  "no-break space",
		"a:\u00a0b\nc: d\n":              "line 1 contains a no-break space",
		"a:\n  -\u00a0b\n":               "no-break space",
		"a: /b\u00a0\n":                  "no-break space",
		"a: /b\u00a0# comment\n":         "no-break space",
		"a: [b,\u3000c]\n":               "a space of another width",
		"a: \"b\"\u00a0\n":               "no-break space",
		"a\u200b: b\n":                   "zero-width space",
		"a: |\n\u00a0\u00a0text\nb: c\n": "no-break space",
		"```yaml\na: b\n```\n":           "line 1: expected YAML, got a Markdown code fence",
	} {
		text, err := textfile.DecodeYAML([]byte(saved))
		if err == nil {
			if at := textfile.SyntaxError(text, yaml.Unmarshal(text, new(any))); at != nil {
				err = at
			}
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", saved, err, want)
		}
	}
}

func TestPastedJSONIsRefusedWithItsCause(t *testing.T) {
	for saved, want := range map[string]string{
		"[\n\u00a0 1]":       "line 2: expected JSON, got a no-break space",
		"```json\n[]\n```\n": "line 1: expected JSON, got a Markdown code fence",
	} {
		if _, err := textfile.DecodeJSON([]byte(saved)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", saved, err, want)
		}
	}
}

func TestSpacesThatAreMeantStay(t *testing.T) {
	for _, text := range []string{
		"a: 10\u00a0€ each", "a: \"\u00a0b\u200b\"", "a: '\u00a0 # b\u00a0'", "# a\u00a0b", "a: |\n  \u00a0b\u200b\n  c\u00a0\n",
		"{\"a\":\"\u00a0\",\"b\":[\"\\\"\u200b\"]}", "- >\n \u3000x", "a\u00a0b: c",
	} {
		if got, err := textfile.DecodeYAML([]byte(text)); err != nil || string(got) != text {
			t.Errorf("got %q, %v, want %q", got, err, text)
		}
	}
}
