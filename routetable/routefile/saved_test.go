package routefile_test

import (
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestARouteFileHoweverItIsSaved(t *testing.T) {
	t.Parallel()
	want := tabletest.Full(t).Spec
	json, err := routefile.EncodeJSON(want)
	if err != nil {
		t.Fatal(err)
	}
	wide := func(text string) string {
		out := "\xff\xfe"
		for _, unit := range utf16.Encode([]rune(text)) {
			out += string([]byte{byte(unit), byte(unit >> 8)})
		}
		return out
	}
	for name, clean := range map[string]string{"yaml": string(tabletest.FullText()), "json": string(json)} {
		for how, saved := range map[string]string{
			"byte order mark": "\ufeff" + clean, "UTF-16": wide(clean), "line ends of Windows": strings.ReplaceAll(clean, "\n", "\r\n"),
			"line ends of an old Mac": strings.ReplaceAll(clean, "\n", "\r"), "no last line end": strings.TrimRight(clean, "\n"),
		} {
			f, err := routefile.Decode(tabletest.Env, routefile.Source{Name: name, Data: []byte(saved)})
			if err != nil || !reflect.DeepEqual(f.Spec, want) {
				t.Errorf("%s with %s: another table, %v", name, how, err)
			}
		}
	}
}

func TestAnEndpointMayBeItsURLAlone(t *testing.T) {
	t.Parallel()
	f, err := routefile.Decode(tabletest.Env, tabletest.File(`
defaults: {upstream: {endpoints: ["http://a:1"]}}
upstreams:
  - {name: short, endpoints: ["http://b:${WEIGHT}", {url: "http://c"}, http://d]}
  - {name: default}
`))
	if err != nil {
		t.Fatal(err)
	}
	want := [][]routetable.Endpoint{{{URL: "http://b:7"}, {URL: "http://c"}, {URL: "http://d"}}, {{URL: "http://a:1"}}}
	if got := [][]routetable.Endpoint{f.Spec.Upstreams[0].Endpoints, f.Spec.Upstreams[1].Endpoints}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	f, err = routefile.Decode(nil, tabletest.File("{\"upstreams\":[{\"name\":\"u\",\"endpoints\":[\"http://a\",\n\"10.0.0.1\"]}]}"))
	if err == nil {
		err = f.Validate().Err()
	}
	if err == nil || !strings.HasPrefix(err.Error(), "f.yaml:2:1: upstreams[0].endpoints[1].url (upstream/u): ") {
		t.Errorf("got %v", err)
	}
}

func TestMessagesNameTheCause(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`upstreams: [{name: u, endpoints: [{url: "http://a", weight: "5x"}]}]`: `expected a whole number, got "5x"`,
		`{"routes": [{"name": "r", "cors": {"credentials": "yes"}}]}`:          `expected true or false, got "yes"`,
		"routes: [{name: \"a\u00a0b\", respond: {status: 200}}]":               `got "a\u00a0b"; the quoted text contains a no-break space (U+00A0)`,
		"routes: [{name: a\u200bb, respond: {status: 200}}]":                   "contains a zero-width space (U+200B)",
		"routes: [{name: r, upstream: \"shop\u00a0\"}]":                        `upstream "shop\u00a0" does not exist; the quoted text contains a no-break space`,
		"routes:\n\u00a0\u00a0- name: r\n":                                     "contains a no-break space",
		"routes:\n  - name: r\n    match: {path: /a\u00a0}\n":                  "f.yaml:3:19: the text that begins here contains a no-break space",
		"{\n\u00a0\"routes\": []}":                                             "no-break space",
		"routes:\n  - name: r\n\tupstream: u\n":                                "f.yaml:3:1: expected spaces, got a tab",
		"routes:\n  - name: r\n    # gr\xfc\xdfe\n":                            "f.yaml:3:9: expected UTF-8, got the byte 0xfc: save the file again as UTF-8",
	} {
		f, err := routefile.Decode(nil, tabletest.File(text))
		if err == nil {
			err = f.Validate().Err()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v\nwant %s", text, err, want)
		}
	}
}
