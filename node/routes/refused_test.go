package routes

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

const (
	keyedAdmin        = "- {name: admin, match: {path_prefix: /admin}, auth: {api_key: {}}, upstream: 'http://10.0.0.1'}\n"
	scriptsWithoutKey = "- {name: assets, match: {path_regex: '.*[.]js'}, upstream: 'http://10.0.0.1'}\n"
)

func TestASourceThatAsksForTheCheckCannotOpenAGuard(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	doc := []byte("routes:\n" + keyedAdmin + scriptsWithoutKey)
	_, err := r.Apply(t.Context(), doc, api.ApplyOptions{Source: "shop", CheckGuards: true})
	if err == nil || r.Table().CompiledRoute("assets") != nil {
		t.Errorf("with the check: got the error %v", err)
	}
	applied, err := r.Apply(t.Context(), doc, api.ApplyOptions{Source: "shop"})
	if err != nil || !hasWarning(applied, "admin") {
		t.Errorf("as a controller: got the warnings %v and the error %v", applied.Warnings, err)
	}
}

func TestARefusedFileStillRevokesKeys(t *testing.T) {
	t.Parallel()
	for mistake, route := range map[string]string{"open guard": scriptsWithoutKey, "no upstream": "- {name: assets, upstream: missing}\n"} {
		n := &fileNode{t: t, dir: t.TempDir()}
		acme := func(cell, keys string) string {
			return "tenants:\n- {name: acme, cell: " + cell + ", " + identifiedBy(keys) + "}\n"
		}
		first := acme("c1", "ab") + "- {name: gone, " + identifiedBy("c") + "}\nroutes:\n" + keyedAdmin
		n.write(first)
		n.start()

		n.write(acme("c2", "b") + "routes:\n" + keyedAdmin + route)
		for range 2 {
			if n.file.applyIfChanged() == nil || len(n.file.problems()) == 0 || n.Table().CompiledRoute("assets") != nil {
				t.Fatalf("%s: the file is not refused", mistake)
			}
		}
		got := acmeOf(n.Routes)
		if keys := got.Keys(); len(keys) != 1 || !keys[strings.Repeat("b", 64)] || got.Cell != "c1" || n.Table().Tenant("gone") != nil {
			t.Errorf("%s: acme has the keys %v and the cell %s, and the removed tenant is %v", mistake, keys, got.Cell, n.Table().Tenant("gone"))
		}

		n.write(first)
		if err := n.file.applyIfChanged(); err != nil || len(acmeOf(n.Routes).Keys()) != 2 || n.Table().Tenant("gone") == nil {
			t.Errorf("%s: the first file is not restored: %v", mistake, err)
		}
	}
}
