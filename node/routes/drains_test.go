package routes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestAnApplyThatEndsADrainSaysSo(t *testing.T) {
	t.Parallel()
	file := func(endpoint string) []byte {
		return fmt.Appendf(nil, `
upstreams: [{name: shop, endpoints: ["http://192.0.2.1", %s]}]
routes: [{name: shop, upstream: shop}]`, endpoint)
	}
	for name, c := range map[string]struct {
		endpoint string
		options  api.ApplyOptions
		warns    bool
	}{
		"the file from before the drain": {endpoint: `"http://192.0.2.2"`, warns: true},
		"a dry run":                      {endpoint: `"http://192.0.2.2"`, options: api.ApplyOptions{DryRun: true}, warns: true},
		"a weight and a final slash":     {endpoint: `{url: "http://192.0.2.2/", weight: 5}`, warns: true},
		"the drain is in the file":       {endpoint: `{url: "http://192.0.2.2", weight: 0}, "http://192.0.2.3"`},
		"the endpoint is replaced":       {endpoint: `"http://192.0.2.3"`},
		"undrain":                        {endpoint: `"http://192.0.2.2"`, options: api.ApplyOptions{Message: "undrain http://192.0.2.2"}},
	} {
		r := openIn(t, "", fakeNode{})
		if _, err := r.Apply(t.Context(), file(`{url: "http://192.0.2.2", weight: 0}`), api.ApplyOptions{}); err != nil {
			t.Fatal(err)
		}
		applied, err := r.Apply(t.Context(), file(c.endpoint), c.options)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(applied.Warnings); strings.Contains(got, "ends the drain of http://192.0.2.2") != c.warns {
			t.Errorf("%s: got the warnings %s, want one about the drain: %v", name, got, c.warns)
		}
	}
}

func TestAnApplyThatLeavesOnlyDrainedEndpointsSaysSo(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	r.cfg.IsDrained = func(_, url string) bool { return url == "http://192.0.2.2" }
	for _, endpoints := range []string{`"http://192.0.2.1", "http://192.0.2.2"`, `"http://192.0.2.2"`} {
		file := fmt.Appendf(nil, "upstreams: [{name: shop, endpoints: [%s]}]", endpoints)
		applied, err := r.Apply(t.Context(), file, api.ApplyOptions{})
		warns := strings.Contains(fmt.Sprint(applied.Warnings), "all endpoints of upstream shop are drained")
		if err != nil || warns == strings.Contains(endpoints, "192.0.2.1") {
			t.Errorf("%s: got the warnings %v and %v", endpoints, applied.Warnings, err)
		}
	}
}
