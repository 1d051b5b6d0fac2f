package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestMistakesInByModelAreReportedWithTheirLine(t *testing.T) {
	t.Parallel()
	const (
		start = "upstreams: [{name: u, endpoints: \"a.test:1\"}]\nroutes:\n  - name: r\n    plans: pro\n"
		valid = "by_model: {model: a, upstreams: u}"
	)
	for keys, want := range map[string]string{
		"by_model: []":                                      "the list is empty",
		"by_model: {upstreams: u}":                          "model",
		"by_model: {model: a}":                              "upstream",
		"by_model: {model: a, upstreams: [u, u]}":           "duplicate upstream u",
		"by_model: {model: a, upstreams: v}":                `upstream "v" does not exist`,
		"by_model: {model: a, upstreams: u, tenants: acme}": `tenant "acme" does not exist`,
		"by_model: {model: a, upstreams: u, plans: []}":     "the list is empty",
		"by_model: {model: a, upstreams: u, plans: gold}":   `do not list the plan "gold"`,

		`by_model: [{model: "*", upstreams: u}, {model: a, upstreams: u, plans: pro}]`: "put the narrower pattern first",

		valid + "\n    upstream: u":                                     "by_model",
		valid + "\n    cache: {}":                                       "cannot be combined with by_model",
		valid + "\n    mirror: {upstream: u, percent: 1}":               "cannot be combined with by_model",
		valid + "\n    plan_upstreams: {pro: u}":                        "cannot be combined with by_model",
		valid + "\n    cell_upstreams: {c1: u}":                         "cannot be combined with by_model",
		valid + "\n    files: {dir: /srv, pass_missing: true}":          "cannot be combined with by_model",
		valid + "\n    request_headers: {set: {Authorization: key}}":    "would get this key",
		valid + "\n    request_headers: {add: {x_goog_api_key: key}}":   "would get this key",
		valid + "\n    auth: {api_key: {query: key, pass_query: true}}": "never get the client's key",
	} {
		file, err := routefile.Decode(nil, routefile.Source{Name: "r.yaml", Data: []byte(start + "    " + keys)})
		var got []string
		if err != nil {
			got = append(got, err.Error())
		} else {
			for _, p := range file.Validate() {
				got = append(got, p.Error())
			}
		}
		if text := strings.Join(got, "\n"); !strings.Contains(text, want) || !strings.Contains(text, "r.yaml:") {
			t.Errorf("%s: got %q, want %q with its line", keys, text, want)
		}
	}
}
