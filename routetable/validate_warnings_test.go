package routetable_test

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

// warningsOf returns the object and the name of each warning about a route file, including the warnings that
// count as errors. The file must have no other errors.
func warningsOf(t *testing.T, text string) (all []string) {
	t.Helper()
	file, err := routefile.Decode(nil, tabletest.File(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range file.Validate() {
		if p.Severity == routetable.Error && p.Name == "" {
			t.Fatal(p.Error())
		}
		all = append(all, p.Object+" "+p.Name)
	}
	return all
}

func TestAnObjectSilencesOnlyItsOwnWarningsOfThatName(t *testing.T) {
	t.Parallel()
	got := warningsOf(t, `
upstreams:
  - {name: u, ignore_warnings: [no-endpoints]}
limits:
  - {name: l, rate: 1/m, ignore_warnings: [rate-without-burst, unused-limit]}
routes:
  - {name: a, hosts: [a.test, a.test], match: [{methods: []}], respond: {status: 200}, ignore_warnings: [duplicate]}
  - {name: b, hosts: [b.test, b.test], respond: {status: 200}, ignore_warnings: [duplicates]}
  - {name: c, hosts: [b.test], respond: {status: 200}, ignore_warnings: [shadowed]}
`)
	if want := []string{"route/a empty-list", "route/b unknown-warning", "route/b duplicate"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheUsualErrorPageOfNginxSuitsEveryRoute(t *testing.T) {
	t.Parallel()
	got := warningsOf(t, `
defaults:
  route: {error_pages: [{on: [404, 500, 502, 503, 504], body: Sorry}]}
upstreams:
  - {name: u, endpoints: ["http://a"]}
routes:
  - {name: app, upstream: u}
  - {name: files, hosts: [a.test], files: {dir: /srv}}
  - {name: never, hosts: [b.test], upstream: u, error_pages: [{on: [404], body: Sorry}]}
`)
	if want := []string{"route/never no-effect"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
