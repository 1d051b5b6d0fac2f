package textfile_test

import (
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// document has all forms in which white space is syntax, and text with intended unusual
// spaces.
const document = `# a comment
upstreams:
  - name: shop # another
    endpoints: [{url: "http://127.0.0.1:1", "weight": 2}, {url: 'http://127.0.0.1:2'}]
  - &other
    name: with-ipv6 ::1
    list:
      - - a
        - b c
      -   key: |2
             indented

            less
          next: x
routes:
- respond:
    body: |
      <p>
        10 €  </p>
      # no comment
    folded: >-
      one
      two: three
    empty: |
    quoted: "a
      # b \" c"
    single: 'it''s: #1'
  alias: *other
last: [a b, c]`

func parsed(t *testing.T, text string) (value any) {
	t.Helper()
	clean, err := textfile.DecodeYAML([]byte(text))
	if err == nil {
		err = yaml.Unmarshal(clean, &value)
	}
	if err != nil {
		t.Errorf("%v in\n%s", err, clean)
	}
	return value
}

// eachLine applies f to all lines of the document, except those that are only text.
func eachLine(f func(string) string) string {
	lines := strings.Split(document, "\n")
	for i, line := range lines {
		if !strings.ContainsAny(line, "<€") && !strings.HasPrefix(strings.TrimSpace(line), "# no") {
			lines[i] = f(line)
		}
	}
	return strings.Join(lines, "\n")
}

func TestAWebPageIsNamed(t *testing.T) {
	if _, err := textfile.DecodeYAML([]byte("\n<!DOCTYPE html>\n<html lang=en>")); err == nil || !strings.Contains(err.Error(), "got a web page") {
		t.Errorf("got %v", err)
	}
}

func TestOtherSpacesWhereYAMLWantsSpaces(t *testing.T) {
	want := parsed(t, document)
	indentation := func(with string) string {
		return eachLine(func(line string) string {
			text := strings.TrimLeft(line, " ")
			return strings.Repeat(with, len(line)-len(text)) + text
		})
	}
	for name, saved := range map[string]string{
		"indentation":            indentation("\u00a0"),
		"wide indentation":       indentation("\u3000"),
		"zero-width before text": indentation(" \u200b"),
		"after colons":           strings.ReplaceAll(document, ": ", ":\u00a0"),
		"after colons, besides":  strings.ReplaceAll(document, ": ", ":\u200b "),
		"after dashes":           strings.ReplaceAll(document, "- ", "-\u00a0"),
		"before comments":        strings.ReplaceAll(document, " # ", "\u00a0# "),
		"copied from Markdown":   "```yaml\n" + document + "\n```\n",
		"between values":         strings.ReplaceAll(document, ", ", ",\u00a0\u200b"),
		"at the end":             strings.NewReplacer("|\n", "|\u00a0\n", ">-\n", ">-\u200b\n", "- a\n", "- a\u00a0\n", "]\n", "]\u00a0\n").Replace(document),
		"before colons":          strings.ReplaceAll(document, "name:", "name\u200b:"),
	} {
		if name == "after colons" || name == "after colons, besides" { // these are within quotes and block scalars, too
			saved = strings.NewReplacer("it''s:\u00a0", "it''s: ", "it''s:\u200b", "it''s:", "two:\u00a0", "two: ", "two:\u200b", "two:").Replace(saved)
		}
		if got := parsed(t, saved); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got\n%v\nwant\n%v", name, got, want)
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

func TestAZeroWidthCharacterDoesNotChangeTheSyntax(t *testing.T) {
	for _, test := range []struct{ saved, want string }{
		{"a: http:\u200b//b", "a: http://b"},
		{"a: -\u200b1", "a: -1"},
		{"a: b:\u200b'c\nd:\u00a0e", "a: b:'c\nd: e"},
		{"a: -\u200b'c\nd: '\u00a0'", "a: -'c\nd: '\u00a0'"},
		{"a: &b\u200bc 'd:\u00a0'", "a: &bc 'd:\u00a0'"},
		{"a: |\n  b\n\u200b  'c\nd:\u00a0e", "a: |\n  b\n  'c\nd: e"},
		{"\u200b```yaml\na: b\n```\u200b\n", "\na: b\n"},
	} {
		got, err := textfile.DecodeYAML([]byte(test.saved))
		if err != nil || string(got) != test.want {
			t.Errorf("%q becomes %q, %v, want %q", test.saved, got, err, test.want)
		}
	}
}

func FuzzDecodeYAML(f *testing.F) {
	f.Add(document)
	f.Add("a:\u00a0\"b\n\u00a0c\": |\u200b\n\u00a0 d\n- \u00a0e")
	f.Fuzz(func(t *testing.T, text string) {
		once, err := textfile.DecodeYAML([]byte(text))
		if err != nil {
			return
		}
		twice, err := textfile.DecodeYAML(once)
		if err != nil || string(twice) != string(once) {
			t.Errorf("%q becomes %q and then %q, %v", text, once, twice, err)
		}
	})
}
