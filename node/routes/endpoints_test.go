package routes

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// warningsOfApply applies a route file, and returns the text of all warnings.
func warningsOfApply(t *testing.T, r *Routes, file string) (text string) {
	t.Helper()
	applied, err := r.Apply(t.Context(), []byte(file), api.ApplyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range applied.Warnings {
		text += w.Detail + "\n"
	}
	return text
}

func TestAFileThatMovesASharedUpstreamNamesTheOtherRoutes(t *testing.T) {
	t.Parallel()
	const (
		shop = "routes: [{name: api, hosts: shop.test, upstream: 'http://shop:1'}]"
		blog = "upstreams: [{name: api, endpoints: 'http://blog:1'}]\nroutes: [{name: blog, hosts: blog.test, upstream: api}]"
	)
	r := openIn(t, "", fakeNode{})
	for _, step := range []struct{ file, want string }{
		{shop, ""},
		{blog, "outside this file: api."},
		{blog, ""},
		{shop, "outside this file: blog."},
		{"upstreams: [{name: api, endpoints: 'http://new:1'}]", ""},
		{"upstreams: [{name: api, endpoints: 'http://new:1', max_pending: 5}]\nroutes: [{name: blog, hosts: blog.test, upstream: api}]", ""},
	} {
		if got := warningsOfApply(t, r, step.file); !strings.Contains(got, step.want) || (step.want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", step.file, got, step.want)
		}
	}
}

func TestAnEndpointThatIsTheAdminPortGetsAWarning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		admin, url string
		isWarned   bool
	}{
		{"127.0.0.1:9901", "http://127.0.0.1:9901", true},
		{"127.0.0.1:9901", "http://localhost:9901/v1", true},
		{"[::]:9901", "http://127.0.0.1:9901", true},
		{"192.0.2.1:9901", "http://192.0.2.1:9901", true},
		{"127.0.0.1:9901", "http://127.0.0.1:9902", false},
		{"192.0.2.1:9901", "http://localhost:9901", false},
		{"[::]:9901", "http://envoy.test:9901", false},
	} {
		r := openIn(t, "", fakeNode{adminAddress: func() string { return c.admin }})
		got := warningsOfApply(t, r, "routes: [{name: a, upstream: '"+c.url+"'}]")
		if strings.Contains(got, "is the admin port of node a") != c.isWarned {
			t.Errorf("%s with the admin port %s: got %q", c.url, c.admin, got)
		}
	}
}
