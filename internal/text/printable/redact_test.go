package printable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestCredentialsInURLsAreHidden(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`got "http://ann:s3cret@host/up"`:      `got "http://(hidden)@host/up"`,
		`got "http://ann:s3/c r@t@host/up"`:    `got "http://(hidden)@host/up"`,
		`got "https://s3cret@host?key=s3cret"`: `got "https://(hidden)@host?(hidden)"`,
		`http://host/users/@ann by ops@::1`:    `http://host/users/@ann by ops@::1`,
	} {
		if got := printable.RedactURLs(text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTheProblemsOfARouteFileKeepTheirPlaceButNoSecret(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`routes: [{name: r, upstream: gone, request_headers: {set: {authorization: s3cret}}}]`:                    `upstream "gone" does not exist`,
		`routes: [{name: r, respond: {status: 200}, auth: [{forward: {url: "auth/?key=s3cret"}}]}]`:               "auth[0].forward.url",
		`routes: [{name: r, respond: {status: 200}, request_headers: {authorization:s3cret}}]`:                    "request_headers",
		`upstreams: [{name: u, endpoints: ["http://ann:s3cret@a"], health_check: {path: "health?token=s3cret"}}]`: "health_check.path",

		`routes: [{name: r, respond: {status: 200}, request_headers: {set: {x-key: a,s3cret}}}]`:             "request_headers.set.(hidden): expected text",
		`routes: [{name: r, respond: {status: 200}, request_headers: {add: {authorization Bearer s3cret}}}]`: "request_headers.add.(hidden): expected text",
		`routes: [{name: r, respond: {status: 200}, match: [{query: [{name: key, value: a,s3cret}]}]}]`:      "query[0].(hidden): unknown key",
		`tenants: [{name: t, identify: {header: x-key, value: a,s3cret}}]`:                                   "identify.(hidden): unknown key",
		`limits: [{name: l, rate: 1/s, descriptor: {domain: d, entries: [key], shared: [key=s3cret]}}]`:      "descriptor.shared[0]",
	} {
		file, err := routefile.Decode(nil, routefile.Source{Name: "routes.yaml", Data: []byte(text)})
		if err == nil {
			err = file.Validate().Err()
		}
		if got := printable.RedactProblems(err.Error()); strings.Contains(got, "s3cret") || !strings.Contains(got, want) || !strings.HasPrefix(got, "routes.yaml:1:") {
			t.Errorf("got %s\nfor %v", got, err)
		}
	}
}
